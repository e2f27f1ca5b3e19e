//! What an effect of one part means for the others (spec: J2, M1, S1.2, B1.4, W1).

use alloc::collections::BTreeSet;

use super::Node;
use super::ext::deletion::Cause;
use crate::api::limits::BATCH;
use crate::api::{BridgeId, Closing, ConnId, GroupId, NodeId, Notice, Output, Record};
use crate::channel::Refill;
use crate::channel::accept::{Accepted, NewMessage};
use crate::context::{ConnEvent, Context};
use crate::feed::NamesState;
use crate::session::{Joiner, Sessions};
use crate::wire::{envelope, header};
use crate::{history, peering, session};

/// Where a message came from. It is not sent back there.
#[derive(Clone, Copy, Debug)]
pub(super) enum Sender {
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
    /// Tells the author of a message that it was accepted. A join has no receipt (E3.1).
    #[inline]
    fn acknowledge(
        self,
        sessions: &mut Sessions,
        cx: &mut Context,
        author: ConnId,
        record: &Record,
    ) {
        match self {
            Self::Joiner(_) => {}
            Self::Uploader(_) => sessions.send_upload_receipt(cx, author, record), // Q6.3
            Self::Session(_) | Self::Link(_) | Self::Bridge(_) | Self::Caller => {
                sessions.send_receipt(cx, author, record); // E3.1
            }
        }
    }
}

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
                    let channel = self.cx.channels.get(group);
                    if channel.is_none_or(|it| it.refill != Refill::Requested) {
                        self.sessions.end_waiting(&mut self.cx, &[group]); // W1.2
                    }
                }
                peering::Effect::NamesSettled => {
                    self.release_feeds(self.peering.links.names_state());
                }
                peering::Effect::LinkOpened => self.silence.note_link_change(&self.cx, false),
                peering::Effect::LinkLost => self.silence.note_link_change(&self.cx, true),
                peering::Effect::Deletion(conn, it) => self.delete(*it, Cause::Link(conn)), // V5.2
                peering::Effect::Hole(conn, group, loss) => self.record_hole(conn, group, *loss),
                peering::Effect::Copies(conn, copies) => self.store_copies(conn, copies),
                peering::Effect::UpstreamLost => {
                    self.bridges.recheck_all();
                    self.release_feeds(NamesState::Incomplete);
                    // With more channels, the timers of their members end the other waits.
                    let waiting = self.cx.channels.awaiting_history(BATCH);
                    self.sessions.end_waiting(&mut self.cx, &waiting); // W1.2
                }
            }
        }
    }

    /// Joins a channel: replay, membership, announcement, in this order. Thus nothing is lost,
    /// repeated or reordered between history and live messages (J2.3).
    fn join(&mut self, mut joiner: Joiner) {
        let (conn, uid, channel) = (joiner.conn, joiner.uid.clone(), joiner.channel.clone());
        let private = &mut self.sessions.private_channels;
        let group = private.get_or_create(&mut self.cx, joiner.terms(), &channel);
        let person = joiner.person();
        if let Some(seen) = joiner.seen() {
            let reader = (&*uid, person);
            self.subscribers.seen(self.cx.now.mono, group, reader, seen); // Y2.2
        }
        let is_refilling = joiner.wants_history() && self.needs_refill(group); // V4.4
        let waits = is_refilling || !self.peering.links.is_synced(group); // W1.1
        let (is_watcher, who) = (joiner.is_watcher(), joiner.who());
        let push = joiner.take_push(&self.cx);
        self.sessions.join(&mut self.cx, group, joiner, waits);
        if is_refilling {
            self.refill(group);
        }
        let tag = push.and_then(|(request, key)| {
            let member = (conn, &uid, group);
            self.subscribers
                .join(&mut self.cx, member, request, (key, person))
        });
        self.peering.links.join_upstream(&mut self.cx, group); // C1.1
        // Q4.1
        if !is_watcher {
            let announcement = NewMessage {
                uid: uid.clone(),
                frame: header::announcement(&uid, &channel),
                sent: tag.map(Into::into), // N4.2
                who,
            };
            self.accept(group, announcement, Sender::Joiner(conn)); // J3.3, J3.5
        }
        self.cx.out.emit(Output::Resume { conn, link: false });
        self.cx.out.notice(Notice::Joined { conn, uid, channel });
    }

    /// Gives a message its number, stores it and distributes it (M1.1, M1.4).
    fn accept(&mut self, group: GroupId, message: NewMessage, sender: Sender) {
        let cx = &mut self.cx;
        let now = cx.time_of_entry();
        let accepted = cx.channels.update(group, |channel| {
            channel.accept_own(now, cx.node_id, message, &mut cx.stamps, &cx.config)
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
        let (cx, links) = (&mut self.cx, &mut self.peering.links);
        cx.has_accepted_any = true;
        let (mut member, link, bridge) = match sender {
            Sender::Session(conn) | Sender::Joiner(conn) | Sender::Uploader(conn) => {
                (Some(conn), None, None)
            }
            Sender::Link(conn) => (None, Some(conn), None),
            Sender::Bridge(bridge) => (None, None, Some(bridge)),
            Sender::Caller => (None, None, None),
        };
        if let Some(record) = accepted.record.as_ref().filter(|_| accepted.is_restricted) {
            let author = self.sessions.author_with_token(cx, group, member, record);
            let (except, bare) = (member.or(author), &accepted.frames);
            self.sessions
                .send_to_permitted(cx, (group, except), record, bare); // V4.5
            if let Some(author) = author {
                sender.acknowledge(&mut self.sessions, cx, author, record);
            }
        } else if let Some(record) = &accepted.record
            && accepted.members_with_token > 0
        {
            let author = self.sessions.author_with_token(cx, group, member, record);
            let (with_stubs, mut except) = (accepted.members_with_stubs as usize, author);
            if with_stubs > 0 {
                let except = except.take_if(|conn| self.sessions.gets_live_stubs(*conn));
                if with_stubs > usize::from(except.is_some()) {
                    self.sessions
                        .broadcast_or_stub(cx, group, except, record.clone());
                }
            }
            if accepted.members_with_token - with_stubs > usize::from(except.is_some()) {
                cx.out.emit(Output::Broadcast {
                    group: group.with_envelopes(),
                    except,
                    frames: envelope::entry(record).into(),
                });
            }
            if let Some(author) = author {
                member = None;
                sender.acknowledge(&mut self.sessions, cx, author, record);
            }
        }
        if accepted.members > usize::from(member.is_some()) && !accepted.is_restricted {
            cx.out.emit(Output::Broadcast {
                group,
                except: member, // M1.2
                frames: accepted.frames,
            });
        }
        if links.is_asked_for_names {
            links.note_entry(cx, group);
        }
        if let Some(record) = accepted.record {
            links.send(cx, group, &record, link, &accepted.dropped); // S1.2
            self.bridges.send(cx, group, &record, bridge);
            self.subscribers.accept(cx, group, &record, link.is_some());
            if accepted.is_observed {
                self.observe(group, &record, accepted.stamp);
            }
            if let Some((channel, who)) = accepted.stored {
                self.peering
                    .links
                    .offer_entry(&self.cx, (&channel, group), &record, link);
                self.cx.store_time(true);
                if accepted.stamp > record.ts && self.cx.stamps.are_stored() {
                    self.cx.emit_history(history::Output::Stamp(accepted.stamp));
                }
                self.cx.out.emit(Output::Store {
                    channel,
                    record,
                    who,
                });
            }
        }
        if accepted.members_with_stubs > 0 {
            self.sessions.review_line(&mut self.cx, group);
        }
        if accepted.waiting_costs_too_much {
            self.sessions.end_waiting(&mut self.cx, &[group]); // W1.5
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
            self.peering.close(cx, conn, Closing::Restarting);
        }
        let origins = cx.config.peering.origins;
        cx.channels.start_new_origin(cx.node_id, origins);
        self.node_id_changes += 1;
        cx.node_id = NodeId::nth(&cx.seed, self.node_id_changes);
        let (root, hops) = (cx.node_id, 0);
        cx.out.notice(Notice::Root { root, hops });
    }
}
