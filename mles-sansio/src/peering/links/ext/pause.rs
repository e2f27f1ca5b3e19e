//! Pauses a link that brings more than the archive can store (spec: V5.8).

use crate::context::Context;
use crate::history::{Backlog, Output};
use crate::peering::links::Links;
use crate::types::{ConnId, GroupId};

/// Bytes that a link may still bring while the backlog is high. A pause delays all its channels, so
/// this is much more than a session gets.
const ALLOWANCE: u64 = 4 << 20;

#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Pause {
    /// Bytes of kept messages since the backlog was low.
    received: u64,
    pub(crate) is_active: bool,
}

impl Pause {
    /// Counts a message of a channel that the other end can send from its archive.
    pub(crate) fn count(
        &mut self,
        cx: &mut Context,
        (conn, group): (ConnId, GroupId),
        backlog: Backlog,
        cost: u64,
    ) {
        if backlog == Backlog::Low || self.is_active || cx.local_retention(group).is_none() {
            return;
        }
        self.received += cost;
        self.is_active = self.received > ALLOWANCE || backlog == Backlog::Full; // V5.8
        if self.is_active {
            cx.emit_history(Output::Pause(conn));
        }
    }
}

impl Links {
    pub(crate) fn set_backlog(&mut self, cx: &mut Context, backlog: Backlog) {
        self.ext.backlog = backlog;
        if backlog != Backlog::Low {
            return;
        }
        for (conn, link) in &mut self.by_conn {
            if core::mem::take(&mut link.ext.pause).is_active {
                link.last_heard = cx.now.mono;
                cx.emit_history(Output::Unpause(*conn));
            }
        }
    }
}
