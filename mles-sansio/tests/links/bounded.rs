//! The work per event is limited with peers, too. A node with ten thousand channels reconnects to
//! its upstream, and its clients do not notice.

use std::collections::VecDeque;
use std::time::Duration;

use mles_sansio::unstable::link_frame as wire;
use mles_sansio::unstable::link_frame::LinkFrame;
use mles_sansio::{BATCH, Config, ConnId, Event, Frame, Output, PeerId, Role, Seed};

use super::frames::{NONCES, done, join};
use super::harness::{A, dialed, sent_to};
use crate::common::{self, World, broadcasts, lost, open_peering_with, opened, replayed, text};

const CHANNELS: usize = 10_000;
/// Limits on a batch for a link: frames, and bytes besides the last message (S1.6).
const FRAMES: usize = 256;
const BYTES: usize = 256 * 1024;

fn config() -> Config {
    open_peering_with(|it| it.peering.linger = Duration::ZERO)
}

/// Two linked nodes, the first below the second, and the frames between them.
struct Pair {
    nodes: [World; 2],
    /// Frames on the way to each node.
    wires: [VecDeque<Frame>; 2],
    /// Whether to report to each node that its last batch was written.
    through: [bool; 2],
    conn: u64,
    /// The most work caused by one event.
    most: Most,
}

#[derive(Clone, Copy, Debug, Default)]
struct Most {
    outputs: usize,
    frames: usize,
    bytes: usize,
}

impl Pair {
    fn new(nodes: [World; 2]) -> Self {
        Self {
            nodes,
            wires: Default::default(),
            through: [true; 2],
            conn: 1_000_000,
            most: Most::default(),
        }
    }

    fn event(&mut self, at: usize, event: Event) -> Vec<Output> {
        let outputs = self.nodes[at].event(event);
        let link = ConnId(self.conn);
        self.most.outputs = self.most.outputs.max(outputs.len());
        for output in &outputs {
            let mut go: Vec<Frame> = Vec::new();
            if let Output::Send { conn, frames } = output
                && *conn == link
            {
                go = frames.iter().cloned().collect();
            }
            if let Output::Replay { conn, frames } = output
                && *conn == link
            {
                go = frames.to_vec();
                assert!(std::mem::take(&mut self.through[at]), "one batch at a time");
                let bytes: usize = go.iter().map(|frame| frame.payload.len()).sum();
                self.most.frames = self.most.frames.max(go.len());
                self.most.bytes = self.most.bytes.max(bytes);
            }
            self.wires[1 - at].extend(go);
        }
        outputs
    }

    /// The first node dials the second.
    fn link(&mut self) {
        self.conn += 1;
        let peer = PeerId(1);
        while !self
            .event(0, Event::Timeout)
            .contains(&Output::Dial { peer })
        {
            let next = self.nodes[0].waits().expect("a dial").0;
            self.nodes[0].advance(next);
            self.nodes[1].advance(next);
        }
        self.event(1, opened(self.conn, Role::Peer(NONCES)));
        self.event(0, dialed(self.conn, peer));
    }

    fn cut(&mut self) {
        self.wires = Default::default();
        self.through = [true; 2];
        for at in [0, 1] {
            self.event(at, lost(self.conn));
        }
    }

    /// Performs one possible step. Due timeouts come first.
    fn step(&mut self, turn: usize) -> bool {
        for at in [turn % 2, 1 - turn % 2] {
            if self.nodes[at].is_due() {
                self.event(at, Event::Timeout);
                return true;
            }
            if let Some(frame) = self.wires[at].pop_front() {
                self.event(at, common::frame(self.conn, frame));
                return true;
            }
            if !std::mem::replace(&mut self.through[at], true) {
                self.event(at, replayed(self.conn));
                return true;
            }
        }
        false
    }
}

/// A node with history on all channels, and members on one.
fn full(messages: u64) -> World {
    let mut world = World::new(config());
    for channel in 0..CHANNELS {
        world.restore(&format!("{channel}"), messages);
    }
    world.enter(1, "alice", "0");
    world.enter(2, "bob", "0");
    world
}

