//! The subscriptions of a node, and when each device is notified (spec: N1, N2, N3).
//!
//! A device is in one of three states. It is *present* while a session names it. Otherwise it is in
//! `due` until it may be notified, or *idle* in its audience until the next message.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use super::audience::{Audience, person};
use super::{Effect, Notification, SUBSCRIPTIONS_MAX, Services, Subscription};
use crate::access::Rules;
use crate::api::limits::BATCH;
use crate::api::{ConnId, Entry, GroupId, Instant, Key, Name, micros};
use crate::context::Context;
use crate::wire::header::{self, HEADER_MAX};
use crate::wire::push::Request;

/// The endpoint and the channel.
type DeviceId = (Name, GroupId);

#[derive(Clone, Default)]
pub(crate) struct Subscribers {
    /// `None` until the runtime enables push.
    services: Option<Services>,
    rules: Option<Arc<Rules>>,
    devices: BTreeMap<DeviceId, Device>,
    audiences: BTreeMap<GroupId, Audience>,
    /// Devices by the hash of their key, then by their last renewal.
    by_key: BTreeMap<Option<[u8; 32]>, BTreeSet<(u64, DeviceId)>>,
    /// The sessions that have named a device. They may outlive its subscription.
    sessions: BTreeMap<ConnId, DeviceId>,
    /// The number of those sessions for each device.
    present: BTreeMap<DeviceId, usize>,
    /// Devices by their `not_before`.
    due: BTreeSet<(Instant, DeviceId)>,
    /// The next check for subscriptions that have expired.
    sweep_at: Instant,
    /// Of the current event.
    pub(crate) effects: Vec<Effect>,
    /// Channels that got their first subscription or lost their last one. The node takes them.
    pub(crate) changed_channels: Vec<GroupId>,
}

#[derive(Clone)]
struct Device {
    subscription: Arc<Subscription>,
    key: Option<Key>,
    /// Messages of the audience that the device has seen, or that its person wrote.
    seen: u64,
    /// The count in the last notification, or 0 if the device was present since.
    notified: u64,
    /// The earliest time of the next notification.
    not_before: Instant,
}

impl Subscribers {
    /// Accepts subscriptions from now on, and restores those that are still valid.
    pub(crate) fn enable(
        &mut self,
        cx: &mut Context,
        services: Services,
        stored: Vec<Arc<Subscription>>,
    ) {
        let is_name = |name: &str| (1..HEADER_MAX).contains(&name.len()) && !name.contains('\0');
        for it in stored {
            let key = it.key_hash.and_then(|hash| match &self.rules {
                Some(rules) => rules.key_by_digest(&hash),
                None => cx.config.key.as_ref().filter(|key| key.digest() == hash),
            });
            let is_valid = is_name(&it.channel) && services.allows(&it.endpoint);
            if is_valid && !is_expired(cx, &it) && self.may_read(cx, key, &it) {
                let key = key.cloned();
                let id = (it.endpoint.clone(), cx.channels.get_or_create(&it.channel));
                self.insert(cx, &id, it, key);
            } else {
                self.effects.push(Effect::Unsubscribed(it)); // N3.2
            }
        }
        self.services = Some(services);
    }

    pub(crate) fn set_rules(&mut self, cx: &mut Context, rules: Arc<Rules>) {
        self.rules = Some(rules);
        self.sweep(cx); // N3.2
    }

    /// Whether events can concern no device.
    pub(crate) fn is_empty(&self) -> bool {
        self.devices.is_empty() && self.sessions.is_empty() && self.changed_channels.is_empty()
    }

    /// A session has joined with the member `push`.
    pub(crate) fn join(
        &mut self,
        cx: &mut Context,
        (conn, uid, group): (ConnId, &Name, GroupId),
        request: Request,
        key: Option<Key>,
    ) {
        let (Some(services), Some(channel)) = (&self.services, cx.channels.get(group)) else {
            return;
        };
        let id = (request.endpoint.clone(), group);
        let Some((p256dh, auth)) = request.keys else {
            return self.remove(cx, &id); // N3.1
        };
        // N1.3
        if !services.allows(&request.endpoint) {
            return self.effects.push(Effect::UnknownService);
        }
        let subscription = Subscription {
            channel: channel.name.clone(),
            uid: uid.clone(),
            endpoint: request.endpoint,
            p256dh,
            auth,
            key_hash: key.as_ref().map(Key::digest),
            renewed: cx.now.unix,
        };
        // N1.1
        if self.may_read(cx, key.as_ref(), &subscription) {
            self.sessions.insert(conn, id.clone());
            *self.present.entry(id.clone()).or_default() += 1;
            self.insert(cx, &id, Arc::new(subscription), key);
            self.heard(conn);
        }
    }

    /// Something arrived from a connection, so its device has seen the messages so far (N2.3).
    pub(crate) fn heard(&mut self, conn: ConnId) {
        if let Some(id) = self.sessions.get(&conn)
            && let Some(device) = self.devices.get_mut(id)
            && let Some(audience) = self.audiences.get(&id.1)
        {
            (device.seen, device.notified) = (audience.messages, 0);
        }
    }

