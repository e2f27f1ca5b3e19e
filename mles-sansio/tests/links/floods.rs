//! Peers that try to exhaust memory or numbers (C1.8, S1.4, S2.2).

use std::time::Duration;

use mles_sansio::unstable::link_frame as wire;
use mles_sansio::unstable::link_frame::LinkFrame;
use mles_sansio::{CloseReason, ConnId, Frame, NodeId, Violation};

use super::frames::{join, label, leave, turn};
use super::harness::{A, B, C, sent_to};
use crate::common::{
    World, broadcasts, closing, open_peering, open_peering_with, refusal, replayed, text,
};

/// Approximate size of the node's state: the length of its debug output.
fn size(world: &World) -> usize {
    format!("{:?}", world.node).len()
}

#[test]
fn the_last_sequence_number_changes_the_node_id() {
    // S1.4: a peer claims the last possible sequence number for this node. The node continues with
    // another id.
    for is_in_a_message in [true, false] {
        let mut world = World::new(open_peering());
        world.enter(1, "alice", "room");
        world.join(3, "bob", "room");
        world.link_below(2, B);
        world.link_above(4, A, &[]);
        world.receive(2, &join(B, "room", &[]));
        world.event(text(1, "before"));
        let (former, last, ts) = (world.node.uid(), (1 << 53) - 1, world.now.unix);
        if is_in_a_message {
            world.message(2, &label("eve", "room", former, last, ts), "forged");
        } else {
            world.receive(2, &join(B, "room", &[(former, last)]));
        }
        assert_eq!(world.node.uid(), former);
        let actions = world.event(text(1, "after"));
        for conn in [2, 4] {
            assert_eq!(closing(&actions, conn), Some(CloseReason::Restarting));
        }
        assert_eq!(world.node.links().count(), 0);
        assert_ne!(world.node.uid(), former);
        assert!(world.node.path().is_empty());
        assert_eq!(broadcasts(&actions), 1, "{actions:?}");
        let last = world
            .node
            .history("room")
            .find(|it| it.frame.payload == "after");
        let last = last.map(|entry| (entry.origin, entry.seq));
        assert_eq!(last, Some((world.node.uid(), 1)));
        // The node recognises its former messages and does not accept them again.
        world.link_below(5, B);
        world.receive(5, &join(B, "room", &[]));
        let (count, ts) = (world.kept("room").len(), world.now.unix);
        world.message(5, &label("eve", "room", former, 3, ts), "before");
        assert_eq!(world.kept("room").len(), count);
        assert_eq!(world.node.stats().link_duplicates, 1);
        // Other channels continue, too, and old messages remain known.
        world.join(6, "carol", "other");
        let first = world.node.history("other").next();
        let first = first.map(|entry| (entry.origin, entry.seq));
        assert_eq!(first, Some((world.node.uid(), 1)));
    }
}

#[test]
fn a_join_with_wrong_sequence_numbers() {
    let mut world = World::new(open_peering());
    world.enter(1, "alice", "room");
    let own = world.node.uid();
    world.link_below(2, B);
    // All known origins, and others that nobody knows.
    let many: Vec<_> = (1000..1500).map(|n| (NodeId(n), 7)).collect();
    let actions = world.receive(2, &join(B, "room", &many));
    assert_eq!(sent_to(&actions, 2).len(), 4, "reply, announcement, done");
    world.event(replayed(2));
    let small = size(&world);
    for _ in 0..100 {
        let actions = world.receive(2, &join(B, "room", &many));
        assert_eq!(
            sent_to(&actions, 2).len(),
            4,
            "what is not said is sent again"
        );
        world.event(replayed(2));
    }
    assert!(size(&world) < small + 1000);
    // A sequence number of this node that it never assigned. Numbering continues above it.
    world.receive(2, &join(B, "room", &[(own, 1000)]));
    world.event(replayed(2));
    let actions = world.event(text(1, "hello"));
    let first = Frame::from(sent_to(&actions, 2).remove(0));
    let Some(LinkFrame::Message(label)) = wire::parse(&first) else {
        panic!("a message: {actions:?}");
    };
    assert_eq!(label.seq, 1001);
}

