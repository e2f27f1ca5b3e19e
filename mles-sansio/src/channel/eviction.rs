//! Chooses the channel that loses an entry when all histories together are too large (spec: M3.7).
//!
//! A *name group* consists of the channels whose names are equal up to the first dot. Neither large
//! entries nor one name group can take more than a quarter of the budget from other channels.

use alloc::collections::{BTreeMap, BTreeSet};

use super::Channel;
use super::ext::ext_is_reserved;
use crate::types::GroupId;
use crate::wire::auth;

/// Identifies a name group by a hash of its prefix.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NameGroup(u64);

impl NameGroup {
    pub(super) fn of(channel: &str) -> Option<Self> {
        if ext_is_reserved(channel) {
            return Some(Self(0));
        }
        let (prefix, _) = channel.split_once('.')?;
        Some(Self(auth::short_hash(prefix)))
    }
}

/// What a channel contributes to the totals, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Weight {
    pub(super) cost: u64,
    /// Large entries, and evicted entries that a replay holds.
    pub(super) bulk: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct EvictionIndex {
    /// A quarter of the budget, in bytes.
    share: u64,
    /// Channels that have entries and are not held, by last activity. The key may be older than the
    /// activity, but never newer.
    by_activity: BTreeSet<(u64, GroupId)>,
    /// The same for the channels of name groups.
    by_name_group: BTreeSet<(NameGroup, u64, GroupId)>,
    by_bulk: BTreeSet<(u64, GroupId)>,
    bulk: u64,
    name_group_costs: BTreeMap<NameGroup, u64>,
    /// The name groups that cost more than `share`.
    heavy: BTreeSet<NameGroup>,
}

/// Where to free memory.
pub(super) enum Choice {
    /// One of the two channels with the most bulk among those that are not held, or else a held one.
    Bulk(GroupId),
    /// The idlest channel, with the activity that the index has for it.
    Idlest(u64, GroupId),
    /// All channels of this name group that have entries are held.
    HeldGroup(NameGroup),
}

impl EvictionIndex {
    pub(super) fn new(budget: u64) -> Self {
        Self {
            share: budget / 4,
            ..Self::default()
        }
    }

    /// Whether no channel may lose an entry.
    pub(super) fn is_empty(&self) -> bool {
        self.by_activity.is_empty()
    }

    /// Makes a channel a candidate.
    pub(super) fn insert(&mut self, id: GroupId, channel: &mut Channel) {
        let activity = channel.last_ts;
        channel.indexed_activity = Some(activity);
        self.by_activity.insert((activity, id));
        if let Some(group) = channel.name_group {
            self.by_name_group.insert((group, activity, id));
        }
    }

    pub(super) fn remove(&mut self, id: GroupId, channel: &mut Channel) {
        let Some(activity) = channel.indexed_activity.take() else {
            return;
        };
        self.by_activity.remove(&(activity, id));
        if let Some(group) = channel.name_group {
            self.by_name_group.remove(&(group, activity, id));
        }
    }

    /// Updates the totals after a channel has changed.
    pub(super) fn reweigh(
        &mut self,
        id: GroupId,
        group: Option<NameGroup>,
        [old, new]: [Weight; 2],
    ) {
        if old.bulk != new.bulk {
            self.bulk = self.bulk - old.bulk + new.bulk;
            self.by_bulk.remove(&(old.bulk, id));
            if new.bulk > 0 {
                self.by_bulk.insert((new.bulk, id));
            }
        }
        let Some(group) = group else { return };
        let cost = self.name_group_costs.entry(group).or_default();
        let was_heavy = *cost > self.share;
        *cost = *cost - old.cost + new.cost;
        match (was_heavy, *cost > self.share) {
            (false, true) => _ = self.heavy.insert(group),
            (true, false) => _ = self.heavy.remove(&group),
            _ => {}
        }
        if *cost == 0 {
            self.name_group_costs.remove(&group);
        }
    }

    /// The steps of M3.7 that apply, in their order.
    pub(super) fn choices(
        &self,
        is_held: impl Fn(GroupId) -> bool,
        activity: impl Fn(GroupId) -> u64,
    ) -> impl Iterator<Item = Choice> {
        let is_bulky = self.bulk > self.share; // M3.7
        let bulky = is_bulky.then(|| self.bulky_channel(is_held, activity));
        let heaviest = self.heavy.iter().max_by_key(|it| self.name_group_costs[it]);
        let of_group = heaviest.map(|&group| {
            let mut channels = self.by_name_group.range((group, 0, GroupId(0))..);
            match channels.next().filter(|(first, ..)| *first == group) {
                Some(&(_, activity, id)) => Choice::Idlest(activity, id),
                None => Choice::HeldGroup(group),
            }
        });
        let idlest = self.by_activity.first();
        let idlest = idlest.map(|&(activity, id)| Choice::Idlest(activity, id));
        let steps = [bulky.flatten().map(Choice::Bulk), of_group, idlest];
        steps.into_iter().flatten()
    }

    /// Step 1 of M3.7. A new photo would often evict itself if the largest channel always lost.
    fn bulky_channel(
        &self,
        is_held: impl Fn(GroupId) -> bool,
        activity: impl Fn(GroupId) -> u64,
    ) -> Option<GroupId> {
        let mut free = self.by_bulk.iter().rev().filter(|(_, id)| !is_held(*id));
        let Some(&(bulk, largest)) = free.next() else {
            return self.by_bulk.last().map(|(_, id)| *id);
        };
        match free.next() {
            Some(&(_, next)) if bulk <= self.share / 2 && activity(next) < activity(largest) => {
                Some(next)
            }
            _ => Some(largest),
        }
    }
}
