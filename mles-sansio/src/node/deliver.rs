//! A join, and the way of a message to its recipients (spec: J2, J3, M1, S1.2).

use alloc::collections::BTreeSet;

use super::Node;
use super::ext::deletion::Cause;
use crate::api::{BridgeId, CloseReason, ConnId, GroupId, NodeId, Notice, Output};
use crate::channel::accept::{Accepted, NewMessage};
use crate::session::Joiner;
use crate::wire::header;

impl Node {
    /// Joins a channel: replay, membership, announcement, in this order. Thus nothing is lost,
    /// repeated or reordered between history and live messages (J2.3).
    pub(super) fn join(&mut self, mut joiner: Joiner) {
        let conn = joiner.conn;
        let uid = joiner.uid.clone();
        let channel = joiner.channel.clone();
        let who = joiner.who();
        let is_watcher = joiner.is_watcher();
        let group = self.sessions.open_channel(&mut self.cx, &joiner);
        let push = self.prepare_push(group, &mut joiner);

        let is_refilling = joiner.wants_history() && self.needs_refill(group); // V4.4
        let waits = is_refilling || !self.peering.links.is_synced(group); // W1.1
        self.sessions.join(&mut self.cx, group, joiner, waits);
        if is_refilling {
            self.refill(group);
        }
        let sent = push.and_then(|request| self.subscribe(conn, &uid, group, request));
        self.peering.links.join_upstream(&mut self.cx, group); // C1.1

        // Q4.1
        if !is_watcher {
            let announcement = NewMessage {
                uid: uid.clone(),
                frame: header::announcement(&uid, &channel),
                sent,
                who,
            };
            self.accept(group, announcement, Sender::Joiner(conn)); // J3.3, J3.5
        }
        self.cx.out.emit(Output::Resume { conn, link: false });
        self.cx.out.notice(Notice::Joined { conn, uid, channel });
    }

    /// Gives a message its number, stores it and distributes it (M1.1, M1.4).
    pub(super) fn accept(&mut self, group: GroupId, message: NewMessage, sender: Sender) {
        let cx = &mut self.cx;
        let accepted = cx.channels.update(group, |channel| {
            channel.accept_own(
                (&mut cx.clock, cx.now.unix),
                cx.node_id,
                message,
                &mut cx.stamps,
                &cx.config,
            )
        });
        match accepted {
            Some(Ok(accepted)) => self.distribute(group, accepted, sender),
            Some(Err(message)) => {
                self.take_new_node_id();
                self.accept(group, message, sender);
            }
            None => panic!("a sender's channel exists as long as the sender does"),
        }
    }

    /// Distributes an accepted message to everybody except its sender.
    pub(super) fn distribute(&mut self, group: GroupId, accepted: Accepted, sender: Sender) {
        // Members with a token use the entries extension. All others are plain members.
        let author_has_token = self.send_envelopes(group, &accepted, sender);
        // The sender is left out (M1.2).
        let except = sender.member().filter(|_| !author_has_token);
        if accepted.plain_members > usize::from(except.is_some()) && !accepted.is_repeat {
            self.cx.out.emit(Output::Broadcast {
                group,
                except,
                frames: accepted.frames,
            });
        }
        self.note_accepted(group);
        let mut late_edit = None;
        if let Some(record) = accepted.record {
            late_edit = self.late_edit(group, &record);
            let (cx, links) = (&mut self.cx, &mut self.peering.links);
            let link = sender.link();
            links.mark_ready(cx, group, &record, link, &accepted.dropped); // S1.2
            // Extensions
            if !accepted.is_repeat {
                self.bridges.send(cx, group, &record, sender.bridge());
                self.subscribers.accept(cx, group, &record, link.is_some());
                self.send_to_observers(group, &record, accepted.readers);
                if self.cx.config.report_messages && !matches!(sender, Sender::Caller) {
                    self.report_message(group, &record);
                }
            }
            self.emit_store(group, record, accepted.stored, link);
        }
        self.release_stubs(group, accepted.readers);
        if accepted.waiting_costs_too_much {
            self.sessions.end_waiting(&mut self.cx, &[group]); // W1.5
        }
        if let Some(deletion) = late_edit {
            self.delete(deletion, Cause::Local); // V11.2
        }
    }

    /// Replaces the node id, because the next sequence number on a channel would be invalid. In
    /// practice this happens only when a peer claims such a number for this node. The node closes
    /// its links, which know it by the former id, and dials again.
    ///
    /// This visits every connection and every channel, and costs the peer its link.
    pub(super) fn take_new_node_id(&mut self) {
        let cx = &mut self.cx;
        // The messages of waiting sessions are recognised by the former id (W1.4).
        self.sessions.end_all_waiting(cx);
        for conn in self.peering.connections().collect::<BTreeSet<_>>() {
            self.peering.close(cx, conn, CloseReason::Restarting);
        }
        let origins = cx.config.peering.origins;
        cx.channels.start_new_origin(cx.node_id, origins);
        self.node_id_changes += 1;
        cx.node_id = NodeId::nth(&cx.seed, self.node_id_changes);
        let (root, hops) = (cx.node_id, 0);
        cx.out.notice(Notice::Root { root, hops });
    }
}

/// Where a message came from. It is not sent back there.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Sender {
    Session(ConnId),
    /// The message is the announcement of this session.
    Joiner(ConnId),
    Link(ConnId),
    Bridge(BridgeId),
    /// A client without a session.
    Caller,
    /// The message is an upload of this session's client.
    Uploader(ConnId),
}

impl Sender {
    pub(super) fn member(self) -> Option<ConnId> {
        match self {
            Self::Session(conn) | Self::Joiner(conn) | Self::Uploader(conn) => Some(conn),
            Self::Link(_) | Self::Bridge(_) | Self::Caller => None,
        }
    }

    fn link(self) -> Option<ConnId> {
        let Self::Link(conn) = self else { return None };
        Some(conn)
    }

    fn bridge(self) -> Option<BridgeId> {
        let Self::Bridge(bridge) = self else {
            return None;
        };
        Some(bridge)
    }
}
