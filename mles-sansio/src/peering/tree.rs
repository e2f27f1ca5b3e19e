//! The tree of nodes: paths, cutting rings, merging trees, and the end of links (spec: R1, G1).

use alloc::vec::Vec;

use super::links::link::{Control, LinkEnd};
use super::{Effect, PATH_MAX, Peering};
use crate::api::{CloseReason, ConnId, NodeId, Notice, Parting, Violation};
use crate::context::{Context, Deadline};

impl Peering {
    /// Whether a tree with this root is this node's own, or remains apart from it.
    pub(super) fn keeps_apart(&self, cx: &Context, root: NodeId) -> bool {
        let own_root = self.root(cx.node_id);
        root == own_root || root.is_backbone() && own_root.is_backbone() // G2.2
    }

    /// The end that this node takes on a new link with a peer whose tree has this root; `None` if
    /// it does not need the link.
    pub(super) fn end_for_merge(
        &self,
        cx: &Context,
        peer: NodeId,
        root: NodeId,
    ) -> Option<LinkEnd> {
        let Some(upstream) = self.links.upstream_link() else {
            return Some(LinkEnd::Lower); // U1.1
        };
        // The roots that other nodes report are about to change (G1.6).
        if self.links.is_turning() {
            return None;
        }
        if peer.is_backbone() && !upstream.node_id.is_backbone() {
            return Some(LinkEnd::Lower); // G2.4
        }
        if self.keeps_apart(cx, root) {
            return None; // G1.3
        }
        match self.root(cx.node_id).is_backbone() {
            true => Some(LinkEnd::Upper), // G2.2
            false => Some(LinkEnd::Lower),
        }
    }

    /// Makes a link the upstream. A former upstream link is turned (G1.3).
    pub(super) fn set_upstream(&mut self, cx: &mut Context, conn: ConnId) {
        let former = self.links.upstream.replace(conn);
        if let Some(former) = former {
            self.turn_link(cx, former); // G1.3
        }
        self.update_path(cx);
        // Unless the new path showed a ring that this node had to cut.
        if self.links.upstream == Some(conn) {
            self.links.schedule_joins(conn);
            self.links.repeat_want(cx);
        }
    }

    /// Turns a link: this node becomes its upper end, and ignores the other end until it confirms
    /// (G1.4).
    pub(super) fn turn_link(&mut self, cx: &mut Context, conn: ConnId) {
        self.links.remove_channels(cx, conn); // G1.8
        let by = cx.now.mono + cx.config.peering.turn_timeout;
        cx.out.timers.arm(by, Deadline::Turn(conn)); // G1.7
        if let Some(link) = self.links.by_conn.get_mut(&conn) {
            link.turn_deadline = Some(by);
            link.dialed_peer = None;
            link.path.clear();
            // The frame gets the path that is current when it is sent.
            link.queue_control(Control::Turn);
        }
        self.links.pending.insert(conn);
    }

    /// The other end turned the link, or confirms a turn (G1.4, G1.5).
    pub(super) fn handle_turn(&mut self, cx: &mut Context, conn: ConnId, path: Vec<NodeId>) {
        let root = self.root(cx.node_id);
        let Some(link) = self.links.by_conn.get_mut(&conn) else {
            return;
        };
        if self.links.upstream == Some(conn) {
            self.close_for_violation(cx, conn, Violation::LinkFrame);
        } else if let Some(by) = link.turn_deadline.take() {
            cx.out.timers.disarm(by, Deadline::Turn(conn));
            self.dialer.schedule_probe(&mut self.situation(cx)); // G1.6
        } else if root.is_backbone() {
            self.close(cx, conn, CloseReason::Unneeded); // G2.3
        } else if link.is_control_queue_full() {
            // Two peers could alternate turns without reading the replies.
            self.close_for_violation(cx, conn, Violation::LinkFlood);
        } else {
            link.path = path;
            link.queue_control(Control::ConfirmTurn); // G1.5
            self.links.remove_channels(cx, conn); // G1.8
            self.links.pending.insert(conn);
            self.set_upstream(cx, conn);
        }
    }

