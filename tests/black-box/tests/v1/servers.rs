//! v1 servers below the gateway: many names on one connection, and the ResyncMsg.

use black_box::{Binary, Message, Server, header};

use super::support::{Gateway, frame, frame_with, next_message, resync};

pub(super) fn a_v1_server_with_its_clients(binary: &Binary) {
    let server = Server::start(binary, "");
    let gateway = Gateway::start(&server, "");
    let mut bob = server.join("bob", "lobby");
    let mut lower = gateway.join("alice");
    bob.expect([header("alice", "lobby")]);
    lower.send(&frame("carol", ""));
    bob.expect([header("carol", "lobby")]);
    let mut dave = gateway.join("dave");
    dave.expect(&["bob:", "alice:", "carol:"]);
    for uid in ["carol", "alice", "carol"] {
        lower.send(&frame(uid, "same"));
        dave.expect(&[&format!("{uid}:same")]);
    }
    // A name that is in use costs only its own frames.
    lower.send(&[frame("dave", "1"), frame("dave", "2")].concat());
    gateway.wait_for(&lower, "\"dave\": another connection has this name");
    gateway.wait_for(&lower, "\"dave\": the name was refused a moment ago");
    dave.send(&frame("dave", "1"));
    lower.expect(&["bob:", "dave:", "dave:1"]);
    // What it has received does not go back.
    let received = lower.frames.last().unwrap().clone();
    lower.send(&received);
    gateway.wait_for(&lower, "it comes from a gateway");
    assert_eq!(server.history("lobby"), ["same", "same", "same", "1"]);
}

pub(super) fn a_v1_server_with_more_names_than_sessions(binary: &Binary) {
    let server = Server::start(binary, "");
    let gateway = Gateway::start(&server, "--max-names 65");
    let mut lower = gateway.join("first");
    let mut bob = server.join("bob", "lobby");
    for number in (0..70).chain(0..2).map(|it| it.to_string()) {
        lower.send(&frame(&number, &number));
        assert_eq!(next_message(&mut bob), Message::text(number));
    }
    bob.send("no echo");
    lower.expect(&["bob:", "bob:no echo"]);
}

pub(super) fn a_v1_server_gets_nothing_twice_after_a_restart(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut bob = server.join("bob", "lobby");
    let gateway = Gateway::start(&server, "");
    let mut lower = gateway.join("alice");
    bob.send_all(["on", "off"]);
    lower.expect(&["bob:", "bob:on", "bob:off"]);
    for uid in ["alice", "carol"] {
        lower.send(&frame(uid, uid));
        assert_eq!(next_message(&mut bob), Message::text(uid));
    }
    drop(gateway);
    bob.send_and_settle("on");

    // Without --resync, the frames inside are not published.
    lower.frames.push(frame("carol", "lost"));
    let gateway = Gateway::start(&server, "");
    let mut lower = gateway.join_with(&resync("alice", &lower.frames));
    lower.send(&frame("carol", "back"));
    assert_eq!(next_message(&mut bob), Message::text("back"));
    bob.send("last");
    lower.expect(&["bob:on", "bob:last"]);
}

/// The last 100 frames are all from the gateway, and far more than it holds for a stranger.
pub(super) fn a_v1_server_that_only_listens_comes_back(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut bob = server.join("bob", "lobby");
    let gateway = Gateway::start(&server, "");
    let mut lower = gateway.join("display");
    bob.send_all(vec!["x".repeat(10_000); 130]);
    bob.send("last");
    while lower.recv() != "bob:last" {}
    drop(gateway);
    bob.send_and_settle("meanwhile");
    let gateway = Gateway::start(&server, "");
    let mut lower = gateway.join_with(&resync("display", &lower.frames));
    lower.expect(&["bob:meanwhile"]);
}

pub(super) fn resync_publishes_what_is_missing_once(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut bob = server.join("bob", "lobby");
    let mut frames = vec![
        frame("alice", "1"),
        frame("alice", "1"),
        frame("carol", "2"),
        frame_with(7, "mallory", "lobby", "forged"),
        frame_with(7, "alice", "other", "elsewhere"),
        frame("alice", "3"),
    ];
    for (new, expected) in [("4", &["1", "2", "3", "4"][..]), ("5", &["5"])] {
        let gateway = Gateway::start(&server, "--resync");
        frames.push(frame("carol", new));
        let first = resync("alice", &frames);
        let mut lower = gateway.join_with(&first);
        for expected in expected {
            assert_eq!(next_message(&mut bob), Message::text(*expected));
        }
        bob.send("no echo");
        while lower.recv() != "bob:no echo" {
            assert_eq!(lower.frames.len(), 2, "only the join of bob");
        }
        frames.extend(lower.frames);
    }
    let all = ["1", "2", "3", "4", "no echo", "5", "no echo"];
    assert_eq!(server.history("lobby"), all);
}
