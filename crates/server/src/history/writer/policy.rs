//! When the writer does what. Time and results go in, and operations come out.
//!
//! ```text
//!              ┌─ the file is large ─► Trimming ─┐
//! Writing ◄────┴─────────────────────────────────┘
//!  ▲   └─ any error ─► Failed ─ after a pause ─► Repairing ─ an error after the node's end ─► GivenUp
//!  └──────────────────────────────────────────────────┘
//! ```

use std::time::{Duration, Instant};

/// Between two transactions. A killed server loses what came since the last one.
const COMMIT_INTERVAL: Duration = Duration::from_secs(1);
/// From a transaction until it is on the disk. A power cut loses what came since, unless it was confirmed.
const SYNC_INTERVAL: Duration = Duration::from_secs(7);
/// Time without new messages after which the whole log is copied, as people may copy the file without it.
const COPY_AFTER: Duration = Duration::from_secs(10 * 60);
/// Time between tries to repair the file; it doubles from one to the other.
const RETRY_MIN: Duration = Duration::from_secs(1);
const RETRY_MAX: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The file contains everything that the writer has taken from the queue.
    Writing {
        is_large: bool,
    },
    /// The writer has taken something, and has to commit it.
    Committing,
    /// The file is compared with the node, to find the rows that the node has dropped.
    Trimming,
    /// The file is incomplete, and gets nothing new.
    Failed {
        retry_at: Instant,
    },
    /// The file is compared with the node in one transaction, to add what it lacks.
    Repairing,
    GivenUp,
}

/// What the writer has to do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operation {
    /// Take from the queue: not before the first time unless it is urgent, and at the second time in any case.
    Take {
        not_before: Instant,
        until: Option<Instant>,
    },
    Commit,
    BeginComparison,
    /// Take the next part of the node's list.
    Compare {
        not_before: Instant,
    },
    /// Sync the log in the background. With `copies`, also copy it into the database.
    Sync {
        copies: bool,
    },
    End,
}

#[derive(Debug)]
pub(super) struct Policy {
    state: State,
    /// Whether the node has ended.
    is_closed: bool,
    next_commit: Instant,
    /// When committed transactions have to be on the disk, or else be copied into the database.
    next_sync: Option<Instant>,
    /// The pause after the next failure.
    pause: Duration,
}

impl Policy {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            state: State::Writing { is_large: false },
            is_closed: false,
            next_commit: now,
            next_sync: None,
            pause: RETRY_MIN,
        }
    }

    /// `next_upkeep` is when the archive needs a transaction. `is_saved` says whether the backlog is empty.
    pub(super) fn next(
        &mut self,
        now: Instant,
        next_upkeep: Option<Instant>,
        is_saved: impl FnOnce() -> bool,
    ) -> Operation {
        let not_before = self.next_commit;
        let next_work = match self.state {
            State::Committing => return Operation::Commit,
            State::Trimming | State::Repairing => return Operation::Compare { not_before },
            State::GivenUp => return Operation::End,
            State::Writing { .. } if self.is_closed && is_saved() => return Operation::End,
            State::Writing { is_large: true } if !self.is_closed => {
                self.state = State::Trimming;
                return Operation::BeginComparison;
            }
            State::Failed { retry_at } if self.is_closed || retry_at <= now => {
                self.state = State::Repairing;
                return Operation::BeginComparison;
            }
            State::Writing { .. } => next_upkeep,
            State::Failed { retry_at } => Some(next_upkeep.map_or(retry_at, |at| at.min(retry_at))),
        };
        if self.next_sync.take_if(|at| *at <= now).is_some() {
            return Operation::Sync {
                copies: not_before + COPY_AFTER <= now,
            };
        }
        Operation::Take {
            not_before,
            until: self.next_sync.into_iter().chain(next_work).min(),
        }
    }

    pub(super) fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Whether the file lacks nothing but what waits for it.
    pub(super) fn is_complete(&self) -> bool {
        matches!(
            self.state,
            State::Writing { .. } | State::Committing | State::Trimming
        )
    }

    /// Whether the writer is between transactions, and the node still runs.
    pub(super) fn is_idle(&self) -> bool {
        !self.is_closed && matches!(self.state, State::Writing { .. } | State::Failed { .. })
    }

    /// New messages of a complete file do not wait for the end of a comparison.
    pub(super) fn commits_during_comparison(&self, now: Instant, has_waiters: bool) -> bool {
        self.state == State::Trimming && (self.next_commit <= now || has_waiters)
    }

    pub(super) fn took(&mut self, now: Instant, is_closed: bool) {
        self.is_closed = is_closed;
        match self.is_complete() {
            true => self.state = State::Committing,
            false => self.next_commit = now + COMMIT_INTERVAL,
        }
    }

    pub(super) fn committed(&mut self, now: Instant) {
        self.next_commit = now + COMMIT_INTERVAL;
        self.sync_by(now + SYNC_INTERVAL);
    }

    /// The file is complete, and no transaction is open. `is_large`: it has rows that a comparison has to remove.
    pub(super) fn succeeded(&mut self, is_large: bool) {
        (self.state, self.pause) = (State::Writing { is_large }, RETRY_MIN);
    }

    pub(super) fn sync_by(&mut self, deadline: Instant) {
        self.next_sync = Some(self.next_sync.map_or(deadline, |at| at.min(deadline)));
    }

    /// A sync does not start while the disk is busy with the previous one.
    pub(super) fn tried_sync(&mut self, now: Instant, copies: bool, has_started: bool) {
        match has_started {
            true if copies => {}
            true => self.sync_by(now + COPY_AFTER),
            false => self.sync_by(now + COMMIT_INTERVAL),
        }
    }

    /// The file is writable, but lacks entries that the node holds.
    pub(super) fn found_incomplete(&mut self, now: Instant) {
        self.state = State::Failed { retry_at: now };
    }

    pub(super) fn failed(&mut self, now: Instant) {
        let retry_at = now + self.pause;
        self.pause = RETRY_MAX.min(2 * self.pause);
        self.state = match self.state == State::Repairing && self.is_closed {
            true => State::GivenUp,
            false => State::Failed { retry_at },
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_between_repairs_doubles_up_to_a_minute() {
        let mut now = Instant::now();
        let mut policy = Policy::new(now);
        for seconds in [1, 2, 4, 8, 16, 32, 60, 60] {
            policy.failed(now);
            let retry_at = now + Duration::from_secs(seconds);
            assert!(
                matches!(policy.next(now, None, || false), Operation::Take { until, .. } if until == Some(retry_at))
            );
            now = retry_at;
            assert_eq!(policy.next(now, None, || false), Operation::BeginComparison);
        }
    }

    #[test]
    fn a_stop_gets_one_last_repair() {
        let now = Instant::now();
        let mut policy = Policy::new(now);
        policy.failed(now);
        policy.took(now, true);
        assert_eq!(policy.next(now, None, || false), Operation::BeginComparison);
        policy.failed(now);
        assert_eq!(policy.next(now, None, || false), Operation::End);
    }
}
