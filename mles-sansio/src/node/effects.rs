//! What an effect of one part means for the others (spec: S1.2, B1.4, W1).

use super::Node;
use super::deliver::Sender;
use crate::context::ConnEvent;
use crate::types::ConnId;
use crate::types::limits::BATCH;
use crate::{peering, session};

impl Node {
    /// Passes an event of a connection to the part that owns it.
    pub(super) fn route(&mut self, conn: ConnId, input: ConnEvent) {
        self.ext_before_event(conn, &input);

        if self.peering.owns(conn) {
            if let Some((group, accepted)) = self.peering.handle(&mut self.cx, conn, input) {
                self.settle(); // Earlier effects precede the message.
                self.distribute(group, accepted, Sender::Link(conn)); // S1.2
            }
        } else if self.ext_owns(conn) {
            self.ext_handle_event(conn, input);
        } else if let Some(effect) = self.sessions.handle(&mut self.cx, conn, input) {
            self.apply(effect);
        }
    }

    /// Applies the effect of a session.
    pub(super) fn apply(&mut self, effect: session::Effect) {
        use session::Effect::{Ext, Handshake, Join, Left, Message};
        let cx = &mut self.cx;
        match effect {
            Join(joiner) if joiner.ext_is_feed() => self.ext_open_feed(joiner),
            Join(joiner) => self.join(joiner),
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
            Ext(ext) => self.ext_apply_of_session(ext),
        }
    }

    /// Applies the effects that peering has collected.
    #[inline]
    pub(super) fn settle(&mut self) {
        if self.ext_has_messages() || self.peering.has_effects() {
            self.apply_collected();
        }
    }

    #[inline(never)]
    fn apply_collected(&mut self) {
        self.ext_accept_messages();

        while let Some(effect) = self.peering.next_effect() {
            match effect {
                // The members that have waited for this channel's history get their replay.
                peering::Effect::Synced(group) => {
                    self.ext_note_synced(group);
                    if !self.ext_is_refilling(group) {
                        self.sessions.end_waiting(&mut self.cx, &[group]); // W1.2
                    }
                }
                peering::Effect::UpstreamLost => {
                    self.ext_note_upstream_lost();
                    // With more channels, the timers of their members end the other waits.
                    let waiting = self.cx.channels.awaiting_history(BATCH);
                    self.sessions.end_waiting(&mut self.cx, &waiting); // W1.2
                }
                peering::Effect::Ext(ext) => self.ext_apply_of_link(ext),
            }
        }
    }
}
