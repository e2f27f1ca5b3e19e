//! The subscriptions of a node, and when each device is notified (spec: N1, N2, N3).
//!
//! A device is in one of three states. It is *present* while a session names it. Otherwise it is in
//! `due` until it may be notified, or *idle* in its audience until the next message.
//! A *dormant* subscription is no device: it is only kept, and holds no channel.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::fmt;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use super::audience::Audience;
use super::message::{Manner, Message};
use crate::Arc;
use crate::access::{Floor, Rules};
use crate::channel::Channel;
use crate::context::Context;
use crate::ext::wire::push::{Request, SERVER_ID_MAX, Tag, device_hash};
use crate::push::services::host_of;
use crate::push::{Cause, Input, Notification, Output, Services, Stored, Subscription};
use crate::types::limits::BATCH;
use crate::types::{ConnId, GroupId, Instant, Key, Name, Record};
use crate::wire::header;

mod alarms;
mod deletion;
mod devices;
mod lifetime;
mod mentions;
mod seen;

use alarms::Alarms;
use mentions::Mentions;

/// An older message causes no notification. In microseconds.
const NEWS_AGE_MAX: u64 = 24 * 60 * 60 * 1_000_000;

/// The endpoint and the channel.
type DeviceId = (Name, GroupId);

#[derive(Clone, Default)]
pub(crate) struct Subscribers {
    /// `None` until the runtime enables push.
    services: Option<Services>,
    /// Marks the tags of this server (N4.2).
    server_id: u64,
    rules: Option<Arc<Rules>>,
    devices: BTreeMap<DeviceId, Device>,
    /// Devices by [`tag_of`].
    by_tag: BTreeMap<u64, DeviceId>,
    /// Dormant subscriptions by [`tag_of`].
    dormant: BTreeMap<u64, Stored>,
    audiences: BTreeMap<GroupId, Audience>,
    /// Devices by the hash of their key, then by their last renewal.
    by_key: BTreeMap<Option<[u8; 32]>, BTreeSet<(u64, DeviceId)>>,
    /// The sessions that have named a device. They may outlive its subscription.
    sessions: BTreeMap<ConnId, DeviceId>,
    /// The number of those sessions for each device.
    present: BTreeMap<DeviceId, usize>,
    /// Devices by their `not_before`.
    due: BTreeSet<(Instant, DeviceId)>,
    alarms: Alarms,
    /// The next check for subscriptions that have expired.
    sweep_at: Instant,
    /// The node takes these at the end of each step.
    pub(crate) outputs: Vec<Output>,
    /// Channels that got their first subscription or lost their last one. The node takes them.
    pub(crate) changed_channels: Vec<GroupId>,
}

#[derive(Clone)]
struct Device {
    stored: Stored,
    key: Option<Key>,
    /// If it wants only mentions.
    mentions: Option<Mentions>,
    /// Of its [messages](Self::messages), those that the device has seen, or that its person wrote.
    seen: u64,
    /// The count in the last notification, or 0 if the device was present since.
    notified: u64,
    /// The earliest time of the next notification.
    not_before: Instant,
}

impl Subscribers {
    fn emit(&mut self, output: Output) {
        self.outputs.push(output);
    }

    pub(crate) fn handle(&mut self, cx: &mut Context, input: Input) {
        match input {
            Input::Enable {
                services,
                server_id,
                stored,
            } => {
                self.services = Some(services);
                self.server_id = server_id & SERVER_ID_MAX;
                stored.into_iter().for_each(|it| self.restore(cx, it));
                self.sweep(cx);
            }
            Input::Delivered(subscription) => self.delivered(cx, &subscription),
            Input::Gone(endpoint) => self.forget(cx, &endpoint),
        }
    }

    pub(crate) fn set_rules(&mut self, cx: &mut Context, rules: Arc<Rules>) {
        self.rules = Some(rules);
        self.sweep(cx); // N3.2
    }

