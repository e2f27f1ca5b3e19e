//! The frames of repair between archives (`spec/repair.md`). The test plays the peer.

use mles_sansio::feed::Cursor;
use mles_sansio::history::{Input, Loss, Output, Retention};
use mles_sansio::{BATCH, ConnId, Ending, Event, Record, Sent, envelope};
use serde_json::{Value, json};

use super::harness::{A, B, C, HOUR, Peer, SECOND, Server, TOKEN, config, erase, record, split};
use super::store::ROOM;
use crate::common::{START, replayed, text_of};

mod replicas;
mod rounds;

const FIRST: &str = "000000000000.0";
const LAST: &str = "ffffffffffff.9007199254740991";

pub(super) fn hole_at(record: &Record) -> Loss {
    Loss::new(ROOM.into(), record.origin, record.seq, record.ts)
}

/// A server whose archive contains these messages of A, and holes that end at these numbers.
fn archive(numbers: &[u64], holes: &[u64]) -> Server {
    let mut server = Server::kept(9);
    server.enable_repair(false);
    server
        .store
        .records
        .extend(numbers.iter().map(|seq| record(A, *seq, *seq)));
    server
        .store
        .holes
        .extend(holes.iter().map(|seq| hole_at(&record(A, *seq, *seq))));
    server
}

/// The last repair frame since the previous call, or null.
fn sent(server: &mut Server, peer: Peer) -> Value {
    let frames = server.take_frames(peer.conn);
    frames
        .iter()
        .map(|frame| split(frame).0)
        .rfind(|fields| fields["repair"].is_string())
        .unwrap_or_default()
}

fn exchange(server: &mut Server, peer: Peer, fields: Value) -> Value {
    server.tell(peer, fields);
    sent(server, peer)
}

/// Lets the first round start, and names the channel. Returns the server's next request.
fn list_room(server: &mut Server, peer: Peer) -> Value {
    server.wait(SECOND);
    assert_eq!(sent(server, peer)["repair"], "names");
    exchange(
        server,
        peer,
        json!({"repair": "channels", "channels": [ROOM]}),
    )
}

/// Links a peer, and leads the server up to its `get`.
fn asking(server: &mut Server) -> (Peer, Value) {
    let peer = server.link(B, true);
    assert_eq!(list_room(server, peer)["repair"], "compare");
    (peer, exchange(server, peer, json!({"repair": "differs"})))
}

fn copies(count: usize, tombstones: &str, holes: &str) -> Value {
    json!({"repair": "copies", "last": LAST, "count": count, "stubs": "", "tombstones": tombstones, "holes": holes})
}

fn get(rows: &str, holes: &str) -> Value {
    json!({"repair": "get", "of": ROOM, "after": FIRST, "last": LAST, "start": 0, "size": 99,
        "rows": rows, "stubs": "", "tombstones": "", "holes": holes})
}

fn hole(number: u64) -> String {
    format!("00000000000a.{number}.{}", START + number)
}

fn stored(server: &Server) -> String {
    Vec::from_iter(
        server
            .store
            .messages()
            .iter()
            .map(|record| text_of(&record.frame)),
    )
    .join(" ")
}

/// V9.1
#[test]
fn both_ends_must_announce_repair() {
    for (mut server, has_extensions) in [(Server::kept(9), true), (archive(&[1], &[]), false)] {
        let peer = server.link(B, has_extensions);
        server.wait(9 * SECOND);
        assert_eq!(exchange(&mut server, peer, get("", "")), Value::Null);
        assert_eq!(server.closed[&peer.conn], 4012);
    }
}

/// V9.4, V9.6, V9.7, V9.8
#[test]
fn copies_and_tombstones_fill_a_hole() {
    let mut server = archive(&[1, 2, 5], &[4]);
    let member = server.join(json!({"start": 1}));
    assert_eq!(server.take(member), "answer+gap a1 a2 a5");
    let (peer, request) = asking(&mut server);
    assert_eq!(request["rows"], "00000000000a.1.2 00000000000a.5.5");
    assert_eq!(request["holes"], hole(4));
    server.tell(
        peer,
        copies(1, &format!("00000000000a.4.5.{}", START + 5), ""),
    );
    server.forward(peer, &record(A, 3, 3));
    assert_eq!(server.take(member), "deleted(4) gap");
    assert_eq!(
        server.replay(json!({"start": 1, "notices": null})),
        "answer a1 a2 a3"
    );
}

