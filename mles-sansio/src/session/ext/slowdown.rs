//! Pauses the sessions that send more than the archive can store (spec: V4.7).

use alloc::collections::{BTreeMap, BTreeSet};

use crate::context::Context;
use crate::history::{Backlog, Output};
use crate::session::Sessions;
use crate::types::{ConnId, GroupId};

/// Bytes that a session may still send while the backlog is high.
const ALLOWANCE: u64 = 64 << 10;

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Slowdown {
    backlog: Backlog,
    /// Bytes that each session has sent to a kept channel since the backlog was low.
    sent: BTreeMap<ConnId, u64>,
    paused: BTreeSet<ConnId>,
}

impl Slowdown {
    /// Counts a message of this cost, and pauses its sender if necessary.
    #[inline]
    pub(crate) fn count(&mut self, cx: &mut Context, conn: ConnId, group: GroupId, cost: u64) {
        if self.backlog == Backlog::Low || cx.retention(group).is_none() {
            return;
        }
        let sent = self.sent.entry(conn).or_default();
        *sent += cost;
        let is_too_much = *sent > ALLOWANCE || self.backlog == Backlog::Full; // V4.7
        if is_too_much && self.paused.insert(conn) {
            cx.emit_history(Output::Pause(conn));
        }
    }

    pub(crate) fn is_paused(&self, conn: ConnId) -> bool {
        self.paused.contains(&conn)
    }

    pub(super) fn forget(&mut self, conn: ConnId) {
        if self.sent.remove(&conn).is_some() {
            self.paused.remove(&conn);
        }
    }
}

impl Sessions {
    pub(crate) fn set_backlog(&mut self, cx: &mut Context, backlog: Backlog) {
        self.ext.slowdown.backlog = backlog;
        if backlog != Backlog::Low {
            return;
        }
        for conn in core::mem::take(&mut self.ext.slowdown).paused {
            if let Some(session) = self.session_mut(conn) {
                session.record_activity(cx.now.mono);
                cx.emit_history(Output::Unpause(conn)); // V4.7
            }
        }
    }
}
