//! The budgets that follow from `--memory`. `settings/memory.rs` explains the shares.

use mles_common::io::units::{KIB, MIB};
use mles_connection::budgets::limited_budget;
use mles_connection::incoming::IncomingBudget;

/// The budgets that have no setting of their own, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Budgets {
    pub(crate) share: u64,
    /// Whether the operator's own settings have left little memory for the defaults.
    pub(crate) is_cramped: bool,
}

impl Budgets {
    /// For arriving messages, and for the outboxes of each thread (M4.6, L3.10).
    pub(crate) fn connections(self) -> IncomingBudget {
        limited_budget(self.incoming(0), 2 * self.share as usize)
    }

    /// For arriving messages, while this many bytes wait for the archive.
    pub(crate) fn incoming(self, backlog: u64) -> usize {
        let excess = backlog.saturating_sub(self.backlog());
        (2 * self.share).saturating_sub(excess).max(256 * KIB) as usize
    }

    /// With less than 4 MiB, senders would be paused before the writer has a full transaction.
    pub(crate) fn backlog(self) -> u64 {
        self.share.clamp(4 * MIB, 32 * MIB)
    }

    pub(crate) fn catch_ups(self) -> u64 {
        self.share * 7 / 2
    }

    pub(crate) fn responses(self) -> u64 {
        2 * self.share
    }
}
