//! A node whose peers are played by the test. With a [`World`], the test reports when a link has
//! written a batch. With a [`Linked`], links write at once.

use std::time::Duration;

use mles_sansio::{Config, DialFault, Event, NodeId, Output, PeerId, Role};

use super::frames::{NONCES, handshake, label};
use crate::common::{self, World, closing, opened, restored, text, text_of};

/// Other nodes.
pub(crate) const A: NodeId = NodeId(0xa);
pub(crate) const B: NodeId = NodeId(0xb);
pub(crate) const C: NodeId = NodeId(0xc);

pub(crate) const SECOND: Duration = Duration::from_secs(1);

/// What the outputs send to a connection.
pub(crate) fn sent_to(outputs: &[Output], to: u64) -> Vec<String> {
    let mut said = Vec::new();
    for output in outputs {
        if let Output::Send { conn, frames } = output
            && conn.0 == to
        {
            said.extend(frames.iter().map(text_of));
        } else if let Output::Replay { conn, frames } = output
            && conn.0 == to
        {
            said.extend(frames.iter().map(text_of));
        }
    }
    said
}

/// The code with which the outputs close a connection.
pub(crate) fn closes(outputs: &[Output], conn: u64) -> Option<u16> {
    closing(outputs, conn).map(|why| why.code())
}

pub(crate) fn announcement(uid: &str) -> String {
    common::announcement(uid, "room")
}

pub(crate) fn dialed(conn: u64, peer: PeerId) -> Event {
    let nonces = NONCES;
    opened(conn, Role::Dialed { peer, nonces })
}

pub(crate) fn unreachable(peer: PeerId) -> Event {
    let why = DialFault::Unreachable;
    Event::DialFailed { peer, why }
}

impl World {
    /// A text frame arrives.
    pub(crate) fn receive(&mut self, conn: u64, frame: &str) -> Vec<Output> {
        self.event(text(conn, frame))
    }

    /// A message arrives on a link.
    pub(crate) fn message(&mut self, conn: u64, label: &str, payload: &str) -> Vec<Output> {
        assert_eq!(self.receive(conn, label), []);
        self.receive(conn, payload)
    }

    /// A peer links below the node.
    pub(crate) fn link_below(&mut self, conn: u64, uid: NodeId) -> Vec<Output> {
        assert_eq!(self.event(opened(conn, Role::Peer(NONCES))), []);
        self.receive(conn, &handshake(uid, &[], self.now.unix))
    }

    /// The node links below a peer.
    pub(crate) fn link_above(&mut self, conn: u64, uid: NodeId, path: &[NodeId]) -> Vec<Output> {
        let peer = PeerId(u32::try_from(conn).expect("small"));
        let mut outputs = self.event(Event::Peers { peers: vec![peer] });
        outputs.extend(self.wait(Duration::ZERO));
        assert!(outputs.contains(&Output::Dial { peer }), "{outputs:?}");
        let opening = sent_to(&self.event(dialed(conn, peer)), conn);
        assert_eq!(opening.len(), 1, "O1.2: the dialer begins");
        self.receive(conn, &handshake(uid, path, self.now.unix))
    }

    /// Restores this number of recent messages.
    pub(crate) fn restore(&mut self, channel: &str, messages: u64) {
        for seq in 1..=messages {
            self.event(restored(channel, "a", seq, self.now.unix - 1000 + seq));
        }
    }
}

/// A node whose links accept everything at once and answer pings.
pub(crate) struct Linked {
    pub(crate) world: World,
    pub(crate) links: Vec<u64>,
    pub(crate) answers: bool,
}

impl Linked {
    pub(crate) fn new(config: Config) -> Self {
        Self {
            world: World::new(config),
            links: Vec::new(),
            answers: true,
        }
    }

    pub(crate) fn uid(&self) -> NodeId {
        self.world.node.uid()
    }

    /// Handles an event. Links report each batch as written, so all batches follow.
    pub(crate) fn event(&mut self, event: impl Into<mles_sansio::Input>) -> Vec<Output> {
        let outputs = self.world.event(event);
        self.respond(outputs)
    }

    fn respond(&mut self, mut all: Vec<Output>) -> Vec<Output> {
        let mut looked = 0;
        while let Some(output) = all.get(looked) {
            looked += 1;
            if let Output::Ping { conn } = *output
                && self.answers
                && self.links.contains(&conn.0)
            {
                all.extend(self.world.event(Event::Pong { conn }));
            } else if let Output::Replay { conn, .. } = *output
                && self.links.contains(&conn.0)
            {
                all.extend(self.world.event(Event::Replayed { conn }));
            }
        }
        all
    }

    /// Advances the time and handles timeouts.
    pub(crate) fn wait(&mut self, span: Duration) -> Vec<Output> {
        let mut all = Vec::new();
        let until = self.world.now.mono + span;
        while self.world.advance_to_timer(until) {
            all.extend(self.event(Event::Timeout));
        }
        all
    }

    pub(crate) fn join(&mut self, conn: u64, uid: &str, channel: &str) -> Vec<Output> {
        let outputs = self.world.join(conn, uid, channel);
        self.respond(outputs)
    }

    pub(crate) fn link_below(&mut self, conn: u64, uid: NodeId) -> Vec<Output> {
        self.links.push(conn);
        let outputs = self.world.link_below(conn, uid);
        self.respond(outputs)
    }

    pub(crate) fn link_above(&mut self, conn: u64, uid: NodeId, path: &[NodeId]) -> Vec<Output> {
        self.links.push(conn);
        let outputs = self.world.link_above(conn, uid, path);
        self.respond(outputs)
    }

    pub(crate) fn receive(&mut self, conn: u64, frame: &str) -> Vec<Output> {
        self.event(text(conn, frame))
    }

    /// A message of alice on the channel `room` arrives on a link.
    pub(crate) fn message(
        &mut self,
        conn: u64,
        origin: NodeId,
        seq: u64,
        ts: u64,
        text: &str,
    ) -> Vec<Output> {
        assert_eq!(
            self.receive(conn, &label("alice", "room", origin, seq, ts)),
            []
        );
        self.receive(conn, text)
    }

    pub(crate) fn kept(&self) -> Vec<String> {
        let kept = self.world.node.history("room");
        kept.map(|entry| text_of(&entry.frame)).collect()
    }
}