/// V9.4. The digest is from `printf '00000000000a.1.2\n\n\n00000000000a.4' | sha256sum`.
#[test]
fn equal_archives_exchange_only_a_digest() {
    let mut server = archive(&[1, 2], &[4]);
    let peer = server.link(B, true);
    let mut request = list_room(&mut server, peer);
    assert_eq!(request["digest"], "775f7d90acf7ee5f7c4ca0fbc121252c");
    assert_eq!(
        exchange(&mut server, peer, request.clone())["repair"],
        "same"
    );
    request["last"] = "00000000000a.3".into();
    assert_eq!(exchange(&mut server, peer, request)["repair"], "differs");
}

/// V9.5, V9.6
#[test]
fn a_supplier_repeats_only_the_holes_that_it_doubts() {
    let mut server = archive(&[1, 3, 7], &[6]);
    let peer = server.link(B, true);
    server.take(peer.conn);
    server.tell(
        peer,
        get("00000000000a.1.1", &[2, 5, 9].map(hole).join(" ")),
    );
    assert_eq!(
        server.envelope_with(peer.conn, "holes")["holes"],
        [5, 6, 9].map(hole).join(" ")
    );
    assert_eq!(server.take(peer.conn), "a3 a7");
}

/// V9.6
#[test]
fn an_unknown_loss_covers_only_the_numbers_that_are_skipped_at_its_time() {
    let mut server = archive(&[1, 4, 7], &[]);
    server.store.unknown_loss = Some(START + 6);
    let peer = server.link(B, true);
    server.take(peer.conn);
    server.tell(peer, get("", &[2, 5].map(hole).join(" ")));
    let answer = server.envelope_with(peer.conn, "holes");
    let holes = answer["holes"].as_str().unwrap();
    assert!(!holes.contains(&hole(2)), "{holes}");
    assert!(holes.contains(&hole(5)), "{holes}");
}

/// V9.15
#[test]
fn a_vague_hole_gives_way_to_its_places_within_the_suppliers_holes() {
    let rows = "00000000000a.1.2 00000000000a.5.6";
    let with_row = get(&format!("{rows} 00000000000a.9.9"), &hole(9));
    let mut with_stub = get(rows, &hole(9));
    with_stub["stubs"] = "00000000000a.9.9".into();
    let places = format!("00000000000a.4.{} {}", START + 9, hole(8));
    for request in [with_row, with_stub] {
        for (mut server, holes) in [
            (archive(&[1, 2, 9], &[8]), places.clone()),
            (archive(&[1], &[]), hole(9)),
        ] {
            let peer = server.link(B, true);
            server.take(peer.conn);
            server.tell(peer, request.clone());
            assert_eq!(server.envelope_with(peer.conn, "holes")["holes"], holes);
        }
    }
}

/// V9.16
#[test]
fn an_answer_fills_no_hole_beyond_its_span() {
    let mut server = archive(&[1, 3, 7], &[2, 6]);
    let (peer, _) = asking(&mut server);
    let mut answer = copies(0, "", "");
    answer["last"] = "00000000000a.3".into();
    server.tell(peer, answer);
    let holes = server.store.holes.iter().map(|hole| hole.seq);
    assert_eq!(Vec::from_iter(holes), [6]);
}

/// V9.16
#[test]
fn an_asker_takes_only_the_holes_that_it_doubts() {
    let mut server = archive(&[1, 3, 7], &[6]);
    let (peer, _) = asking(&mut server);
    server.tell(peer, copies(1, "", &[2, 5, 9].map(hole).join(" ")));
    server.forward(peer, &record(A, 6, 6));
    assert_eq!(
        Vec::from_iter(server.store.holes.iter().map(|hole| hole.seq)),
        [5, 9]
    );
}

/// V9.7, V9.17
#[test]
fn a_copy_revives_neither_a_deleted_nor_an_expired_message() {
    let mut server = Server::with(config(9), Retention::For(HOUR));
    server.enable_repair(false);
    server.wait(2 * HOUR);
    let recent = |seq| record(A, seq, 2 * HOUR.as_micros() as u64 + seq);
    server.store.records.push(recent(4));
    let (peer, _) = asking(&mut server);
    server.step(erase(&recent(2)));
    server.tell(peer, copies(3, "", ""));
    for copy in [record(A, 1, 1), recent(2), recent(3)] {
        server.forward(peer, &copy);
    }
    assert_eq!(stored(&server), "a3 a4");
}

