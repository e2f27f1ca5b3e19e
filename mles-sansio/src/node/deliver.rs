//! A join, and the way of a message to its recipients (spec: J2, J3, M1, S1.2).

use alloc::collections::BTreeSet;

use super::{Node, ext};
use crate::api::{CloseReason, Notice, Output};
use crate::channel::accept::{Accepted, NewMessage};
use crate::session::Joiner;
use crate::types::{ConnId, GroupId, NodeId};
use crate::wire::header;

impl Node {
    /// Records a member, starts its replay or its wait, and announces it at once. Live delivery begins
    /// with the replay, so nothing is lost, repeated or reordered between the two (J2.3).
    pub(super) fn join(&mut self, mut joiner: Joiner) {
        let conn = joiner.conn;
        let uid = joiner.uid.clone();
        let channel = joiner.channel.clone();
        let is_announced = !joiner.ext_is_silent();

        let group = self.sessions.open_channel(&mut self.cx, &joiner);
        let extras = self.ext_before_join(group, &mut joiner);

        // The replay has to wait while the channel lacks the upstream's history.
        let waits = extras.ext_waits() || !self.peering.links.is_synced(group); // W1.1
        self.sessions.join(&mut self.cx, group, joiner, waits);
        let ext = self.ext_after_join(conn, &uid, group, extras);
        self.peering.links.join_upstream(&mut self.cx, group); // C1.1

        // The announcement is a message like any other.
        if is_announced {
            let frame = header::announcement(&uid, &channel);
            let announcement = NewMessage {
                uid: uid.clone(),
                frame,
                ext,
            };
            self.accept(group, announcement, Sender::Joiner(conn)); // J3.3, J3.5
        }

        self.cx.out.emit(Output::Resume { conn, link: false });
        self.cx.out.notice(Notice::Joined { conn, uid, channel });
    }

    /// Gives a message its number, stores it and distributes it (M1.1, M1.4).
    pub(super) fn accept(&mut self, group: GroupId, message: NewMessage, sender: Sender) {
        let cx = &mut self.cx;
        let ext = cx.ext.ext_counters(cx.now.unix);
        let accepted = cx.channels.update(group, |channel| {
            channel.accept_own(message, cx.node_id, cx.now.unix, &cx.config, ext)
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
        // Some members get the message in another form, and are in another group.
        let is_sender_in_other_group = self.ext_send_other_forms(group, &accepted, sender);

        let except = sender.member().filter(|_| !is_sender_in_other_group); // M1.2
        if accepted.recipients > usize::from(except.is_some()) {
            let frames = accepted.frames;
            self.cx.out.emit(Output::Broadcast {
                group,
                except,
                frames,
            });
        }
        self.ext_note_accepted(group);

        // Each link takes the message from the history when it next writes.
        if let Some(record) = &accepted.record {
            let links = &mut self.peering.links;
            links.mark_ready(
                &mut self.cx,
                group,
                record,
                sender.link(),
                &accepted.dropped,
            ); // S1.2
        }
        let extras = self.ext_pass_on(group, accepted.record, sender, accepted.ext);

        if accepted.waiting_costs_too_much {
            self.sessions.end_waiting(&mut self.cx, &[group]); // W1.5
        }
        self.ext_after_delivery(extras);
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
        cx.out.notice(Notice::Root {
            root: cx.node_id,
            hops: 0,
        });
    }
}

/// Where a message came from. It is not sent back there.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Sender {
    Session(ConnId),
    /// The message is the announcement of this session.
    Joiner(ConnId),
    Link(ConnId),
    Ext(ext::Sender),
}

impl Sender {
    pub(super) fn member(self) -> Option<ConnId> {
        match self {
            Self::Session(conn) | Self::Joiner(conn) => Some(conn),
            Self::Link(_) => None,
            Self::Ext(ext) => ext.ext_member(),
        }
    }

    pub(super) fn link(self) -> Option<ConnId> {
        let Self::Link(conn) = self else { return None };
        Some(conn)
    }
}
