//! The server inside another program: `runtime-smol/examples/embedded.rs`. It runs the code of `mles`, so these tests
//! only check that each feature is connected.

use black_box::{Binary, Launch, Server, TempDir, tests_of};

use super::push::{a_post_notifies, subscriptions_survive_a_restart};

tests_of! {
    embedded: &black_box::EMBEDDED;
    a_post_notifies,
    subscriptions_survive_a_restart,
    a_stop_closes_sessions_and_completes_the_history_file,
    a_revoked_key_ends_its_session,
    invalid_options_are_errors,
}

fn a_stop_closes_sessions_and_completes_the_history_file(binary: &Binary) {
    let dir = TempDir::new();
    let line = format!("--history-file {}/history.db", dir.path().display());
    let mut server = Server::start(binary, &line);
    let mut alice = server.join("alice", "garden");
    alice.send_and_settle("last words");
    server.signal(black_box::Signal::TERM);
    alice.expect_close(1012);
    server.wait().assert_code(0);
    let history = Server::start(binary, &line).history("garden");
    assert_eq!(history.last().unwrap(), "last words");
}

fn a_revoked_key_ends_its_session(binary: &Binary) {
    let dir = TempDir::new();
    let keys = dir.file("keys", "alice key-of-alice read+write garden\n");
    let server = Server::start(binary, &format!("--keys {keys}"));
    let mut alice = super::push::join(
        &server,
        ("alice", "key-of-alice"),
        "garden",
        serde_json::Value::Null,
    );
    alice.send_and_settle("hello");
    dir.replace("keys", "bob key-of-robert read+write garden\n");
    alice.expect_close(4001);
}

fn invalid_options_are_errors(binary: &Binary) {
    for (line, error) in [
        ("--limit many", "--limit"),
        ("--threads 2", "leave out --threads"),
    ] {
        let ended = Launch::new(binary).line(line).run();
        ended.assert_code(1);
        assert!(ended.stderr.concat().contains(error), "{ended:?}");
    }
}
