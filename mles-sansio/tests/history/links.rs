//! Deletions and losses on links (spec: V5).

use mles_sansio::history::{Loss, Retention};
use serde_json::{Value, json};

use super::harness::{A, B, C, HOUR, Server, config, erase, record};
use super::store::ROOM;
use crate::common::{START, lost, replayed};

/// The fields of a frame that deletes a message of [`A`].
fn deletion(seq: u64) -> Value {
    let range = json!({"server": "00000000000a", "low": seq, "high": seq});
    json!({"channel": ROOM, "deleted": range, "ts": START + 99, "newest": START + seq})
}

fn holes(server: &Server) -> Vec<u64> {
    server.store.holes.iter().map(|it| it.seq).collect()
}

#[test]
fn only_links_with_a_key_and_two_offers_carry_deletions() {
    // V5.1
    let mut open = config(9);
    (open.peering.key, open.peering.open) = (None, true);
    for (mut server, offers, peer_offers) in [
        (Server::new(9), true, true),
        (Server::new(9), true, false),
        (Server::disabled(config(9)), false, true),
        (Server::with(open, Retention::Off), false, true),
    ] {
        server.restore(record(A, 1, 1));
        let peer = server.link(A, peer_offers);
        let handshake = server.envelope_with(peer.conn, "auth");
        assert_eq!(handshake["history"] == 1, offers);
        let is_used = offers && peer_offers;
        assert_eq!(server.take(peer.conn), if is_used { "digest" } else { "" });
        server.tell(peer, deletion(1));
        assert_eq!(server.window().is_empty(), is_used);
        assert_eq!(server.closed.is_empty(), is_used);
    }
}

#[test]
fn the_log_is_sent_if_the_digests_differ() {
    // V5.2
    let mut server = Server::new(9);
    (1..=2).for_each(|seq| server.step(erase(&record(A, seq, seq))));
    let (same, other) = (server.link(A, true), server.link(B, true));
    let digest = server.envelope_with(same.conn, "deletions");
    server.tell(same, digest);
    server.tell(other, json!({"deletions": "0000000000000000"}));
    assert_eq!(server.take(same.conn), "digest");
    assert_eq!(server.take(other.conn), "digest deleted(1) deleted(2)");
}

#[test]
fn a_deletion_goes_to_all_other_links_once() {
    // V5.2: no link has joined the channel.
    let mut server = Server::new(9);
    let (from, to) = (server.link(A, true), server.link(B, true));
    let older = server.link(C, false);
    let mut frame = deletion(1);
    frame["sent"] = "0123456789abcdef.3".into();
    server.tell(from, frame.clone());
    server.tell(from, frame.clone());
    frame["uid"] = server.world.node.uid().to_string().into();
    frame["peer"] = true.into();
    assert_eq!(server.envelopes_with(to.conn, "deleted"), [frame]);
    assert_eq!(server.take(from.conn), "digest");
    assert_eq!(server.take(older.conn), "");
    assert_eq!(server.store.deletions.len(), 1);
}

#[test]
fn a_deletion_overtakes_queued_messages_and_removes_its_own() {
    // V3.1, V5.2
    let mut server = Server::new(1);
    let peer = server.joined_link(A);
    server.stalled.insert(peer.conn);
    let posted = server.post("m1 m2 m3 m4");
    server.step(erase(&posted[2]));
    server.step(replayed(peer.conn));
    assert_eq!(server.take(peer.conn), "m1 deleted(3) m2 m4");
}

#[test]
fn a_joining_peer_is_told_what_it_will_never_get() {
    // V5.3
    for (have, expected) in [
        (None, "digest lost(2) a3"),
        (Some(1), "digest lost(2) a3"),
        (Some(2), "digest a3"),
    ] {
        let mut server = Server::new(1);
        (1..=3).for_each(|seq| server.restore(record(A, seq, seq)));
        let peer = server.link(B, true);
        let origin = A.to_string();
        let have = have.map_or(json!({}), |seq: u64| json!({origin: seq}));
        server.tell(peer, json!({"channel": ROOM, "have": have}));
        assert_eq!(server.take(peer.conn), expected);
    }
}

#[test]
fn messages_that_a_link_cannot_carry_are_reported() {
    // V5.3
    let mut config = config(1);
    config.peering.link_bytes = 1;
    let mut server = Server::with(config, Retention::Off);
    let peer = server.joined_link(A);
    server.post(&"x".repeat(1001));
    assert_eq!(server.take(peer.conn), "lost(1)");
    server.stalled.insert(peer.conn);
    server.post("m2 m3 m4 m5");
    server.step(replayed(peer.conn));
    assert_eq!(server.take(peer.conn), "m2 lost(4) m3 m5");
}