#[test]
fn unexpected_replies() {
    // C1.8: channels are limited, and so are unread refusals.
    let mut world = World::new(open_peering_with(|it| it.peering.channels = 100));
    world.link_below(2, B);
    let long = "x".repeat(4000);
    let mut count = 0;
    let closed = loop {
        let actions = world.receive(2, &join(B, &format!("{count}{long}"), &[]));
        assert!(world.node.stats().channels <= 100);
        if !sent_to(&actions, 2).is_empty() {
            assert_eq!(count, 0, "the rest waits until that is taken");
        } else if !actions.is_empty() {
            break actions;
        }
        count += 1;
        assert!(count < 10_000);
    };
    assert_eq!(closed[..2], refusal(2, Violation::LinkFlood));
    assert_eq!(Violation::LinkFlood.code(), 4004);
    assert!((100 + 900..100 + 1100).contains(&count), "{count}");
    assert_eq!(world.node.stats().channels, 0);
    // A peer that reads them may continue.
    world.link_below(3, B);
    for count in 0..3000 {
        let actions = world.receive(3, &join(B, &format!("{count}{long}"), &[]));
        assert_eq!(sent_to(&actions, 3).len(), if count < 100 { 2 } else { 1 });
        world.event(replayed(3));
    }
    assert_eq!(world.node.stats().channels, 100);
    assert_eq!(world.node.internals().link(ConnId(3)), Some(B));
}

#[test]
fn joins_beyond_the_budget() {
    // C1.8, M3.5: with an exhausted budget no channel is created. Its cost is 100 bytes of name,
    // 1024, and 512 for the link.
    let mut world = World::new(open_peering_with(|it| it.history_bytes = 100_000));
    world.link_below(2, B);
    for count in 0..1000 {
        world.receive(2, &join(B, &format!("{count:0100}"), &[]));
        world.event(replayed(2));
    }
    let stats = world.node.stats();
    assert!(
        (100_000..100_000 + 1636).contains(&stats.history_bytes),
        "{stats:?}"
    );
    assert_eq!(stats.channels, 100_000_u64.div_ceil(1636));
}

#[test]
fn history_does_not_prevent_joins() {
    // C1.8: histories have filled the budget exactly. They are evicted for a new channel.
    let exactly = 1025 + 40 * (14 + 1 + 64);
    for full in [exactly - 1, exactly, exactly + 1] {
        let mut world = World::new(open_peering_with(|it| it.history_bytes = full));
        world.enter(1, "a", "c");
        for _ in 0..100 {
            world.event(text(1, "fourteen bytes"));
        }
        let filled = world.node.stats().history_bytes;
        assert_eq!(filled == full, full == exactly);
        world.link_below(2, B);
        for channel in ["new1", "new2"] {
            let actions = world.receive(2, &join(B, channel, &[]));
            let leave = format!("\"channel\":\"{channel}\",\"peer\":false");
            let said = format!("{actions:?}").replace('\\', "");
            assert!(!said.contains(&leave), "{full}");
            assert!(said.contains(channel), "{said}");
            world.event(replayed(2));
        }
        assert!(world.node.stats().history_bytes <= full);
    }
}

#[test]
fn repeated_joins_and_leaves_use_no_memory() {
    // C1.2, S3.2: one channel is joined and left many times, while the upstream sends nothing.
    let mut world = World::new(open_peering());
    world.link_above(1, A, &[]);
    world.link_below(2, B);
    let mut sizes = Vec::new();
    for turn in 0..3000 {
        world.advance(Duration::from_micros(10));
        world.receive(2, &join(B, "room", &[]));
        world.receive(2, &leave(B, "room"));
        world.event(replayed(2));
        if turn % 1000 == 100 {
            sizes.push(size(&world));
        }
    }
    assert!(sizes[2] < sizes[0] + 500, "{sizes:?}");
    // If it is only joined, the node has to remember nothing but the number of outstanding replies.
    for _ in 0..3000 {
        world.advance(Duration::from_micros(10));
        world.receive(2, &join(B, "room", &[]));
    }
    assert!(size(&world) < sizes[0] + 1000);
}

