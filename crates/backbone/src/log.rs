//! The adapter's copy of the deletion log (spec: V3.6, V3.7).
//!
//! No range contains another one. The range that starts last before an id is therefore the only one
//! that needs to be examined.

use std::collections::{BTreeMap, BTreeSet};

use mles_sansio::history::{Deletion, IdRange};
use mles_sansio::{EntryId, Name};

/// Limit on the [`cost`] of all records in a deletion log, in bytes (V3.7).
pub const LOG_BYTES: u64 = 4 << 20;

/// The cost of a record, in bytes (V3.7).
#[must_use]
pub fn cost(deletion: &Deletion) -> u64 {
    (80 + deletion.channel.len() + 16 * deletion.sent.len()) as u64
}

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Log {
    channels: BTreeMap<Name, BTreeMap<IdRange, Deletion>>,
    by_age: BTreeSet<(u64, Name, IdRange)>,
    cost: u64,
}

impl Log {
    /// The deleted range that contains an id.
    pub(crate) fn find(&self, channel: &str, id: EntryId) -> Option<IdRange> {
        let last = IdRange::new(id.server, id.number, u64::MAX);
        let (range, _) = self.channels.get(channel)?.range(..=last).next_back()?;
        range.contains(id).then_some(*range)
    }

    /// Adds a record, unless another one contains its range. Returns whether the record was new.
    pub(crate) fn add(&mut self, deletion: &Deletion) -> bool {
        let (channel, range) = (&deletion.channel, deletion.range);
        let (server, number) = (range.server, range.low);
        let known = self.find(channel, EntryId { server, number });
        if known.is_some_and(|known| known.high >= range.high) {
            return false;
        }
        let records = self.channels.entry(channel.clone()).or_default();
        let later = records.range(IdRange::new(server, range.low, 0)..);
        let later = later.map(|(it, _)| *it);
        let inside = later.take_while(|it| it.server == server && it.high <= range.high);
        let inside: Vec<IdRange> = inside.collect();
        records.insert(range, deletion.clone());
        self.by_age.insert((deletion.ts, channel.clone(), range));
        self.cost += cost(deletion);
        for range in inside {
            self.remove(channel, range);
        }
        while self.cost > LOG_BYTES
            && let Some((_, channel, range)) = self.by_age.pop_first()
        {
            self.remove(&channel, range);
        }
        true
    }

    fn remove(&mut self, channel: &Name, range: IdRange) {
        let Some(records) = self.channels.get_mut(channel) else {
            return;
        };
        if let Some(deletion) = records.remove(&range) {
            self.cost -= cost(&deletion);
            self.by_age.remove(&(deletion.ts, deletion.channel, range));
        }
        if records.is_empty() {
            self.channels.remove(channel);
        }
    }

    /// The deleted ranges of a channel, in ascending order.
    pub(crate) fn ranges(&self, channel: &str) -> Vec<IdRange> {
        let records = self.channels.get(channel).into_iter();
        records.flat_map(BTreeMap::keys).copied().collect()
    }

    pub(crate) fn records(&self) -> impl Iterator<Item = &Deletion> {
        self.channels.values().flat_map(BTreeMap::values)
    }

    pub(crate) fn digest(&self) -> u64 {
        self.records().fold(0, |digest, it| digest ^ it.digest())
    }
}
