//! Keeps deleted messages out of pending notifications (spec: V3.1).

use alloc::vec::Vec;

use super::Subscribers;
use crate::api::{GroupId, Record};
use crate::context::Context;
use crate::history::IdRange;
use crate::push::audience::person;
use crate::push::message::{Manner, Message, Shown};

impl Subscribers {
    /// Call it before the messages leave the window.
    pub(crate) fn delete(&mut self, cx: &Context, group: GroupId, range: IdRange) {
        let (Some(audience), Some(channel)) =
            (self.audiences.get_mut(&group), cx.channels.get(group))
        else {
            return;
        };
        self.alarms.delete(group, range);
        audience
            .allowances
            .cancel(|waiting| range.contains(waiting.id));
        for endpoint in audience.by_word.values().flatten() {
            let device = self.devices.entry((endpoint.clone(), group));
            device.and_modify(|it| it.delete_mentions(range));
        }
        if !audience.may_show(range)
            && !channel.history.messages().any(|it| range.contains(it.id()))
        {
            return;
        }
        let counted = channel
            .history
            .messages()
            .filter(|it| it.ts >= audience.since);
        let mut counted: Vec<&Record> = counted.collect();
        counted.sort_unstable_by_key(|it| it.order());
        let counted = counted.into_iter().map(|it| Message::read(it));
        let counted = counted.filter(|it| it.manner == Manner::Ordinary);
        let counted: Vec<Shown> = counted.map(|it| it.shown).collect();
        let remaining = counted.iter().filter(|it| !range.contains(it.preview.id));
        audience.reset_latest(remaining.cloned());
        for (name, endpoints) in &audience.people {
            let of_others = counted
                .iter()
                .rev()
                .filter(|it| person(&it.preview.uid) != &**name);
            let deleted_among_newest = |count: u64| {
                let newest = of_others
                    .clone()
                    .take(usize::try_from(count).unwrap_or(usize::MAX));
                newest.filter(|it| range.contains(it.preview.id)).count() as u64
            };
            for endpoint in endpoints {
                let device = self.devices.get_mut(&(endpoint.clone(), group));
                let Some(device) = device.filter(|it| it.mentions.is_none()) else {
                    continue;
                };
                let unseen = audience.messages - device.seen;
                let pending = deleted_among_newest(unseen - device.notified);
                let deleted = deleted_among_newest(unseen);
                device.seen += deleted;
                device.notified -= deleted - pending;
            }
        }
    }
}