#[test]
fn messages_of_many_origins() {
    // S2.2: a channel remembers a limited number of origins, and a link twice as many at most.
    let mut world = World::new(open_peering_with(|config| {
        config.history_limit = 10;
        config.peering.origins = 16;
    }));
    world.enter(1, "alice", "room");
    world.link_below(2, B);
    world.receive(2, &join(B, "room", &[]));
    world.event(replayed(2));
    let mut sizes = Vec::new();
    for turn in 0..3000 {
        let ts = world.now.unix + turn;
        let label = label("eve", "room", NodeId(10_000 + u128::from(turn)), 1, ts);
        world.message(2, &label, "hello");
        if turn % 1000 == 500 {
            sizes.push(size(&world));
        }
    }
    assert!(sizes[2] < sizes[0] + 3000, "{sizes:?}");
    assert_eq!(world.node.stats().link_accepted, 3000);
    // Messages of the first origins count as received, although they are forgotten.
    for turn in [0, 1000, 2000] {
        let label = label(
            "eve",
            "room",
            NodeId(10_000 + u128::from(turn)),
            1,
            world.now.unix + turn,
        );
        assert_eq!(world.message(2, &label, "hello"), []);
    }
    assert_eq!(world.node.stats().link_accepted, 3000);
}

#[test]
fn unread_turns_are_limited() {
    // G1.4: two peers alternate turns and read nothing.
    let mut world = World::new(open_peering());
    world.link_below(2, B);
    world.link_below(3, C);
    world.receive(2, &turn(B));
    let flood = Violation::LinkFlood;
    // The former upstream confirms its turn, and turns again.
    let mut turns = [(3, C), (2, B), (2, B), (3, C)].into_iter().cycle();
    let mut count = 0;
    let closed = loop {
        let (conn, uid) = turns.next().expect("a turn");
        let actions = world.receive(conn, &turn(uid));
        if world.node.links().count() < 2 {
            break actions;
        }
        count += 1;
        assert!(count < 500_000, "it would go on for ever");
    };
    let conn = world.node.internals().link(ConnId(2)).map_or(2, |_| 3);
    assert_eq!(closed[..2], refusal(conn, flood));
    assert_eq!(world.node.stats().violations, 1);
}

#[test]
fn a_peer_that_does_not_read() {
    // S1.6: the node has no history, so everything is retained for the link.
    let mut world = World::new(open_peering_with(|config| {
        config.history_limit = 0;
        config.peering.link_bytes = 10_000;
    }));
    world.enter(1, "alice", "room");
    world.link_below(2, B);
    let actions = world.receive(2, &join(B, "room", &[]));
    assert_eq!(sent_to(&actions, 2).len(), 2, "reply, done");
    for _ in 0..1000 {
        assert_eq!(world.event(text(1, &"x".repeat(100))), []);
    }
    let room = 10_000 / (100 + 64 + 5);
    assert_eq!(world.node.stats().link_dropped, 1000 - room);
    assert!(size(&world) < 100_000);
    // A single large message is retained if nothing else is.
    let mut bytes = 0;
    loop {
        let actions = world.event(replayed(2));
        if actions.is_empty() {
            break;
        }
        bytes += sent_to(&actions, 2).len() as u64 / 2;
    }
    assert_eq!(bytes, room);
    world.event(text(1, "first"));
    world.event(text(1, &"y".repeat(900)));
    world.event(replayed(2));
    assert_eq!(world.node.stats().link_sent, room + 2);
}

#[test]
fn rejects_unlimited_origins() {
    // S2.2, S2.4: a peer that invents new origins on many channels does not evict others' messages.
    let mut world = World::new(open_peering_with(|config| {
        config.history_limit = 4;
        config.history_bytes = 4 << 20;
        config.history_channel_bytes = 1 << 20;
    }));
    world.enter(1, "alice", "room");
    let said = "x".repeat(1 << 18);
    for _ in 0..3 {
        world.event(text(1, &said));
    }
    let before = world.kept("room");
    world.link_below(2, B);
    for channel in 0..256 {
        let channel = format!("{channel}");
        world.receive(2, &join(B, &channel, &[]));
        world.event(replayed(2));
        for origin in 0..256 {
            let ts = world.now.unix + origin;
            let label = label("eve", &channel, NodeId(0x1000 + u128::from(origin)), 1, ts);
            world.message(2, &label, "hello");
        }
    }
    let stats = world.node.stats();
    assert!(stats.history_bytes < 3 << 20, "{stats:?}");
    assert_eq!(world.kept("room"), before);
    // New messages of all origins are still accepted, once.
    let ts = world.now.unix;
    for (ts, news) in [
        (ts + 1000, 1),
        (ts + 1000, 0),
        (ts + 255, 0),
        (ts + 1001, 1),
    ] {
        let before = world.node.stats().link_accepted;
        let label = label("eve", "255", NodeId(ts.into()), 1, ts);
        world.message(2, &label, "news");
        assert_eq!(world.node.stats().link_accepted - before, news, "{ts}");
    }
}
