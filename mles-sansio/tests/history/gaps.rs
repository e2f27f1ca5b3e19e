//! Losses, and who is told of them (spec: V2).

use mles_sansio::NodeId;
use mles_sansio::history::{Deletion, IdRange, Input, Loss, Position, Retention};
use mles_sansio::publish::Caller;
use mles_sansio::unstable::{Coverage, Page, PageRequest, View};
use serde_json::{Value, json};

use super::harness::{A, B, C, Server, config, erase, id, record};
use super::repair::hole_at;
use super::store::ROOM;
use crate::common::{START, lost};

/// A server with a window of two messages, to which a peer has sent these, 10 microseconds apart.
fn after(messages: &[(NodeId, u64)]) -> Server {
    let mut server = Server::new(2);
    let peer = server.joined_link(C);
    for (&(origin, seq), place) in messages.iter().zip(1..) {
        server.forward(peer, &record(origin, seq, 10 * place));
    }
    server
}

fn has_gap(server: &mut Server, fields: Value) -> bool {
    server.answer(fields)["gap"] == true
}

#[test]
fn evicted_and_oversized_messages_are_losses() {
    // V2.1
    let mut config = config(2);
    config.history_channel_bytes = 1000;
    let mut server = Server::with(config, Retention::Off);
    for words in ["m1 m2 m3".to_owned(), "x".repeat(2000)] {
        let first = server.post(&words).remove(0);
        let loss = Loss::new(ROOM.into(), first.origin, first.seq, first.ts);
        assert_eq!(Vec::from_iter(server.world.node.losses()), [loss]);
    }
}

#[test]
fn announcements_and_deleted_messages_are_no_losses() {
    // V2.1
    let mut server = Server::new(2);
    let posted = server.post("m1 m2");
    server.step(erase(&posted[1]));
    for _ in 0..4 {
        server.join(json!({}));
    }
    assert_eq!(server.world.node.losses().count(), 0);
    for it in posted {
        assert!(!has_gap(&mut server, json!({"since": it.id().to_string()})));
    }
}

#[test]
fn a_loss_ends_when_all_of_its_messages_are_deleted() {
    // V2.1
    let mut server = Server::new(2);
    let posted = server.post("m1 m2 m3 m4");
    let (last_lost, newest) = (posted[1].id(), posted[1].ts);
    server.step(erase(&posted[1]));
    assert!(has_gap(&mut server, json!({"start": 1})), "m1 is lost");
    let all = IdRange::new(last_lost.server, 1, last_lost.number);
    server.step(Input::Erase(Deletion::new(ROOM.into(), all, newest)));
    assert!(!has_gap(&mut server, json!({"start": 1})));
}

#[test]
fn a_loss_counts_if_the_client_asks_for_its_time() {
    // V2.2
    let mut server = after(&[(A, 1), (B, 1), (B, 2)]);
    for (fields, expected) in [
        (json!({}), false),
        (json!({"last": 2}), false),
        (json!({"start": START + 10}), true),
        (json!({"start": START + 11}), false),
        (json!({"since": id(B, 1)}), false),
        (json!({"since": id(B, 1), "start": START}), true),
        (json!({"since": id(A, 1), "start": START}), false),
    ] {
        assert_eq!(has_gap(&mut server, fields.clone()), expected, "{fields}");
    }
}

#[test]
fn an_unnamed_origin_counts_from_the_first_id() {
    // V2.2
    let mut server = after(&[(B, 1), (A, 1), (B, 2), (B, 3)]);
    assert!(has_gap(&mut server, json!({"since": id(B, 1)})));
    assert!(!has_gap(&mut server, json!({"since": id(B, 2)})));
}

#[test]
fn a_named_origin_counts_from_its_number() {
    // V2.2
    let mut server = after(&[(A, 1), (A, 2), (B, 1), (B, 2)]);
    let since = |seq| json!({"since": format!("{} {}", id(B, 1), id(A, seq))});
    assert!(has_gap(&mut server, since(1)));
    assert!(!has_gap(&mut server, since(2)));
}

