//! Positions, dates and wrong clocks (spec: V8).

use std::num::NonZeroU64;

use mles_sansio::access::{Rights, Rule};
use mles_sansio::history::{Deletion, IdRange, Input, Retention, StoredState};
use mles_sansio::unstable::StoredTime;
use mles_sansio::unstable::Upgrade;
use serde_json::json;

use super::harness::{A, B, HOUR, SECOND, Server, caller, config, record, rule};
use super::store::ROOM;
use crate::common::START;

pub(super) const DAY: u64 = 24 * 60 * 60 * 1_000_000;

/// Posts `m1` with a right clock, and `m2` while the clock is ahead. The clock is then right again.
fn post_around_error(server: &mut Server, error: u64) {
    server.post("m1");
    server.world.now.unix += error;
    server.post("m2");
    server.world.now.unix -= error;
    server.world.advance(SECOND);
}

fn after_error(error: u64) -> Server {
    let mut server = Server::new(9);
    post_around_error(&mut server, error);
    server
}

fn invite_guest(server: &mut Server, change: impl FnOnce(&mut Rule)) {
    let guest = rule("guest", Rights::Read, change);
    server.set_rules(vec![guest, rule("all", Rights::ReadWrite, |_| {})]);
}

fn read_by_guest(server: &Server) -> Option<String> {
    let window = server
        .world
        .node
        .window(server.world.now, &caller("guest"))
        .ok()?;
    let texts = window
        .messages
        .iter()
        .map(|it| String::from_utf8_lossy(&it.frame.payload));
    Some(Vec::from_iter(texts).join(" "))
}

/// V8.1, V8.2, E1.3
#[test]
fn a_message_after_a_wrong_clock_has_a_later_position_and_the_right_date() {
    let mut server = after_error(400 * DAY);
    let (message, now) = (server.post("m3").remove(0), server.world.now.unix);
    assert!(message.ts >= now + 400 * DAY);
    assert_eq!(message.date(), now);
    assert_eq!(server.window(), "m1 m2 m3");

    let conn = server.join(json!({}));
    let envelope = server.envelope_with(conn, "position");
    assert_eq!([&envelope["ts"], &envelope["position"]], [now, message.ts]);
}

/// V8.1
#[test]
fn a_restored_message_raises_the_positions_of_every_channel() {
    let mut server = Server::new(9);
    server.step(mles_sansio::Input::Restore {
        channel: "other".into(),
        record: record(A, 1, DAY),
    });
    assert!(server.post("m1")[0].ts > START + DAY);
}

/// V8.2
#[test]
fn a_date_within_a_minute_of_the_position_is_not_recorded() {
    let mut server = after_error(59_000_000);
    assert_eq!(server.post("m3")[0].other_date, None);
}

/// V1.2, V8.2
#[test]
fn start_selects_by_position_and_date_by_date() {
    let mut server = after_error(DAY);
    server.post("m3");
    server.world.advance(HOUR);
    let now = server.world.now.unix;
    let last = server.post("m4").remove(0);
    assert_eq!(server.replay(json!({"start": now})), "answer m2 m3 m4");
    assert_eq!(server.replay(json!({"date": now})), "answer m2 m4");
    assert_eq!(server.replay(json!({"start": last.ts})), "answer m4");
}

/// V4.5, V8.1
#[test]
fn a_key_with_a_position_reads_only_later_messages() {
    for error in [50 * 60 * 1_000_000, 400 * DAY] {
        let mut server = after_error(error);
        let counter = server.world.node.counter(server.world.now);
        invite_guest(&mut server, |rule| rule.after = Some(counter));
        server.world.now.unix -= DAY;
        server.post("m3");
        assert_eq!(read_by_guest(&server).unwrap(), "m3");
    }
}

/// V4.5, V8.1
#[test]
fn the_position_of_a_key_raises_the_counter() {
    let mut server = Server::new(9);
    server.post("m1");
    invite_guest(&mut server, |rule| rule.after = Some(START + 9 * DAY));
    server.post("m2");
    assert_eq!(read_by_guest(&server).unwrap(), "m2");
}

/// V4.5, V8.2
#[test]
fn a_key_with_a_date_reads_by_dates() {
    let mut server = after_error(DAY);
    server.post("m3");
    server.world.advance(HOUR);
    let from = server.world.now.unix;
    invite_guest(&mut server, |rule| rule.from = Some(from));
    server.post("m4");
    assert_eq!(read_by_guest(&server).unwrap(), "m2 m4");
}

