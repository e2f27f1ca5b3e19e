//! Keep-alive pings (spec: K1).

use super::{Effect, Sessions};
use crate::api::Output;
use crate::context::{Context, Deadline};
use crate::types::{ConnId, Violation};

impl Sessions {
    /// Pings a session after each silent interval. Closes it when the fourth ping in a row would be
    /// due (K1.2).
    pub(crate) fn keep_alive(&mut self, cx: &mut Context, conn: ConnId) -> Option<Effect> {
        let interval = cx.config.ping_interval;
        let is_paused = self.ext_is_paused(conn);
        let session = self.session_mut(conn)?;
        // While an extension has stopped reading from the session, its answers cannot arrive.
        if is_paused {
            session.unanswered_pings = 0;
        }
        let mut due = session.last_heard + interval;
        if session.unanswered_pings == UNANSWERED_PINGS_MAX {
            return self.close_for_violation(cx, conn, Violation::NoAnswer);
        }
        if session.unanswered_pings > 0 || due <= cx.now.mono {
            session.unanswered_pings += 1;
            due = cx.now.mono + interval;
            cx.out.emit(Output::Ping { conn });
        }
        session.keep_alive_at = due;
        cx.out.timers.arm(due, Deadline::KeepAlive(conn));
        None
    }
}

/// Limit on unanswered pings in a row (K1.2).
const UNANSWERED_PINGS_MAX: u8 = 3;
