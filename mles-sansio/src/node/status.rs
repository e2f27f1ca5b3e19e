//! What a runtime can read of a node.

use super::Node;
use crate::api::{Config, ConnId, NodeId, Record, Stats};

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

    /// The address at the other end of each link.
    #[doc(hidden)]
    pub fn link_sources(&self) -> impl Iterator<Item = (NodeId, crate::Source)> {
        self.peering.links.sources()
    }

    /// The linked nodes that get no deletions from this node (V5.1).
    #[doc(hidden)]
    pub fn links_without_deletions(&self) -> impl Iterator<Item = NodeId> {
        self.peering.links.nodes_without_deletions()
    }

    /// The node at the other end of a link; `None` if the connection is not a link.
    #[must_use]
    #[doc(hidden)]
    pub fn link(&self, conn: ConnId) -> Option<NodeId> {
        self.peering.links.node(conn)
    }

    /// Turns on [`Config::store_history`] in a node that exists already.
    pub fn begin_storing(&mut self) {
        self.cx.config.store_history = true;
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
            bridge_connections: self.bridges.connections() as u64,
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
