//! Duplicate uids: a newcomer claims the uid of incumbent sessions (spec: J1, Y1).

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::ext::device::Device;
use super::{AwaitIncumbent, Conn, Effect, Joiner, Sessions};
use crate::access::Denial;
use crate::api::{CloseReason, ConnId, GroupId, Name, Output, Violation};
use crate::context::{Context, Deadline};

/// Limit on the sessions of one uid on a channel (Y1.5).
const DEVICES_MAX: usize = 9;

impl Sessions {
    /// A client with a valid header claims a uid on a channel. It joins if there is no incumbent;
    /// otherwise each incumbent is pinged (J1.2, Y1.3).
    pub(super) fn claim_uid(&mut self, cx: &mut Context, joiner: Joiner) -> Option<Effect> {
        let conn = joiner.conn;
        if joiner.is_blocked(cx) {
            return self.deny(cx, conn, Denial::Blocked, joiner.who()); // A9.2
        }
        let incumbents = self.incumbents(cx, &joiner);
        if incumbents.is_empty() {
            return Some(Effect::Join(joiner));
        }
        // J1.7: only one newcomer may wait.
        if incumbents.iter().any(|it| self.newcomer_of(*it).is_some()) {
            cx.out.close_for_violation(conn, Violation::Duplicate);
            return None;
        }
        for &incumbent in &incumbents {
            let Some(session) = self.session_mut(incumbent) else {
                panic!("a member is a session");
            };
            session.newcomer = Some(conn);
            cx.out.emit(Output::Ping { conn: incumbent }); // Y1.3
        }
        let deadline = cx.now.mono + cx.config.probe_timeout;
        cx.out.timers.arm(deadline, Deadline::Probe(conn));
        let state = AwaitIncumbent {
            joiner,
            incumbents,
            deadline,
            heard: BTreeSet::new(),
        };
        self.conns
            .insert(conn, Conn::AwaitIncumbent(Box::new(state)));
        None
    }

    /// The members that have to end before a client can join.
    fn incumbents(&self, cx: &Context, joiner: &Joiner) -> Vec<ConnId> {
        let channel = cx.channels.by_name(&joiner.channel);
        let Some(channel) = channel.filter(|_| !joiner.is_watcher()) else {
            return Vec::new();
        };
        let members = || channel.members.sessions_of(&joiner.uid);
        let Some(device) = joiner.device() else {
            return members().collect();
        };
        let is_bound = self.is_bound(&joiner.uid);
        let coexists = |conn: &ConnId| {
            let other = self.session(*conn).and_then(|it| it.device.as_ref());
            other.is_some_and(|other| device.coexists_with(other, is_bound))
        };
        let mut incumbents: Vec<_> = members().filter(|it| !coexists(it)).collect();
        if incumbents.is_empty() && members().count() >= DEVICES_MAX {
            let last_heard = |conn: &ConnId| self.session(*conn).map(|it| it.last_heard);
            incumbents.extend(members().min_by_key(last_heard)); // Y1.5
        }
        incumbents
    }

    fn newcomer_of(&self, incumbent: ConnId) -> Option<ConnId> {
        self.session(incumbent)?.newcomer
    }

    /// A device joins. Without this, a stranger who waits for a dead device of the same person
    /// would end up beside the new one.
    pub(super) fn refuse_rivals(
        &mut self,
        cx: &mut Context,
        (group, uid): (GroupId, &Name),
        device: &Device,
    ) {
        let is_bound = self.is_bound(uid);
        let members = cx.channels.get(group).into_iter();
        let members: Vec<_> = members.flat_map(|it| it.members.sessions_of(uid)).collect();
        for member in members {
            if let Some(newcomer) = self.newcomer_of(member)
                && let Some(Conn::AwaitIncumbent(waiting)) = self.conns.get(&newcomer)
                && let other = waiting.joiner.device()
                && !other.is_some_and(|other| device.coexists_with(&other, is_bound))
            {
                self.close_for_violation(cx, newcomer, Violation::Duplicate); // Y1.4
            }
        }
    }

    /// Something arrived from an incumbent for which a newcomer waits. A pong settles the claim.
    /// Anything else only shows that the session was alive, as it may have been sent before a close
    /// (J1.3, J1.4).
    pub(super) fn incumbent_heard(&mut self, cx: &mut Context, incumbent: ConnId, pong: bool) {
        let Some(newcomer) = self.newcomer_of(incumbent) else {
            return;
        };
        if pong {
            self.close_for_violation(cx, newcomer, Violation::Duplicate);
        } else if let Some(Conn::AwaitIncumbent(waiting)) = self.conns.get_mut(&newcomer) {
            waiting.heard.insert(incumbent);
        }
    }

    /// No incumbent answered in time (J1.4, J1.5).
    pub(crate) fn incumbent_timed_out(
        &mut self,
        cx: &mut Context,
        newcomer: ConnId,
    ) -> Option<Effect> {
        let Conn::AwaitIncumbent(waiting) = self.conns.get(&newcomer)? else {
            return None;
        };
        let is_alive = |it: &ConnId| waiting.heard.contains(it) || self.is_paused(*it); // V4.7, A8.3
        if waiting.incumbents.iter().any(is_alive) {
            return self.close_for_violation(cx, newcomer, Violation::Duplicate);
        }
        // The end of the last incumbent lets the newcomer join.
        let mut effect = None;
        for incumbent in waiting.incumbents.clone() {
            effect = self.close_for_violation(cx, incumbent, Violation::NoAnswer);
        }
        effect
    }

    /// An incumbent has ended. After the last one, the newcomer joins (J1.6).
    pub(super) fn incumbent_left(
        &mut self,
        cx: &mut Context,
        incumbent: ConnId,
        newcomer: ConnId,
    ) -> Option<Effect> {
        if let Conn::AwaitIncumbent(waiting) = self.conns.get_mut(&newcomer)? {
            waiting.incumbents.retain(|it| *it != incumbent);
            if !waiting.incumbents.is_empty() {
                return None;
            }
        }
        let Conn::AwaitIncumbent(waiting) = self.conns.remove(&newcomer)? else {
            panic!("a newcomer waits until it is removed");
        };
        let timer = Deadline::Probe(newcomer);
        cx.out.timers.disarm(waiting.deadline, timer);
        if cx.shutting_down {
            cx.out.close(newcomer, CloseReason::Restarting);
            return None;
        }
        Some(Effect::Join(waiting.joiner))
    }
}
