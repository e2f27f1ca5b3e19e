//! Our servers pass with the settings that operators use, and a limit is not reported as a bug.

use std::process::Command;

use black_box::{Launch, PEER_KEY, SMOL, STD, TempDir};

use crate::command::Tester;
use crate::servers::is_right;
use crate::turn::turn;

const ADVICE: &str = "--send-rate none";

#[test]
fn a_send_rate_is_reported_in_place_of_failures() {
    let _turn = turn();
    // The tester proves a rate by exceeding it with HTTP requests, which are slow on a busy machine.
    for (rate, selection) in [("100/100s", "M1"), ("1/h", "M1.2")] {
        let server = Launch::new(&STD).args(&["--send-rate", rate]).start();
        let args = format!("--insecure --patience 3 --only {selection}");
        Tester::of(server.address()).gives_no_verdict(&args, ADVICE);
    }
}

#[test]
fn the_tester_stays_within_a_declared_send_rate() {
    let rate = "send-rate=30/s,1MiB/s";
    let server = Launch::new(&STD).args(&[format!("--{rate}")]).start();
    let tester = Tester::of(server.address());
    // Together, these cases exceed the rate, and a request above the rate would get 429.
    let cases = "--only Q3.2 --only Q3.3 --only Q3.5 --only Q5.1 --only M3.3/newest-messages";
    tester
        .run(&format!("--set {rate} {cases} --json report"))
        .exits(0)
        .has(ADVICE)
        .lacks("does not have plain HTTP");
    assert!(
        tester
            .cases_with("status", "skip")
            .contains(&"M3.3/newest-messages".into())
    );
}

#[test]
fn a_user_can_deny_that_a_slow_server_has_a_send_rate() {
    let server = Launch::new(&STD).args(&["--send-rate", "1/h"]).start();
    let args = "--patience 1 --only M1.2 --set send-rate=none";
    Tester::of(server.address())
        .run(args)
        .has("M1.2/")
        .lacks(ADVICE);
}

#[test]
fn a_small_history_is_named_as_a_cause_and_can_be_declared() {
    let limits = ["--history-bytes=16MiB"];
    let server = Launch::new(&STD).args(&limits).start();
    let tester = Tester::of(server.address());
    let cases = "--only M1.2 --only M3.5/payload-and-64";
    tester.run(cases).exits(1).has("--set history-bytes=");
    tester
        .run(&format!("{cases} --set history-bytes=16MiB"))
        .exits(0)
        .has("an eighth of history-bytes");
}

fn website(files: &TempDir) -> String {
    files.file("index.html", "Welcome");
    files.file("404.html", "Not here");
    format!("--wwwroot={}", files.path().display())
}

#[test]
fn a_website_or_another_api_fails_no_case() {
    let files = TempDir::new();
    for option in ["--ntfy", &website(&files)] {
        let server = Launch::new(&STD).args(&[option]).start();
        let cases = "--only T2.4 --only X1.9 --only X1.16 --only X1.17";
        Tester::of(server.address()).run(cases).exits(0);
    }
}

/// The tester names the send rate of this configuration, keeps to it, and passes both servers
/// in all cases without the rate. The setting `memory` changes the sizes of history and outbox.
fn passes_without_its_rate(config: &str, options: &str) {
    let _turn = turn();
    for binary in [SMOL, STD] {
        let start = |rate| {
            let options = format!("--config {config} {options} {rate}");
            let launch = Launch::new(&binary).args(&Vec::from_iter(options.split_whitespace()));
            let server = launch
                .env("MLES_KEY", "hush")
                .env(PEER_KEY.0, PEER_KEY.1)
                .start();
            let tester = Tester::of(server.address());
            tester.files.file("key", "hush");
            tester.files.file("peer-key", PEER_KEY.1);
            (server, tester)
        };
        let (limited, tester) = start("");
        tester.refuses("--insecure --key-file key --only M", ADVICE);
        let declared = "--key-file key --set send-rate=120/m,256MiB/h";
        is_right(&tester, declared, "--only M1.2 --only M4.1", ADVICE);
        drop(limited);
        let (_server, tester) = start(ADVICE);
        is_right(
            &tester,
            "--key-file key --peer-key-file peer-key --set history-bytes=32MiB --set outbox=5MiB",
            "",
            "✓ complete",
        );
    }
}

const PACKAGED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../packaging/mles.toml");

#[test]
#[ignore = "takes minutes: run by .ci/run deep"]
fn both_servers_pass_with_the_packaged_settings() {
    passes_without_its_rate(PACKAGED, "");
}

#[test]
#[ignore = "takes minutes: run by .ci/run deep"]
fn both_servers_pass_with_everything_on() {
    let files = TempDir::new();
    let options = "--ntfy --cors --metrics 127.0.0.1:0 --expect sensor.*=1h --alarm-channel alarms";
    passes_without_its_rate(PACKAGED, &format!("{options} {}", website(&files)));
}

#[test]
#[ignore = "takes minutes: run by .ci/run deep"]
fn both_servers_pass_with_the_settings_of_setup() {
    let files = TempDir::new();
    let config = files.path().join("mles.toml").display().to_string();
    let mut setup = Command::new(SMOL.path());
    setup.args([
        "setup",
        "localhost",
        "--name",
        "Operator",
        "--config",
        &config,
    ]);
    let output = setup.env("XDG_DATA_HOME", files.path()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    passes_without_its_rate(&config, "");
}
