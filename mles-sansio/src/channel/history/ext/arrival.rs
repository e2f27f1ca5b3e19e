//! The messages of a history with their [stamps](crate::history::stamps) (spec: Z2.3, Z3.2).

use crate::channel::history::{History, MESSAGES, Stored};
use crate::types::Record;

impl History {
    /// The messages of one date, each with the logical time of its insertion.
    pub(crate) fn messages_at(&self, ts: u64) -> impl Iterator<Item = (u64, &Record)> {
        let of_date = MESSAGES.into_iter().flat_map(move |list| {
            let list = &self.lists[list];
            let later = list.range(list.partition_point(|stored| stored.record.ts < ts)..);
            later.take_while(move |stored| stored.record.ts == ts)
        });
        of_date.map(|stored| (stored.inserted_at, &stored.record))
    }

    pub(crate) fn messages_before(&self, ts: u64) -> impl Iterator<Item = &Record> {
        let earlier = MESSAGES.into_iter().flat_map(move |list| {
            self.lists[list]
                .iter()
                .take_while(move |stored| stored.record.ts < ts)
        });
        earlier.map(|stored| &stored.record)
    }

    /// The messages that have arrived after the last known entry.
    pub(crate) fn arrived_after(
        &self,
        is_known: impl Fn(&Record) -> bool,
    ) -> impl Iterator<Item = &Record> {
        let entries = self.lists.iter().flatten();
        let known = entries.filter(|stored| is_known(&stored.record));
        let last = known.map(|stored| stored.record.stamp).max();
        self.newest_messages()
            .filter(move |record| Some(record.stamp) > last)
    }

    /// The entries that are not announcements, from the newest to the oldest in history order.
    pub(crate) fn newest_messages(&self) -> impl Iterator<Item = &Record> {
        newest_first(MESSAGES.map(|list| self.lists[list].iter()))
    }

    /// The stamp of the previous message from the same origin, or 0.
    pub(crate) fn previous_stamp(&self, message: &Record) -> u64 {
        let earlier = MESSAGES.map(|list| {
            let list = &self.lists[list];
            list.range(..list.partition_point(|stored| stored.record.order() < message.order()))
        });
        newest_first(earlier)
            .find(|record| record.origin == message.origin)
            .map_or(0, |record| record.stamp)
    }
}

/// Merges the lists of small and large messages backwards.
fn newest_first<'a>(
    lists: [impl DoubleEndedIterator<Item = &'a Stored>; 2],
) -> impl Iterator<Item = &'a Record> {
    let mut lists = lists.map(|list| list.rev().peekable());
    core::iter::from_fn(move || {
        let [small, large] = lists.each_mut().map(|it| Some(it.peek()?.record.order()));
        let stored = lists[usize::from(large > small)].next()?;
        Some(&stored.record)
    })
}
