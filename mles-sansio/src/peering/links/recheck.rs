//! Schedule of rechecks for channels on links. It has only the earliest deadline of each channel,
//! so that frequent changes do not fill it.

use alloc::collections::{BTreeMap, BTreeSet};

use crate::api::{GroupId, Instant};

#[derive(Clone, Debug, Default)]
pub(crate) struct RecheckQueue {
    by_time: BTreeSet<(Instant, GroupId)>,
    by_channel: BTreeMap<GroupId, Instant>,
}

impl RecheckQueue {
    /// Schedules a recheck, unless an earlier one is scheduled.
    pub(crate) fn add(&mut self, at: Instant, group: GroupId) {
        let known = self.by_channel.entry(group).or_insert(at);
        self.by_time.remove(&(*known, group));
        *known = at.min(*known);
        self.by_time.insert((*known, group));
    }

    /// Removes and returns a channel whose recheck is due.
    pub(crate) fn take_due(&mut self, now: Instant) -> Option<GroupId> {
        self.first().filter(|at| *at <= now)?;
        let (_, group) = self.by_time.pop_first()?;
        self.by_channel.remove(&group);
        Some(group)
    }

    pub(crate) fn first(&self) -> Option<Instant> {
        self.by_time.first().map(|(at, _)| *at)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &(Instant, GroupId)> {
        self.by_time.iter()
    }
}
