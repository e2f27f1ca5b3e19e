//! Channels on a link (C1, S3).

use std::time::Duration;

use mles_sansio::{Fault, Violation};

use super::frames::{done, join, leave};
use super::harness::{A, B, C, Linked, SECOND, closes, sent_to};
use crate::common::{self, lost, open_peering, open_peering_with, replayed, text};

#[test]
fn many_unused_channels_are_left_at_once() {
    // C1.2: with more than 4096 joined channels, an unused one is left at once.
    let mut node = Linked::new(open_peering());
    node.link_above(1, A, &[]);
    for conn in 10..10 + 4097 {
        let channel = format!("room {conn}");
        node.join(conn, "bob", &channel);
        node.receive(1, &join(A, &channel, &[]));
        node.receive(1, &done(A, &channel));
    }
    let own = node.uid();
    let mut left = sent_to(&node.event(lost(10)), 1);
    left.extend(sent_to(&node.wait(Duration::ZERO), 1));
    assert_eq!(left, [leave(own, "room 10")]);
    let mut left = sent_to(&node.event(lost(11)), 1);
    left.extend(sent_to(&node.wait(SECOND), 1));
    assert_eq!(left, [""; 0]);
}

#[test]
fn recovered_messages_are_counted() {
    // S3.1, C1.8: messages between the reply and `done` are those that the node missed.
    let mut node = Linked::new(open_peering());
    node.link_above(1, A, &[B]);
    node.link_below(2, C);
    let stats = node.world.node.stats();
    assert_eq!((stats.links, stats.upstreams, stats.hops), (2, 1, 2));
    node.world.enter(3, "bob", "room");
    let ts = node.world.now.unix;
    node.message(1, A, 1, ts, "ignored");
    node.receive(1, &join(A, "room", &[(A, 3)]));
    for seq in [1, 2, 2] {
        node.message(1, A, seq, ts + seq, "missed");
    }
    node.receive(1, &done(A, "room"));
    node.receive(1, &done(A, "room"));
    node.message(1, A, 3, ts + 3, "live");
    let stats = node.world.node.stats();
    let came = (stats.link_messages, stats.link_accepted);
    assert_eq!((came, stats.link_duplicates), ((4, 3), 1));
    assert_eq!((stats.link_resyncs, stats.link_recovered), (1, 2));
    // A new upstream causes another resynchronisation; a refusal does not count as one.
    node.event(lost(1));
    let stats = node.world.node.stats();
    assert_eq!((stats.links, stats.upstreams, stats.hops), (1, 0, 0));
    node.link_above(4, B, &[]);
    node.receive(4, &leave(B, "room"));
    let stats = node.world.node.stats();
    assert_eq!((stats.link_resyncs, stats.link_refusals), (1, 1));
    assert_eq!((stats.links, stats.links_opened, stats.hops), (2, 3, 1));
}

#[test]
fn history_received_on_an_unused_channel_expires() {
    // L1.3, S2.1: no client ever joined it here, and no other channel triggers the check.
    let mut node = Linked::new(open_peering_with(|it| {
        it.peering.ping_interval = 3600 * SECOND;
    }));
    node.link_below(1, A);
    node.receive(1, &join(A, "room", &[]));
    let ts = node.world.now.unix;
    node.message(1, A, 9, ts, "hello");
    node.receive(1, &leave(A, "room"));
    let days = |days: u64| Duration::from_secs(days * 24 * 60 * 60);
    node.wait(days(30) - SECOND);
    assert_eq!(node.kept(), ["hello"]);
    node.wait(2 * SECOND);
    assert_eq!(node.kept(), [""; 0]);
}

#[test]
fn evicted_messages_are_retained_within_the_limit() {
    // S1.6: with a limit of 0, one message is retained for a blocked link, and the next one is
    // dropped and counted.
    let mut config = open_peering();
    config.history_limit = 0;
    config.peering.link_bytes = 1;
    let mut node = Linked::new(config);
    let own = node.uid();
    node.world.enter(1, "alice", "room");
    node.link_below(2, B);
    node.links.clear(); // From now on the link is blocked.
    let reply = node.receive(2, &join(B, "room", &[]));
    assert_eq!(
        sent_to(&reply, 2),
        [join(own, "room", &[(own, 1)]), done(own, "room")]
    );
    for payload in ["one", "two", "three"] {
        assert_eq!(sent_to(&node.event(text(1, payload)), 2), [""; 0]);
    }
    assert_eq!(node.world.node.stats().link_dropped, 2);
    let actions = node.event(replayed(2));
    assert_eq!(sent_to(&actions, 2)[1..], ["one"]);
}

#[test]
fn a_join_has_one_answer() {
    // C1.5, C1.8: a reply or a refusal.
    let answers = [join(A, "room", &[]), leave(A, "room")];
    for (first, second) in [(0, 0), (0, 1), (1, 0), (1, 1)] {
        let mut node = Linked::new(open_peering());
        node.link_above(1, A, &[]);
        node.join(2, "bob", "room");
        assert_eq!(closes(&node.receive(1, &answers[first]), 1), None);
        assert_eq!(closes(&node.receive(1, &answers[second]), 1), Some(4012));
    }
}

#[test]
fn a_declared_payload_above_max_ends_the_link_and_its_channels() {
    // F1.5: a runtime that enforces the limit notices it before the payload is complete.
    let mut node = Linked::new(open_peering());
    node.link_below(2, B);
    node.receive(2, &join(B, "room", &[]));
    let actions = node.event(common::fault(2, Fault::TooBig));
    assert_eq!(
        actions[..2],
        common::refusal(2, Violation::LinkPayloadTooBig)
    );
    assert_eq!(closes(&actions, 2), Some(4012));
    assert_eq!(node.world.node.stats().channels, 0);
    // X1.6: later events have no effect.
    let digest = node.world.digest();
    for event in [text(2, "{}"), common::pong(2), replayed(2)] {
        assert_eq!(node.event(event), []);
    }
    assert_eq!(node.world.digest(), digest);
}

#[test]
fn leaving_a_channel_that_is_not_joined_changes_nothing() {
    // F1.4: the channel exists, because another link has joined it.
    let mut node = Linked::new(open_peering());
    node.link_below(1, A);
    node.link_below(2, B);
    node.receive(1, &join(A, "room", &[]));
    let digest = node.world.digest();
    assert_eq!(node.receive(2, &leave(B, "room")), []);
    assert_eq!(node.world.digest(), digest);
}
