//! What a feed lacks (spec: Z3.1, Z3.2).

use alloc::vec::Vec;

use super::Cursor;
use crate::types::{EntryId, Record};

/// Where the replay of a feed starts. The same rule selects its messages and its gap notices.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Start {
    /// The lowest stamp that the feed lacks.
    pub(crate) from: u64,
    /// Whether `from` is a position instead, because the cursor is a time or comes from another server.
    pub(crate) is_date: bool,
    /// The messages at `from` that the feed has. Messages from before there were stamps can share a stamp.
    pub(crate) known: Vec<Cursor>,
    /// The feed wants no message with an earlier date (V8.2).
    pub(crate) earliest_date: u64,
}

impl Start {
    pub(crate) fn after_stamp(stamp: u64) -> Self {
        Self {
            from: stamp + 1,
            ..Self::default()
        }
    }

    pub(crate) fn at_date_of(cursor: Cursor) -> Self {
        Self {
            from: cursor.ts(),
            is_date: true,
            known: Vec::from_iter((!cursor.is_time()).then_some(cursor)),
            earliest_date: 0,
        }
    }

    /// The stamp of the feed's cursor.
    pub(crate) fn passed(&self) -> u64 {
        self.from.saturating_sub(u64::from(self.known.is_empty()))
    }

    /// The feed wants no message before this date.
    pub(crate) fn floor(&self) -> u64 {
        if self.is_date { self.from } else { 0 }
    }

    /// Whether the feed lacks a message, which may be present or lost. Its id is not always known.
    pub(crate) fn lacks(&self, channel: &str, id: Option<EntryId>, ts: u64, stamp: u64) -> bool {
        let place = if self.is_date { ts } else { stamp };
        let is_it = |known: &Cursor| id.is_none_or(|id| known.is_of(channel, id, place));
        place > self.from || place == self.from && !self.known.iter().any(is_it) // Z3.1
    }

    /// The same for each message of a replay in turn. If two messages have one cursor, the feed gets the second.
    pub(crate) fn takes(&mut self, channel: &str, record: &Record) -> bool {
        let place = if self.is_date {
            record.ts
        } else {
            record.stamp
        };
        let is_it = |known: &Cursor| known.is_of(channel, record.id(), place);
        let known = self.known.iter().position(is_it);
        known.map(|index| self.known.swap_remove(index)).is_none()
            && place >= self.from
            && record.date() >= self.earliest_date
    }
}
