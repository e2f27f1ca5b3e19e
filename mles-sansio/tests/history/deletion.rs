//! Deletion on one server (spec: V3).

use std::num::NonZeroU64;

use mles_sansio::access::Rights;
use mles_sansio::history::{self, DeleteRefusal, Deletion, IdRange};
use mles_sansio::push::{self, Services};
use mles_sansio::{NodeId, Output, Record, Sent, envelope};
use serde_json::json;

use super::harness::{A, B, SECOND, Server, TOKEN, caller, erase, id, record, rule};
use super::store::ROOM;
use crate::common::{START, close_frame};

/// The third message of the client with [`TOKEN`], as this server has accepted it.
fn with_token(origin: NodeId) -> Record {
    let (sender, number) = (envelope::sender(TOKEN), NonZeroU64::new(3).unwrap());
    Record {
        sent: Some(Sent { sender, number }),
        ..record(origin, 1, 10)
    }
}

fn range(low: u64, high: u64) -> history::Input {
    let range = IdRange::new(0xa, low, high);
    history::Input::Erase(Deletion::new(ROOM.into(), range, START))
}

fn delete(server: &mut Server, key: &str, token: Option<&str>) -> Result<(), DeleteRefusal> {
    server.step(history::Input::Delete {
        caller: caller(key),
        message: Box::new(with_token(A)),
        token: token.map(Into::into),
    });
    let Some(history::Output::Answer(answer)) = server.history_outputs().last() else {
        panic!("the answer comes last");
    };
    answer.clone()
}

fn with_keys() -> Server {
    let mut server = Server::new(9);
    server.set_rules(vec![
        rule("all", Rights::ReadWrite, |_| ()),
        rule("reader", Rights::Read, |_| ()),
        rule("writer", Rights::Write, |it| it.may_moderate = true),
        rule("mod", Rights::Read, |it| it.may_moderate = true),
        rule("late", Rights::Read, |it| {
            (it.may_moderate, it.from) = (true, Some(START + 11));
        }),
        rule("hers", Rights::ReadWrite, |it| {
            it.name = Some("alice".into())
        }),
        rule("his", Rights::ReadWrite, |it| it.name = Some("bob".into())),
    ]);
    server.restore(with_token(A));
    server
}

#[test]
fn a_deleted_message_leaves_the_window_and_never_returns() {
    // V3.1
    let mut server = Server::new(9);
    let peer = server.joined_link(A);
    (1..=3).for_each(|seq| server.forward(peer, &record(A, seq, seq)));
    server.step(range(2, 4));
    assert_eq!(server.window(), "a1");
    server.restore(record(A, 2, 2));
    server.forward(peer, &record(A, 4, 4));
    assert_eq!(server.window(), "a1");
    assert_eq!(server.store.messages().len(), 1);
    server.tell(peer, json!({"channel": ROOM, "have": {}}));
    let have = &server.envelope_with(peer.conn, "have")["have"];
    assert_eq!(have[A.to_string()], 4, "it counts as accepted");
}

#[test]
fn a_restored_deletion_is_not_stored_again() {
    // V3.1
    let mut first = Server::new(9);
    first.step(range(1, 1));
    let mut server = Server::new(9);
    first
        .store
        .inputs()
        .into_iter()
        .for_each(|it| server.step(it));
    (1..=2).for_each(|seq| server.restore(record(A, seq, seq)));
    assert_eq!(server.window(), "a2");
    assert_eq!(server.history_outputs().count(), 0);
}

/// A phone with this key subscribes, and leaves.
pub(super) fn subscribe(server: &mut Server, key: &str) {
    server.step(push::Input::Enable {
        services: Services::new(vec!["push.example".into()]),
        server_id: 7,
        stored: Vec::new(),
    });
    let (endpoint, p256dh, auth) = ("https://push.example/a", "B".repeat(87), "A".repeat(22));
    let push = json!({"endpoint": endpoint, "p256dh": p256dh, "auth": auth, "for": "all"});
    let phone = server.join(json!({"key": key, "push": push}));
    server.step(close_frame(phone));
}

/// The texts of all notifications so far.
pub(super) fn notified(server: &Server) -> Vec<String> {
    let text = |output: &Output| {
        let Output::Push(push::Output::Notify(it)) = output else {
            return None;
        };
        it.latest.text.as_deref().map(String::from)
    };
    server.outputs.iter().filter_map(text).collect()
}

#[test]
fn a_pending_notification_does_not_show_a_deleted_message() {
    // V3.1
    for (words, expected) in [("m1 m2 m3", "m1 m2"), ("m1 m2", "m1")] {
        let mut server = with_keys();
        subscribe(&mut server, "all");
        let last = server.post(words).pop().unwrap();
        server.step(erase(&last));
        server.wait(120 * SECOND);
        assert_eq!(notified(&server).join(" "), expected);
    }
}

