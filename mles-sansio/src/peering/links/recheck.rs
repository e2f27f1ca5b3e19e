//! Schedule of rechecks for channels on links. It has only the earliest deadline of each channel,
//! so that frequent changes do not fill it.

use alloc::collections::{BTreeMap, BTreeSet};

use crate::types::{GroupId, Instant};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Recheck {
    Channel(GroupId),
    /// An extension may have work.
    Ext,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct RecheckQueue {
    by_time: BTreeSet<(Instant, Recheck)>,
    times: BTreeMap<Recheck, Instant>,
}

impl RecheckQueue {
    /// Schedules a recheck, unless an earlier one is scheduled.
    pub(crate) fn add(&mut self, at: Instant, recheck: Recheck) {
        let known = self.times.entry(recheck).or_insert(at);
        self.by_time.remove(&(*known, recheck));
        *known = at.min(*known);
        self.by_time.insert((*known, recheck));
    }

    /// Removes and returns a recheck that is due.
    pub(crate) fn take_due(&mut self, now: Instant) -> Option<Recheck> {
        self.first().filter(|at| *at <= now)?;
        let (_, recheck) = self.by_time.pop_first()?;
        self.times.remove(&recheck);
        Some(recheck)
    }

    pub(crate) fn first(&self) -> Option<Instant> {
        self.by_time.first().map(|(at, _)| *at)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &(Instant, Recheck)> {
        self.by_time.iter()
    }
}