    /// A session has ended.
    pub(crate) fn leave(&mut self, cx: &mut Context, conn: ConnId) {
        let Some(id) = self.sessions.remove(&conn) else {
            return;
        };
        if let Some(others @ 1..) = self.present.remove(&id).map(|count| count - 1) {
            self.present.insert(id, others);
        } else if let Some(device) = self.devices.get(&id) {
            let renewed = Subscription {
                renewed: cx.now.unix,
                ..Subscription::clone(&device.subscription)
            };
            self.insert(cx, &id, Arc::new(renewed), device.key.clone());
        }
    }

    /// The node has accepted an entry. `is_remote`: it came over a link.
    pub(crate) fn accept(&mut self, cx: &mut Context, group: GroupId, it: &Entry, is_remote: bool) {
        let Some(audience) = self.audiences.get_mut(&group) else {
            return;
        };
        // N4.1: a node that has restarted gets the whole history again.
        if is_remote && it.ts < audience.since {
            return;
        }
        let own = audience.endpoints_of(&it.uid);
        let own: Vec<_> = own.map(|endpoint| (endpoint.clone(), group)).collect();
        let channel = cx.channels.get(group).map_or("", |channel| &channel.name);
        if let Some(joiner) = header::announced(&it.frame, channel) {
            for id in own.iter().filter(|_| is_remote && joiner == it.uid) {
                let here = &self.devices[id].subscription;
                // N4.2
                if here.uid == joiner && here.renewed < it.ts {
                    self.remove(cx, id);
                }
            }
            return;
        }
        audience.add_message(it);
        for id in own {
            self.devices.entry(id).and_modify(|device| device.seen += 1); // N2.1
        }
        for endpoint in core::mem::take(&mut audience.idle) {
            let id = (endpoint, group);
            self.due.insert((self.devices[&id].not_before, id));
        }
    }

    /// Ends the subscriptions of a device on all channels (N3.3).
    pub(crate) fn forget(&mut self, cx: &mut Context, endpoint: &Name) {
        let all = (endpoint.clone(), GroupId(0))..=(endpoint.clone(), GroupId(u64::MAX));
        let ids: Vec<_> = self.devices.range(all).map(|(id, _)| id.clone()).collect();
        ids.iter().for_each(|id| self.remove(cx, id));
    }

    /// When [`run`](Self::run) has work.
    pub(crate) fn next_due(&self) -> Option<Instant> {
        let first = self.due.first().map_or(self.sweep_at, |(at, _)| *at);
        (!self.devices.is_empty()).then(|| first.min(self.sweep_at))
    }

    /// Notifies the devices that are due, within the limit on work per event.
    pub(crate) fn run(&mut self, cx: &mut Context) {
        if self.sweep_at <= cx.now.mono {
            self.sweep(cx);
        }
        for _ in 0..BATCH {
            let is_due = self.due.first().is_some_and(|(at, _)| *at <= cx.now.mono);
            let Some((_, id)) = is_due.then(|| self.due.pop_first()).flatten() else {
                return;
            };
            let device = &self.devices[&id];
            match self.may_read(cx, device.key.as_ref(), &device.subscription) {
                true => self.notify(cx, id),
                false => self.remove(cx, &id), // N3.2
            }
        }
    }

    /// Notifies a device if there is something new. Otherwise the device becomes idle.
    fn notify(&mut self, cx: &Context, id: DeviceId) {
        let (Some(device), Some(audience)) =
            (self.devices.get_mut(&id), self.audiences.get_mut(&id.1))
        else {
            panic!("a device that is due has a subscription");
        };
        let count = audience.messages - device.seen;
        let is_new = count > device.notified && !cx.shutting_down;
        let latest = audience.latest_for(&device.subscription.uid);
        let Some(latest) = latest.filter(|_| is_new).cloned() else {
            audience.idle.insert(id.0);
            return;
        };
        self.effects.push(Effect::Notify(Notification {
            subscription: device.subscription.clone(),
            latest,
            count,
        }));
        device.notified = count;
        device.not_before = cx.now.mono + PAUSE; // N2.2
        self.due.insert((device.not_before, id));
    }

    /// Ends the subscriptions that are too old or have lost the right to read. It visits all.
    fn sweep(&mut self, cx: &mut Context) {
        self.sweep_at = cx.now.mono + SWEEP_INTERVAL;
        let has_ended = |(id, device): &(&DeviceId, &Device)| {
            let is_old = is_expired(cx, &device.subscription) && !self.present.contains_key(id);
            is_old || !self.may_read(cx, device.key.as_ref(), &device.subscription)
        };
        let ended = self.devices.iter().filter(has_ended);
        let ended: Vec<_> = ended.map(|(id, _)| id.clone()).collect();
        ended.iter().for_each(|id| self.remove(cx, id));
    }

