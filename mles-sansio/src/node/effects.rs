//! What an effect of one part means for the others (spec: S1.2, B1.4, W1).

use super::Node;
use super::deliver::Sender;
use super::ext::deletion::Cause;
use crate::api::limits::BATCH;
use crate::api::{ConnId, GroupId};
use crate::channel::accept::NewMessage;
use crate::context::ConnEvent;
use crate::feed::NamesState;
use crate::{peering, session};

impl Node {
    /// Passes an event of a connection to the part that owns it.
    pub(super) fn route(&mut self, conn: ConnId, input: ConnEvent) {
        if !self.subscribers.is_empty() && input.is_sign_of_life() {
            self.subscribers.heard(conn);
        }
        if self.peering.owns(conn) {
            if let Some((group, accepted)) = self.peering.handle(&mut self.cx, conn, input) {
                self.settle(); // A gap notice precedes the message.
                self.distribute(group, accepted, Sender::Link(conn)); // S1.2
            }
        } else if self.bridges.owns(conn) {
            self.bridges.handle(&mut self.cx, conn, input);
        } else if let Some(effect) = self.sessions.handle(&mut self.cx, conn, input) {
            self.apply(effect);
        }
    }

    /// Applies the effect of a session.
    pub(super) fn apply(&mut self, effect: session::Effect) {
        use session::Effect::{Handshake, Join, Left, Message, Released};
        let cx = &mut self.cx;
        match effect {
            Join(joiner) if joiner.is_feed() => self.open_feed(joiner),
            Join(joiner) => self.join(joiner),
            Released(groups) => {
                self.peering.links.update_prefixes(cx);
                groups.into_iter().for_each(|it| self.follow_use(it));
            }
            Message {
                conn,
                group,
                message,
            } => {
                self.accept(group, message, Sender::Session(conn)); // M1.1
            }
            Left(group) => {
                self.peering.links.check_interest(cx, group);
                cx.arm_expiry();
            }
            Handshake {
                conn,
                upgrade,
                frame,
            } => self.peering.accept_handshake(cx, conn, upgrade, &frame),
        }
    }

    /// Tells links and bridges that something other than a member has begun or ceased to use a channel.
    pub(super) fn follow_use(&mut self, group: GroupId) {
        let (cx, links) = (&mut self.cx, &mut self.peering.links);
        if cx.channels.get(group).is_some_and(|it| it.is_used_here()) {
            links.join_upstream(cx, group); // N4.1
        } else {
            links.check_interest(cx, group);
            cx.arm_expiry();
        }
    }

    /// Applies the effects that bridges and peering have collected.
    #[inline]
    pub(super) fn settle(&mut self) {
        if self.bridges.has_messages() || self.peering.has_effects() {
            self.apply_collected();
        }
    }

    #[inline(never)]
    fn apply_collected(&mut self) {
        while let Some(message) = self.bridges.next_message(&mut self.cx) {
            let (bridge, group) = message.from;
            let (uid, frame, sent) = (message.uid, message.frame, None);
            let message = NewMessage {
                uid,
                frame,
                sent,
                who: None,
            };
            self.accept(group, message, Sender::Bridge(bridge));
        }
        while let Some(effect) = self.peering.next_effect() {
            match effect {
                peering::Effect::UseChanged(group) => self.bridges.recheck(group),
                peering::Effect::Synced(group) => {
                    self.count_copies(group);
                    self.bridges.recheck(group);
                    self.release_feeds(self.peering.links.names_state());
                    if !self.is_refilling(group) {
                        self.sessions.end_waiting(&mut self.cx, &[group]); // W1.2
                    }
                }
                peering::Effect::UpstreamLost => {
                    self.bridges.recheck_all();
                    self.release_feeds(NamesState::Incomplete);
                    // With more channels, the timers of their members end the other waits.
                    let waiting = self.cx.channels.awaiting_history(BATCH);
                    self.sessions.end_waiting(&mut self.cx, &waiting); // W1.2
                }
                // Extensions
                peering::Effect::NamesSettled => {
                    self.release_feeds(self.peering.links.names_state());
                }
                peering::Effect::UpstreamClosed => self.close_to_strangers(),
                peering::Effect::LinkOpened => self.silence.note_link_change(&self.cx, false),
                peering::Effect::LinkLost => self.silence.note_link_change(&self.cx, true),
                peering::Effect::Deletion(conn, it) => self.delete(*it, Cause::Link(conn)), // V5.2
                peering::Effect::Hole(conn, group, loss) => self.record_hole(conn, group, *loss),
                peering::Effect::Copies(conn, copies) => self.store_copies(conn, copies),
            }
        }
    }
}
