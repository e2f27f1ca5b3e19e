//! The updates that wait for the user, and the position after those that the user has taken.

use std::collections::VecDeque;

use mles_sansio::client::Advance;

use crate::{Event, Name, Position, Update};

/// What the thread of a client passes to the inbox.
pub(crate) enum Report {
    Update(Update),
    /// Applies when the user has taken all earlier updates.
    Advanced(Advance),
}

struct Queued {
    update: Update,
    /// Covers the update, and whatever the client has skipped before the next update.
    advance: Option<Advance>,
}

#[derive(Default)]
pub(crate) struct Inbox {
    queue: VecDeque<Queued>,
    channel: Name,
    position: Option<Position>,
}

impl Inbox {
    /// `position` is where the client starts.
    pub(crate) fn new(channel: Name, position: Option<Position>) -> Self {
        Self {
            queue: VecDeque::new(),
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
        self.queue
            .iter()
            .filter_map(|queued| queued.update.status())
    }

    pub(crate) fn push(&mut self, report: Report) {
        let update = match report {
            Report::Update(update) => update,
            Report::Advanced(advance) => return self.append_advance(Some(advance)),
        };
        // A program that only sends takes no updates, and a full inbox would stall it.
        if let Update::NotStored(later) = &update
            && let Some(Update::NotStored(earlier)) =
                self.queue.back_mut().map(|last| &mut last.update)
        {
            earlier.end = later.end;
            return;
        }
        self.queue.push_back(Queued {
            update,
            advance: None,
        });
    }

    pub(crate) fn take(&mut self) -> Option<Update> {
        let Queued { update, advance } = self.queue.pop_front()?;
        self.apply(advance);
        Some(update)
    }

    /// Removes each [`Event::Connected`].
    pub(crate) fn remove_connected(&mut self) {
        for queued in std::mem::take(&mut self.queue) {
            if queued.update == Update::Status(Event::Connected) {
                self.append_advance(queued.advance);
            } else {
                self.queue.push_back(queued);
            }
        }
    }

    /// Replaces the oldest updates with a gap. The position passes them when the user takes that gap.
    pub(crate) fn drop_oldest(&mut self, count: usize) {
        let mut advance = None;
        for dropped in self.queue.drain(..count) {
            merge(&mut advance, dropped.advance);
        }
        let update = Update::Status(Event::Resumed { gap_possible: true });
        self.queue.push_front(Queued { update, advance });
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
