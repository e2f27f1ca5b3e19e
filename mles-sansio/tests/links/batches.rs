//! What a node sends on links that are blocked or need several batches (S1, S3, C1).

use std::time::Duration;

use mles_sansio::unstable::link_frame as wire;
use mles_sansio::unstable::link_frame::{Counter, LinkFrame};
use mles_sansio::{Event, Frame, NodeId, Output};

use super::frames::{done, join, label};
use super::harness::{A, B, C, announcement, sent_to};
use crate::common::{
    World, broadcasts, lost, open_peering, open_peering_with, replayed, restored, text,
};

/// The frames sent on a link: payloads unchanged, each header as one word and its channel.
fn summary(frames: &[String]) -> Vec<String> {
    let mut told = Vec::new();
    let mut frames = frames.iter();
    while let Some(frame) = frames.next() {
        let header = wire::parse(&Frame::from(&**frame));
        told.push(match header.expect("a header") {
            LinkFrame::Message(_) => frames.next().expect("a payload").clone(),
            LinkFrame::Join { channel, .. } => format!("join {channel}"),
            LinkFrame::Done { channel, .. } => format!("done {channel}"),
            LinkFrame::Leave { channel, .. } => format!("leave {channel}"),
            LinkFrame::Path { turn, .. } => format!("path {turn}"),
            LinkFrame::Ext(Counter { .. }) => "counter".into(),
            LinkFrame::Handshake(_) => "handshake".into(),
        });
    }
    told
}

/// Reads everything from a link and returns it.
fn drain(world: &mut World, conn: u64, first: &[Output]) -> Vec<String> {
    let mut frames = sent_to(first, conn);
    for _ in 0..1000 {
        let timeout = world.is_due();
        let event = if timeout {
            Event::Timeout
        } else {
            replayed(conn)
        };
        let batch = sent_to(&world.event(event), conn);
        if !timeout && batch.is_empty() && !world.is_due() {
            return summary(&frames);
        }
        frames.extend(batch);
    }
    panic!("the node never becomes idle");
}

#[test]
fn entries_of_a_peer_are_not_retained_for_it() {
    // S1.6: the history keeps one message, the link hardly more, and the peer sends without
    // reading.
    let mut world = World::new(open_peering_with(|config| {
        config.history_limit = 1;
        config.peering.link_bytes = 500;
    }));
    world.enter(1, "alice", "room");
    world.link_below(2, B);
    world.receive(2, &join(B, "room", &[]));
    let ts = world.now.unix;
    for n in 1..100 {
        world.message(2, &label("eve", "room", C, n, ts + n), "talk");
    }
    world.advance(Duration::from_millis(1));
    for say in ["one", "two", "three"] {
        world.event(text(1, say));
    }
    assert_eq!(world.node.stats().link_dropped, 0);
    assert_eq!(drain(&mut world, 2, &[]), ["one", "two", "three"]);
}

#[test]
fn late_messages_are_sent_in_history_order() {
    // S1.3, S1.6: while the link is blocked, older messages of another origin arrive, few or many.
    // Some are evicted before they are sent.
    for (count, limit) in [(3, 200), (100, 200), (3, 2), (100, 50)] {
        let mut world = World::new(open_peering_with(|it| it.history_limit = limit));
        world.enter(1, "alice", "room");
        world.link_below(2, B);
        world.link_below(3, NodeId(0xd));
        world.receive(3, &join(NodeId(0xd), "room", &[]));
        let outputs = world.receive(2, &join(B, "room", &[]));
        let ts = world.now.unix;
        drain(&mut world, 2, &outputs);
        let outputs = world.message(3, &label("eve", "room", C, 1, ts + 900), "new");
        assert_eq!(drain(&mut world, 2, &outputs), ["new"]);
        // One batch is on the way. Nothing else is sent until it is written.
        let first = world.message(3, &label("eve", "room", C, 2, ts + 901), "newer");
        let mut expected = vec!["newer".to_owned()];
        for n in 0..count {
            let late = format!("late {n}");
            world.message(3, &label("eve", "room", NodeId(0xe), n + 1, ts + n), &late);
            expected.push(late);
        }
        world.message(3, &label("eve", "room", C, 3, ts + 902), "newest");
        expected.push("newest".into());
        assert_eq!(drain(&mut world, 2, &first), expected, "{count} of {limit}");
        assert_eq!(drain(&mut world, 2, &[]), [""; 0]);
    }
}

