//! Peering: links between nodes, and the tree that they form (spec/peering.md).
//!
//! | module | topic |
//! |---|---|
//! | `handshake`, `keep_alive` | opening links and noticing dead ones |
//! | `tree` | paths, rings and merging of trees |
//! | `dialer` | choice and timing of dials; it knows no links |
//! | `links` | channels and messages on links; it knows no tree |
//!
//! The syntax of the frames is in `wire::link_frame`.

use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use crate::api::{CloseReason, DialFault, Ending, Fault, Output, Parting};
use crate::channel::accept::Accepted;
use crate::context::{ConnEvent, Context, Deadline, Work};
use crate::types::{ConnId, Frame, GroupId, Instant, NodeId, Nonces, PeerId, Source, Violation};
use crate::wire::link_frame::{self, LinkFrame};

mod dialer;
mod ext;
mod handshake;
mod keep_alive;
pub(crate) mod links;
mod tree;

use dialer::{Dialer, Situation};
use links::link::Link;
use links::{Join, Links};

pub use crate::api::PeeringConfig as Config;

pub(crate) use links::Effect;

/// Limit on the nodes of a path (R1.7).
const PATH_MAX: usize = 64;

#[derive(Clone, Debug, Default)]
pub(crate) struct Peering {
    pub(crate) links: Links,
    /// The nodes above, root first. In a ring, the other nodes of the ring (R1.2).
    path: Vec<NodeId>,
    dialer: Dialer,
    dialed: Option<Dialed>,
}

/// A connection on which this node waits for the reply to its handshake (O1.3).
#[derive(Clone, Copy, Debug)]
struct Dialed {
    conn: ConnId,
    peer: PeerId,
    nonces: Nonces,
    /// Remote address.
    source: Source,
    /// Whether only the reply is wanted, and no link.
    probe: bool,
    deadline: Instant,
}

impl Peering {
    /// Handles an event of a connection. Returns the message that it brought, if that is new.
    pub(crate) fn handle(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        input: ConnEvent,
    ) -> Option<(GroupId, Accepted)> {
        let dialed = self.dialed.filter(|it| it.conn == conn);
        match (input, self.links.by_conn.get_mut(&conn)) {
            (ConnEvent::Frame(frame), None) => self.handle_handshake_reply(cx, dialed?, &frame),
            (ConnEvent::Frame(frame), Some(link)) => {
                link.last_heard = cx.now.mono;
                if let Some(label) = link.awaited_payload.take() {
                    match self.links.handle_message(cx, conn, label, frame) {
                        Ok(accepted) => return accepted,
                        Err(why) => self.close(cx, conn, why),
                    }
                } else if let Err(violation) = self.handle_frame(cx, conn, &frame) {
                    self.close_for_violation(cx, conn, violation); // F1.4
                }
            }
            (ConnEvent::Heard | ConnEvent::Pong, Some(link)) => link.last_heard = cx.now.mono,
            (ConnEvent::Replayed, Some(link)) => {
                link.writing = false;
                self.links.pending.insert(conn);
            }
            (
                ConnEvent::Heard
                | ConnEvent::Pong
                | ConnEvent::Replayed
                | ConnEvent::Overrun
                | ConnEvent::Drained,
                _,
            ) => {}
            (ConnEvent::Faulted(fault), link) => {
                let violation = match (fault, link) {
                    (_, None) => fault.in_header(),
                    (Fault::TooBig, Some(_)) => Violation::LinkPayloadTooBig, // F1.5
                    (_, Some(_)) => fault.in_message(),
                };
                self.close_for_violation(cx, conn, violation);
            }
            (ConnEvent::Closed(Ending::CloseFrame(code)), _) => {
                if let Some(Dialed { peer, .. }) = dialed {
                    self.dialer
                        .handle_refusal(&mut self.situation(cx), peer, code);
                }
                cx.out.close(conn, CloseReason::Answer); // X1.4
                self.remove(cx, conn, Parting::There(code));
            }
            (ConnEvent::Closed(Ending::Lost), _) => self.remove(cx, conn, Parting::Lost),
        }
        None
    }

