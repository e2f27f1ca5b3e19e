//! Adds and removes devices, within the limits on their number (spec: N3.4).

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::mentions::Mentions;
use super::{Device, DeviceId, Subscribers, tag_of};
use crate::alert::first_word;
use crate::alert::relation::person;
use crate::context::Context;
use crate::node::ext::push::audience::Audience;
use crate::push::{Cause, Output, SUBSCRIPTIONS_MAX, Stored, Subscription};
use crate::types::Key;

/// Limit on the devices of one person and key on a channel (N3.4).
const PERSON_MAX: usize = 5;

impl Subscribers {
    /// Adds or renews a subscription.
    pub(super) fn insert(
        &mut self,
        cx: &mut Context,
        id: &DeviceId,
        stored: Stored,
        key: Option<Key>,
    ) {
        let it = &stored.subscription;
        let former = self.take(id);
        let audience = self.audiences.entry(id.1).or_insert_with(|| {
            cx.channels
                .update(id.1, |it| it.ext.has_subscriptions = true);
            self.changed_channels.push(id.1);
            Audience::new(cx.ext.clock.counter())
        });
        let endpoints = audience.people.entry(person(&it.uid).into()).or_default();
        endpoints.insert(id.0.clone());
        let of_key = self.by_key.entry(it.key_hash).or_default();
        of_key.insert((it.renewed, id.clone()));
        self.by_tag.insert(tag_of(it), id.clone());
        if stored.only_mentions {
            let endpoints = audience
                .by_word
                .entry(first_word(&it.uid).unwrap_or_default());
            endpoints.or_default().insert(id.0.clone());
        }
        let not_before = former.as_ref().map_or(cx.now.mono, |it| it.not_before);
        let (mentions, seen, notified) = match former {
            Some(it) if it.mentions.is_some() == stored.only_mentions => {
                (it.mentions, it.seen, it.notified)
            }
            Some(_) | None if stored.only_mentions => (Some(Mentions::default()), 0, 0),
            Some(_) | None => (None, audience.messages, 0),
        };
        if !self.present.contains_key(id) {
            self.due.insert((not_before, id.clone()));
        }
        let device = Device {
            stored,
            key,
            mentions,
            seen,
            notified,
            not_before,
        };
        self.devices.insert(id.clone(), device);
        if let Some(oldest) = self.over_limit(id) {
            self.end(cx, &oldest, Cause::Limit); // N3.4
        }
    }

    /// The subscription that has to make room for a new one. A key evicts only its own
    /// subscriptions, unless the server is full and another key has more.
    fn over_limit(&self, new: &DeviceId) -> Option<DeviceId> {
        let subscription = |id: &DeviceId| &self.devices[id].stored.subscription;
        let Subscription { uid, key_hash, .. } = &**subscription(new);
        let others = self.audiences.get(&new.1)?.endpoints_of(uid);
        let others = others.map(|endpoint| (endpoint.clone(), new.1));
        let others = others.filter(|id| id != new && subscription(id).key_hash == *key_hash);
        let others: Vec<_> = others.collect();
        if others.len() >= PERSON_MAX {
            let renewed = |id: &DeviceId| subscription(id).renewed;
            return others.into_iter().min_by_key(renewed);
        }
        if self.devices.len() <= SUBSCRIPTIONS_MAX {
            return None;
        }
        let largest = self.by_key.values().max_by_key(|of_key| of_key.len())?;
        largest.first().map(|(_, id)| id.clone())
    }

    /// Takes a device out of all indexes. Its audience stays.
    fn take(&mut self, id: &DeviceId) -> Option<Device> {
        let device = self.devices.remove(id)?;
        let it = &device.stored.subscription;
        self.by_tag.remove(&tag_of(it));
        self.due.remove(&(device.not_before, id.clone()));
        remove_from(&mut self.by_key, &it.key_hash, &(it.renewed, id.clone()));
        let audience = self.audiences.get_mut(&id.1)?;
        audience.idle.remove(&id.0);
        remove_from(&mut audience.people, &person(&it.uid).into(), &id.0);
        if device.mentions.is_some() {
            let word = first_word(&it.uid).unwrap_or_default();
            remove_from(&mut audience.by_word, &word, &id.0);
        }
        Some(device)
    }

    pub(super) fn end(&mut self, cx: &mut Context, id: &DeviceId, cause: Cause) {
        if let Some(stored) = self.remove(cx, id) {
            self.emit(Output::Ended(stored.subscription, cause));
        }
    }

    /// Ends an active or dormant subscription.
    pub(super) fn end_tagged(&mut self, cx: &mut Context, tag: u64, cause: Cause) {
        if let Some(id) = self.by_tag.get(&tag).cloned() {
            self.end(cx, &id, cause);
        } else if let Some(stored) = self.dormant.remove(&tag) {
            self.emit(Output::Ended(stored.subscription, cause));
        }
    }

    /// Removes a device, and its audience if that becomes empty.
    pub(super) fn remove(&mut self, cx: &mut Context, id: &DeviceId) -> Option<Stored> {
        let device = self.take(id)?;
        if self.audiences[&id.1].people.is_empty() {
            self.audiences.remove(&id.1);
            self.alarms.set_waiting(id.1, None);
            cx.channels
                .update(id.1, |it| it.ext.has_subscriptions = false);
            self.changed_channels.push(id.1);
        }
        Some(device.stored)
    }
}

/// Removes a value from one of several sets, and the set if it becomes empty.
fn remove_from<K: Ord, V: Ord>(sets: &mut BTreeMap<K, BTreeSet<V>>, key: &K, value: &V) {
    if let Some(set) = sets.get_mut(key)
        && set.remove(value)
        && set.is_empty()
    {
        sets.remove(key);
    }
}
