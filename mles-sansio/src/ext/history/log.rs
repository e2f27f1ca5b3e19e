//! The log of all deletions that a node knows (spec: V3.1, V3.6, V3.7).
//!
//! No range contains another. The log therefore does not depend on the order in which records
//! arrive, and the range that starts last before an id is the only one that can contain it.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::{Deletion, IdRange};
use crate::types::{ConnId, EntryId, Frame, Name};

/// Limit on the cost of the log, in bytes (V3.7).
const LOG_BYTES: u64 = 4 << 20;

/// The cost of a record without its channel name and its lists, in bytes.
const RECORD_COST: u64 = 80;

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct DeletionLog {
    /// The records by their number of arrival, each with the link that it came from.
    records: BTreeMap<u64, (Deletion, Option<ConnId>)>,
    next_number: u64,
    channels: BTreeMap<Name, ChannelLog>,
    /// The time and the number of each record.
    by_age: BTreeSet<(u64, u64)>,
    digest: u64,
    cost: u64,
}

#[derive(Clone, Debug, Default, Hash)]
struct ChannelLog {
    /// The number of each range's record.
    ranges: BTreeMap<IdRange, u64>,
    digest: u64,
}

impl DeletionLog {
    /// The record that contains an id.
    #[inline]
    pub(crate) fn find(&self, channel: &str, id: EntryId) -> Option<&Deletion> {
        let ranges = &self.channels.get(channel)?.ranges;
        let last = IdRange::new(id.server, id.number, u64::MAX);
        let (range, number) = ranges.range(..=last).next_back()?;
        range.contains(id).then(|| &self.records[number].0)
    }

    /// Whether one record contains all of this deletion's range.
    pub(crate) fn contains(&self, deletion: &Deletion) -> bool {
        let IdRange { server, low, high } = deletion.range;
        let first = self.find(
            &deletion.channel,
            EntryId {
                server,
                number: low,
            },
        );
        first.is_some_and(|known| known.range.high >= high)
    }

    /// Adds a record that the log does not [contain](Self::contains). `from` is its link.
    pub(crate) fn add(&mut self, mut deletion: Deletion, from: Option<ConnId>) {
        let range = deletion.range;
        let ranges = self.channels.get(&deletion.channel).map(|it| &it.ranges);
        let later = ranges.into_iter().flat_map(|it| {
            let first = IdRange::new(range.server, range.low, 0);
            it.range(first..)
        });
        let inside = later.take_while(|(it, _)| it.server == range.server && it.high <= range.high);
        for number in inside.map(|(_, number)| *number).collect::<Vec<_>>() {
            let replaced = self.remove(number).map(|it| it.hashes);
            deletion.hashes.extend(replaced.into_iter().flatten());
        }
        let (number, digest) = (self.next_number, deletion.digest());
        self.next_number += 1;
        let channel = self.channels.entry(deletion.channel.clone()).or_default();
        channel.ranges.insert(range, number);
        channel.digest ^= digest;
        self.digest ^= digest;
        self.cost += cost(&deletion);
        self.by_age.insert((deletion.ts, number));
        self.records.insert(number, (deletion, from));
        while self.cost > LOG_BYTES
            && let Some(&(_, oldest)) = self.by_age.first()
        {
            self.remove(oldest);
        }
    }

    fn remove(&mut self, number: u64) -> Option<Deletion> {
        let (deletion, _) = self.records.remove(&number)?;
        let digest = deletion.digest();
        self.by_age.remove(&(deletion.ts, number));
        self.digest ^= digest;
        self.cost -= cost(&deletion);
        let channel = self.channels.get_mut(&deletion.channel)?;
        channel.ranges.remove(&deletion.range);
        channel.digest ^= digest;
        if channel.ranges.is_empty() {
            self.channels.remove(&deletion.channel);
        }
        Some(deletion)
    }

    /// The records of a channel.
    pub(crate) fn of(&self, channel: &str) -> impl Iterator<Item = &Deletion> {
        let channel = self.channels.get(channel).into_iter();
        let numbers = channel.flat_map(|it| it.ranges.values());
        numbers.map(|number| &self.records[number].0)
    }

    /// Whether a deleted message of the channel had this payload (V3.5).
    pub(crate) fn has_payload(&self, channel: &str, frame: &Frame) -> bool {
        let mut hashes = self.of(channel).flat_map(|it| &it.hashes).peekable();
        let hash = hashes.peek().map(|_| Deletion::hash_of(frame));
        hashes.any(|it| Some(*it) == hash)
    }

    /// The records from a number of arrival on, each with that number and its link.
    pub(crate) fn since(
        &self,
        first: u64,
    ) -> impl Iterator<Item = (u64, &Deletion, Option<ConnId>)> {
        let records = self.records.range(first..);
        records.map(|(number, (deletion, from))| (*number, deletion, *from))
    }

    /// The number that the next record will get.
    pub(crate) fn next_number(&self) -> u64 {
        self.next_number
    }

    /// The digest of all records; 0 if there are none.
    pub(crate) fn digest(&self) -> u64 {
        self.digest
    }

    /// The digest of a channel's records; 0 if there are none.
    pub(crate) fn digest_of(&self, channel: &str) -> u64 {
        self.channels.get(channel).map_or(0, |it| it.digest)
    }
}

fn cost(deletion: &Deletion) -> u64 {
    let lists = 16 * deletion.sent.len() + 8 * deletion.hashes.len();
    RECORD_COST + (deletion.channel.len() + lists) as u64
}