/// V9.18
#[test]
fn a_copy_with_another_time_stays_between_its_neighbours() {
    let mut server = archive(&[2, 5], &[4]);
    let (peer, _) = asking(&mut server);
    server.tell(peer, copies(2, "", ""));
    server.forward(peer, &record(A, 3, 1));
    server.forward(peer, &record(A, 4, 99));
    assert_eq!(stored(&server), "a2 a3 a4 a5");
}

/// V9.2, V9.5
#[test]
fn frames_that_do_not_fit_the_request_end_the_link() {
    let faults: [fn(&mut Server, Peer); 5] = [
        |server, peer| server.tell(peer, json!({"repair": "same"})),
        |server, peer| server.tell(peer, copies(0, "00000000000a.5.4.1", "")),
        |server, peer| {
            let mut without_progress = copies(0, "", "");
            without_progress["last"] = FIRST.into();
            server.tell(peer, without_progress);
        },
        |server, peer| {
            server.tell(peer, copies(2, "", ""));
            [3, 2]
                .into_iter()
                .for_each(|seq| server.forward(peer, &record(A, seq, seq)));
        },
        |server, peer| {
            server.hold_fetches();
            (0..2).for_each(|_| server.tell(peer, get("", "")));
        },
    ];
    for (index, fault) in faults.into_iter().enumerate() {
        let mut server = archive(&[1], &[]);
        let (peer, _) = asking(&mut server);
        fault(&mut server, peer);
        assert_eq!(server.closed[&peer.conn], 4012, "fault {index}");
        assert_eq!(stored(&server), "a1");
    }
}

/// V9.15
#[test]
fn messages_that_have_expired_on_the_supplier_fill_no_hole() {
    let mut server = Server::with(config(9), Retention::For(HOUR));
    server.enable_repair(false);
    server
        .store
        .records
        .extend((1..6).map(|seq| record(A, seq, seq)));
    server.wait(2 * HOUR);
    let (peer, holes) = (server.link(B, true), [2, 5].map(hole).join(" "));
    let answer = exchange(&mut server, peer, get("00000000000a.3.3", &holes));
    assert_eq!(
        (&answer["count"], &answer["holes"]),
        (&json!(0), &json!(holes))
    );
}

/// V9.19
#[test]
fn a_copy_from_the_future_holds_up_no_other_copy() {
    let mut server = archive(&[1], &[]);
    let (peer, _) = asking(&mut server);
    server.tell(peer, copies(2, "", ""));
    server.forward(peer, &record(A, 2, 2 * HOUR.as_micros() as u64));
    server.forward(peer, &record(B, 1, 9));
    assert_eq!(stored(&server), "a1 b1");
    assert_eq!(server.store.holes[0].seq, 2);
}

/// V8.1
#[test]
fn a_clock_that_is_behind_does_not_misdate_the_holes_of_a_supplier() {
    let mut server = archive(&[1], &[]);
    let later = 2 * HOUR.as_micros() as u64;
    server.restore_time(START + later, &[]);
    let (peer, _) = asking(&mut server);
    let holes = format!("00000000000a.2.{}", START + later);
    server.tell(peer, copies(1, "", &holes));
    server.forward(peer, &record(B, 1, 9));
    assert_eq!(server.store.holes[0].ts, START + later);
}

/// V9.17
#[test]
fn only_an_archive_of_latest_messages_lists_what_it_has_replaced() {
    for (keep, rows) in [
        (Retention::Latest, "00000000000a.1.3"),
        (Retention::Forever, "00000000000a.3.3"),
    ] {
        let mut server = Server::with(config(9), keep);
        server.enable_repair(false);
        server.store.records.push(record(A, 3, 3));
        server.store.expired.push(hole_at(&record(A, 2, 2)));
        assert_eq!(asking(&mut server).1["rows"], rows);
    }
}

/// V9.6: the peer lacks messages before number 6, which this archive has never had either.
#[test]
fn an_archive_of_latest_messages_does_not_fill_a_vague_hole() {
    let mut server = Server::with(config(9), Retention::Latest);
    server.enable_repair(false);
    server.store.records.push(record(A, 1, 1));
    let (peer, _) = asking(&mut server);
    server.tell(peer, copies(1, "", &hole(6)));
    server.forward(peer, &record(A, 6, 6));
    let request = get("00000000000a.1.3 00000000000a.6.6", &hole(6));
    let holes = exchange(&mut server, peer, request)["holes"].take();
    assert!(holes.as_str().unwrap().contains(&hole(6)), "{holes}");
}

