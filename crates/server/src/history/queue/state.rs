//! What the queue's mutex protects.

use std::time::Instant;

use mles_sansio::StoredAt;
use mles_sansio::history::Backlog as Level;

use super::backlog::Backlog;
use super::group::Group;
use super::waiter::Waiter;
use super::{COST_HIGH, Waiting};
use crate::history::base::changes::{Changes, Stored};

const WAITERS_MAX: usize = 4096;

#[derive(Debug, Default)]
pub(super) struct State {
    pub(super) waiting: Waiting,
    /// The cost of the new entries in bytes, and their cost after they were last thinned.
    pub(super) cost: u64,
    pub(super) thinned_cost: u64,
    pub(super) backlog: Backlog,
    pub(super) group: Group,
    /// The level that the node was last told.
    pub(super) level: Level,
    /// Since when that level is above the lowest.
    pub(super) raised_at: Option<Instant>,
    pub(super) last_listed: Option<StoredAt>,
    /// Whether there is something that the writer should not wait with.
    pub(super) is_urgent: bool,
    /// Whether holes wait for the archive.
    pub(super) has_archive_changes: bool,
    /// Whether the writer has to be woken.
    pub(super) has_changed: bool,
    /// Whether the writer has taken messages since its last commit.
    pub(super) is_writer_behind: bool,
    /// Present while a failed writer still deletes: the messages that it has taken from the backlog.
    pub(super) refused_turn: Option<Vec<Stored>>,
    pub(super) is_closed: bool,
}

impl State {
    pub(super) fn is_costly(&self) -> bool {
        self.cost >= self.backlog.scale.of(COST_HIGH)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.is_idle_but_for_backlog() && self.backlog.is_empty()
    }

    pub(super) fn is_idle_but_for_backlog(&self) -> bool {
        self.waiting.new.is_empty()
            && self.waiting.changes.is_empty()
            && self.waiting.waiters.is_empty()
    }

    pub(super) fn add_waiter(&mut self, now: Instant, channel: Option<&str>, waiter: Waiter) {
        let waiter = match channel {
            Some(channel) => self.backlog.wait(now, channel, waiter),
            None => Some(waiter),
        };
        // A writer that hangs takes none. Those that are dropped learn it at once.
        let has_room =
            self.waiting.waiters.len() < WAITERS_MAX || matches!(waiter, Some(Waiter::Session(_)));
        let is_accepted = self.refused_turn.is_some() && matches!(waiter, Some(Waiter::Changes(_)));
        if has_room && (is_accepted || !self.backlog.has_failed(now)) {
            self.waiting.waiters.extend(waiter);
        }
    }

    /// Applies changes to the entries that wait, and queues them for the file.
    pub(super) fn apply(&mut self, changes: Changes) {
        let new = &mut self.waiting.new;
        for deletion in &changes.deletions {
            // Otherwise `thin` would take the message for a loss.
            let new = new.extract_if(.., |it| it.is_deleted_by(deletion));
            self.cost -= new.map(|it| it.record.cost()).sum::<u64>();
            self.backlog
                .retain(&deletion.channel, |it| !it.is_deleted_by(deletion));
            if let Some(turn) = &mut self.refused_turn {
                turn.retain(|stored| !stored.is_deleted_by(deletion));
            }
        }
        // An alarm that a crash has lost would be raised again.
        self.is_urgent |= changes
            .watches
            .values()
            .flatten()
            .any(|it| it.silent_since.is_some());
        self.is_urgent |= changes.closes_file || !changes.deletions.is_empty();
        self.has_archive_changes |= changes.concerns_archive();
        self.waiting.changes.append(changes);
    }
}
