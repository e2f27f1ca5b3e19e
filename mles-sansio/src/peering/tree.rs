//! The tree of nodes: paths, cutting rings, merging trees, and the end of links (spec: R1, G1).

use alloc::vec::Vec;

use super::links::link::Control;
use super::{Effect, PATH_MAX, Peering};
use crate::api::{CloseReason, Notice, Parting};
use crate::context::{Context, Deadline};
use crate::types::{ConnId, NodeId, Violation};

impl Peering {
    /// Whether a tree with this root is this node's own, or remains apart from it.
    pub(super) fn needs_no_merge(&self, cx: &Context, root: NodeId) -> bool {
        root == self.root(cx.node_id) || self.ext_stays_apart(cx, root)
    }

    /// Whether this node needs a link to a peer whose tree has this root.
    pub(super) fn needs_link(&self, cx: &Context, peer: NodeId, root: NodeId) -> bool {
        if self.links.upstream_link().is_none() {
            return true; // U1.1
        }
        // The roots that other nodes report are about to change (G1.6).
        if self.links.is_turning() {
            return false;
        }
        self.ext_prefers(peer) || !self.needs_no_merge(cx, root) // G1.3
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
            self.links.ext_repeat_want(cx);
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
        let refuses_turns = self.ext_refuses_turns(cx);
        let Some(link) = self.links.by_conn.get_mut(&conn) else {
            return;
        };
        if self.links.upstream == Some(conn) {
            self.close_for_violation(cx, conn, Violation::LinkFrame);
        } else if let Some(by) = link.turn_deadline.take() {
            cx.out.timers.disarm(by, Deadline::Turn(conn));
            self.dialer.schedule_probe(&mut self.situation(cx)); // G1.6
        } else if refuses_turns {
            self.close(cx, conn, CloseReason::Unneeded);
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

        // R1.2: a path that contains this node shows a ring. It then lists the other nodes of the ring.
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

        // Tell the nodes below.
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
        self.links.ext_close(cx, &mut link);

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

            let situation = &mut self.situation(cx);
            self.dialer
                .upstream_lost(situation, link.dialed_peer, link.opened_at); // U1.2
            self.update_path(cx);
            self.links.effects.push_back(Effect::UpstreamLost);
        }
        self.links.ext_after_close(cx);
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
            self.links.ext_repeat_want(cx);
        }
    }
}
