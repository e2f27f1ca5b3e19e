//! The order in which the messages of all channels have arrived, for feeds (spec: Z2.3, Z3.2).

use super::{History, MESSAGES, Stored};
use crate::api::Record;
use crate::channel::{Mark, Noticed};

/// The place of a message in the order of arrival. Times cannot give that order, because channels
/// share times, and a peer may deliver a message late.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Place {
    /// From a store, with its time and the logical time of its insertion.
    Restored(u64, u64),
    /// Accepted by this run, at this logical time.
    Accepted(u64),
}

impl Stored {
    fn place(&self) -> Place {
        match self.is_restored {
            true => Place::Restored(self.record.ts, self.inserted_at),
            false => Place::Accepted(self.inserted_at),
        }
    }
}

impl History {
    /// Records the loss of a message that the history has never had.
    pub(crate) fn record_loss(&mut self, mark: Mark) {
        self.losses.record_new(mark);
        if mark.noticed != Noticed::Earlier {
            self.changes += 1;
            self.lost_at = self.changes;
        }
    }

    /// No lost message has a later place.
    pub(crate) fn latest_loss(&self) -> Place {
        Place::Accepted(self.lost_at)
    }

    /// The messages that have arrived after the last known entry.
    pub(crate) fn arrived_after(
        &self,
        is_known: impl Fn(&Record) -> bool,
    ) -> impl Iterator<Item = &Record> {
        let entries = self.lists.iter().flatten();
        let known = entries.filter(|stored| is_known(&stored.record));
        let last = known.map(Stored::place).max();
        self.newest_messages()
            .filter_map(move |(place, record)| (Some(place) > last).then_some(record))
    }

    /// The entries that are not announcements, from the newest to the oldest in history order.
    pub(crate) fn newest_messages(&self) -> impl Iterator<Item = (Place, &Record)> {
        let mut lists = MESSAGES.map(|list| self.lists[list].iter().rev().peekable());
        core::iter::from_fn(move || {
            let [small, large] = lists.each_mut().map(|it| Some(it.peek()?.record.order()));
            let stored = lists[usize::from(large > small)].next()?;
            Some((stored.place(), &stored.record))
        })
    }
}