#[test]
fn a_loss_does_not_count_again_after_a_later_entry() {
    // V2.2
    let mut server = Server::new(9);
    let peer = server.joined_link(A);
    let before = server.post("m1").remove(0);
    server.report_lost(peer, &record(A, 1, 10));
    let later = server.post("m2").remove(0);
    for (it, expected) in [(before, true), (later, false)] {
        let fields = json!({"since": it.id().to_string(), "start": 1});
        assert_eq!(has_gap(&mut server, fields), expected);
    }
}

#[test]
fn a_restored_loss_counts_although_the_client_has_a_newer_message() {
    // V2.2: the client has received b1 at another server, which a1 had not reached.
    let mut server = Server::new(1);
    server.restore(record(A, 1, 10));
    server.restore(record(B, 1, 20));
    assert!(has_gap(&mut server, json!({"since": id(B, 1), "start": 1})));
    let since = server.post("m1")[0].id().to_string();
    let since = format!("{since} {}", id(B, 1));
    assert!(!has_gap(&mut server, json!({"since": since, "start": 1})));
}

#[test]
fn a_client_without_an_id_counts_from_its_previous_announcement() {
    // V2.2, V2.3
    let mut server = Server::new(2);
    let ts = server.post("m1")[0].ts;
    assert!(!has_gap(&mut server, json!({"since": "", "start": ts})));
    for (words, expected) in [("m2", true), ("m3 m4 m5", false), ("m6", true)] {
        let bob = server.join(json!({"uid": "bob", "since": ""}));
        assert_eq!(server.take(bob).contains("gap"), expected, "before {words}");
        server.step(lost(bob));
        server.post(words);
    }
}

#[test]
fn a_server_that_cannot_place_the_client_reports_a_gap() {
    // V2.3
    let mut server = after(&[(A, 5), (B, 1)]);
    let both = |seq| format!("{} {}", id(B, 1), id(A, seq));
    for (fields, expected) in [
        (json!({"since": id(C, 1)}), true),
        (json!({"since": id(A, 6)}), true),
        (json!({"since": id(A, 5)}), false),
        (json!({"since": both(3)}), true),
        (json!({"since": both(4)}), false),
        (json!({"since": both(3), "start": START + 10}), false),
    ] {
        assert_eq!(has_gap(&mut server, fields.clone()), expected, "{fields}");
    }
}

#[test]
fn an_id_that_the_upstream_has_seen_is_no_gap() {
    // V2.3: all that B has accepted were announcements, which later ones have replaced.
    let mut server = Server::new(9);
    let peer = server.link_above(C);
    server.join(json!({"watch": 1}));
    let origin = B.to_string();
    server.tell(peer, json!({"channel": ROOM, "have": {origin: 2}}));
    server.forward(peer, &record(A, 1, 1));
    server.tell(peer, json!({"channel": ROOM, "done": true}));
    for (seq, expected) in [(2, false), (3, true)] {
        let since = format!("{} {}", id(B, seq), id(A, 1));
        assert_eq!(has_gap(&mut server, json!({"since": since})), expected);
    }
}

#[test]
fn the_gap_of_a_restart_is_reported_once_on_a_quiet_channel() {
    // V2.3
    let mut server = Server::new(9);
    for expected in [true, false] {
        let bob = server.join(json!({"uid": "bob", "since": id(A, 1)}));
        assert_eq!(server.take(bob).contains("gap"), expected);
        server.step(lost(bob));
    }
    assert!(!has_gap(
        &mut Server::new(9),
        json!({"since": "", "last": 5})
    ));
}

#[test]
fn a_notice_replaces_the_answer() {
    // V2.4
    let mut server = after(&[(A, 1), (A, 2), (A, 3)]);
    for (fields, expected) in [
        (json!({"start": 1}), "answer+gap a2 a3"),
        (json!({"start": 1, "sent": null}), "gap a2 a3"),
        (json!({"start": 1, "sent": null, "notices": null}), "a2 a3"),
        (json!({"last": 1, "sent": null}), "a3"),
    ] {
        assert_eq!(server.replay(fields), expected);
    }
}

#[test]
fn members_hear_of_a_links_loss_even_before_their_start() {
    // V2.4: the link would have delivered the message live.
    let mut server = Server::new(9);
    let peer = server.joined_link(A);
    let members = [
        (json!({"start": START + 10}), "answer gap"),
        (json!({"start": START + 11}), "answer gap"),
        (json!({"start": 1, "notices": null}), "answer"),
        (json!({"entries": null}), ""),
    ];
    let members = members.map(|(fields, expected)| (server.join(fields), expected));
    server.report_lost(peer, &record(A, 1, 10));
    for (conn, expected) in members {
        assert_eq!(server.take(conn), expected);
    }
}

