//! `mles status`

use std::fs;
use std::sync::Arc;

use black_box::{Binary, Certificate, Launch, Signal, TempDir, Tool, unused_port, wait_until};
use serde_json::{Value, json};

use super::{ANNA, Operated};

black_box::shared!(
    reports_figures_and_problems,
    needs_a_server_that_answers,
    reports_an_unreadable_certificate_until_it_is_back,
    reports_a_temporary_certificate,
    names_too_many_feeds_as_the_cause,
    reports_the_third_crash_and_no_clean_stop,
    reports_a_failed_order_of_a_certificate,
);
black_box::once!(
    #[ignore = "needs user namespaces"]
    reports_memory_above_the_limit_of_the_group,
);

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
    let text = it.run("status").stdout.join("\n");
    assert!(text.contains("1 valid, 1 expired or revoked"), "{text}");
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

fn reports_an_unreadable_certificate_until_it_is_back(binary: &Binary) {
    let folder = TempDir::new();
    let options = Certificate::new(&["localhost"]).put(&folder, "own");
    let (file, away) = (&options[1], folder.path().join("away"));
    let it = Operated::launch(binary, folder, Launch::new(binary).args(&options), ("", ""));
    let is_reported = || {
        it.problems()
            .contains(&"certificate_file_failed".to_owned())
    };
    fs::rename(file, &away).unwrap();
    wait_until("the error", is_reported, |is_reported| *is_reported);
    assert!(it.status()["problems"].to_string().contains(file));
    fs::rename(&away, file).unwrap();
    wait_until("the fix", is_reported, |is_reported| !is_reported);
}

fn reports_a_temporary_certificate(binary: &Binary) {
    let home = Arc::new(TempDir::new());
    let file = home.path().join("mles/local.pem");
    fs::create_dir(file.parent().unwrap()).unwrap();
    // Not even root can read a link to itself.
    std::os::unix::fs::symlink(&file, &file).unwrap();
    let launch = Launch::new(binary).home(&home);
    let it = Operated::launch(binary, TempDir::new(), launch, ("", ""));
    assert_eq!(it.problems(), ["certificate_file_failed"]);
}

/// The output of `mles status --json` for the only server in a home directory.
fn status_in(binary: &Binary, home: &TempDir) -> String {
    let variables = [("XDG_DATA_HOME", home.path().to_str().unwrap())];
    Tool::start(binary, &["status", "--json"], &variables)
        .wait()
        .stdout
        .concat()
}

fn reports_the_third_crash_and_no_clean_stop(binary: &Binary) {
    let home = Arc::new(TempDir::new());
    let start = || Launch::new(binary).home(&home).line("--keep 1y").start();
    for signal in [
        Signal::KILL,
        Signal::TERM,
        Signal::KILL,
        Signal::TERM,
        Signal::KILL,
    ] {
        let mut server = start();
        assert!(!status_in(binary, &home).contains("unclean_stops"));
        server.signal(signal);
        server.wait();
    }
    let _server = start();
    assert!(status_in(binary, &home).contains("unclean_stops"));
}

fn reports_a_failed_order_of_a_certificate(binary: &Binary) {
    let (home, port) = (Arc::new(TempDir::new()), unused_port());
    let line = format!(
        "--listen 127.0.0.1 --domains chat.example --acme-directory https://127.0.0.1:{port}/d"
    );
    let _server = Launch::new(binary).home(&home).line(&line).start();
    let is_reported = |status: &String| status.contains("certificate_missing");
    wait_until("the order", || status_in(binary, &home), is_reported);
    assert!(status_in(binary, &home).contains("for chat.example is missing"));
}

/// Z1.5
fn names_too_many_feeds_as_the_cause(binary: &Binary) {
    let it = Operated::start(binary, "metrics = '127.0.0.1:0'", "");
    let follow = |number: u32, status| {
        let request =
            format!("GET /mles/c{number}*/feed?follow&key={ANNA} HTTP/1.1\r\nHost: h\r\n\r\n");
        let mut stream = it.server.tls();
        assert_eq!(
            black_box::upgrade(&mut stream, request.as_bytes()).status,
            status
        );
        stream
    };
    follow(0, 403);
    it.server
        .log()
        .wait_for("the key of anna may not list channels");
    it.append("keys", &format!("anna {ANNA} read+list c*"));
    let poll = || it.server.get(&format!("/mles/c0*/feed?key={ANNA}")).status;
    wait_until("the permission", poll, |status| *status == 200);
    let _feeds = Vec::from_iter((0..256).map(|number| follow(number, 200)));
    assert_eq!(it.problems(), [""; 0]);
    follow(256, 503);
    assert_eq!(it.problems(), ["connections_refused"]);
    assert!(
        it.status()["problems"]
            .to_string()
            .contains("too many different feeds")
    );
    let metrics = it.server.ask_metrics("GET /metrics");
    assert!(metrics.text().contains("{reason=\"too_many_feeds\"} 1\n"));
}

fn reports_memory_above_the_limit_of_the_group(binary: &Binary) {
    for (limit, problems) in [(255, &["memory_above_limit"][..]), (256, &[])] {
        let launch = Launch::with_group_limit(binary, limit << 20);
        let it = Operated::launch(binary, TempDir::new(), launch, ("memory = '256MiB'", ""));
        assert_eq!(it.problems(), problems);
    }
}
