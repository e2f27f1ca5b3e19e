//! Edits follow their originals when those are deleted or hidden (spec: V11).

use std::num::NonZeroU64;

use mles_sansio::access::Rights;
use mles_sansio::history::{Input, Position, Progress};
use mles_sansio::unstable::{Coverage, PageRequest, View, answer_feed};
use mles_sansio::{Frame, Key, NodeId, Record, auth};
use serde_json::{Value, json};

use super::harness::{A, B, SECOND, Server, caller, id, record, rule};
use super::store::ROOM;
use crate::common::START;

/// An edit of the message `a1`, which alice has written.
fn edit(uid: &str, origin: NodeId, seq: u64) -> Record {
    let mut edit = record(origin, seq, 100 + seq);
    edit.entry.uid = uid.into();
    edit.entry.frame = Frame::text(format!("new (corrects {})", id(A, 1)));
    edit
}

/// The key `guest` may not read `a1`, if that message is dated 10 microseconds after the start.
fn invite_guest(server: &mut Server) {
    server.set_rules(vec![rule("guest", Rights::Read, |rule| {
        rule.from = Some(START + 50)
    })]);
}

/// Opens a feed with the key `guest`, and with these further fields.
fn open_feed(server: &mut Server, mut fields: Value) -> u64 {
    let hash = auth::hash("dash\0", ROOM, Key::new(b"guest").as_ref());
    fields["auth"] = format!("{hash:x}").into();
    fields["uid"] = "dash".into();
    fields["feed"] = true.into();
    server.join(fields)
}

fn senders(server: &Server) -> Vec<&str> {
    let entries = server.world.node.history(ROOM);
    entries.map(|entry| &*entry.uid).collect()
}

fn delete_original(server: &mut Server) {
    server.set_rules(vec![rule("mod", Rights::Read, |rule| {
        rule.may_moderate = true
    })]);
    server.step(Input::Delete {
        caller: caller("mod"),
        message: Box::new(record(A, 1, 10)),
        token: None,
    });
}

/// V11.2
#[test]
fn a_deletion_takes_only_the_authors_edits() {
    let mut server = Server::new(9);
    for message in [record(A, 1, 10), edit("alice", A, 2), edit("bob", A, 3)] {
        server.restore(message);
    }

    delete_original(&mut server);
    assert_eq!(senders(&server), ["bob"]);
}

/// V11.2
#[test]
fn a_deletion_takes_only_the_authors_late_edits() {
    let mut server = Server::new(9);
    server.restore(record(A, 1, 10));
    let peer = server.joined_link(B);
    delete_original(&mut server);

    server.forward(peer, &edit("alice", B, 1));
    server.forward(peer, &edit("bob", B, 2));
    assert_eq!(senders(&server), ["bob"]);
}

/// V11.3
#[test]
fn a_page_has_a_gap_in_place_of_an_edit_whose_original_may_be_hidden() {
    let mut server = Server::kept(9);
    invite_guest(&mut server);
    server.store.records = vec![edit("alice", A, 2), record(A, 3, 200)];

    let window = server.world.node.window(server.world.now, &caller("guest"));
    let view = View {
        window: window.unwrap(),
        archive: Some(server.store.rows()),
        coverage: Coverage::Complete,
    };
    let request = PageRequest {
        before: Position::END,
        last: 9,
        stubs: None,
        search: None,
    };
    let page = view.page(request).unwrap();

    let [message] = &page.messages[..] else {
        panic!("the edit is shown");
    };
    assert_eq!(message.record.seq, 3);
    assert!(message.follows_hole);
}

/// V11.3
#[test]
fn a_replay_has_no_edit_of_a_hidden_message() {
    let mut server = Server::new(9);
    for message in [record(A, 1, 10), record(A, 2, 60), edit("alice", A, 3)] {
        server.restore(message);
    }
    invite_guest(&mut server);
    server.wait(SECOND);

    assert_eq!(server.replay(json!({"key": "guest"})), "answer a2");
}

/// V11.3
#[test]
fn a_hidden_edit_does_not_count_among_the_newest_messages_of_a_feed() {
    let mut server = Server::new(9);
    for message in [record(A, 1, 10), record(A, 2, 60), edit("alice", A, 3)] {
        server.restore(message);
    }
    invite_guest(&mut server);
    server.wait(SECOND);

    let feed = open_feed(&mut server, json!({"watch": 1}));
    assert_eq!(server.take(feed), "a2");
}

/// V11.3, Z3.2
#[test]
fn a_feed_has_a_gap_in_place_of_an_edit_whose_original_may_be_hidden() {
    let mut server = Server::new(9);
    for message in [edit("alice", A, 2), record(A, 3, 200)] {
        server.restore(message);
    }
    invite_guest(&mut server);
    server.wait(SECOND);

    let feed = open_feed(&mut server, json!({"watch": 9}));
    assert_eq!(server.take(feed), "gap a3");
}

/// V4.5, V11.3
#[test]
fn a_feed_gets_no_hidden_message_or_edit_from_the_archive() {
    let mut server = Server::kept(9);
    server.configure(|archive| archive.serves_feeds = true);
    invite_guest(&mut server);
    server.wait(SECOND);
    let mut with_early_date = record(A, 3, 150);
    with_early_date.other_date = NonZeroU64::new(START);
    server.store.records = vec![
        record(A, 1, 10),
        edit("alice", A, 2),
        with_early_date,
        record(A, 4, 200),
    ];

    server.hold_fetches();
    let from_start = json!({"watch": 10_000, "cursor": "000000000000"});
    let feed = open_feed(&mut server, from_start);
    let archive = [(ROOM.into(), server.store.rows())];
    while let Some(fetch) = server.held.as_mut().unwrap().pop_front() {
        let Ok(fetched) = answer_feed(&archive, &fetch, Progress::End);
        server.deliver(fetched);
    }
    assert_eq!(server.take(feed), "a4");
}
