//! Peers fill each other's archives (spec: V5.5 to V5.8).

use std::sync::Arc;

use mles_sansio::access::Channels;
use mles_sansio::history::{self, Backlog, Fetched, Loss, Progress, Retention, Retentions};
use mles_sansio::{ConnId, Frame, NodeId, Record};
use serde_json::{Value, json};

use super::harness::{A, B, C, HOUR, Peer, SECOND, Server, config, erase, record};
use super::store::ROOM;
use crate::common::{START, lost, replayed};

/// A server with a window of one message, whose archive has the messages `a1` to `a5`.
fn server() -> Server {
    let mut server = Server::kept(1);
    for seq in 1..=5 {
        server.store.records.push(record(A, seq, seq));
        server.restore(record(A, seq, seq));
    }
    server
}

/// A peer joins below the server. It has the messages of [`A`] up to `have`.
fn join(server: &mut Server, uid: NodeId, have: u64, start: Option<u64>) -> Peer {
    let peer = server.link(uid, true);
    server.take(peer.conn);
    let mut join = json!({"channel": ROOM, "have": {A.to_string(): have}});
    if let Some(start) = start {
        join["start"] = (START + start).into();
    }
    server.tell(peer, join);
    peer
}

/// Answers the oldest held request with up to this many messages.
fn answer(server: &mut Server, batch: usize) {
    let fetched = server.read(batch);
    server.deliver(fetched);
}

/// A peer that lacks all but `a1`, and whose first request for messages is held.
fn held_catch_up() -> (Server, Peer) {
    let mut server = server();
    server.hold_fetches();
    let peer = join(&mut server, B, 1, Some(0));
    answer(&mut server, 0);
    (server, peer)
}

/// The join that a server sends to a new upstream.
fn join_of(server: &mut Server) -> Value {
    let peer = server.link_above(B);
    server.join(json!({"watch": 0}));
    server.envelope_with(peer.conn, "have")
}

#[test]
fn only_a_peer_with_start_gets_the_archive() {
    // V5.7
    for (start, expected) in [
        (None, "lost(4) a5"),
        (Some(0), "a2 a3 a4 a5"),
        (Some(4), "lost(3) a4 a5"),
        (Some(5), "lost(4) a5"),
    ] {
        let mut server = server();
        let peer = join(&mut server, B, 1, start);
        assert_eq!(server.take(peer.conn), expected, "{start:?}");
    }
}

#[test]
fn a_peer_that_lacks_nothing_costs_no_request() {
    let mut server = server();
    let peer = join(&mut server, B, 4, Some(0));
    assert_eq!(server.take(peer.conn), "a5");
    assert_eq!(server.fetches(), (0, 0));
}

#[test]
fn a_join_covers_the_archive() {
    // V5.6: the window is empty, as after an eviction.
    let mut server = Server::kept(1);
    server.store.records = vec![record(A, 7, 10), record(A, 9, 20), record(C, 2, 30)];
    let join = join_of(&mut server);
    assert_eq!(join["have"], json!({A.to_string(): 9, C.to_string(): 2}));
    assert_eq!(join["start"], START + 10);
}

#[test]
fn the_start_depends_on_the_end_and_the_retention() {
    // V5.6
    let mut lower = Server::kept(1);
    assert_eq!(join_of(&mut lower)["start"], lower.world.now.unix);

    let mut upper = Server::kept(1);
    let peer = join(&mut upper, B, 1, None);
    assert_eq!(upper.envelope_with(peer.conn, "have")["start"], START);

    let mut short = Server::with(config(1), Retention::For(HOUR));
    short.store.records.push(record(A, 1, 1));
    short.wait(2 * HOUR);
    let expired_before = short.world.now.unix - 3_600_000_000;
    assert_eq!(join_of(&mut short)["start"], expired_before);

    for keep in [Retention::Off, Retention::Latest] {
        let join = join_of(&mut Server::with(config(1), keep));
        assert_eq!(join["start"], Value::Null);
    }
}

#[test]
fn a_silent_archive_delays_a_join_for_ten_seconds() {
    // V5.6
    let mut server = server();
    server.hold_fetches();
    let peer = join(&mut server, B, 1, Some(0));
    server.wait(9 * SECOND);
    assert_eq!(server.envelopes_with(peer.conn, "have"), [Value::Null; 0]);
    server.wait(SECOND);
    assert_eq!(
        server.envelope_with(peer.conn, "have")["start"],
        Value::Null
    );
    assert_eq!(server.take(peer.conn), "lost(4) a5");
}

