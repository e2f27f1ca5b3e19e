//! Compares the file with the node's memory, which repairs the file and finds the rows to trim.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use mles_sansio::history;

use super::{TRIM_MIN, Writer, opened};
use crate::base::inbox::Message;
use crate::history::file::trouble::Trouble;
use crate::history::queue::Waiting;
use crate::history::queue::backlog::WriterState;

#[derive(Debug, Default)]
pub(super) struct Comparison {
    /// The row of each entry. It is 0 once the node has listed the entry.
    rows: HashMap<u64, i64>,
    /// The cost of the listed entries, in bytes.
    held: u64,
    /// Whether the queue has skipped a large entry since the start of the list.
    has_skipped_large: bool,
}

/// Time between two comparisons that remove displaced rows.
const DISPLACED_INTERVAL: Duration = Duration::from_secs(10);

/// Rows that the window has evicted for a large entry that has never reached the file.
///
/// Usually the rows that the node has dropped can stay, because a restart evicts them again. Without the large entry,
/// a restart would bring them back, and a client that was told of their loss would get them after newer messages.
#[derive(Debug)]
pub(super) struct Displaced {
    pub(super) may_exist: bool,
    not_before: Instant,
}

impl Displaced {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            may_exist: false,
            not_before: now,
        }
    }

    /// When a comparison has to remove them.
    pub(super) fn due_at(&self) -> Option<Instant> {
        self.may_exist.then_some(self.not_before)
    }
}

impl Writer {
    pub(super) fn begin_comparison(&mut self) -> Result<(), Trouble> {
        self.reopen()?;
        self.counters.health().is_unread = !self.knows_file();
        self.report_low_positions()?;
        let database = opened(&mut self.database)?;
        database.begin()?;
        database.measure_window()?;
        self.comparison = Comparison {
            rows: database.numbers()?,
            ..Comparison::default()
        };
        self.queue.begin_list();
        self.queue.inbox.send(Message::ListHistory);
        Ok(())
    }

    /// Adds the entries that the file lacks.
    pub(super) fn compare(&mut self, now: Instant, mut taken: Waiting) -> Result<(), Trouble> {
        self.keep(&mut taken);
        self.comparison.has_skipped_large |= taken.has_skipped_large;
        let is_unread = self.counters.health().is_unread;
        let database = opened(&mut self.database)?;
        let mut missing = Vec::new();
        for stored in taken.new.into_iter().chain(taken.listed) {
            if database.is_forgotten(&stored) {
                continue;
            }
            let row = self.comparison.rows.insert(database.key(&stored)?, 0);
            if row != Some(0) {
                self.comparison.held += stored.record.cost();
            }
            // A node that has not read the file does not know what the file has deleted.
            if row.is_none() && !(is_unread && database.is_deleted(&stored)?) {
                missing.push(stored);
            }
        }
        database.insert(&missing)?;
        if !self.policy.is_complete() {
            database.record_deletions(&taken.listed_deletions)?;
        }
        if taken.ends_list {
            return self.end_comparison(now, taken.is_closed);
        }
        if self
            .policy
            .commits_during_comparison(now, !self.pending.waiters.is_empty())
        {
            self.commit()?;
            self.signal_waiters()?;
            opened(&mut self.database)?.begin()?;
        }
        self.queue.inbox.send(Message::ListHistory);
        Ok(())
    }

    /// Commits. If the file is too large, later transactions delete what the node has dropped. If some of those rows
    /// may be [`Displaced`], this transaction deletes them all.
    fn end_comparison(&mut self, now: Instant, is_closed: bool) -> Result<(), Trouble> {
        let Comparison {
            rows,
            held,
            has_skipped_large,
        } = std::mem::take(&mut self.comparison);
        // A node that has not read the file has recorded no losses for its rows, so they all stay.
        let is_unread = self.counters.health().is_unread;
        // The archive may still need rows to fill its holes.
        let removes_all = self.displaced.may_exist
            && !is_unread
            && self.policy.is_complete()
            && self.missed_kept.is_none()
            && !self.care.needs_adoption
            && !self.queue.is_overflowing();
        // A removal that fails is not repeated, because it may be what fills the disk.
        if self.displaced.may_exist {
            self.displaced = Displaced {
                may_exist: has_skipped_large || !removes_all,
                not_before: now + DISPLACED_INTERVAL,
            };
        }
        let database = opened(&mut self.database)?;
        let used = database.used()?;
        let all = rows.len().max(1) as u64;
        let mut dropped: Vec<i64> = rows.into_values().filter(|id| *id != 0).collect();
        // Small messages take more place in the file than in the history.
        let own = used / all * (all - dropped.len() as u64);
        database.limit = match is_unread {
            true => u64::MAX,
            false => own.max(2 * held) + self.queue.machine.scale().of(TRIM_MIN),
        };
        dropped.sort_unstable_by(|one, other| other.cmp(one));
        database.dropped = match (removes_all || used > database.limit) && !is_closed {
            true => dropped,
            false => Vec::new(),
        };
        if removes_all {
            database.remove_dropped()?;
        }
        self.commit()?;
        if !self.policy.is_complete() {
            self.queue.accept_deletions(None);
            self.report_failure();
            self.queue.set_writer(WriterState::Working);
            self.counters.health().write_error = None;
            self.queue.inbox.send(history::Input::Repair);
            tracing::info!("--history-file: it is complete again");
            if is_unread {
                self.queue.inbox.send(Message::UnreadFile);
            }
        }
        self.succeed(false)
    }
}
