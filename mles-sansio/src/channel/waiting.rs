//! Members that wait for their replay, and the entries that are kept for them (spec: W1).

use alloc::boxed::Box;
use alloc::collections::BTreeMap;

use crate::types::{ConnId, Position, Record};

/// The members of a channel that wait for the upstream's history (W1.1).
///
/// Waits are short and channels live long, so this takes no memory on the heap between waits.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Waiting(pub(super) Option<Box<Waits>>);

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Waits {
    /// Each member with the length of `evicted` at the start of its wait. There is at least one.
    pub(super) members: BTreeMap<ConnId, usize>,
    /// Entries evicted since the first of these members began to wait (W1.3). The number is the
    /// length of this map before the insertion.
    pub(super) evicted: BTreeMap<Position, (usize, Option<Record>)>,
    cost: u64,
}

impl Waiting {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    pub(crate) fn first_member(&self) -> Option<ConnId> {
        self.0.as_ref()?.members.keys().next().copied()
    }

    /// The cost of the evicted entries, in bytes.
    pub(super) fn cost(&self) -> u64 {
        self.0.as_ref().map_or(0, |waits| waits.cost)
    }

    pub(crate) fn start(&mut self, conn: ConnId) {
        let waits = self.0.get_or_insert_default();
        waits.members.insert(conn, waits.evicted.len());
    }

    pub(crate) fn stop(&mut self, conn: ConnId) {
        self.0.take_if(|waits| {
            waits.members.remove(&conn);
            waits.members.is_empty()
        });
    }

    /// Keeps an evicted entry if a member waits (W1.3).
    pub(super) fn keep(&mut self, entry: &Record) {
        if let Some(waits) = &mut self.0 {
            waits.cost += entry.cost();
            let kept = (waits.evicted.len(), Some(entry.clone()));
            waits.evicted.insert(entry.order(), kept);
        }
    }

    /// The entries that were evicted while this member waited (W1.3).
    pub(super) fn evicted_during(&self, conn: ConnId) -> impl Iterator<Item = &Record> {
        let before = self.0.as_ref().and_then(|waits| waits.members.get(&conn));
        self.evicted_after(*before.unwrap_or(&usize::MAX))
    }

    pub(super) fn evicted_after(&self, count: usize) -> impl Iterator<Item = &Record> {
        let evicted = self.0.iter().flat_map(|waits| waits.evicted.values());
        evicted.filter_map(move |(before, entry)| entry.as_ref().filter(|_| *before >= count))
    }
}