#[test]
fn what_the_archive_lacks_is_reported_before_later_messages() {
    // V5.7: a2 is a hole, a3 is deleted, and a4 is too large for the link.
    let (mut server, peer) = held_catch_up();
    let records = &mut server.store.records;
    records[3].entry.frame = Frame::text("x".repeat(1001));
    records.remove(1);
    server
        .store
        .holes
        .push(Loss::new(ROOM.into(), A, 2, START + 2));
    let fetched = server.read(9);
    server.step(erase(&record(A, 3, 3)));
    server.deliver(fetched);
    assert_eq!(server.take(peer.conn), "deleted(3) lost(2) lost(4) a5");
}

#[test]
fn a_hole_is_reported_although_its_last_message_has_arrived() {
    // V5.7: the hole stands for a2 as well.
    let (mut server, peer) = held_catch_up();
    server.store.records.remove(1);
    let hole = Loss::new(ROOM.into(), A, 3, START + 3);
    server.store.holes.push(hole);
    answer(&mut server, 1);
    assert_eq!(server.take(peer.conn), "lost(2) a3");
}

#[test]
fn each_batch_reports_its_own_place_of_a_vague_hole() {
    // V5.7
    let (mut server, peer) = held_catch_up();
    server.store.records.retain(|record| record.seq % 2 == 1);
    let hole = Loss::new(ROOM.into(), A, 5, START + 5);
    server.store.holes.push(hole);
    for expected in ["lost(2) a3", "lost(4) a5"] {
        server.held.as_mut().unwrap()[0].bytes = 1;
        answer(&mut server, 9);
        assert_eq!(server.take(peer.conn), expected);
    }
}

#[test]
fn a_loss_of_unknown_messages_is_reported_before_the_catch_up_passes_it() {
    // V5.7
    let (mut server, peer) = held_catch_up();
    let time = START + 2;
    server.store.unknown_loss = Some(time);
    answer(&mut server, 2);
    assert_eq!(server.take(peer.conn), format!("lost({time}) a2 a3"));
}

#[test]
fn live_messages_and_done_follow_the_catch_up() {
    // V5.7
    let (mut server, peer) = held_catch_up();
    answer(&mut server, 2);
    server.post("m1");
    assert_eq!(server.envelopes_with(peer.conn, "done").len(), 0);
    answer(&mut server, 9);
    assert_eq!(server.envelopes_with(peer.conn, "done").len(), 1);
    server.post("m2");
    assert_eq!(server.take(peer.conn), "a2 a3 a4 a5 m1 m2");
}

#[test]
fn a_slow_link_is_fed_from_the_archive() {
    // V5.7: S1.6 would drop m3.
    let mut config = config(1);
    config.peering.link_bytes = 1;
    let mut server = Server::with(config, Retention::Forever);
    let peer = join(&mut server, B, 1, Some(0));
    server.stalled.insert(peer.conn);
    server.post("m1 m2 m3 m4");
    server.stalled.clear();
    server.step(replayed(peer.conn));
    assert_eq!(server.take(peer.conn), "m1 m2 m3 m4");
}

#[test]
fn a_failed_archive_causes_a_report() {
    // V5.7
    let (mut server, peer) = held_catch_up();
    let id = server.read(0).id;
    server.deliver(Fetched::failed(id));
    assert_eq!(server.take(peer.conn), "lost(4) a5");

    let (mut server, peer) = held_catch_up();
    server.wait(55 * SECOND);
    assert_eq!(server.take(peer.conn), "");
    server.wait(10 * SECOND);
    assert_eq!(server.take(peer.conn), "lost(4) a5");
    answer(&mut server, 9);
    assert_eq!(server.take(peer.conn), "");
}

#[test]
fn an_archive_that_lags_is_asked_again() {
    let (mut server, peer) = held_catch_up();
    let mut lagging = server.read(1);
    lagging.progress = Progress::Behind;
    server.deliver(lagging);
    answer(&mut server, 9);
    assert_eq!(server.take(peer.conn), "a2 a3 a4 a5");
}

#[test]
fn a_peer_may_leave_and_join_during_a_request() {
    let (mut server, peer) = held_catch_up();
    server.step(crate::common::text(
        peer.conn,
        &json!({"uid": B.to_string(), "channel": ROOM, "peer": false}).to_string(),
    ));
    let have = json!({A.to_string(): 2});
    server.tell(peer, json!({"channel": ROOM, "have": have, "start": START}));
    answer(&mut server, 9);
    answer(&mut server, 9);
    assert_eq!(server.take(peer.conn), "a3 a4 a5");
}