/// The disk of the store was away when the server started.
#[test]
fn entries_restored_later_are_for_joiners_and_peers() {
    let mut world = World::new(open_peering());
    world.enter(1, "alice", "room");
    world.link_below(2, B);
    let outputs = world.receive(2, &join(B, "room", &[]));
    drain(&mut world, 2, &outputs);
    // The peer gets each once, alice none.
    let mut sent = Vec::new();
    for seq in [1, 2, 2, 3] {
        let outputs = world.event(restored("room", "old", seq, world.now.unix - 1000 + seq));
        assert_eq!(broadcasts(&outputs), 0, "{outputs:?}");
        sent.extend(drain(&mut world, 2, &outputs));
    }
    assert_eq!(sent, ["hello", "hello", "hello"]);
    let outputs = world.join(3, "bob", "room");
    let announced = announcement("alice");
    assert_eq!(
        sent_to(&outputs, 3),
        ["hello", "hello", "hello", &*announced]
    );
}

#[test]
fn channels_with_members_are_joined_first() {
    // C1.3: the unused channels are older.
    let mut world = World::new(open_peering());
    for n in 0..1000 {
        world.event(restored(&format!("{n}"), "a", 1, world.now.unix - 1000));
    }
    world.enter(2, "alice", "room");
    world.enter(3, "bob", "500");
    let outputs = world.link_above(1, A, &[]);
    let joins = drain(&mut world, 1, &outputs);
    assert_eq!(joins.len(), 1001);
    assert_eq!(joins[..3], ["join 500", "join room", "join 0"]);
}

#[test]
fn done_follows_all_messages() {
    // S3.1: two hundred messages need more than one batch.
    let mut world = World::new(open_peering());
    world.restore("room", 200);
    world.link_below(2, B);
    let outputs = world.receive(2, &join(B, "room", &[]));
    let said = drain(&mut world, 2, &outputs);
    assert_eq!(said.len(), 202);
    assert_eq!((&*said[0], &*said[201]), ("join room", "done room"));
}

#[test]
fn an_unused_channel_is_sent_upstream_and_left() {
    // C1.3, C1.7, P6: a channel is left after all its messages were sent, and after the upper end
    // has sent everything.
    let mut world = World::new(open_peering_with(|it| it.peering.linger = Duration::ZERO));
    world.restore("room", 200);
    let outputs = world.link_above(1, A, &[]);
    assert_eq!(drain(&mut world, 1, &outputs), ["join room"]);
    let outputs = world.receive(1, &join(A, "room", &[]));
    // A client joins and leaves meanwhile.
    world.enter(2, "alice", "room");
    world.event(lost(2));
    let said = drain(&mut world, 1, &outputs);
    assert_eq!(said.len(), 201, "and no word of leaving: {:?}", said.last());
    let outputs = world.receive(1, &done(A, "room"));
    assert_eq!(drain(&mut world, 1, &outputs), ["leave room"]);
    // Later messages of the upper end on this channel are ignored.
    let ts = world.now.unix;
    world.message(1, &label("eve", "room", C, 1, ts), "late");
    assert_eq!(world.node.stats().link_ignored, 1);
    // The same, with all messages still unsent when the upper end is done.
    let mut world = World::new(open_peering_with(|it| it.peering.linger = Duration::ZERO));
    world.restore("room", 200);
    let outputs = world.link_above(1, A, &[]);
    assert_eq!(summary(&sent_to(&outputs, 1)), ["join room"]);
    world.receive(1, &join(A, "room", &[]));
    world.receive(1, &done(A, "room"));
    let said = drain(&mut world, 1, &[]);
    assert_eq!(said.len(), 201);
    assert_eq!(said[200], "leave room");
}

#[test]
fn oversized_payloads_are_not_sent() {
    // F1.5: `max` of the other end.
    let mut world = World::new(open_peering());
    world.link_below(2, B);
    world.enter(1, "alice", "room");
    let outputs = world.receive(2, &join(B, "room", &[]));
    assert_eq!(sent_to(&outputs, 2).len(), 4, "reply, announcement, done");
    world.event(replayed(2));
    world.event(text(1, &"x".repeat(1001)));
    assert_eq!(world.node.stats().link_too_big, 1);
    let outputs = world.event(text(1, &"y".repeat(1000)));
    assert_eq!(sent_to(&outputs, 2)[1].len(), 1000);
}
