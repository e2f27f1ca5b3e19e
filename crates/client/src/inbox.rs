//! The events that wait for the user, and the position after those that the user has taken.

use std::collections::VecDeque;
use std::ops::Range;

use mles_common::client::age::{AgeTracker, MessageAge};
use mles_sansio::client::Advance;

use crate::{Envelope, Event, IdRange, Name, Position};

/// What the thread of a client passes to the inbox.
pub(crate) enum Report {
    Item(Item),
    /// Applies when the user has taken all earlier items.
    Advanced(Advance),
}

impl Report {
    pub(crate) fn event(event: Event, envelope: Option<Envelope>) -> Self {
        Self::Item(Item::Event(event, envelope))
    }
}

/// What the user can take.
pub(crate) enum Item {
    /// An event, with the envelope of a received message if the server has entries.
    Event(Event, Option<Envelope>),
    Deleted(IdRange),
    NotStored(Range<u64>),
}

struct Queued {
    item: Item,
    age: MessageAge,
    /// Covers the item, and whatever the client has skipped before the next item.
    advance: Option<Advance>,
}

#[derive(Default)]
pub(crate) struct Inbox {
    queue: VecDeque<Queued>,
    /// Sees every event, including those that are dropped later.
    ages: AgeTracker,
    channel: Name,
    position: Option<Position>,
}

impl Inbox {
    /// `position` is where the client starts.
    pub(crate) fn new(channel: Name, position: Option<Position>) -> Self {
        let ages = position.as_ref().map(|_| AgeTracker::resumed());
        Self {
            queue: VecDeque::new(),
            ages: ages.unwrap_or_default(),
            channel,
            position,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.queue.len()
    }

    pub(crate) fn position(&self) -> Option<Position> {
        self.position.clone()
    }

    pub(crate) fn events(&self) -> impl Iterator<Item = &Event> {
        self.queue.iter().filter_map(|queued| match &queued.item {
            Item::Event(event, _) => Some(event),
            Item::Deleted(_) | Item::NotStored(_) => None,
        })
    }

    pub(crate) fn push(&mut self, report: Report) {
        let item = match report {
            Report::Item(item) => item,
            Report::Advanced(advance) => return self.append_advance(Some(advance)),
        };
        // A program that only sends takes no items, and a full inbox would stall it.
        if let Item::NotStored(later) = &item
            && let Some(Item::NotStored(earlier)) = self.queue.back_mut().map(|last| &mut last.item)
        {
            earlier.end = later.end;
            return;
        }
        let age = match &item {
            Item::Event(event, envelope) => self.ages.observe(event, envelope.as_ref()),
            Item::Deleted(_) | Item::NotStored(_) => MessageAge::Live,
        };
        let advance = None;
        self.queue.push_back(Queued { item, age, advance });
    }

    pub(crate) fn take(&mut self) -> Option<(Item, MessageAge)> {
        let Queued { item, age, advance } = self.queue.pop_front()?;
        self.apply(advance);
        Some((item, age))
    }

    /// Removes each [`Event::Connected`].
    pub(crate) fn remove_connected(&mut self) {
        for queued in std::mem::take(&mut self.queue) {
            if matches!(queued.item, Item::Event(Event::Connected, _)) {
                self.append_advance(queued.advance);
            } else {
                self.queue.push_back(queued);
            }
        }
    }

    /// Replaces the oldest items with a gap. The position passes them when the user takes that gap.
    pub(crate) fn drop_oldest(&mut self, count: usize) {
        let mut advance = None;
        for dropped in self.queue.drain(..count) {
            merge(&mut advance, dropped.advance);
        }
        let item = Item::Event(Event::Resumed { gap_possible: true }, None);
        let age = MessageAge::Live;
        self.queue.push_front(Queued { item, age, advance });
    }

    fn append_advance(&mut self, advance: Option<Advance>) {
        match self.queue.back_mut() {
            Some(last) => merge(&mut last.advance, advance),
            None => self.apply(advance),
        }
    }

    fn apply(&mut self, advance: Option<Advance>) {
        if let Some(advance) = advance {
            let first = || Position::new(self.channel.clone());
            self.position.get_or_insert_with(first).advance(&advance);
        }
    }
}

fn merge(earlier: &mut Option<Advance>, later: Option<Advance>) {
    match (earlier.as_mut(), later) {
        (Some(earlier), Some(later)) => earlier.merge(&later),
        (None, later) => *earlier = later,
        (Some(_), None) => {}
    }
}