    /// Handles a frame of a link that is not a payload.
    fn handle_frame(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        frame: &Frame,
    ) -> Result<(), Violation> {
        let Some(link) = self.links.by_conn.get_mut(&conn) else {
            return Ok(());
        };
        if link.ext_awaits_part() {
            return link.ext_add_part(frame);
        }
        let Some(parsed) = link_frame::parse(frame) else {
            let is_known = self.links.ext_handle_unknown_frame(cx, conn, frame)?;
            return is_known.then_some(()).ok_or(Violation::LinkFrame); // F1.4
        };

        let sender = match &parsed {
            LinkFrame::Message(_) => link.node_id,
            LinkFrame::Handshake(handshake) => handshake.uid,
            LinkFrame::Path { uid, .. }
            | LinkFrame::Join { uid, .. }
            | LinkFrame::Done { uid, .. }
            | LinkFrame::Leave { uid, .. } => *uid,
            LinkFrame::Ext(ext) => ext.ext_sender(),
        };
        if sender != link.node_id {
            return Err(Violation::LinkUid); // F1.4
        }

        match parsed {
            LinkFrame::Message(label) => link.awaited_payload = Some(label),
            LinkFrame::Path { path, turn, .. } if turn => self.handle_turn(cx, conn, path),
            LinkFrame::Handshake(_) => return Err(Violation::LinkFrame),
            LinkFrame::Ext(ext) => self.links.ext_handle_frame(cx, conn, ext)?,
            // The other end has sent these before it learned of the turn.
            _ if link.is_turning() => {} // G1.4
            LinkFrame::Path { path, .. } => self.handle_path(cx, conn, path),
            // A join and its reply are the same frame, so the direction tells them apart.
            LinkFrame::Join {
                channel, have, ext, ..
            } => {
                let join = Join {
                    channel: &channel,
                    have: &have,
                    ext: link.ext_accept_start(ext),
                };
                match self.links.upstream == Some(conn) {
                    true => self.links.handle_join_reply(cx, conn, join)?,
                    false => self.links.handle_join_request(cx, conn, join)?,
                }
            }
            LinkFrame::Done { channel, .. } => self.links.handle_done(cx, conn, &channel)?,
            LinkFrame::Leave { channel, .. } => self.links.handle_leave(cx, conn, &channel)?,
        }
        Ok(())
    }

    /// The oldest effect of the calls so far.
    pub(crate) fn next_effect(&mut self) -> Option<Effect> {
        self.links.effects.pop_front()
    }

    pub(crate) fn has_effects(&self) -> bool {
        !self.links.effects.is_empty()
    }

    /// Sends one batch on each link whose socket is ready.
    #[inline]
    pub(crate) fn write(&mut self, cx: &mut Context) {
        if !self.links.pending.is_empty() {
            self.write_pending(cx);
        }
        self.links.arm_recheck(cx);
    }

    #[inline(never)]
    fn write_pending(&mut self, cx: &mut Context) {
        let mut later = Vec::new();
        while let Some(conn) = self.links.pending.pop_first() {
            let Some(link) = self.links.by_conn.get(&conn) else {
                continue;
            };
            if link.writing || !link.has_work() {
                continue;
            }
            // O1.7: nothing leaves with a date that the other end has not checked.
            if link.was_clock_set(cx.now) {
                self.close(cx, conn, CloseReason::Restarting);
                continue;
            }
            let frames = self.links.next_batch(cx, conn, &self.path);
            if frames.is_empty() {
                later.push(conn);
                continue;
            }
            if let Some(link) = self.links.by_conn.get_mut(&conn) {
                link.writing = true;
            }
            let frames = frames.into();
            cx.out.emit(Output::Replay { conn, frames });
        }
        for conn in later {
            let link = self.links.by_conn.get(&conn);
            if link.is_some_and(Link::has_work) {
                // None of the checked channels had anything to send, and others are left.
                self.links.pending.insert(conn);
                cx.out
                    .timers
                    .arm(cx.now.mono, Deadline::Work(Work::Unfinished));
            }
        }
    }