/// V4.5
#[test]
fn a_key_from_before_the_upgrade_of_a_store_reads_by_positions() {
    let mut server = Server::new(9);
    let counter = START + 9 * DAY;
    let time = StoredTime {
        highest: counter,
        upgrade: Upgrade {
            counter,
            doubted: None,
        },
        ..StoredTime::default()
    };
    let stored = StoredState {
        time,
        ..StoredState::default()
    };
    server.restore_state(stored, &[record(A, 1, DAY), record(A, 2, 3 * DAY)]);
    invite_guest(&mut server, |rule| rule.from = Some(START + 2 * DAY));
    server.post("m1");
    assert_eq!(read_by_guest(&server).unwrap(), "a2 m1");
}

/// V8.3
#[test]
fn an_unset_clock_revives_no_key() {
    let mut server = Server::new(9);
    server.world.now.unix = DAY;
    server.restore_time(START, &[]);
    invite_guest(&mut server, |rule| rule.end = Some(START - DAY));
    assert_eq!(read_by_guest(&server), None);
    assert!(server.post("m1")[0].date() >= START);
}

/// V4.2, V8.6
#[test]
fn a_right_clock_shows_again_what_a_wrong_one_has_hidden() {
    let mut server = Server::with(config(9), Retention::For(24 * HOUR));
    server.post("m1");
    server.world.now.unix += 400 * DAY;
    server.wait(2 * HOUR);
    assert!(!server.replay(json!({"start": 0})).contains("m1"));
    server.world.now.unix -= 400 * DAY;
    assert_eq!(server.replay(json!({"start": 0})), "answer m1");
    server.wait(23 * HOUR);
    assert!(!server.replay(json!({"start": 0})).contains("m1"));
}

/// V8.4
#[test]
fn a_start_above_the_counter_hides_no_message() {
    let mut server = Server::new(9);
    let first = server.post("m1").remove(0);
    server.post("m2");
    let start = START + 400 * DAY;
    let position = json!({"since": first.id().to_string(), "start": start});
    assert_eq!(server.replay(position), "answer m2");
    let position = json!({"since": "", "start": start});
    assert_eq!(server.replay(position), "answer+gap m1 m2");
}

/// V8.5
#[test]
fn a_link_shares_the_counter_whatever_the_clocks_show() {
    let mut server = Server::new(9);
    let ahead = START + 9 * DAY;
    let peer = server.link_with(B, json!({"ts": ahead, "counter": ahead}));
    server.tell(peer, json!({"channel": ROOM, "have": {}}));
    assert!(server.post("m1")[0].ts >= ahead);
    let clock = server.world.node.internals().peer_clocks().next().unwrap();
    assert!(clock.lead > 8 * DAY as i64 && clock.delay.is_zero());

    let mut labelled = record(B, 1, 20 * DAY);
    labelled.other_date = NonZeroU64::new(START);
    server.forward(peer, &labelled);
    assert!(server.post("m2")[0].ts > labelled.ts);
    let received = server.world.node.history(ROOM).find(|it| it.origin == B);
    assert_eq!(received.unwrap().date(), START);

    server.tell(peer, json!({"ts": START, "counter": START + 30 * DAY}));
    assert!(server.post("m3")[0].ts >= START + 30 * DAY);
    assert!(server.closed.is_empty());
}

/// V8.5
#[test]
fn a_peer_hears_of_a_jump_of_the_counter() {
    let mut server = Server::new(9);
    let peer = server.link_with(B, json!({"counter": START}));
    server.take_frames(peer.conn);
    server.world.now.unix += DAY;
    server.post("m1");
    let counter = server.envelope_with(peer.conn, "counter")["counter"].as_u64();
    assert!(counter >= Some(START + DAY));
}

/// V8.1
#[test]
fn a_counter_after_2099_is_ignored() {
    let mut server = Server::new(9);
    server.link_with(B, json!({"counter": START + 100 * 365 * DAY}));
    assert!(server.post("m1")[0].ts < START + DAY);
}

/// V5.3
#[test]
fn a_peers_loss_from_the_future_gets_the_position_of_the_counter() {
    let mut server = Server::kept(9);
    let peer = server.joined_link(B);
    server.report_lost(peer, &record(A, 1, DAY));
    assert_eq!(server.store.holes[0].ts, server.world.now.unix);
}

/// Q4.2
#[test]
fn a_watcher_in_an_erased_range_skips_nothing_after_the_clock_was_set_back() {
    let mut server = Server::new(9);
    server.world.now.unix -= DAY;
    let peer = server.joined_link(A);
    let first = server.post("m1").remove(0);
    let mut between = record(A, 1, 0);
    between.entry.ts = first.ts + 1;
    server.forward(peer, &between);
    let last = server.post("m2").remove(0);
    let mut range = IdRange::from(first.id());
    range.high = last.seq;
    server.step(Input::Erase(Deletion::new(ROOM.into(), range, last.ts)));
    let fields = json!({"since": first.id().to_string(), "watch": 9, "notices": null});
    assert_eq!(server.replay(fields), "answer a1");
}