#[test]
fn only_moderators_and_authors_delete() {
    // V3.2, V4.5
    for (key, token, expected) in [
        ("mod", None, Ok(())),
        ("hers", None, Ok(())),
        ("all", Some(TOKEN), Ok(())),
        ("all", Some("other"), Err(DeleteRefusal::NotAuthor)),
        ("all", None, Err(DeleteRefusal::NotAuthor)),
        ("his", None, Err(DeleteRefusal::NotAuthor)),
        ("reader", Some(TOKEN), Err(DeleteRefusal::NotAuthor)),
        ("late", None, Err(DeleteRefusal::Hidden)),
    ] {
        let mut server = with_keys();
        assert_eq!(delete(&mut server, key, token), expected, "{key}");
        assert_eq!(server.window().is_empty(), expected.is_ok(), "{key}");
        assert_eq!(server.store.deletions.is_empty(), expected.is_err());
    }
    for key in ["writer", "unknown"] {
        let answer = delete(&mut with_keys(), key, Some(TOKEN));
        assert!(matches!(answer, Err(DeleteRefusal::Rejected(_))), "{key}");
    }
}

#[test]
fn an_author_deletes_60_messages_a_minute() {
    // V3.2
    let mut server = with_keys();
    for _ in 0..60 {
        assert_eq!(delete(&mut server, "hers", None), Ok(()));
    }
    let refusal = Err(DeleteRefusal::TooMany);
    assert_eq!(delete(&mut server, "hers", None), refusal);
    assert_eq!(delete(&mut server, "all", Some(TOKEN)), Ok(()));
    for _ in 0..61 {
        assert_eq!(delete(&mut server, "mod", None), Ok(()));
    }
    server.wait(60 * SECOND);
    assert_eq!(delete(&mut server, "hers", None), Ok(()));
}

#[test]
fn members_with_notices_hear_of_a_deletion_once() {
    // V3.3
    let mut server = with_keys();
    let members = [
        (json!({"key": "reader"}), "deleted(1)"),
        (json!({"key": "reader", "notices": null}), ""),
        (json!({"key": "reader", "entries": null}), ""),
        (json!({"key": "writer"}), ""),
    ];
    let members = members.map(|(fields, expected)| (server.join(fields), expected));
    members.iter().for_each(|(conn, _)| _ = server.take(*conn));
    server.step(range(1, 1));
    server.step(range(1, 1));
    for (conn, expected) in members {
        assert_eq!(server.take(conn), expected);
    }
}

#[test]
fn an_outdated_state_gets_the_deletions() {
    // V3.3
    let mut server = Server::new(9);
    (1..=3).for_each(|seq| server.restore(record(A, seq, seq)));
    let alice = server.join(json!({}));
    server.step(range(1, 1));
    server.step(range(2, 2));
    let notices = server.envelopes_with(alice, "state");
    let mut replay = |state: usize, since: Option<String>| {
        server.replay(json!({"notices": notices[state]["state"], "since": since}))
    };
    assert_eq!(replay(0, Some(id(A, 2))), "answer deleted(1,2) a3");
    assert_eq!(replay(0, None), "answer deleted() a3");
    assert_eq!(replay(1, Some(id(A, 2))), "answer a3");
}

#[test]
fn a_notice_has_at_most_100_ranges() {
    // V3.3
    let mut server = Server::new(9);
    (1..=101).for_each(|seq| server.step(range(seq, seq)));
    let alice = server.join(json!({"since": id(A, 1)}));
    let notices = server.envelopes_with(alice, "deleted");
    let sizes = notices.iter().map(|it| {
        let ranges = it["deleted"].as_array().unwrap();
        (ranges.len(), it["state"].as_str().unwrap().len())
    });
    assert_eq!(Vec::from_iter(sizes), [(100, 0), (1, 16)]);
}

#[test]
fn a_deleted_message_still_counts_for_its_sender() {
    // V3.4
    let mut server = Server::new(9);
    for it in [with_token(A), with_token(B), record(B, 2, 20)] {
        server.restore(it);
    }
    server.step(range(1, 1));
    assert_eq!(server.window(), "b2", "the copy is deleted too");
    assert_eq!(server.answer(json!({}))["accepted"], 3);
    let mut restarted = Server::new(9);
    for input in server.store.inputs() {
        restarted.step(input);
    }
    assert_eq!(restarted.answer(json!({}))["accepted"], 3);
}

#[test]
fn the_state_is_the_digest_of_the_largest_ranges() {
    // V3.6. The digests are from `printf '00000000000a 1 5 room' | sha256sum`, and so on.
    let expected = format!("{:016x}", 0x947f_5022_831b_e33c_u64 ^ 0x41f9_d04b_6635_5d51);
    for ranges in [[(2, 3), (1, 5), (4, 7)], [(4, 7), (1, 5), (2, 3)]] {
        let mut server = Server::new(9);
        for (low, high) in ranges {
            server.step(range(low, high));
        }
        let alice = server.join(json!({}));
        assert_eq!(server.envelope_with(alice, "state")["state"], expected);
    }
}

#[test]
fn the_log_keeps_the_newest_four_mebibytes() {
    // V3.7: each deletion costs 4 KiB.
    let (mut server, channel) = (Server::new(9), "x".repeat(4096 - 80));
    for seq in 1..=1025 {
        let deletion = Deletion::new(channel.as_str().into(), IdRange::new(1, seq, seq), START);
        server.step(history::Input::Erase(deletion));
    }
    let kept = server.world.node.deletions().map(|it| it.range.low);
    assert!(kept.eq(2..=1025));
}