#[test]
fn a_reported_loss_is_recorded_and_passed_on() {
    // V4.6, V5.3
    let mut server = Server::kept(9);
    let (from, to) = (server.joined_link(A), server.joined_link(B));
    server.report_lost(from, &record(A, 2, 2));
    server.report_lost(from, &record(A, 2, 2));
    server.forward(from, &record(A, 1, 1));
    let loss = Loss::new(ROOM.into(), A, 2, START + 2);
    assert_eq!(
        server.store.holes,
        Vec::from_iter(server.world.node.losses())
    );
    assert_eq!(server.store.holes, [loss]);
    assert_eq!(server.take(from.conn), "");
    assert_eq!(server.take(to.conn), "lost(2) lost(2) a1");
}

#[test]
fn a_known_loss_reaches_the_peer_that_has_reported_it_first() {
    // V5.3
    let mut server = Server::kept(9);
    let (first, second) = (server.joined_link(B), server.joined_link(C));
    server.report_lost(first, &record(A, 3, 3));
    server.report_lost(second, &record(A, 3, 3));
    assert_eq!(server.take(first.conn), "lost(3)");
    assert_eq!(holes(&server), [3]);
}

#[test]
fn an_earlier_loss_reaches_the_peer_that_has_reported_a_later_one() {
    // V5.3
    let mut server = Server::kept(9);
    let (first, second) = (server.joined_link(B), server.joined_link(C));
    server.report_lost(first, &record(A, 3, 3));
    server.report_lost(second, &record(A, 1, 1));
    assert_eq!(server.take(first.conn), "lost(1)");
    assert_eq!(holes(&server), [3]);
}

#[test]
fn a_loss_is_no_older_than_the_previous_message_of_its_origin() {
    // V5.3
    let mut server = Server::kept(9);
    let peer = server.joined_link(A);
    server.forward(peer, &record(A, 1, 50));
    server.report_lost(peer, &record(A, 2, 2));
    let loss = Loss::new(ROOM.into(), A, 2, START + 50);
    assert_eq!(server.store.holes, [loss]);
}

/// V5.3
#[test]
fn a_loss_that_is_less_than_an_hour_ahead_keeps_its_time() {
    let minute = 60_000_000;
    let mut server = Server::kept(9);
    let peer = server.joined_link(A);
    server.report_lost(peer, &record(A, 1, minute));
    let loss = Loss::new(ROOM.into(), A, 1, START + minute);
    assert_eq!(server.store.holes, [loss]);
}

#[test]
fn the_loss_of_an_accepted_message_is_ignored() {
    // V5.3
    let mut server = Server::kept(9);
    let peer = server.joined_link(A);
    let own = server.post("m1").remove(0);
    server.forward(peer, &record(A, 1, 1));
    server.report_lost(peer, &own);
    server.report_lost(peer, &record(A, 1, 1));
    assert_eq!(holes(&server), [0; 0]);
}

#[test]
fn a_skipped_number_is_a_loss_only_on_an_older_link() {
    // V5.4: number 6 is deleted, and the first numbers of a new origin do not count.
    for (has_history, expected) in [(false, vec![9]), (true, vec![])] {
        let mut server = Server::kept(9);
        let peer = server.link(A, has_history);
        server.tell(peer, json!({"channel": ROOM, "have": {}}));
        server.step(erase(&record(A, 6, 6)));
        for seq in [4, 5, 7, 7, 10] {
            server.forward(peer, &record(A, seq, seq));
        }
        assert_eq!(holes(&server), expected);
    }
}

#[test]
fn a_skipped_number_is_a_loss_even_if_the_next_message_is_not_stored() {
    // V5.4
    let mut server = Server::kept(0);
    let peer = server.link(A, false);
    server.tell(peer, json!({"channel": ROOM, "have": {}}));
    for seq in [1, 3] {
        server.forward(peer, &record(A, seq, seq));
    }
    assert_eq!(holes(&server), [2]);
}

#[test]
fn a_kept_channel_stays_joined_while_its_window_has_an_entry() {
    // V5.5: a watcher leaves no announcement.
    for (keep, watch, leaves) in [
        (Retention::Forever, None, false),
        (Retention::Forever, Some(1), true),
        (Retention::Off, None, true),
    ] {
        let mut server = Server::with(config(9), keep);
        let peer = server.link_above(A);
        let conn = server.join(json!({"watch": watch}));
        server.tell(peer, json!({"channel": ROOM, "have": {}}));
        server.tell(peer, json!({"channel": ROOM, "done": true}));
        server.step(lost(conn));
        server.wait(HOUR / 4);
        assert!(server.closed.is_empty());
        assert_eq!(server.take(peer.conn).contains("leave"), leaves);
    }
}
