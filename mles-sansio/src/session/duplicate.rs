//! Duplicate uids: a newcomer claims the uid of an incumbent session (spec: J1).

use super::{AwaitIncumbent, Conn, Effect, Joiner, Sessions};
use crate::access::Denial;
use crate::api::{ConnId, Output, Timer, Violation};
use crate::context::Context;

impl Sessions {
    /// A client with a valid header claims a uid on a channel. It joins if the uid is free;
    /// otherwise the incumbent is pinged (J1.2).
    pub(super) fn claim_uid(&mut self, cx: &mut Context, joiner: Joiner) -> Option<Effect> {
        let conn = joiner.conn;
        if joiner.is_blocked(cx) {
            return self.deny(cx, conn, Denial::Blocked, joiner.who()); // A9.2
        }
        let channel = cx.channels.by_name(&joiner.channel);
        let incumbent = channel.and_then(|channel| channel.members.get(&joiner.uid));
        let Some(incumbent) = incumbent.copied().filter(|_| !joiner.is_watcher()) else {
            return Some(Effect::Join(joiner));
        };
        let Some(session) = self.session_mut(incumbent) else {
            panic!("a member is a session");
        };
        // J1.7: only one newcomer may wait.
        if session.newcomer.is_some() {
            cx.out.close_for_violation(conn, Violation::Duplicate);
            return None;
        }
        session.newcomer = Some(conn);
        let deadline = cx.now.mono + cx.config.probe_timeout;
        cx.out.timers.arm(deadline, Timer::Probe(conn));
        let state = AwaitIncumbent {
            incumbent,
            source: joiner.source,
            extensions: joiner.extensions.into(),
            permit: joiner.permit,
            deadline,
            incumbent_alive: false,
        };
        self.conns.insert(conn, Conn::AwaitIncumbent(state));
        cx.out.emit(Output::Ping { conn: incumbent });
        None
    }

    /// Something arrived from the incumbent for which a newcomer waits. A pong settles the claim.
    /// Anything else only shows that the session was alive, as it may have been sent before a close
    /// (J1.3, J1.4).
    pub(super) fn incumbent_heard(&mut self, cx: &mut Context, newcomer: ConnId, pong: bool) {
        if pong {
            self.close_for_violation(cx, newcomer, Violation::Duplicate);
        } else if let Some(Conn::AwaitIncumbent(waiting)) = self.conns.get_mut(&newcomer) {
            waiting.incumbent_alive = true;
        }
    }

    /// The incumbent did not answer in time (J1.4, J1.5).
    pub(crate) fn incumbent_timed_out(
        &mut self,
        cx: &mut Context,
        newcomer: ConnId,
    ) -> Option<Effect> {
        let Conn::AwaitIncumbent(waiting) = self.conns.get(&newcomer)? else {
            return None;
        };
        let is_alive = waiting.incumbent_alive || self.is_paused(waiting.incumbent); // V4.7, A8.3
        match is_alive {
            true => self.close_for_violation(cx, newcomer, Violation::Duplicate),
            false => self.close_for_violation(cx, waiting.incumbent, Violation::NoAnswer),
        }
    }
}
