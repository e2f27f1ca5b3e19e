//! What the texts of the scenes claim, checked in the recordings that `--html` writes.

use std::process::Command;

use serde_json::Value;

fn simulate(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_mles-simulator"))
        .args(arguments)
        .output()
        .expect("the simulator starts");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn items(array: &Value) -> &[Value] {
    array.as_array().expect("it is an array")
}

/// Chapters count from 1, as on the page.
struct Run {
    story: String,
    data: Value,
}

impl Run {
    fn of(option: &str, name: &str) -> Self {
        let file = format!("{}/simulator-{name}.html", env!("CARGO_TARGET_TMPDIR"));
        let story = simulate(&[option, name, "--frames", "--html", &file]);
        let page = std::fs::read_to_string(file).expect("the page exists");
        let json = page
            .split('<')
            .find_map(|element| element.split_once(r#"id="data">"#));
        let mut all: Value =
            serde_json::from_str(json.expect("the page has data").1).expect("it is JSON");
        let data = all["run"].take();
        for (id, text) in data["clauses"].as_object().expect("the run quotes clauses") {
            assert!(text.is_string(), "{id} has no text");
        }
        Self { story, data }
    }

    fn until(&self, chapter: usize) -> &[Value] {
        let last = self.data["chapters"][chapter - 1]["last"].as_u64();
        &items(&self.data["moments"])[..=last.expect("the chapter exists") as usize]
    }

    /// The titles of a chapter's arrivals to which a clause applies.
    fn arrivals(&self, chapter: usize, clause: &str) -> Vec<&str> {
        let moments = self.until(chapter)[self.until(chapter - 1).len()..].iter();
        let arrivals =
            moments.filter(|moment| moment["clause"] == clause && moment["flight"].is_number());
        arrivals
            .filter_map(|moment| moment["title"].as_str())
            .collect()
    }

    /// Its state at the end of a chapter.
    fn actor(&self, chapter: usize, key: &str) -> &Value {
        let mut moments = self.until(chapter).iter().rev();
        moments
            .find_map(|moment| moment["changes"].get(key))
            .expect("the actor exists")
    }

    fn messages(&self, chapter: usize, key: &str) -> Vec<&Value> {
        items(&self.actor(chapter, key)["messages"])
            .iter()
            .map(|message| &message["text"])
            .collect()
    }
}

const SERVERS: [&str; 3] = ["Server 0", "Server 1", "Server 2"];

#[test]
fn bob_gets_the_history_but_not_his_own_message() {
    let run = Run::of("--scene", "alice-and-bob");
    assert_eq!(run.arrivals(2, "H1.1"), ["Alice → Server 0: header"]);
    assert_eq!(run.messages(3, "Server 0"), ["Hello?"]);
    assert_eq!(run.arrivals(4, "J2.1"), ["Server 0 → Bob: Hello?"]);
    assert_eq!(
        run.arrivals(5, "M1.1"),
        ["Bob → Server 0: Hi Alice!", "Server 0 → Alice: Hi Alice!"]
    );
}

#[test]
fn a_link_carries_old_and_new_messages() {
    let run = Run::of("--scene", "link");
    assert_eq!(run.actor(2, "Server 1")["upstream"], "Server 0");
    assert!(run.messages(2, "Server 1").is_empty());
    assert_eq!(run.arrivals(3, "C1.4"), ["Server 1 → Server 0: join"]);
    assert_eq!(run.messages(3, "Member 1"), ["Hello?"]);
    for server in &SERVERS[..2] {
        assert_eq!(run.messages(4, server), ["Hello?", "Hi Alice!"]);
    }
}

#[test]
fn the_greatest_id_breaks_the_ring() {
    let run = Run::of("--scene", "ring");
    let roots = |chapter| {
        Vec::from_iter(
            SERVERS
                .into_iter()
                .filter(|key| run.actor(chapter, key)["isRoot"] == true),
        )
    };
    let greatest = SERVERS
        .into_iter()
        .max_by_key(|key| run.actor(1, key)["note"].as_str());
    assert!(roots(2).is_empty() && roots(3).is_empty());
    for (server, above) in [(0, 1), (1, 2), (2, 0)] {
        let report = format!("Server {above} → Server {server}: path [{server} ");
        assert!(
            run.arrivals(4, "R1.4")
                .iter()
                .any(|title| title.starts_with(&report))
        );
    }
    assert_eq!(run.arrivals(4, "R1.3").len(), 1);
    assert_eq!(roots(4), greatest.as_slice());
    assert_eq!(run.arrivals(5, "R1.1").len(), 1);
    assert_eq!(run.arrivals(6, "S1.1").len(), 2, "once on each link");
    assert_eq!(
        run.arrivals(6, "M1.1"),
        ["Alice → Server 1: Only once", "Server 2 → Bob: Only once"]
    );
}

#[test]
fn a_wiped_root_gets_its_history_from_below() {
    let (run, history) = (Run::of("--scene", "restart"), ["Lunch?", "At noon"]);
    assert_eq!(SERVERS.map(|key| run.messages(1, key)), [history; 3]);
    assert_eq!(
        [2, 3].map(|chapter| &run.actor(chapter, "Server 0")["isUp"]),
        [false, true]
    );
    assert!(run.messages(3, "Server 0").is_empty());
    assert_eq!(run.messages(4, "Server 0"), history);
    assert_eq!(run.messages(5, "Member 2"), history);
}

#[test]
fn only_the_missing_messages_cross_after_a_partition() {
    let run = Run::of("--scene", "partition");
    assert_eq!(run.actor(2, "Server 1")["isRoot"], true);
    assert_eq!(run.messages(3, "Server 0"), ["Lunch?", "Pizza?"]);
    assert_eq!(run.messages(3, "Server 1"), ["Lunch?", "Sushi?"]);
    assert_eq!(run.arrivals(4, "S1.1").len(), 2);
    for server in &SERVERS[..2] {
        assert_eq!(run.messages(4, server), ["Lunch?", "Pizza?", "Sushi?"]);
    }
}

#[test]
fn a_recording_names_every_frame_and_changes_nothing() {
    let count = std::env::var_os("TEST_PART").map_or(1, |_| 3);
    for seed in ["1", "9", "33"].into_iter().take(count) {
        let run = Run::of("--seed", seed);
        assert!(run.story == simulate(&["--seed", seed, "--frames"]));
        for flight in items(&run.data["flights"]) {
            let has_max = flight["bytes"].as_str().unwrap().contains(r#""max":"#);
            assert_eq!(
                flight["clause"].as_str().unwrap().starts_with("O1."),
                has_max,
                "{flight}"
            );
            assert_ne!(flight["label"], "frame", "{flight}");
        }
    }
}