    /// Whether events can concern no device.
    pub(crate) fn is_empty(&self) -> bool {
        self.count() == 0 && self.sessions.is_empty() && self.changed_channels.is_empty()
    }

    /// A session has joined with the field `push`. Returns the tag for its announcement, unless the
    /// node ignores the request.
    pub(crate) fn join(
        &mut self,
        cx: &mut Context,
        (conn, uid, group): (ConnId, &Name, GroupId),
        request: Request,
        (key, person): (Option<Key>, Option<[u8; 32]>),
    ) -> Option<Tag> {
        for &tag in &request.left {
            self.turn_off(cx, tag, &request.endpoint); // N3.1
        }
        let (services, channel) = (self.services.as_ref()?, cx.channels.get(group)?);
        let id = (request.endpoint.clone(), group);
        let tag = Tag {
            device: device_hash(&channel.name, &request.endpoint),
            server: self.server_id,
        };
        let Some((p256dh, auth)) = request.keys else {
            self.turn_off(cx, tag.device, &request.endpoint); // N3.1
            return Some(tag);
        };
        // N1.3
        if !services.allows(&request.endpoint) {
            self.emit(Output::UnknownService(host_of(&request.endpoint).into()));
            return None;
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
        if !self.may_read(cx, key.as_ref(), &subscription) {
            return None;
        }
        let stored = Stored {
            // The position that the announcement will get (M3.1).
            joined: cx.ext.clock.peek(),
            person,
            only_mentions: request.only_mentions,
            ..Arc::new(subscription).into()
        };
        self.dormant.remove(&tag.device);
        self.sessions.insert(conn, id.clone());
        *self.present.entry(id.clone()).or_default() += 1;
        self.emit(Output::Subscribed(stored.clone()));
        self.insert(cx, &id, stored, key);
        self.heard(conn);
        Some(tag)
    }

    /// Something arrived from a connection, so its device has seen the messages so far (N2.3).
    pub(crate) fn heard(&mut self, conn: ConnId) {
        if let Some(id) = self.sessions.get(&conn)
            && let Some(device) = self.devices.get_mut(id)
            && let Some(audience) = self.audiences.get(&id.1)
        {
            (device.seen, device.notified) = (device.messages(audience), 0);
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
            let (mut stored, key) = (device.stored.clone(), device.key.clone());
            Arc::make_mut(&mut stored.subscription).renewed = cx.now.unix;
            self.emit(Output::Subscribed(stored.clone()));
            self.insert(cx, &id, stored, key);
        }
    }

    /// The node has accepted an entry. `is_remote`: it came over a link. The devices become due, and
    /// [`run`](Self::run) notifies them at the end of a step.
    pub(crate) fn accept(
        &mut self,
        cx: &mut Context,
        group: GroupId,
        it: &Record,
        is_remote: bool,
    ) {
        // This comes first, because the device may have moved while this server was stopped.
        if is_remote && let Some(tag) = Tag::of(it) {
            return self.joined_elsewhere(cx, tag, it.ts); // N4.2
        }
        let Some(audience) = self.audiences.get(&group) else {
            return;
        };
        // N4.1: a node that has restarted gets the whole history again.
        if is_remote && it.ts < audience.since {
            return;
        }
        // V5.7: a peer's archive may supply the messages of months.
        if cx.now.unix.saturating_sub(it.date()) > NEWS_AGE_MAX {
            return;
        }
        let is_message = |channel: &&Channel| header::announced(&it.frame, &channel.name).is_none();
        let Some(channel) = cx.channels.get(group).filter(is_message) else {
            return;
        };
        let message = Message::read(it, &channel.originals());
        if message.is_end {
            self.end_alert(cx, group, &message.shown.preview); // N2.6
        }
        match message.manner {
            Manner::Silent => {}
            Manner::Alarm => self.accept_alarm(cx.now.mono, group, message.shown),
            Manner::Ordinary => {
                self.accept_mentions(group, &message);
                self.accept_ordinary(group, message);
            }
        }
    }

    fn accept_ordinary(&mut self, group: GroupId, message: Message) {
        let Some(audience) = self.audiences.get_mut(&group) else {
            return;
        };
        for endpoint in audience.endpoints_of(&message.shown.preview.uid) {
            let own = self.devices.get_mut(&(endpoint.clone(), group));
            if let Some(device) = own.filter(|it| it.mentions.is_none()) {
                device.seen += 1; // N2.1
            }
        }
        audience.add_message(message.shown);
        for endpoint in core::mem::take(&mut audience.idle) {
            let id = (endpoint, group);
            self.due.insert((self.devices[&id].not_before, id));
        }
    }

    /// The active or dormant subscription with this [`tag_of`].
    fn tagged(&self, tag: u64) -> Option<&Stored> {
        let active = self.by_tag.get(&tag).map(|id| &self.devices[id].stored);
        active.or(self.dormant.get(&tag))
    }

    /// Ends a subscription at the request of its device.
    fn turn_off(&mut self, cx: &mut Context, tag: u64, endpoint: &Name) {
        // Peers see tags, so a tag alone must not end a subscription.
        let is_own = |stored: &Stored| stored.subscription.endpoint == *endpoint;
        if self.tagged(tag).is_some_and(is_own) {
            self.end_tagged(cx, tag, Cause::TurnedOff); // N3.1
        }
    }

    /// Ends a subscription if its device has since joined the channel at another server.
    fn joined_elsewhere(&mut self, cx: &mut Context, tag: Tag, ts: u64) {
        let Some(here) = self.tagged(tag.device) else {
            return;
        };
        // N4.2
        if tag.server != self.server_id && here.joined < ts {
            self.end_tagged(cx, tag.device, Cause::Moved);
        }
    }

    /// Ends the subscriptions of a device on all channels (N3.3).
    fn forget(&mut self, cx: &mut Context, endpoint: &Name) {
        let all = (endpoint.clone(), GroupId(0))..=(endpoint.clone(), GroupId(u64::MAX));
        let ids: Vec<_> = self.devices.range(all).map(|(id, _)| id.clone()).collect();
        ids.iter().for_each(|id| self.end(cx, id, Cause::Gone));
        let dormant = self.dormant.iter();
        let dormant = dormant.filter(|(_, it)| it.subscription.endpoint == *endpoint);
        for tag in dormant.map(|(tag, _)| *tag).collect::<Vec<_>>() {
            self.end_tagged(cx, tag, Cause::Gone);
        }
    }

    /// When [`run`](Self::run) has work.
    pub(crate) fn next_due(&self) -> Option<Instant> {
        let first = self.due.first().map_or(self.sweep_at, |(at, _)| *at);
        let first = self.alarms.next_due().map_or(first, |at| at.min(first));
        (self.count() > 0).then(|| first.min(self.sweep_at))
    }

    /// Notifies the devices that are due, within the limit on work per event.
    pub(crate) fn run(&mut self, cx: &mut Context) {
        if self.sweep_at <= cx.now.mono {
            self.sweep(cx);
        }
        self.send_alarms(cx);
        // At a shutdown, no later event would send the notifications that wait (N2.5).
        let is_last = cx.shutting_down;
        for _ in 0..if is_last { self.due.len() } else { BATCH } {
            let is_due = |(at, _): &(Instant, DeviceId)| is_last || *at <= cx.now.mono;
            let is_due = self.due.first().is_some_and(is_due);
            let Some((_, id)) = is_due.then(|| self.due.pop_first()).flatten() else {
                return;
            };
            // N3.2
            if self.check_access(cx, &id) {
                self.notify(cx, id);
            }
        }
    }

    /// Notifies a device if there is something new. Otherwise the device becomes idle.
    fn notify(&mut self, cx: &Context, id: DeviceId) {
        let floor = self.floor(cx, &self.devices[&id]);
        let (Some(device), Some(audience)) =
            (self.devices.get_mut(&id), self.audiences.get_mut(&id.1))
        else {
            panic!("a device that is due has a subscription");
        };
        let count = device.messages(audience) - device.seen;
        let latest = device.latest(audience).filter(|it| it.is_visible(floor)); // V4.5
        let latest = latest.filter(|_| count > device.notified);
        // Only a mention wakes a device that wants nothing else.
        let idle = device.mentions.is_none().then(|| id.0.clone());
        let Some(latest) = latest.map(|it| it.preview.clone()) else {
            return audience.idle.extend(idle);
        };
        let notification = Notification {
            subscription: device.stored.subscription.clone(),
            latest,
            count,
            is_follow_up: device.notified > 0 && cx.now.mono < device.not_before + (QUIET - PAUSE),
            alarm_slot: None,
        };
        device.notified = count;
        device.not_before = cx.now.mono + PAUSE; // N2.2
        if cx.shutting_down {
            audience.idle.extend(idle);
        } else {
            self.due.insert((device.not_before, id));
        }
        self.emit(Output::Notify(notification));
    }

    /// The device may not read older messages (V4.5).
    fn floor(&self, cx: &Context, device: &Device) -> Floor {
        let Subscription { uid, channel, .. } = &*device.stored.subscription;
        let decide = |it: &Arc<Rules>| {
            it.decide(device.key.as_ref(), uid, channel, cx.now.unix)
                .ok()
        };
        self.rules
            .as_ref()
            .and_then(decide)
            .map_or(Floor::default(), |grant| grant.floor())
    }

    /// The key with which a stored subscription was made, if the server knows it.
    fn key_of<'a>(&'a self, cx: &'a Context, it: &Subscription) -> Option<&'a Key> {
        let hash = it.key_hash?;
        match &self.rules {
            Some(rules) => rules.key_by_digest(&hash),
            None => cx.config.key.as_ref().filter(|key| key.digest() == hash),
        }
    }

    fn may_read(&self, cx: &Context, key: Option<&Key>, it: &Subscription) -> bool {
        let Some(rules) = &self.rules else {
            return cx.config.key.is_none() || cx.config.key.as_ref() == key;
        };
        let grant = rules.decide(key, &it.uid, &it.channel, cx.now.unix);
        grant.is_ok_and(|grant| grant.rights.may_read())
    }

    /// Hashes the state, with deadlines relative to `now`.
    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        let next = self.next_due().map(|at| at.micros_since(now));
        (&self.audiences, &self.sessions, &self.dormant, next).hash(state);
        self.alarms.hash(state);
        for device in self.devices.values() {
            let pause = device.not_before.micros_since(now);
            (&device.stored, device.seen, device.notified, pause).hash(state);
            device.mentions.hash(state);
        }
    }

    /// The number of active and dormant subscriptions.
    pub(crate) fn count(&self) -> usize {
        self.devices.len() + self.dormant.len()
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
            let count = states.iter().filter(|it| **it).count();
            let waits_for_mention = count == 0 && device.mentions.is_some();
            assert!(count == 1 || waits_for_mention, "invariant 14");
        }
        let indexed: usize = self.by_key.values().map(BTreeSet::len).sum();
        assert_eq!(indexed, self.devices.len(), "invariant 14: keys");
        let mut tagged = self.by_tag.values();
        assert!(
            tagged.all(|id| self.devices.contains_key(id)),
            "invariant 14: tags"
        );
        let channels = cx.channels.iter_from(GroupId(0));
        let marked = channels.filter(|(_, channel)| channel.ext.has_subscriptions);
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

fn tag_of(subscription: &Subscription) -> u64 {
    device_hash(&subscription.channel, &subscription.endpoint)
}

/// Least time between two notifications for a device and channel (N2.2).
const PAUSE: Duration = Duration::from_secs(60);

/// A notification after this long a silence is no follow-up.
const QUIET: Duration = Duration::from_secs(60 * 60);