    /// Replaces the list of peers (U1.1, U1.5).
    pub(crate) fn set_peers(&mut self, cx: &mut Context, peers: Vec<PeerId>) {
        self.dialer.set_peers(peers);
        if let Some(conn) = self.links.upstream
            && let Some(peer) = self.situation(cx).upstream_peer
            && !self.dialer.is_listed(peer)
        {
            self.close(cx, conn, CloseReason::Unneeded); // U1.5
        }
        self.dialer.restart(&mut self.situation(cx));
    }

    pub(crate) fn dial_next_peer(&mut self, cx: &mut Context) {
        self.dialer.dial_next_peer(&mut self.situation(cx));
    }

    pub(crate) fn handle_dial_failure(&mut self, cx: &mut Context, peer: PeerId, why: DialFault) {
        self.dialer
            .handle_dial_failure(&mut self.situation(cx), peer, why);
    }

    fn situation<'a>(&self, cx: &'a mut Context) -> Situation<'a> {
        let upstream = self.links.upstream_link();
        // While a turn is unanswered, the roots that other nodes report may be outdated.
        let turning = upstream.is_some() && self.links.is_turning(); // G1.6
        Situation {
            now: cx.now.mono,
            config: &cx.config.peering,
            seed: &cx.seed,
            has_upstream: upstream.is_some(),
            upstream_peer: upstream.and_then(|link| link.dialed_peer),
            paused: cx.shutting_down || turning,
            wait_max: cx
                .ext_dial_wait_max(self.links.nodes().len() > 0)
                .unwrap_or(Duration::MAX),
            out: &mut cx.out,
        }
    }

    pub(crate) fn close_for_violation(&mut self, cx: &mut Context, conn: ConnId, why: Violation) {
        self.close(cx, conn, CloseReason::Violation(why));
    }

    pub(crate) fn close(&mut self, cx: &mut Context, conn: ConnId, why: CloseReason) {
        if let CloseReason::Violation(violation) = why {
            cx.out.report_violation(conn, violation);
        }
        cx.out.close(conn, why.clone());
        self.remove(cx, conn, Parting::Here(why));
    }

    fn remove(&mut self, cx: &mut Context, conn: ConnId, why: Parting) {
        match self.end_handshake(cx, conn) {
            Some(_) => self.dialer.continue_after_failure(&mut self.situation(cx)),
            None => self.remove_link(cx, conn, why),
        }
    }

    /// Ends the wait for a reply on this connection, if there is one.
    fn end_handshake(&mut self, cx: &mut Context, conn: ConnId) -> Option<Dialed> {
        let dialed = self.dialed.take_if(|it| it.conn == conn)?;
        cx.out
            .timers
            .disarm(dialed.deadline, Deadline::Header(conn));
        Some(dialed)
    }

    pub(crate) fn owns(&self, conn: ConnId) -> bool {
        self.links.by_conn.contains_key(&conn) || self.dialed.is_some_and(|it| it.conn == conn)
    }

    pub(crate) fn connections(&self) -> impl Iterator<Item = ConnId> {
        let links = self.links.by_conn.keys().copied();
        links.chain(self.dialed.map(|it| it.conn))
    }

    /// Whether a dialed connection waits for the reply to its handshake.
    pub(crate) fn is_handshaking(&self) -> bool {
        self.dialed.is_some()
    }

    pub(crate) fn path(&self) -> &[NodeId] {
        &self.path
    }

    /// The root of this node's tree. `own` is the id of this node.
    fn root(&self, own: NodeId) -> NodeId {
        self.path.first().copied().unwrap_or(own)
    }

    /// Hashes the state that determines what the node does next, with deadlines relative to `now`.
    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        let dialed = self.dialed.map(|it| {
            let left = it.deadline.micros_since(now);
            (it.conn, it.peer, it.nonces, it.probe, left)
        });
        (&self.path, dialed).hash(state);
        self.dialer.hash(now, state);
        self.links.hash(now, state);
    }

    /// Panics if an invariant is violated. Returns the number of timers that have to be armed.
    #[cfg(debug_assertions)]
    pub(crate) fn check(&self, config: &Config) -> usize {
        self.links.check(config) + usize::from(self.dialer.is_waiting() || self.is_handshaking())
    }
}

#[cfg(test)]
mod tests;