#[test]
fn a_slow_archive_pauses_only_a_link_that_can_catch_up() {
    // V5.8
    let mut server = Server::kept(9);
    let (with, without) = (
        join(&mut server, B, 1, Some(0)),
        join(&mut server, C, 1, None),
    );
    let pauses = |server: &Server| {
        let outputs = server.history_outputs().cloned();
        let is_pause = |it: &history::Output| !matches!(it, history::Output::Fetch(_));
        Vec::from_iter(outputs.filter(is_pause))
    };
    server.step(history::Input::Backlog(Backlog::High));
    server.forward(with, &record(B, 1, 1));
    assert_eq!(pauses(&server), []);
    server.step(history::Input::Backlog(Backlog::Full));
    server.forward(without, &record(C, 1, 2));
    server.forward(with, &record(B, 2, 3));
    // A paused link cannot answer pings.
    server.stalled.insert(with.conn);
    server.wait(60 * SECOND);
    server.step(history::Input::Backlog(Backlog::Low));
    let conn = ConnId(with.conn);
    let expected = [history::Output::Pause(conn), history::Output::Unpause(conn)];
    assert_eq!(pauses(&server), expected);
    assert!(server.closed.is_empty());
}

#[test]
fn a_kept_window_outlasts_a_long_partition() {
    // V5.5
    let mut alone = config(9);
    alone.peering.key = None;
    for (config, keep, expected) in [
        (config(9), Retention::Forever, "m1"),
        (config(9), Retention::For(40 * 24 * HOUR), ""),
        (alone, Retention::Forever, ""),
    ] {
        let mut server = Server::with(config, keep);
        server.post("m1");
        server.wait(100 * 24 * HOUR);
        assert_eq!(server.window(), expected);
    }
}

#[test]
fn a_server_that_reads_another_archive_leaves_unused_channels() {
    let rules = vec![(Channels::One(ROOM.into()), Retention::Forever)];
    let remote = Arc::new(Retentions::new(rules).into_remote());
    let mut server = Server::disabled(config(9));
    server.configure(|archive| archive.retentions = remote);
    let peer = server.link_above(A);
    let conn = server.join(json!({}));
    assert_eq!(
        server.envelope_with(peer.conn, "have")["start"],
        Value::Null
    );
    server.tell(peer, json!({"channel": ROOM, "have": {}}));
    server.tell(peer, json!({"channel": ROOM, "done": true}));
    server.step(lost(conn));
    server.wait(HOUR / 4);
    assert!(server.take(peer.conn).contains("leave"));
    assert_eq!(server.fetches(), (0, 0));
}

#[test]
fn a_loss_of_an_empty_channel_has_a_valid_time() {
    // V5.3: the server has forgotten the channel, and its upstream lacks its last message.
    let mut server = Server::new(0);
    let posted: Vec<Record> = server.post("m1 m2");
    let peer = server.link_above(A);
    server.join(json!({"watch": 0}));
    let have = json!({posted[0].origin.to_string(): 1});
    server.tell(peer, json!({"channel": ROOM, "have": have}));
    let lost = &server.envelope_with(peer.conn, "lost")["lost"];
    let now = server.world.now.unix;
    assert_eq!(*lost, json!({posted[0].origin.to_string(): [2, now]}));
}

#[test]
fn an_evicted_window_is_refilled_for_a_peer() {
    // V5.6
    let mut server = Server::kept(2);
    server.store.records = Vec::from_iter((1..=5).map(|seq| record(A, seq, seq)));
    let peer = join(&mut server, B, 3, None);
    assert_eq!(server.take(peer.conn), "a4 a5");
}

#[test]
fn a_deleted_loss_still_stands_for_earlier_ones() {
    // V5.7
    let (mut server, peer) = held_catch_up();
    let id = server.read(0).id;
    server.step(erase(&record(A, 4, 4)));
    server.deliver(Fetched::failed(id));
    assert_eq!(server.take(peer.conn), "deleted(4) lost(4) a5");
}

#[test]
fn a_late_survey_starts_the_catch_up() {
    let mut server = Server::kept(1);
    server.store.records = Vec::from_iter((1..=3).map(|seq| record(A, seq, seq)));
    server.hold_fetches();
    let peer = join(&mut server, B, 1, Some(0));
    server.wait(20 * SECOND);
    answer(&mut server, 9);
    answer(&mut server, 9);
    assert_eq!(server.take(peer.conn), "a2 a3");
}

#[test]
fn a_link_may_bring_four_mebibytes_while_the_backlog_is_high() {
    // V5.8
    let mut server = Server::kept(1);
    let peer = join(&mut server, B, 1, Some(0));
    server.step(history::Input::Backlog(Backlog::High));
    for seq in 1..=4 {
        let mut large = record(B, seq, seq);
        large.entry.frame = Frame::text("x".repeat(1 << 20));
        server.forward(peer, &large);
        let pause = history::Output::Pause(ConnId(peer.conn));
        assert_eq!(server.history_outputs().any(|it| *it == pause), seq == 4);
    }
}

#[test]
fn a_survey_does_not_read_a_full_window_again() {
    // V5.6
    let mut server = server();
    server.hold_fetches();
    join(&mut server, B, 1, Some(0));
    assert_eq!(server.read(9).messages, []);
}
