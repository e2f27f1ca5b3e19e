//! Expired messages, refilled windows and hidden messages (spec: V4.1, V4.2, V4.4, V4.5).

use mles_sansio::access::{Rights, Rule};
use mles_sansio::history::{Progress, Retention};
use serde_json::json;

use super::deletion::{notified, subscribe};
use super::harness::{A, HOUR, SECOND, Server, caller, config, erase, record, rule};
use crate::common::{START, lost, text_of};

/// The texts and the number of losses that the holder of a key sees over HTTP.
fn window(server: &Server, key: &str) -> (String, usize) {
    let window = server.world.node.window(server.world.now, &caller(key));
    let window = window.unwrap();
    let texts: Vec<_> = window
        .messages
        .iter()
        .map(|it| text_of(&it.frame))
        .collect();
    (texts.join(" "), window.losses.len())
}

/// The key `late` may read from this many microseconds after the start of the test.
fn rules(after: u64) -> Vec<Rule> {
    vec![
        rule("all", Rights::ReadWrite, |_| ()),
        rule("writer", Rights::Write, |_| ()),
        rule("late", Rights::Read, |it| it.from = Some(START + after)),
    ]
}

#[test]
fn expired_messages_are_not_sent() {
    // V4.1, V4.2
    let mut server = Server::with(config(9), Retention::parse("1h").unwrap());
    let since = server.post("m1 m2")[0].id().to_string();
    server.wait(HOUR);
    server.post("m3");
    assert_eq!(window(&server, "").0, "m3");
    assert_eq!(server.answer(json!({}))["keep"], "1h");
    assert_eq!(server.replay(json!({"entries": null})), "m3");
    assert_eq!(server.replay(json!({"since": since})), "answer+gap m3");
    assert_eq!(server.replay(json!({"start": 1})), "answer+gap m3");
}

#[test]
fn the_first_reader_refills_an_expired_window() {
    // V4.4
    let mut alone = config(2);
    alone.peering.key = None;
    let mut server = Server::with(alone, Retention::Forever);
    server.post("m1 m2 m3");
    server.world.advance(31 * 24 * HOUR);
    server.wait(SECOND);
    assert_eq!(server.window(), "");
    assert_eq!(server.replay(json!({"last": 0})), "answer");
    assert_eq!(server.fetches(), (0, 0));
    let conn = server.join(json!({"uid": "bob", "entries": null}));
    let announced = server.envelopes_with(conn, "uid");
    assert!(announced.iter().all(|it| it["uid"] != "bob"), "W1.4");
    assert_eq!(server.take(conn), "m2 m3");
    assert_eq!(server.fetches(), (0, 1));
}

#[test]
fn a_window_is_refilled_again_only_after_an_eviction() {
    // V4.4
    let mut config = config(9);
    config.history_bytes = 3000;
    let mut server = Server::with(config, Retention::Forever);
    server.join(json!({}));
    server.join(json!({}));
    assert_eq!(server.fetches(), (0, 1));
    let posted = [(); 5].map(|()| server.post(&"x".repeat(500)).remove(0));
    server.join(json!({}));
    assert_eq!(server.fetches(), (0, 1), "the window leaves no room");
    for record in &posted[2..] {
        server.step(erase(record));
    }
    server.join(json!({}));
    assert_eq!(server.fetches(), (0, 2));
}

#[test]
fn a_failed_refill_is_tried_again() {
    // V4.4
    let mut server = Server::kept(2);
    server.store.records.push(record(A, 1, 1));
    server.hold_fetches();
    let conn = server.join(json!({}));
    let mut fetched = server.read(9);
    (fetched.messages, fetched.progress) = (Vec::new(), Progress::Failed);
    server.deliver(fetched);
    assert_eq!(server.take(conn), "answer");
    server.held = None;
    assert_eq!(server.replay(json!({})), "answer a1");
}

#[test]
fn hidden_messages_are_in_no_replay_and_cause_no_gap() {
    // V4.5
    for keep in [Retention::Off, Retention::Forever] {
        let mut server = Server::with(config(2), keep);
        server.set_rules(rules(3));
        let peer = server.joined_link(A);
        (1..=3).for_each(|seq| server.forward(peer, &record(A, seq, seq)));
        for (fields, expected) in [
            (json!({"key": "late", "entries": null}), "a3"),
            (json!({"key": "late", "start": 1}), "answer a3"),
            (json!({"key": "late", "last": 9}), "answer a3"),
            (json!({"key": "writer", "start": 1}), "answer"),
        ] {
            assert_eq!(server.replay(fields), expected);
        }
        assert_eq!(window(&server, "late"), ("a3".into(), 0));
        assert_eq!(window(&server, "all"), ("a2 a3".into(), 1));
    }
}

#[test]
fn a_late_hidden_message_reaches_only_those_who_may_read_it() {
    // V4.5, A5.2
    let mut server = Server::new(9);
    server.set_rules(rules(3));
    let peer = server.joined_link(A);
    let members = [
        (json!({"key": "all"}), "answer gap a2 a3"),
        (json!({"key": "all", "entries": null}), "a2 a3"),
        (json!({"key": "late"}), "answer a3"),
        (json!({"key": "late", "entries": null}), "a3"),
        (json!({"key": "writer"}), "answer"),
    ];
    let members = members.map(|(fields, expected)| (server.join(fields), expected));
    server.report_lost(peer, &record(A, 1, 1));
    (2..=3).for_each(|seq| server.forward(peer, &record(A, seq, seq)));
    for (conn, expected) in members {
        assert_eq!(server.take(conn), expected);
    }
}

#[test]
fn a_hidden_message_is_in_no_notification() {
    // V4.5
    let mut server = Server::new(9);
    server.set_rules(rules(10_000_000));
    subscribe(&mut server, "late");
    server.post("hidden");
    server.wait(120 * SECOND);
    server.post("shown");
    server.wait(120 * SECOND);
    assert_eq!(notified(&server), ["shown"]);
}

#[test]
fn the_earliest_time_of_the_reading_rules_counts() {
    // V4.5
    for (rights, from, expected) in [
        (Rights::Read, Some(START + 2), "a2 a3"),
        (Rights::Read, None, "a1 a2 a3"),
        (Rights::Write, None, "a3"),
    ] {
        let (mut server, mut rules) = (Server::new(9), rules(3));
        rules.push(rule("late", rights, |it| it.from = from));
        server.set_rules(rules);
        (1..=3).for_each(|seq| server.restore(record(A, seq, seq)));
        assert_eq!(window(&server, "late").0, expected);
    }
}

#[test]
fn another_time_closes_a_member_but_not_a_newcomer() {
    // V4.5
    let mut server = Server::new(9);
    server.set_rules(rules(2));
    (1..=3).for_each(|seq| server.restore(record(A, seq, seq)));
    let member = server.join(json!({"key": "late"}));
    let incumbent = server.join(json!({"key": "all", "uid": "bob"}));
    server.stalled.insert(incumbent);
    let newcomer = server.join(json!({"key": "late", "uid": "bob"}));
    server.set_rules(rules(3));
    assert_eq!(server.closed, [(member, 1012)].into());
    server.step(lost(incumbent));
    assert_eq!(server.take(newcomer), "answer a3");
}
