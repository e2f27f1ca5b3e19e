//! How long a subscription lasts: renewal, warning, expiry and dormancy (spec: N3.2, N3.4, N3.5).

use alloc::vec::Vec;
use core::time::Duration;

use super::{DeviceId, Subscribers, tag_of};
use crate::context::Context;
use crate::push::{Cause, Output, SUBSCRIPTIONS_MAX, Services, Stored, Subscription};
use crate::types::micros;
use crate::wire::header::HEADER_MAX;

impl Subscribers {
    /// Activates a stored or dormant subscription if the settings allow it.
    pub(super) fn restore(&mut self, cx: &mut Context, mut stored: Stored) {
        let it = stored.subscription.clone();
        if !(1..HEADER_MAX).contains(&it.channel.len()) || it.channel.contains('\0') {
            return self.emit(Output::Ended(it, Cause::Invalid));
        }
        if let Some(cause) = self.obstacle(cx, &it) {
            return self.make_dormant(cx, stored, cause); // N3.2
        }
        let output = match stored.dormant.take() {
            Some(_) => Output::Resumed(stored.clone()),
            None => Output::Subscribed(stored.clone()),
        };
        self.emit(output);
        let id = (it.endpoint.clone(), cx.channels.get_or_create(&it.channel));
        let key = self.key_of(cx, &it).cloned();
        self.insert(cx, &id, stored, key);
    }

    /// Renews a subscription, because the push service has accepted a notification.
    pub(super) fn delivered(&mut self, cx: &Context, it: &Subscription) {
        let id = self.by_tag.get(&tag_of(it));
        if let Some(device) = id.and_then(|id| self.devices.get_mut(id)) {
            device.stored.delivered = Some(cx.now.unix); // N3.4
            device.stored.warned = None;
            let stored = device.stored.clone();
            self.emit(Output::Renewed(stored));
        }
    }

    /// Checks the access and the age of every subscription.
    pub(super) fn sweep(&mut self, cx: &mut Context) {
        self.sweep_at = cx.now.mono + SWEEP_INTERVAL;
        for (tag, stored) in core::mem::take(&mut self.dormant) {
            match self.obstacle(cx, &stored.subscription) {
                None => self.restore(cx, stored),
                Some(cause) if has_passed(cx, stored.dormant, DORMANCY) => {
                    self.emit(Output::Ended(stored.subscription, cause)); // N3.2
                }
                Some(_) => drop(self.dormant.insert(tag, stored)),
            }
        }
        for id in self.devices.keys().cloned().collect::<Vec<_>>() {
            if self.check_access(cx, &id) {
                self.check_age(cx, &id); // N3.4
            }
        }
    }

    /// Whether a device may still read its channel. If not, its subscription becomes dormant.
    pub(super) fn check_access(&mut self, cx: &mut Context, id: &DeviceId) -> bool {
        let device = &self.devices[id];
        let may_read = self.may_read(cx, device.key.as_ref(), &device.stored.subscription);
        if !may_read && let Some(stored) = self.remove(cx, id) {
            self.make_dormant(cx, stored, Cause::NoAccess); // N3.2
        }
        may_read
    }

    /// Warns an absent device, and ends its subscription a week later. A wrong date thus ends
    /// nothing unless it stays wrong for that week.
    fn check_age(&mut self, cx: &mut Context, id: &DeviceId) {
        let Some(stored) = self.devices.get_mut(id).map(|it| &mut it.stored) else {
            return;
        };
        let renewed = Some(stored.subscription.renewed).max(stored.delivered);
        let is_old = has_passed(cx, renewed, LIFETIME - WARNING) && !self.present.contains_key(id);
        let output = match (is_old, stored.warned) {
            (true, None) => {
                stored.warned = Some(cx.now.unix); // N3.5
                Output::Expiring(stored.clone())
            }
            (true, warned) if has_passed(cx, warned, WARNING) => {
                self.end(cx, id, Cause::Expired); // N3.4
                return;
            }
            (false, Some(_)) => {
                stored.warned = None;
                Output::Renewed(stored.clone())
            }
            (true, Some(_)) | (false, None) => return,
        };
        self.emit(output);
    }

    /// Keeps a subscription without notifying it, in case the operator has made an error.
    fn make_dormant(&mut self, cx: &Context, mut stored: Stored, cause: Cause) {
        if self.dormant.len() >= SUBSCRIPTIONS_MAX {
            return self.emit(Output::Ended(stored.subscription, cause));
        }
        stored.dormant.get_or_insert(cx.now.unix);
        self.emit(Output::Dormant(stored.clone(), cause));
        self.dormant.insert(tag_of(&stored.subscription), stored);
    }

    /// Why the current settings do not allow a subscription.
    fn obstacle(&self, cx: &Context, it: &Subscription) -> Option<Cause> {
        let is_allowed = |services: &Services| services.allows(&it.endpoint);
        if !self.services.as_ref().is_some_and(is_allowed) {
            return Some(Cause::UnknownService);
        }
        (!self.may_read(cx, self.key_of(cx, it), it)).then_some(Cause::NoAccess)
    }
}

fn has_passed(cx: &Context, since: Option<u64>, span: Duration) -> bool {
    since.is_some_and(|since| since.saturating_add(micros(span)) <= cx.now.unix)
}

const DAY: u64 = 24 * 60 * 60;

/// How long a subscription lasts without a session or a delivered notification (N3.4).
const LIFETIME: Duration = Duration::from_secs(90 * DAY);

/// The time between the warning and the expiry (N3.5).
const WARNING: Duration = Duration::from_secs(7 * DAY);

/// How long a dormant subscription is kept (N3.2).
const DORMANCY: Duration = Duration::from_secs(7 * DAY);

const SWEEP_INTERVAL: Duration = Duration::from_secs(60 * 60);