    /// Recomputes the path after a change of the upstream or of its path.
    pub(super) fn update_path(&mut self, cx: &mut Context) {
        let before = self.root(cx.node_id);
        let mut path = Vec::new();
        if let Some(link) = self.links.upstream_link() {
            path.extend_from_slice(&link.path);
            path.push(link.node_id);
        }
        // R1.2: in a ring the path is the rest of the ring.
        if let Some(own) = path.iter().rposition(|node| *node == cx.node_id) {
            path.drain(..=own);
            // R1.3: the node with the highest id cuts the ring.
            if path.iter().all(|node| *node < cx.node_id) {
                self.close_upstream(cx, Violation::PeerLoop); // R1.3
                return self.dialer.postpone_dial(&mut self.situation(cx)); // G1.1
            }
        }
        if path.len() > PATH_MAX {
            return self.close_upstream(cx, Violation::PathTooLong); // R1.7
        }
        if path == self.path {
            return;
        }
        self.path = path;
        for (conn, link) in &mut self.links.by_conn {
            if self.links.upstream != Some(*conn) {
                link.queue_path(); // R1.4
                self.links.pending.insert(*conn);
            }
        }
        let root = self.root(cx.node_id);
        if root != before {
            cx.out.notice(Notice::Root {
                root,
                hops: self.path.len(),
            });
            self.dialer.root_changed(&mut self.situation(cx)); // G1.1
        }
    }

    fn close_upstream(&mut self, cx: &mut Context, why: Violation) {
        if let Some(conn) = self.links.upstream {
            self.close_for_violation(cx, conn, why);
        }
    }

    /// Removes a link that was closed by either end.
    pub(super) fn remove_link(&mut self, cx: &mut Context, conn: ConnId, why: Parting) {
        self.links.remove_channels(cx, conn);
        let Some(mut link) = self.links.by_conn.remove(&conn) else {
            return;
        };
        if let Some(repair) = link.repair.take() {
            self.links.close_repair(cx, *repair);
        }
        cx.out
            .timers
            .disarm(link.keep_alive_at, Deadline::KeepAlive(conn));
        if let Some(by) = link.turn_deadline {
            cx.out.timers.disarm(by, Deadline::Turn(conn));
        }
        self.links.pending.remove(&conn);
        let upstream = self.links.upstream == Some(conn);
        cx.out.notice(Notice::Unlinked {
            conn,
            node: link.node_id,
            upstream,
            peer: link.peer_in_notices,
            source: link.source,
            why,
            received: link.received,
            sent: link.sent,
        });
        if link.is_turning() {
            self.dialer.schedule_probe(&mut self.situation(cx)); // G1.6
        }
        if upstream {
            self.links.upstream = None;
            let (peer, since) = (link.dialed_peer, link.opened_at);
            let situation = &mut self.situation(cx);
            self.dialer.upstream_lost(situation, peer, since); // U1.2
            self.update_path(cx);
            self.links.effects.push_back(Effect::UpstreamLost);
        }
        self.links.update_prefixes(cx);
        self.links.effects.push_back(Effect::LinkLost);
    }

    /// The other end reported its path (R1.4, G1).
    pub(super) fn handle_path(&mut self, cx: &mut Context, conn: ConnId, path: Vec<NodeId>) {
        if self.links.upstream != Some(conn) {
            return self.close_for_violation(cx, conn, Violation::LinkFrame);
        }
        if path.len() > PATH_MAX {
            return self.close_for_violation(cx, conn, Violation::PathTooLong);
        }
        if let Some(link) = self.links.by_conn.get_mut(&conn) {
            link.path = path;
            self.update_path(cx);
            self.links.repeat_want(cx); // Z5.2
        }
    }
}
