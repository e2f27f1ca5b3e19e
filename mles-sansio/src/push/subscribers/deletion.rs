//! Keeps deleted messages out of pending notifications (spec: V3.1).

use alloc::vec::Vec;

use super::Subscribers;
use crate::api::{GroupId, Record};
use crate::context::Context;
use crate::history::IdRange;
use crate::push::audience::person;

impl Subscribers {
    /// Call it before the messages leave the window.
    pub(crate) fn delete(&mut self, cx: &Context, group: GroupId, range: IdRange) {
        let (Some(audience), Some(channel)) =
            (self.audiences.get_mut(&group), cx.channels.get(group))
        else {
            return;
        };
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
        let remaining = counted.iter().filter(|it| !range.contains(it.id()));
        audience.reset_latest(remaining.map(|it| &it.entry));
        for (name, endpoints) in &audience.people {
            let of_others = counted.iter().rev().filter(|it| person(&it.uid) != &**name);
            let deleted_among_newest = |count: u64| {
                let newest = of_others
                    .clone()
                    .take(usize::try_from(count).unwrap_or(usize::MAX));
                newest.filter(|it| range.contains(it.id())).count() as u64
            };
            for endpoint in endpoints {
                let Some(device) = self.devices.get_mut(&(endpoint.clone(), group)) else {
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
