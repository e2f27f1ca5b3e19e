//! Keeps deleted messages and ended alerts out of pending notifications (spec: V3.1, N2.6).

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::Subscribers;
use crate::alert::relation::person;
use crate::channel::ext::Originals;
use crate::context::Context;
use crate::history::IdRange;
use crate::node::ext::push::message::{Manner, Message, Shown};
use crate::push::Preview;
use crate::types::{GroupId, Record};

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
        let is_deleted = |message: &Preview| range.contains(message.id);
        self.forget_mentions(group, &is_deleted);
        if self.audiences[&group].may_show(range)
            || channel.history.messages().any(|it| range.contains(it.id()))
        {
            self.forget_ordinary(cx, group, None, &is_deleted);
        }
    }

    /// The earlier versions of an alert no longer count as unseen.
    pub(super) fn end_alert(&mut self, cx: &Context, group: GroupId, end: &Preview) {
        let is_ended = |message: &Preview| end.updates(message);
        self.forget_mentions(group, &is_ended);
        self.forget_ordinary(cx, group, Some(end), &is_ended);
    }

    fn forget_mentions(&mut self, group: GroupId, is_gone: &dyn Fn(&Preview) -> bool) {
        let by_word = self.audiences.get(&group).map(|audience| &audience.by_word);
        for endpoint in by_word
            .into_iter()
            .flat_map(|words| words.values().flatten())
        {
            let device = self.devices.entry((endpoint.clone(), group));
            device.and_modify(|it| it.delete_mentions(is_gone));
        }
    }

    /// `arriving` is in the window already, but has not been counted yet.
    fn forget_ordinary(
        &mut self,
        cx: &Context,
        group: GroupId,
        arriving: Option<&Preview>,
        is_gone: &dyn Fn(&Preview) -> bool,
    ) {
        let (Some(audience), Some(channel)) =
            (self.audiences.get_mut(&group), cx.channels.get(group))
        else {
            return;
        };
        let is_accepted = |record: &&Record| {
            record.ts >= audience.since && arriving.is_none_or(|new| new.id != record.id())
        };
        let counted = counted(
            channel.history.messages().filter(is_accepted).collect(),
            &channel.originals(),
        );
        let remaining = counted.iter().filter(|it| !is_gone(&it.preview));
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
                newest.filter(|it| is_gone(&it.preview)).count() as u64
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

/// The messages that count as unseen, oldest first.
fn counted(mut records: Vec<&Record>, originals: &Originals<'_>) -> Vec<Shown> {
    records.sort_unstable_by_key(|record| record.order());
    let mut ended = BTreeSet::new();
    let mut counted = Vec::new();
    for record in records.into_iter().rev() {
        let message = Message::read(record, originals);
        let preview = &message.shown.preview;
        let alert = (preview.uid.clone(), preview.replaces.unwrap_or(preview.id));
        if message.manner == Manner::Ordinary && !ended.contains(&alert) {
            counted.push(message.shown);
        }
        ended.extend(message.is_end.then_some(alert));
    }
    counted.reverse();
    counted
}
