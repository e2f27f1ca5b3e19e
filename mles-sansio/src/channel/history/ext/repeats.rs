//! Messages that two servers have accepted, so that they have two ids (spec: V7.6).
//!
//! The history keeps both copies, because peers and deletions refer to both ids. Readers get only
//! the copy that has arrived first, for as long as the history contains that copy.

use crate::channel::history::{History, MESSAGES};
use crate::types::{EntryId, Record};

/// The number of recent messages among which a copy is searched. Clients use the same (E4.1).
const SEARCHED: usize = 1000;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Repeat {
    first: EntryId,
    later: EntryId,
}

impl History {
    /// Looks for a copy of a message that is about to be stored.
    pub(crate) fn find_repeat(&self, record: &Record) -> Option<Repeat> {
        let sent = Some(record.sent?);
        let lists = MESSAGES.into_iter().map(|list| &self.lists[list]);
        let mut recent = lists.flat_map(|list| list.iter().rev().take(SEARCHED));
        let other = recent.find(|it| {
            it.record.sent == sent
                && it.record.origin != record.origin
                && (&it.record.uid, &it.record.frame) == (&record.uid, &record.frame)
                && !self.is_repeat(&it.record)
        })?;
        let (first, later) = match other.record.stamp <= record.stamp {
            true => (other.record.id(), record.id()),
            false => (record.id(), other.record.id()),
        };
        Some(Repeat { first, later })
    }

    /// Call it after the message was stored. The first decision stands, because a store can supply
    /// a hidden copy again with an earlier stamp.
    pub(crate) fn hide(&mut self, repeat: Repeat) {
        let shows = |id| {
            let mut messages = self.messages();
            messages.any(|record| record.id() == id && !self.is_repeat(record))
        };
        if shows(repeat.first) && shows(repeat.later) {
            self.ext.repeats.push(repeat);
        }
    }

    /// The messages of which readers get another copy.
    pub(super) fn repeats(&self) -> impl Iterator<Item = EntryId> {
        self.ext.repeats.iter().map(|it| it.later)
    }

    pub(crate) fn is_repeat(&self, record: &Record) -> bool {
        self.repeats().any(|id| id == record.id())
    }

    /// Whether a message is a repeat, if the history also contains its other copy.
    pub(crate) fn is_later_copy(&self, record: &Record) -> Option<bool> {
        let mut firsts = self.ext.repeats.iter().map(|repeat| repeat.first);
        let is_repeat = self.is_repeat(record);
        (is_repeat || firsts.any(|id| id == record.id())).then_some(is_repeat)
    }

    pub(crate) fn ext_note_removal(&mut self, removed: &Record) {
        self.ext
            .repeats
            .retain(|it| ![it.first, it.later].contains(&removed.id()));
    }
}
