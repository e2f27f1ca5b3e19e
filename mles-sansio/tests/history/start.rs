//! The start of a replay (spec: V1).

use mles_sansio::access::Rights;
use mles_sansio::history::Retention;
use serde_json::json;

use super::harness::{A, B, Server, config, id, record, rule};
use crate::common::{START, binary, lost, text};

#[test]
fn last_counts_messages() {
    // V1.1
    let mut server = Server::new(10);
    server.post("m1 m2 m3");
    assert_eq!(server.replay(json!({"last": 2})), "answer m2 m3");
    assert_eq!(server.replay(json!({"last": 0})), "answer");
    assert_eq!(server.replay(json!({"last": 9})), "answer m1 m2 m3");
    assert_eq!(server.replay(json!({"last": 1, "entries": null})), "m3");
}

#[test]
fn fields_of_another_type_or_without_entries_are_ignored() {
    let mut server = Server::new(10);
    let ts = server.post("m1 m2")[1].ts;
    let wrong = json!({"last": "1", "start": -1, "stubs": 0.5, "notices": 1});
    assert_eq!(server.answer(wrong.clone()), json!({"accepted": 0}));
    assert_eq!(server.replay(wrong), "answer m1 m2");
    let bare = json!({"start": ts, "stubs": 0, "entries": null});
    assert_eq!(server.replay(bare), "m1 m2");
}

#[test]
fn receipts_precede_the_start() {
    // V1.1, E3.4
    let mut server = Server::new(10);
    let alice = server.join(json!({}));
    server.step(text(alice, "own"));
    server.step(lost(alice));
    server.post("m1 m2");
    assert_eq!(server.replay(json!({"last": 1})), "answer receipt(1) m2");
}

#[test]
fn the_later_start_counts() {
    // V1.2, E2.1
    let mut server = Server::new(10);
    let posted = server.post("m1 m2 m3 m4");
    let (start, since) = (posted[1].ts, posted[2].id().to_string());
    for (fields, expected) in [
        (json!({"start": start}), "answer m2 m3 m4"),
        (json!({"start": start, "last": 1}), "answer m4"),
        (json!({"start": start, "last": 4}), "answer m2 m3 m4"),
        (json!({"start": start, "since": since}), "answer m4"),
    ] {
        assert_eq!(server.replay(fields), expected);
    }
}

#[test]
fn watch_limits_a_replay_from_the_archive() {
    // V1.2
    let mut server = Server::kept(2);
    server.post("m1 m2 m3 m4 m5");
    let fields = json!({"start": 1, "watch": 3});
    assert_eq!(server.replay(fields), "answer m3 m4 m5");
}

#[test]
fn stubs_replace_large_messages_only_in_the_replay() {
    // V1.3
    let mut server = Server::new(10);
    let alice = server.join(json!({"entries": null}));
    server.post("four large");
    server.step(binary(alice, b"binary"));
    let bob = server.join(json!({"stubs": 4}));
    let stubs = server.envelopes_with(bob, "size");
    let kinds: Vec<_> = stubs.iter().map(|it| it["kind"].as_str()).collect();
    assert_eq!(kinds, [Some("text"), Some("binary")]);
    server.post("large");
    assert_eq!(server.take(bob), "answer four stub(5) stub(6) large");
}

#[test]
fn stubs_imply_a_window_of_messages() {
    // V1.3: the archive has a message that is too large for the window.
    let mut config = config(3);
    config.history_channel_bytes = 1000;
    let mut server = Server::with(config, Retention::Forever);
    server.post(&format!("m1 m2 {} m4", "x".repeat(2000)));
    let fields = json!({"stubs": 100});
    assert_eq!(server.replay(fields), "answer m2 stub(2000) m4");
}

#[test]
fn the_answer_describes_the_replay() {
    // V1.4
    let mut server = Server::kept(2);
    let posted = server.post("m1 m2 m3 m4");
    for (last, first) in [(1, 3), (3, 1)] {
        let expected = json!({"accepted": 0, "start": posted[first].ts, "keep": "forever"});
        assert_eq!(server.answer(json!({"last": last})), expected);
    }
    let moderator = rule("mod", Rights::ReadWrite, |it| it.may_moderate = true);
    let mut server = Server::new(2);
    server.set_rules(vec![moderator]);
    let expected = json!({"accepted": 0, "start": 5, "keep": "off", "moderate": true});
    assert_eq!(server.answer(json!({"key": "mod", "start": 5})), expected);
}

#[test]
fn the_first_start_finds_late_messages_of_an_unknown_server() {
    // V1.5
    let mut server = Server::new(10);
    let peer = server.joined_link(A);
    for seq in 1..=3 {
        server.forward(peer, &record(A, seq, 10 * seq));
    }
    let start = server.answer(json!({"last": 2}))["start"].clone();
    assert_eq!(start, START + 20);
    server.forward(peer, &record(B, 1, 15));
    server.forward(peer, &record(B, 2, 25));
    let fields = json!({"start": start, "since": id(A, 3)});
    assert_eq!(server.replay(fields), "answer b2");
}
