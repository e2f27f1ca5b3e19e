//! Attaches feeds and silence alarms to the channels that they match.
//!
//! Each channel lists its observers, so a message costs no search among patterns.

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::ops::Bound;

use super::channels::Channels;
use super::{Channel, Place};
use crate::access::Channels as Pattern;
use crate::api::{GroupId, Name};
use crate::feed::Scope;

/// The number of forgotten channels whose names are remembered.
const FORGOTTEN_MAX: usize = 256;

/// A group of feeds, or [`GroupId::SILENCE`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Observer {
    pub(crate) id: GroupId,
    /// It may not read older messages (V4.5).
    pub(crate) from: u64,
}

impl Channel {
    /// Whether it exists only because an observer names it.
    pub(crate) fn is_merely_held(&self) -> bool {
        self.holds > 0 && self.members.is_empty() && self.history.is_empty()
    }

    /// The groups of the feeds that may read a message of this time.
    pub(crate) fn feeds(&self, ts: u64) -> impl Iterator<Item = GroupId> {
        let reads = move |it: &&Observer| {
            let is_visible = it.from <= ts; // Z2.1
            is_visible && it.id != GroupId::SILENCE
        };
        self.observers.iter().filter(reads).map(|it| it.id)
    }
}

impl Channels {
    /// Adds an observer to each channel of its scope, now and later. It holds the channels with
    /// exact names, which are created.
    pub(crate) fn observe(&mut self, id: GroupId, scope: &Scope) {
        for name in scope.exact_names() {
            self.hold(name);
        }
        for (group, from) in self.matching(scope) {
            if let Some(channel) = self.by_id.get_mut(&group) {
                channel.observers.reserve_exact(1); // Most channels have one.
                channel.observers.push(Observer { id, from });
            }
        }
        if scope.has_prefix() {
            self.prefixes.push((id, scope.clone()));
        }
    }

    /// Undoes [`observe`](Self::observe). Returns the channels that the observer has held.
    pub(crate) fn stop_observing(&mut self, id: GroupId, scope: &Scope) -> Vec<GroupId> {
        self.prefixes.retain(|(it, _)| *it != id);
        for (group, _) in self.matching(scope) {
            if let Some(channel) = self.by_id.get_mut(&group) {
                channel.observers.retain(|it| it.id != id);
            }
        }
        scope
            .exact_names()
            .filter_map(|it| self.release(it))
            .collect()
    }

    /// Keeps a channel in use without a member.
    pub(crate) fn hold(&mut self, name: &Name) -> GroupId {
        let group = self.get_or_create(name);
        self.update(group, |channel| channel.holds += 1);
        group
    }

    pub(crate) fn release(&mut self, name: &str) -> Option<GroupId> {
        let group = self.id(name)?;
        self.update(group, |channel| channel.holds -= 1);
        Some(group)
    }

    /// Each channel of a scope once, with the time before which its messages are hidden.
    pub(crate) fn matching(&self, scope: &Scope) -> Vec<(GroupId, u64)> {
        let mut found = Vec::new();
        for (pattern, from) in scope.patterns() {
            match pattern {
                Pattern::One(name) => found.extend(self.id(name).map(|group| (group, *from))),
                Pattern::Prefix(prefix) => {
                    let later = (Bound::Included(&**prefix), Bound::Unbounded);
                    let names = self.by_name.range::<str, _>(later);
                    let names = names.take_while(|(name, _)| name.starts_with(&**prefix));
                    let selected = names.filter(|(name, _)| pattern.selects(name));
                    found.extend(selected.map(|(_, group)| (*group, *from)));
                }
            }
        }
        found.sort_unstable();
        found.dedup_by_key(|(group, _)| *group);
        found
    }

    /// The groups of the feeds that match a name, even if no such channel exists.
    pub(crate) fn feeds_of(&self, name: &str) -> Vec<GroupId> {
        let existing = self.by_name(name).map(|it| it.observers.clone());
        let observers = existing.unwrap_or_else(|| self.observers_of_new(name));
        let groups = observers.into_iter().map(|it| it.id);
        groups.filter(|it| *it != GroupId::SILENCE).collect()
    }

    /// The prefixes of all observers.
    pub(crate) fn observed_prefixes(&self) -> impl Iterator<Item = &Name> {
        let patterns = self.prefixes.iter().flat_map(|(_, it)| it.patterns());
        patterns.filter_map(|(pattern, _)| match pattern {
            Pattern::Prefix(prefix) => Some(prefix),
            Pattern::One(_) => None,
        })
    }

    /// The channels in the order of their names, starting after this name.
    pub(crate) fn named_after(&self, name: &str) -> impl Iterator<Item = &Channel> {
        let later = (Bound::Excluded(name), Bound::Unbounded);
        let groups = self.by_name.range::<str, _>(later);
        groups.filter_map(|(_, group)| self.get(*group))
    }

    pub(super) fn observers_of_new(&self, name: &str) -> Vec<Observer> {
        let mut observers = Vec::new();
        for (id, scope) in &self.prefixes {
            if let Some(from) = scope.hidden_before(name) {
                observers.reserve_exact(1);
                observers.push(Observer { id: *id, from });
            }
        }
        observers
    }
}

/// What the node has lost by forgetting whole channels, so that feeds can report a gap (Z3.2).
#[derive(Clone, Debug, Default)]
pub(crate) struct Forgotten {
    pub(crate) recent: VecDeque<(Name, LostMessages)>,
    /// The sum of all earlier ones.
    pub(crate) earlier: Option<LostMessages>,
}

/// No lost message has a later place or time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LostMessages {
    pub(crate) place: Place,
    pub(crate) ts: u64,
    /// Whether they were merely old (L1.3).
    pub(crate) has_expired: bool,
}

impl Forgotten {
    pub(super) fn record(&mut self, channel: &Channel) {
        let history = &channel.history;
        let lost = history
            .losses
            .iter()
            .map(|it| (history.latest_loss(), it.ts));
        let expired = history.newest_messages().map(|(place, it)| (place, it.ts));
        let latest =
            |one: (Place, u64), other: (Place, u64)| (one.0.max(other.0), one.1.max(other.1));
        let Some((place, ts)) = lost.chain(expired).reduce(latest) else {
            return;
        };
        let has_expired = history.messages().next().is_some();
        let lost = LostMessages {
            place,
            ts,
            has_expired,
        };
        self.recent.push_back((channel.name.clone(), lost));
        if self.recent.len() > FORGOTTEN_MAX
            && let Some((_, oldest)) = self.recent.pop_front()
        {
            let sum = self.earlier.get_or_insert(oldest);
            (sum.place, sum.ts) = latest((sum.place, sum.ts), (oldest.place, oldest.ts));
            sum.has_expired &= oldest.has_expired;
        }
    }
}
