//! Attaches feeds and silence alarms to the channels that they match.
//!
//! Each channel lists its observers, so a message costs no search among patterns.

use alloc::vec::Vec;
use core::ops::Bound;

use crate::access::{Channels as Pattern, Floor};
use crate::channel::Channel;
use crate::channel::channels::Channels;
use crate::feed::Scope;
use crate::types::{GroupId, Name};

/// A group of feeds, or [`GroupId::SILENCE`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Observer {
    pub(crate) id: GroupId,
    /// It may not read older messages (V4.5).
    pub(crate) from: Floor,
}

impl Channel {
    /// Whether it exists only because an observer names it.
    pub(crate) fn is_merely_held(&self) -> bool {
        self.ext.holds > 0 && self.members.is_empty() && self.history.is_empty()
    }

    /// The groups of the feeds that may read a message with this position and date.
    pub(crate) fn feeds(&self, (ts, date): (u64, u64)) -> impl Iterator<Item = &Observer> {
        let reads = move |it: &&Observer| {
            let is_visible = it.from.admits_at(ts, date); // Z2.1
            is_visible && it.id != GroupId::SILENCE
        };
        self.ext.observers.iter().filter(reads)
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
                channel.ext.observers.reserve_exact(1); // Most channels have one.
                channel.ext.observers.push(Observer { id, from });
            }
        }
        if scope.has_prefix() {
            self.ext.prefixes.push((id, scope.clone()));
        }
    }

    /// Undoes [`observe`](Self::observe). Returns the channels that the observer has held.
    pub(crate) fn stop_observing(&mut self, id: GroupId, scope: &Scope) -> Vec<GroupId> {
        self.ext.prefixes.retain(|(it, _)| *it != id);
        for (group, _) in self.matching(scope) {
            if let Some(channel) = self.by_id.get_mut(&group) {
                channel.ext.observers.retain(|it| it.id != id);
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
        self.update(group, |channel| channel.ext.holds += 1);
        group
    }

    pub(crate) fn release(&mut self, name: &str) -> Option<GroupId> {
        let group = self.id(name)?;
        self.update(group, |channel| channel.ext.holds -= 1);
        Some(group)
    }

    /// Each channel of a scope once, with the time before which its messages are hidden.
    pub(crate) fn matching(&self, scope: &Scope) -> Vec<(GroupId, Floor)> {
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

    /// The groups of the feeds that may read a message of this time, even if its channel does not exist.
    pub(crate) fn feeds_of(&self, name: &str, ts: u64) -> Vec<GroupId> {
        let existing = self.by_name(name).map(|it| it.ext.observers.clone());
        let observers = existing.unwrap_or_else(|| self.observers_of_new(name));
        let groups = observers
            .into_iter()
            .filter(|it| it.from.position <= ts)
            .map(|it| it.id);
        groups.filter(|it| *it != GroupId::SILENCE).collect()
    }

    /// The prefixes of all observers.
    pub(crate) fn observed_prefixes(&self) -> impl Iterator<Item = &Name> {
        let patterns = self.ext.prefixes.iter().flat_map(|(_, it)| it.patterns());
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

    pub(crate) fn observers_of_new(&self, name: &str) -> Vec<Observer> {
        let mut observers = Vec::new();
        for (id, scope) in &self.ext.prefixes {
            if let Some(from) = scope.floor(name) {
                observers.reserve_exact(1);
                observers.push(Observer { id: *id, from });
            }
        }
        observers
    }
}
