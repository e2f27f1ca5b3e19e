//! A server that is bridged to one that knows no peering: what crosses, what does not, and what is said when it does
//! not work. The other one is a server of ours that takes no peers, or the public one.

use std::thread;
use std::time::Duration;

use black_box::{
    Binary, Launch, Message, Pair, Relay, Server, Signal, fingerprint, header, pairs, suite,
};

pairs! {
    messages_cross_both_ways,
}

suite! {
    what_is_wrong_is_told,
    a_late_replay_is_not_imported_again,
}

/// A server that is bridged to another, whose certificate it knows by its fingerprint.
fn bridged(binary: &Binary, far: &Server) -> Launch {
    let (url, known) = (far.url(), fingerprint(far));
    Launch::new(binary).line(&format!("--bridge {url} --peer-fingerprint {known}"))
}

/// B1.1, B1.4, B1.5: eve is at a server without peering; alice, at the bridged one, finds what she said before.
fn messages_cross_both_ways(pair: &Pair) {
    let far = Server::start(&pair.0, "");
    let near = bridged(&pair.1, &far).start();
    let mut eve = far.join("eve", "c");
    eve.send("before");
    let mut alice = near.join("alice", "c");
    alice.expect([header("eve", "c"), "before".to_owned()]);
    let session = eve.recv();
    assert_eq!(session.len(), header(&"f".repeat(32), "c").len());
    eve.expect([header("alice", "c")]);
    for round in 0..3 {
        alice.send(format!("from here {round}"));
        eve.expect([format!("from here {round}")]);
        let bytes = Message::binary(vec![round; 70_000]);
        eve.send(bytes.clone());
        alice.expect([bytes]);
    }
    // What both say is not taken for an echo.
    alice.send("hi");
    eve.expect(["hi"]);
    eve.send("hi");
    alice.expect(["hi"]);
    assert!(alice.leave().is_empty() && eve.leave().is_empty());
    near.log().wait_for("bridged to wss://localhost");
}

/// B1.11
fn a_late_replay_is_not_imported_again(binary: &Binary) {
    let far = Server::start(binary, "");
    let relay = Relay::to(far.address());
    let (url, known) = (relay.url(), fingerprint(&far));
    let near = Server::start(
        binary,
        &format!("--bridge {url} --peer-fingerprint {known}"),
    );
    let mut eve = far.join("eve", "c");
    eve.send("once");
    let mut alice = near.join("alice", "c");
    alice.expect([header("eve", "c"), "once".to_owned()]);
    // The server probes the former session for 5 s before it starts the next replay (J1.2).
    relay.cut_for_clients();
    near.log().wait_for_count(2, "bridged to wss://");
    far.signal(Signal::STOP);
    // Without a marker, a bridge waits 7 s for the replay.
    thread::sleep(Duration::from_secs(8));
    far.signal(Signal::CONT);
    eve.send("later");
    alice.expect(["later"]);
}

/// B1.10: another key, a certificate that is not known, and no room for a while.
fn what_is_wrong_is_told(binary: &Binary) {
    let warning = |launch: Launch, parts: &[&str]| {
        let near = launch.start();
        let _alice = near.join("alice", "c");
        near.wait_for_warning(parts);
    };
    let keyed = Server::start(binary, "MLES_KEY=another");
    let url = keyed.url();
    let another = "the key is wrong";
    warning(bridged(binary, &keyed), &[another, &url]);
    let dir = black_box::TempDir::new();
    let keys = dir.file("keys", "all - read c\n");
    let read_only = Server::start(binary, &format!("--keys {keys}"));
    let near = bridged(binary, &read_only).start();
    let mut alice = near.join("alice", "c");
    near.log().wait_for("bridged to ");
    alice.send("hello");
    near.wait_for_warning(&["lacks read+write", &read_only.url()]);
    let unknown = Launch::new(binary).args(&["--bridge", &url]);
    let untrusted = "its certificate is not trusted: ";
    warning(unknown, &[untrusted, "--peer-fingerprint"]);
    // No WebSocket is granted to who may not have a session.
    let full = Server::start(binary, "--max-sessions 1");
    let _last = full.join("last", "c");
    warning(bridged(binary, &full), &["HTTP 503", "it is unavailable"]);
}