#[test]
fn a_message_that_is_evicted_during_the_wait_is_no_gap() {
    // V2.2, W1.3
    for has_earlier_loss in [false, true] {
        let mut server = Server::new(1);
        let peer = server.link_above(C);
        let early = server.join(json!({"start": 0}));
        server.tell(peer, json!({"channel": ROOM, "have": {}}));
        if has_earlier_loss {
            server.report_lost(peer, &record(A, 1, 1));
        }
        (2..=3).for_each(|seq| server.forward(peer, &record(A, seq, seq)));
        let late = server.join(json!({"start": 0}));
        server.forward(peer, &record(A, 4, 4));
        server.tell(peer, json!({"channel": ROOM, "done": true}));
        for (conn, has_gap, messages) in
            [(early, has_earlier_loss, "a2 a3 a4"), (late, true, "a3 a4")]
        {
            assert_eq!(
                server.envelope_with(conn, "accepted")["gap"] == true,
                has_gap
            );
            assert!(server.take(conn).contains(messages));
        }
    }
}

/// E5.4, V2.3
#[test]
fn the_id_of_a_direct_message_causes_no_gap() {
    let mut server = Server::new(9);
    let posted = server.post("m1 m2");
    let since = format!("dddddd000001.1 {}", posted[0].id());
    assert_eq!(server.replay(json!({"since": since})), "answer m2");
}

fn newest_page(server: &Server) -> Page {
    let window = server
        .world
        .node
        .window(server.world.now, &Caller::new(ROOM.into()));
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
    view.page(request).unwrap()
}

/// V6.1
#[test]
fn a_page_contains_a_message_of_the_window_that_the_archive_has_missed() {
    let mut server = Server::kept(9);
    let posted = server.post("m1 m2");
    let missed = &posted[1];
    server
        .store
        .records
        .retain(|record| record.id() != missed.id());
    server
        .store
        .holes
        .push(Loss::new(ROOM.into(), missed.origin, missed.seq, missed.ts));
    let page = newest_page(&server);
    let ids = Vec::from_iter(page.messages.iter().map(|message| message.record.id()));
    assert_eq!(ids, [posted[0].id(), missed.id()]);
}

/// V6.1
#[test]
fn a_page_shows_that_a_size_limit_has_removed_a_message_after_an_older_one() {
    let gaps = |removed_at| {
        let mut server = Server::kept(9);
        server.store.records = vec![record(A, 1, 10), record(A, 2, 20), record(A, 3, 30)];
        server.store.expired = vec![hole_at(&record(B, 1, removed_at))];
        let page = newest_page(&server);
        let before = page.messages.iter().map(|message| message.follows_hole);
        Vec::from_iter(before.chain([page.precedes_hole]))
    };
    assert_eq!(gaps(5), [false, false, false, false]);
    assert_eq!(gaps(15), [false, true, false, false]);
    assert_eq!(gaps(35), [false, false, false, true]);
}

/// V6.1
#[test]
fn the_newest_page_shows_a_hole_at_its_end_even_if_it_is_empty() {
    for records in [vec![record(A, 1, 10)], vec![]] {
        let mut server = Server::kept(9);
        server.store.records = records;
        assert!(!newest_page(&server).precedes_hole);

        server.store.holes = vec![hole_at(&record(A, 2, 20))];
        let page = newest_page(&server);
        assert!(page.precedes_hole);
        assert!(page.messages.iter().all(|message| !message.follows_hole));
    }
}

/// V6.1: a wrong clock can date a hole after the messages that follow it.
#[test]
fn a_page_shows_a_misdated_hole_before_the_next_message_of_its_server() {
    for date in [20, 35, 50] {
        let mut server = Server::kept(9);
        server.store.records = vec![record(A, 1, 10), record(A, 3, 30), record(A, 4, 40)];
        server.store.holes = vec![hole_at(&record(A, 2, date))];
        let page = newest_page(&server);
        let gaps = Vec::from_iter(page.messages.iter().map(|message| message.follows_hole));
        assert_eq!(gaps, [false, true, false], "date {date}");
    }
}
