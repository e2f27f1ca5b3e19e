//! Duplicate uids: a newcomer claims the uid of an incumbent session (spec: J1).

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::{AwaitIncumbent, Conn, Effect, Joiner, Sessions};
use crate::api::{CloseReason, Output};
use crate::context::{Context, Deadline};
use crate::types::{ConnId, Violation};

impl Sessions {
    /// A client with a valid header claims a uid on a channel. It joins if there is no incumbent;
    /// otherwise the incumbent is pinged (J1.2).
    pub(super) fn claim_uid(&mut self, cx: &mut Context, joiner: Joiner) -> Option<Effect> {
        let conn = joiner.conn;
        if joiner.ext_is_blocked(cx) {
            return self.ext_refuse_blocked(cx, &joiner);
        }

        let incumbents = self.incumbents(cx, &joiner);
        if incumbents.is_empty() {
            return Some(Effect::Join(joiner));
        }

        // J1.7: only one newcomer may wait.
        if incumbents
            .iter()
            .any(|incumbent| self.newcomer_of(*incumbent).is_some())
        {
            cx.out.close_for_violation(conn, Violation::Duplicate);
            return None;
        }

        // The incumbent may be a dead connection of the same client, so ask whether it is alive.
        for &incumbent in &incumbents {
            let Some(session) = self.session_mut(incumbent) else {
                panic!("a member is a session");
            };
            session.newcomer = Some(conn);
            cx.out.emit(Output::Ping { conn: incumbent }); // J1.2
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

    /// The members that have to end before a client can join. Only an extension causes more than one.
    fn incumbents(&self, cx: &Context, joiner: &Joiner) -> Vec<ConnId> {
        let Some(channel) = cx.channels.by_name(&joiner.channel) else {
            return Vec::new();
        };
        let sharing = self.ext_incumbents(channel, joiner);
        sharing.unwrap_or_else(|| Vec::from_iter(channel.members.sole(&joiner.uid)))
    }

    pub(super) fn newcomer_of(&self, incumbent: ConnId) -> Option<ConnId> {
        self.session(incumbent)?.newcomer
    }

    /// Something arrived from an incumbent for which a newcomer waits. A pong refuses the newcomer at
    /// once. Anything else may have been sent before a close, so it refuses the newcomer only at the
    /// deadline, unless the incumbent leaves first (J1.3, J1.4).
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
        let is_alive = |it: &ConnId| waiting.heard.contains(it) || self.ext_is_paused(*it);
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
