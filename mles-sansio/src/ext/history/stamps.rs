//! The order in which entries have arrived at this server (spec: Z3.5, Z3.6).
//!
//! Positions cannot give that order, because a peer can deliver a message late. Each entry therefore gets a *stamp*,
//! which rises across all channels and never changes. A stamp is never below the entry's position, and usually equals
//! it. An entry with a higher stamp is *late*.
//!
//! A store keeps the stamps of late entries with their rows. It keeps everything else only across a clean stop. After
//! any other end of a run, every earlier position gets a gap notice, so nothing has to be stored in between.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Range;

use crate::feed::Cursor;
use crate::types::{EntryId, Name};

/// No stamp is this high. A later date comes from a broken clock, and must not use up all stamps.
pub(crate) const STAMP_MAX: u64 = 1 << 52;
const DATE_MAX: u64 = STAMP_MAX - (1 << 46);

/// The next run starts at least this much later. It could reuse a stamp that is further ahead of the clock.
const LEAD_MAX: u64 = 50_000;

/// The clock of a peer can put the stamps of a server this far ahead of their dates.
pub(crate) const SKEW_MAX: u64 = 10 * 60 * 1_000_000;

pub(crate) const RUNS_MAX: usize = 256;
const CHANGES_MAX: usize = 16_384;

#[derive(Clone, Debug, Default)]
pub(crate) struct Stamps {
    /// The highest stamp so far.
    pub(crate) head: u64,
    /// The runs on this store, oldest first. The last one is this run. Empty unless the runtime stores stamps.
    pub(crate) runs: Vec<Run>,
    /// The servers of the runs since the last fault, oldest first.
    pub(crate) intact_runs: Vec<u64>,
    /// A reader below this stamp may lack messages of any channel.
    pub(crate) doubted: u64,
    /// The same for single channels.
    pub(crate) changes: BTreeMap<Name, Change>,
    /// Whether the counter has jumped far since the last entry.
    pub(crate) has_jumped: bool,
    /// The stamps of this run while the counter was far ahead of the clock. A lost store may have used the same times.
    pub(crate) ahead: Option<Range<u64>>,
}

/// The stamps that one run of the server has given.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Run {
    pub(crate) tag: u64,
    pub(crate) first: u64,
    pub(crate) last: u64,
}

/// A channel has gained or lost messages at a place that readers may have passed.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Change {
    /// A new stamp from that moment.
    pub(crate) stamp: u64,
    /// None of the messages has a later position.
    pub(crate) ts: u64,
}

impl Stamps {
    pub(crate) fn head(&self) -> u64 {
        self.head
    }

    pub(crate) fn are_stored(&self) -> bool {
        !self.runs.is_empty()
    }

    /// The stamp for an entry that arrives at this counter and this date.
    #[inline]
    pub(crate) fn next(&mut self, position: u64, (counter, date): (u64, u64)) -> u64 {
        if self.has_jumped {
            self.skip_to(counter);
        }
        // An entry that is ahead of the clock counts as late, so that its cursor names this run.
        let is_ahead = position > date.saturating_add(LEAD_MAX) && self.are_stored();
        if is_ahead && position - date > SKEW_MAX {
            self.ahead.get_or_insert(position..position).end = u64::MAX;
        } else if let Some(ahead) = &mut self.ahead {
            ahead.end = ahead.end.min(counter);
        }
        self.head += 1;
        self.raise(position + u64::from(is_ahead));
        self.head
    }

    /// Makes all further stamps exceed this one.
    #[inline]
    pub(crate) fn raise(&mut self, stamp: u64) {
        if stamp < DATE_MAX {
            self.head = self.head.max(stamp);
        }
    }

    /// Leaves stamps free for the copies of missing messages.
    pub(crate) fn reserve(&mut self, messages: u64) {
        self.head += messages.min(LEAD_MAX);
    }

    /// Gives a gap notice to each position that the node has handed out so far.
    pub(crate) fn doubt_all(&mut self) {
        self.head += 1;
        self.doubted = self.head;
        self.intact_runs.clear();
    }

    /// The same for the readers of one channel's messages up to a date.
    pub(crate) fn doubt(&mut self, channel: &Name, ts: u64, now: u64) {
        if self.has_jumped {
            self.skip_to(now);
        }
        self.head += 1;
        self.raise(ts);
        let stamp = self.head;
        self.add_change(channel, Change { stamp, ts });
    }

    pub(crate) fn add_change(&mut self, channel: &Name, change: Change) {
        let known = self.changes.entry(channel.clone()).or_default();
        known.stamp = known.stamp.max(change.stamp);
        known.ts = known.ts.max(change.ts);
        if self.changes.len() > CHANGES_MAX {
            self.changes.clear();
            self.doubt_all();
        }
    }

    /// Whether this server is an earlier run on the store, and no fault has occurred since its start.
    pub(crate) fn is_intact_run(&self, server: u64) -> bool {
        self.intact_runs
            .split_last()
            .is_some_and(|(_this_run, earlier)| earlier.contains(&server))
    }

    /// The first stamp of this run. It belongs to no entry.
    pub(crate) fn first(&self) -> u64 {
        self.runs.last().map_or(0, |run| run.first)
    }

    /// The run that has given a stamp.
    pub(crate) fn run_at(&self, stamp: u64) -> Option<Run> {
        self.runs()
            .rfind(|run| (run.first..=run.last).contains(&stamp))
    }

    /// The run that a cursor names. The store may lack the end of that run.
    pub(crate) fn run_of(&self, cursor: Cursor) -> Option<Run> {
        self.runs()
            .rfind(|run| cursor.run() == Some(run.tag) && run.first <= cursor.ts())
    }

    pub(crate) fn runs(&self) -> impl DoubleEndedIterator<Item = Run> {
        self.runs.iter().map(|run| Run {
            last: run.last.min(self.head),
            ..*run
        })
    }

    /// The cursor of a message. Unless the message is late, it is the same on all servers.
    pub(crate) fn cursor(&self, channel: &str, id: EntryId, ts: u64, stamp: u64) -> Cursor {
        let local = (stamp != ts).then(|| self.local_cursor(stamp));
        local
            .flatten()
            .unwrap_or_else(|| Cursor::of(channel, id, ts))
    }

    /// The position after a stamp, in a form that only this server understands.
    pub(crate) fn local_cursor(&self, stamp: u64) -> Option<Cursor> {
        Some(Cursor::in_run(self.run_at(stamp)?.tag, stamp))
    }
}

impl Stamps {
    /// A clock that was behind has skipped the stamps of earlier runs, which must not count as this run's.
    #[cold]
    fn skip_to(&mut self, now: u64) {
        self.has_jumped = false;
        if let Some(run) = self.runs.last() {
            self.begin_run(run.tag, now);
        }
    }

    pub(crate) fn begin_run(&mut self, tag: u64, now: u64) {
        if let Some(previous) = self.runs.last_mut() {
            previous.last = self.head;
        }
        self.head += 1;
        self.raise(now.saturating_sub(1));
        self.add_run(tag, self.head);
    }

    pub(crate) fn add_run(&mut self, tag: u64, first: u64) {
        if self.runs.len() >= RUNS_MAX {
            self.runs[0].last = self.runs.remove(1).last;
        }
        let last = u64::MAX;
        self.runs.push(Run { tag, first, last });
    }
}