/// V9.17
#[test]
fn a_removed_message_returns_only_if_the_size_limit_was_raised() {
    for (has_been_full, expected) in [(true, "a3"), (false, "a2 a3")] {
        let mut server = archive(&[3], &[]);
        server.store.expired.push(hole_at(&record(A, 2, 2)));
        server.store.has_been_full = has_been_full;
        supply(&mut server, &record(A, 2, 2));
        assert_eq!(stored(&server), expected);
    }
}

/// Links the peer B, which supplies one copy.
fn supply(server: &mut Server, copy: &Record) {
    let (peer, _) = asking(server);
    server.tell(peer, copies(1, "", ""));
    server.forward(peer, copy);
}

/// V7.4
#[test]
fn a_copy_counts_for_its_sender_although_the_window_lacks_it() {
    let mut server = archive(&Vec::from_iter(3..20), &[2]);
    let mut own = record(A, 2, 2);
    own.sent = Sent::parse(&format!("{:016x}.7", envelope::sender(TOKEN)));
    supply(&mut server, &own);
    assert_eq!(server.answer(json!({}))["accepted"], 7);
}

/// Z3.6
#[test]
fn a_feed_hears_of_a_copy_although_it_has_heard_of_the_hole() {
    let mut server = archive(&[], &[]);
    server.store_stamps();
    let (other, lost) = (server.joined_link(C), record(A, 1, 1));
    server.report_lost(other, &lost);
    server.wait(SECOND / 2);
    // The window is full, so the copy stays in the archive.
    server.post(&["m"; 12].join(" "));
    let resume = |server: &mut Server, cursor: Value| {
        let feed = server.join(json!({"feed": true, "watch": 99, "cursor": cursor}));
        let confirmed = server.envelope_with(feed, "feed")["cursor"].take();
        (server.take(feed), confirmed)
    };
    let (_, cursor) = resume(&mut server, Cursor::at_time(0).to_string().into());
    assert_eq!(resume(&mut server, cursor.clone()).0, "");
    server.holds_copies = true;
    supply(&mut server, &lost);
    let (replay, cursor) = resume(&mut server, cursor);
    assert_eq!(replay, "gap");
    assert_eq!(resume(&mut server, cursor.clone()).0, "");
    // The feed has resumed before the archive had the copy, so it needs another notice.
    let copies = server.history_outputs().find_map(|output| {
        let Output::Copy(copies) = output else {
            return None;
        };
        Some((**copies).clone())
    });
    let copied = server.store.copy(copies.unwrap());
    server.step(copied);
    assert_eq!(resume(&mut server, cursor).0, "gap");
}

/// V4.4
#[test]
fn the_next_join_brings_a_copy_into_the_window() {
    let mut server = archive(&[1], &[2]);
    assert_eq!(server.replay(json!({"entries": null})), "a1");
    supply(&mut server, &record(A, 2, 2));
    assert_eq!(server.replay(json!({"entries": null})), "a1 a2");
}

/// V9.13
#[test]
fn copies_wait_for_the_join_of_their_channel() {
    let mut server = archive(&[1], &[]);
    let peer = server.link_above(B);
    server.join(json!({}));
    assert_eq!(exchange(&mut server, peer, get("", "")), Value::Null);
    let reply = json!({"channel": ROOM, "have": {}});
    assert_eq!(exchange(&mut server, peer, reply)["repair"], "copies");
}

/// V9.13
#[test]
fn copies_wait_for_messages_that_are_queued_on_the_link() {
    let mut server = Server::kept(4 * BATCH);
    server.enable_repair(false);
    let peer = server.joined_link(B);
    server.stalled.insert(peer.conn);
    server.post(&vec!["m"; 3 * BATCH].join(" "));
    server.tell(peer, get("", ""));
    server.stalled.clear();
    server.step(replayed(peer.conn));
    let frames = server.take_frames(peer.conn);
    let answer = frames
        .iter()
        .position(|it| split(it).0["repair"] == "copies");
    let before = &frames[..answer.expect("an answer")];
    let delivered = before.iter().filter(|it| text_of(it) == "m");
    assert_eq!(delivered.count(), 3 * BATCH);
}

/// V9.14
#[test]
fn a_channel_that_is_not_kept_compares_as_equal() {
    for (channel, answer) in [(ROOM, "differs"), ("other", "same")] {
        let mut server = archive(&[1], &[]);
        let peer = server.link(B, true);
        let compare = json!({"repair": "compare", "of": channel, "after": FIRST, "last": LAST,
            "start": 0, "size": 99, "digest": "0".repeat(32)});
        assert_eq!(exchange(&mut server, peer, compare)["repair"], answer);
    }
}