    fn may_read(&self, cx: &Context, key: Option<&Key>, it: &Subscription) -> bool {
        let Some(rules) = &self.rules else {
            return cx.config.key.is_none() || cx.config.key.as_ref() == key;
        };
        let grant = rules.decide(key, &it.uid, &it.channel, cx.now.unix);
        grant.is_ok_and(|grant| grant.rights.may_read())
    }

    /// Adds or renews a subscription.
    fn insert(&mut self, cx: &mut Context, id: &DeviceId, it: Arc<Subscription>, key: Option<Key>) {
        let former = self.take(id);
        let audience = self.audiences.entry(id.1).or_insert_with(|| {
            cx.channels.update(id.1, |it| it.has_subscriptions = true);
            self.changed_channels.push(id.1);
            Audience::new(cx.now.unix)
        });
        let endpoints = audience.people.entry(person(&it.uid).into()).or_default();
        endpoints.insert(id.0.clone());
        let of_key = self.by_key.entry(it.key_hash).or_default();
        of_key.insert((it.renewed, id.clone()));
        let progress = former.map(|it| (it.seen, it.notified, it.not_before));
        let (seen, notified, not_before) = progress.unwrap_or((audience.messages, 0, cx.now.mono));
        if !self.present.contains_key(id) {
            self.due.insert((not_before, id.clone()));
        }
        let device = Device {
            subscription: it.clone(),
            key,
            seen,
            notified,
            not_before,
        };
        self.devices.insert(id.clone(), device);
        self.effects.push(Effect::Subscribed(it));
        if let Some(oldest) = self.over_limit(id) {
            self.remove(cx, &oldest); // N3.4
        }
    }

    /// The subscription that has to make room for a new one. A key with many subscriptions evicts
    /// only its own.
    fn over_limit(&self, new: &DeviceId) -> Option<DeviceId> {
        let uid = &self.devices.get(new)?.subscription.uid;
        let others = self.audiences.get(&new.1)?.endpoints_of(uid);
        let others = others.map(|endpoint| (endpoint.clone(), new.1));
        let others: Vec<_> = others.filter(|id| id != new).collect();
        if others.len() >= PERSON_MAX {
            let renewed = |id: &DeviceId| self.devices[id].subscription.renewed;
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
        let it = &device.subscription;
        self.due.remove(&(device.not_before, id.clone()));
        remove_from(&mut self.by_key, &it.key_hash, &(it.renewed, id.clone()));
        let audience = self.audiences.get_mut(&id.1)?;
        audience.idle.remove(&id.0);
        remove_from(&mut audience.people, &person(&it.uid).into(), &id.0);
        Some(device)
    }

    fn remove(&mut self, cx: &mut Context, id: &DeviceId) {
        let Some(device) = self.take(id) else {
            return;
        };
        self.effects.push(Effect::Unsubscribed(device.subscription));
        if self.audiences[&id.1].people.is_empty() {
            self.audiences.remove(&id.1);
            cx.channels.update(id.1, |it| it.has_subscriptions = false);
            self.changed_channels.push(id.1);
        }
    }

    /// Hashes the state, with deadlines relative to `now`.
    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        let next = self.next_due().map(|at| at.micros_since(now));
        (&self.audiences, &self.sessions, next).hash(state);
        for device in self.devices.values() {
            let pause = device.not_before.micros_since(now);
            (&device.subscription, device.seen, device.notified, pause).hash(state);
        }
    }

    #[cfg(debug_assertions)]
    pub(crate) fn len(&self) -> usize {
        self.devices.len()
    }

    /// Panics if an invariant is violated.
    #[cfg(debug_assertions)]
    pub(crate) fn check(&self, cx: &Context) {
        for (id, device) in &self.devices {
            let states = [
                self.present.contains_key(id),
                self.due.contains(&(device.not_before, id.clone())),
                self.audiences[&id.1].idle.contains(&id.0),
            ];
            assert_eq!(states.iter().filter(|it| **it).count(), 1, "invariant 14");
        }
        let indexed: usize = self.by_key.values().map(BTreeSet::len).sum();
        assert_eq!(indexed, self.devices.len(), "invariant 14: keys");
        let channels = cx.channels.iter_from(GroupId(0));
        let marked = channels.filter(|(_, channel)| channel.has_subscriptions);
        let same = self.audiences.keys().copied().eq(marked.map(|(id, _)| id));
        assert!(same, "invariant 14: channels");
    }
}

impl fmt::Debug for Subscribers {
    /// Without the endpoints (N1.4).
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Subscribers({} devices)", self.devices.len())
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

fn is_expired(cx: &Context, subscription: &Subscription) -> bool {
    subscription.renewed.saturating_add(micros(LIFETIME)) <= cx.now.unix // N3.4
}

/// Least time between two notifications for a device and channel (N2.2).
const PAUSE: Duration = Duration::from_secs(60);

/// How long a subscription lasts without a session (N3.4).
const LIFETIME: Duration = Duration::from_secs(90 * 24 * 60 * 60);

const SWEEP_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// Limit on the devices of one person on a channel (N3.4).
const PERSON_MAX: usize = 5;
