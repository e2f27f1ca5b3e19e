//! What a runtime can read of a node.

use super::Node;
use crate::api::{Config, Stats};
use crate::types::{NodeId, Record};

impl Node {
    /// The node id, which is the origin of the messages that the node accepts.
    #[must_use]
    pub fn uid(&self) -> NodeId {
        self.cx.node_id
    }

    /// The upstream node, if there is one.
    #[must_use]
    pub fn upstream(&self) -> Option<NodeId> {
        self.path().last().copied()
    }

    /// The nodes above, root first. In a ring that is not cut yet, the rest of the ring (R1.2).
    #[must_use]
    pub fn path(&self) -> &[NodeId] {
        self.peering.path()
    }

    /// The links to other nodes: the id of the other node, and whether it is downstream.
    pub fn links(&self) -> impl Iterator<Item = (NodeId, bool)> {
        self.peering.links.nodes()
    }

    /// The settings of the node.
    #[must_use]
    pub fn config(&self) -> &Config {
        &self.cx.config
    }

    /// Counters and gauges, in constant time.
    #[must_use]
    pub fn stats(&self) -> Stats {
        let opening =
            self.sessions.connections().len() + usize::from(self.peering.is_handshaking());
        Stats {
            opening: opening as u64 - self.cx.out.stats.sessions,
            channels: self.cx.channels.len() as u64,
            history_bytes: self.cx.channels.cost(),
            bridge_connections: self.ext_connections(),
            links: self.peering.links.nodes().len() as u64,
            upstreams: u64::from(self.peering.links.has_upstream()),
            hops: self.path().len() as u64,
            ..self.cx.out.stats
        }
    }

    /// The history of a channel, messages and announcements, oldest first.
    pub fn history(&self, channel: &str) -> impl Iterator<Item = &Record> {
        let channel = self.cx.channels.by_name(channel);
        channel
            .into_iter()
            .flat_map(|channel| channel.history.iter())
    }
}
