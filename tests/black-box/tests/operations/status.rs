//! `mles status`

use std::fs;

use black_box::{Binary, Signal, unused_port, wait_until};
use serde_json::{Value, json};

use super::Operated;

black_box::shared!(reports_figures_and_problems, needs_a_server_that_answers,);

impl Operated {
    fn status(&self) -> Value {
        let ended = self.run("status --json");
        let status: Value = serde_json::from_str(&ended.stdout[0]).unwrap();
        let states = ["ok", "warning", "error"];
        ended.assert_code(states.iter().position(|it| status["state"] == *it).unwrap() as i32);
        status
    }

    /// Without those that depend on the machine.
    pub(super) fn problems(&self) -> Vec<String> {
        let status = self.status();
        let problems = status["problems"].as_array().unwrap().iter();
        let codes = problems.map(|it| it["code"].as_str().unwrap().to_owned());
        codes
            .filter(|it| it != "disk_high" && it != "memory_high")
            .collect()
    }
}

fn reports_figures_and_problems(binary: &Binary) {
    let it = Operated::start(binary, "max-sessions = 1\nsend-rate = '9/m'", "2020-01-31");
    let status = it.status();
    assert_eq!(status["pid"], it.server.id());
    assert_eq!(status["keys"], json!({"valid": 1, "expired": 1}));
    assert_eq!(status["send_rate"], "9/m");
    assert_eq!(it.problems(), [""; 0]);

    let member = it.server.join("bob", "lobby");
    assert_eq!(
        it.server.request(black_box::session_request(&[])).status,
        503
    );
    let expected = ["sessions_high", "connections_refused"];
    wait_until("the limit", || it.problems(), |it| it == &expected);
    member.leave();

    it.append(
        "mles.toml",
        &format!(
            "peer = 'wss://127.0.0.1:{}'\nopen-peering = true",
            unused_port()
        ),
    );
    assert!(it.problems().contains(&"settings_changed".to_owned()));
    it.output("restart");
    assert_eq!(it.problems(), ["peer_unreachable"]);

    let keys = fs::read_to_string(it.folder.path().join("keys")).unwrap();
    it.append("keys", "half a line");
    wait_until(
        "the error",
        || it.status()["state"].clone(),
        |it| it == "error",
    );
    assert_eq!(it.problems(), ["peer_unreachable", "key_file_invalid"]);
    it.folder.replace("keys", keys);
    wait_until(
        "the fix",
        || it.problems(),
        |it| it == &["peer_unreachable"],
    );
}

fn needs_a_server_that_answers(binary: &Binary) {
    let mut it = Operated::start(binary, "", "");
    it.server.signal(Signal::STOP);
    assert_eq!(it.problems(), ["no_server"]);
    it.server.signal(Signal::KILL);
    it.server.wait();
    for command in ["status", "restart"] {
        it.run(command).assert_code(2);
    }
}