/// Runs until nothing is left to do, while alice and bob talk. Returns the number of steps.
fn run(pair: &mut Pair) -> usize {
    let mut turn = 0;
    while pair.step(turn) {
        turn += 1;
        if turn % 1000 == 0 {
            let said = pair.event(0, text(1, &format!("{turn}")));
            assert_ne!(broadcasts(&said), 0, "bob is told at once");
        }
        assert!(turn < 100 * CHANNELS, "it never ends");
    }
    turn
}

#[test]
fn ten_thousand_channels_are_joined_again() {
    let mut pair = Pair::new([full(2), World::seeded(config(), &Seed([8; 32]))]);
    let peers = vec![PeerId(1)];
    pair.event(0, Event::Peers { peers });
    pair.link();
    run(&mut pair);
    // P6: the upper node has everything.
    for channel in 0..CHANNELS {
        let count = |at: usize| pair.nodes[at].node.history(&format!("{channel}")).count();
        assert_eq!(count(1), count(0), "{channel}");
        assert!(count(1) >= 2);
    }
    let most = pair.most;
    assert!(most.outputs <= 2 * BATCH, "{most:?}");
    assert!(
        most.frames <= FRAMES + 2 && most.bytes <= BYTES + 100_000,
        "{most:?}"
    );
    // The link breaks, and its channels are removed in batches. Both nodes were busy meanwhile.
    pair.cut();
    let joined = pair.event(1, common::open(3));
    assert_eq!(joined, []);
    pair.event(1, common::header(3, "carol", "77"));
    pair.event(1, text(3, "news"));
    pair.link();
    run(&mut pair);
    let news = |at: usize| {
        let entries = pair.nodes[at].node.history("77");
        entries.filter(|it| it.frame.payload == "news").count()
    };
    assert_eq!([news(0), news(1)], [1, 1]);
    assert!(pair.most.outputs <= 2 * BATCH && pair.most.frames <= FRAMES + 2);
    // All but two channels are unused, so they are left again (C1.3).
    let stats = pair.nodes[1].node.stats();
    assert_eq!(stats.channels, CHANNELS as u64);
}

#[test]
fn channels_without_news_are_skipped_in_batches() {
    // The upper end already has everything, and states that for all channels before the node sends
    // anything. Ten thousand channels are then checked in vain, but not in one event.
    let mut world = full(1);
    let mut outputs = world.link_above(9, A, &[]);
    let mut joins = Vec::new();
    // All joins except the last batch are read. Channels in use come first; the others are checked
    // in batches, too.
    loop {
        outputs.extend(world.settle().concat());
        let before = joins.len();
        let sent = sent_to(&outputs, 9).into_iter();
        joins.extend(sent.filter_map(|text| wire::parse(&Frame::text(text))));
        if joins.len() >= CHANNELS || joins.len() == before {
            break;
        }
        outputs = world.event(replayed(9));
    }
    assert_eq!(joins.len(), CHANNELS);
    for frame in joins {
        let LinkFrame::Join { channel, have, .. } = frame else {
            panic!("a join");
        };
        assert_eq!(world.receive(9, &join(A, &channel, &have)), []);
    }
    assert_eq!(world.event(replayed(9)), []);
    let timeouts = world.settle();
    assert_eq!(timeouts.concat(), []);
    let steps = 1 + timeouts.len();
    assert!(steps >= CHANNELS / BATCH, "{steps}");
    assert_eq!(world.node.stats().link_sent, 0);
}

#[test]
fn many_members_wait_for_history() {
    // W1.2: thousands join a channel while its history is on the way. All get the same replay, but
    // not in one event.
    let mut world = World::new(config());
    world.restore("room", 200);
    world.link_above(9_999, A, &[]);
    for conn in 0..3000 {
        world.join(conn, &format!("{conn}"), "room");
    }
    world.event(replayed(9_999));
    world.receive(9_999, &join(A, "room", &[]));
    let first = world.receive(9_999, &done(A, "room"));
    let timeouts = world.settle();
    let mut served = Vec::new();
    for outputs in std::iter::once(&first).chain(&timeouts) {
        let mut count = 0;
        for output in outputs {
            if let Output::Replay { conn, frames } = output
                && conn.0 != 9_999
            {
                served.push(*conn);
                count += frames.len();
            }
        }
        // Each replay has the announcements of all except the joiner.
        assert!(count < 40 * BATCH, "{count}");
    }
    served.sort_unstable();
    assert!(served.into_iter().eq((0..3000).map(ConnId)));
    assert!(timeouts.len() > 100);
}
