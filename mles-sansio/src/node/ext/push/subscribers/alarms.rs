//! Notifies every device of an alarm at once (spec: N2.7).

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use super::Subscribers;
use crate::alert::Priority;
use crate::alert::relation::person;
use crate::context::Context;
use crate::history::IdRange;
use crate::node::ext::push::message::Shown;
use crate::push::{Notification, Output};
use crate::types::limits::BATCH;
use crate::types::{GroupId, Instant, Name};

#[derive(Clone, Default, Hash)]
pub(super) struct Alarms {
    /// The alarms that some devices have not got yet, because of the limit on work per event.
    sending: VecDeque<Sending>,
    /// The channels with an alarm that waits for its allowance, by the time of that alarm.
    waiting: BTreeSet<(Instant, GroupId)>,
    /// The same by channel.
    waiting_until: BTreeMap<GroupId, Instant>,
}

#[derive(Clone, Hash)]
struct Sending {
    group: GroupId,
    alarm: Shown,
    slot: u8,
    endpoints: Vec<Name>,
}

impl Alarms {
    pub(super) fn next_due(&self) -> Option<Instant> {
        match self.sending.is_empty() {
            true => self.waiting.first().map(|(at, _)| *at),
            false => Some(Instant::default()),
        }
    }

    pub(super) fn delete(&mut self, group: GroupId, range: IdRange) {
        self.sending
            .retain(|it| it.group != group || !range.contains(it.alarm.preview.id));
    }

    pub(super) fn set_waiting(&mut self, group: GroupId, until: Option<Instant>) {
        if let Some(former) = self.waiting_until.remove(&group) {
            self.waiting.remove(&(former, group));
        }
        self.waiting_until.extend(until.map(|at| (group, at)));
        self.waiting.extend(until.map(|at| (at, group)));
    }
}

impl Subscribers {
    pub(super) fn accept_alarm(&mut self, now: Instant, group: GroupId, alarm: Shown) {
        let Some(audience) = self.audiences.get_mut(&group) else {
            return;
        };
        let is_unknown = audience.allowances.holds_first_version(&alarm.preview);
        audience
            .allowances
            .cancel(|waiting| alarm.preview.updates(waiting));
        // N2.7: no device has an alarm that this quiet update could end.
        if is_unknown && alarm.preview.priority < Priority::Default {
            return self.start_alarms(group, Vec::new());
        }
        // N2.7: the allowance for an alarm also covers its end.
        if audience.slots.is_calmed_by(&alarm.preview) {
            return self.start_alarms(group, Vec::from([alarm]));
        }
        let sender = alarm.preview.uid.clone();
        let admitted = audience.allowances.admit(now, person(&sender), alarm);
        self.start_alarms(group, admitted.into_iter().collect());
    }

    /// Queues alarms for the devices of a channel, and notes when its next alarm is due.
    fn start_alarms(&mut self, group: GroupId, alarms: Vec<Shown>) {
        let Some(audience) = self.audiences.get_mut(&group) else {
            return;
        };
        for alarm in alarms {
            let sender = person(&alarm.preview.uid);
            let others = audience.people.iter().filter(|(it, _)| ***it != *sender); // N2.7
            let endpoints = others.flat_map(|(_, it)| it).cloned().collect();
            let slot = audience.slots.take(&alarm);
            self.alarms.sending.push_back(Sending {
                group,
                alarm,
                slot,
                endpoints,
            });
        }
        self.alarms
            .set_waiting(group, audience.allowances.next_due());
    }

    /// Notifies devices of the alarms that are due. At a shutdown, all alarms are due (N2.5).
    pub(super) fn send_alarms(&mut self, cx: &mut Context) {
        let (now, is_last) = (cx.now.mono, cx.shutting_down);
        while let Some(&(at, group)) = self.alarms.waiting.first()
            && (is_last || at <= now)
        {
            self.alarms.set_waiting(group, None);
            let audience = self.audiences.get_mut(&group);
            let due = audience.map(|it| it.allowances.take_due(now, is_last));
            self.start_alarms(group, due.unwrap_or_default());
        }
        for _ in 0..if is_last { usize::MAX } else { BATCH } {
            let Some(first) = self.alarms.sending.front_mut() else {
                return;
            };
            let Some(endpoint) = first.endpoints.pop() else {
                self.alarms.sending.pop_front();
                continue;
            };
            let (id, alarm, slot) = ((endpoint, first.group), first.alarm.clone(), first.slot);
            // N3.2
            if !self.devices.contains_key(&id) || !self.check_access(cx, &id) {
                continue;
            }
            let device = &self.devices[&id];
            // V4.5
            if alarm.is_visible(self.floor(cx, device)) {
                self.emit(Output::Notify(Notification {
                    subscription: device.stored.subscription.clone(),
                    latest: alarm.preview,
                    count: 1,
                    is_follow_up: false,
                    alarm_slot: Some(slot),
                }));
            }
        }
    }
}
