//! Holds notifications back while their person reads on another device (spec: Y2.2).

use core::time::Duration;

use super::Subscribers;
use crate::envelope::Since;
use crate::types::{GroupId, Instant};

/// How long one report delays notifications.
const HOLD: Duration = Duration::from_secs(30);

impl Subscribers {
    /// A watcher with this uid and this hash of `person` reports what its user has read.
    pub(crate) fn seen(
        &mut self,
        now: Instant,
        group: GroupId,
        (uid, person): (&str, Option<[u8; 32]>),
        seen: &Since,
    ) {
        let Some(audience) = self.audiences.get(&group) else {
            return;
        };
        // Y2.2
        if audience
            .latest_for(uid)
            .is_some_and(|it| !seen.covers(it.preview.id))
        {
            return;
        }
        let reader = self.rules.as_ref().and_then(|rules| rules.owner(uid));
        for endpoint in audience.endpoints_of(uid) {
            let id = (endpoint.clone(), group);
            let Some(device) = self.devices.get_mut(&id) else {
                continue;
            };
            let subscriber = &device.stored.subscription.uid;
            let is_same_person = match self.rules.as_ref().and_then(|it| it.owner(subscriber)) {
                Some(name) => reader == Some(name),
                None => person.is_some() && person == device.stored.person, // Y2.2
            };
            if is_same_person {
                let was_due = self.due.remove(&(device.not_before, id.clone()));
                (device.seen, device.notified) = (device.messages(audience), 0);
                device.not_before = device.not_before.max(now + HOLD); // Y2.2
                if was_due {
                    self.due.insert((device.not_before, id));
                }
            }
        }
    }
}
