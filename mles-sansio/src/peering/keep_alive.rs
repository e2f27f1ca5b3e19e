//! Keep-alive of links (spec: U1.6, R1.6).

use super::Peering;
use crate::api::{CloseReason, Output};
use crate::context::{Context, Deadline};
use crate::types::{ConnId, Violation};

impl Peering {
    /// Pings the upstream at once: its path may be outdated because it is dead (R1.6).
    pub(super) fn suspect_upstream(&mut self, cx: &mut Context) {
        let Some((conn, link)) = self.links.upstream_mut() else {
            return;
        };
        if link.suspected_at.is_some() {
            return; // The ping is unanswered.
        }
        let due = cx.now.mono + cx.config.peering.ping_interval;
        cx.out
            .timers
            .disarm(link.keep_alive_at, Deadline::KeepAlive(conn));
        link.suspected_at = Some(cx.now.mono);
        link.keep_alive_at = due;
        cx.out.timers.arm(due, Deadline::KeepAlive(conn));
        cx.out.emit(Output::Ping { conn });
    }

    /// Pings a link, and closes it after a long silence (U1.6). It pings even while messages
    /// arrive: the other end may be sending a single large message, and gets nothing else from this
    /// node.
    pub(crate) fn keep_alive(&mut self, cx: &mut Context, conn: ConnId) {
        let interval = cx.config.peering.ping_interval;
        let Some(link) = self.links.by_conn.get_mut(&conn) else {
            return;
        };
        // While an extension has stopped reading from the link, nothing can be heard.
        if link.ext_is_paused() {
            link.last_heard = cx.now.mono;
        }
        link.suspected_at = link.suspected_at.filter(|asked| link.last_heard <= *asked);
        let timeout = cx.config.peering.suspect_timeout;
        let dead = link
            .suspected_at
            .is_some_and(|asked| asked + timeout <= cx.now.mono); // R1.6
        if dead || link.last_heard + interval * SILENT_INTERVALS_MAX <= cx.now.mono {
            return self.close_for_violation(cx, conn, Violation::NoAnswer);
        }
        // O1.7: this node's clock was set. New handshakes check whether it agrees with the others.
        if link.was_clock_set(cx.now) {
            return self.close(cx, conn, CloseReason::Restarting);
        }
        link.keep_alive_at = cx.now.mono + interval;
        cx.out
            .timers
            .arm(link.keep_alive_at, Deadline::KeepAlive(conn));
        cx.out.emit(Output::Ping { conn });
        self.links.ext_share_counter_on(cx, conn);
        self.links.ext_check_fetch_deadline(cx, conn);
    }
}

/// Silent ping intervals after which a link is closed (U1.6).
const SILENT_INTERVALS_MAX: u32 = 4;
