//! What the extensions add to the history of a channel.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

use super::{ANNOUNCEMENTS, History, MESSAGES, Stored};
use crate::channel::ext::losses::{Losses, Mark, Noticed};
use crate::history::IdRange;
use crate::types::{Entry, Frame, Name, Position, Record};

mod arrival;
pub(crate) mod envelopes;
pub(crate) mod repeats;
mod senders;

#[derive(Clone, Debug, Default)]
pub(crate) struct State {
    pub(crate) losses: Losses,
    senders: senders::Senders,
    repeats: Vec<repeats::Repeat>,
}

impl Hash for State {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.losses.hash(state);
    }
}

/// An entry's frame with its envelope, once a replay has needed it. The payload is a part of it.
pub(super) type Enveloped = Option<Box<Frame>>;

/// The circumstances of a new entry.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Arrival<'a> {
    /// The name of the rule that has admitted the sender.
    pub(crate) who: Option<&'a Name>,
    /// For the losses that the entry causes.
    pub(crate) noticed: Noticed,
}

/// Whether a message came over a bridge, so that its uid is the address of a server (B1.5).
pub(super) fn ext_is_bridged(uid: &str) -> bool {
    uid.starts_with("wss://")
}

impl Stored {
    pub(super) fn ext_hash<H: Hasher>(&self, state: &mut H) {
        self.record.sent.hash(state);
    }
}

impl History {
    #[inline]
    pub(super) fn ext_note_insertion(&mut self, inserted_at: u64, arrival: Arrival<'_>) {
        if self.ext.senders.record(inserted_at, arrival.who) {
            let count = self.count(MESSAGES) + self.count(ANNOUNCEMENTS);
            let entries = self.lists.iter().flatten();
            self.ext
                .senders
                .trim(count, entries.map(|stored| stored.inserted_at));
        }
    }

    #[inline]
    pub(super) fn ext_note_loss(&mut self, message: &Record, arrival: Arrival<'_>) {
        let mark = Mark::of_entry(message, arrival.noticed).stamped(message.stamp);
        self.ext.losses.record_eviction(mark); // V2.1
    }

    pub(crate) fn ext_note_wait(&mut self, has_waiting_members: bool) {
        self.ext.losses.set_waiting(has_waiting_members);
    }

    #[inline]
    pub(super) fn ext_is_hidden(&self, record: &Record) -> bool {
        self.is_repeat(record)
    }

    /// Removes the entries of a range, and returns them.
    pub(crate) fn delete(&mut self, range: IdRange) -> Vec<Record> {
        let mut removed = Vec::new();
        for list in 0..self.lists.len() {
            let matches = |it: &Stored| range.contains(it.record.id());
            if !self.lists[list].iter().any(matches) {
                continue;
            }
            self.changes += 1;
            for stored in core::mem::take(&mut self.lists[list]) {
                match matches(&stored) {
                    true => removed.push(self.remove(list, stored)),
                    false => self.lists[list].push_back(stored),
                }
            }
        }
        removed
    }

    /// Whether the window contains this message with another date.
    pub(crate) fn has_other_date(&self, entry: &Entry) -> bool {
        let is_next =
            |held: &&Stored| held.record.origin == entry.origin && held.record.seq >= entry.seq;
        let mut next = MESSAGES
            .into_iter()
            .filter_map(|list| self.lists[list].iter().find(is_next));
        self.get(entry.order()).is_none() && next.any(|held| held.record.seq == entry.seq)
    }

    /// The name of the rule that has admitted an entry's sender.
    pub(crate) fn who(&self, order: Position) -> Option<&Name> {
        self.ext.senders.get(self.find(order)?.inserted_at)
    }
}
