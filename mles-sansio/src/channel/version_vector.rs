//! Version vectors: the highest sequence number accepted per origin (spec: S1, S2).

use alloc::collections::BTreeMap;

use crate::types::NodeId;

/// Cost of a remembered origin in the budget, in bytes (M3.5).
const ORIGIN_COST: u64 = 64;

/// The highest accepted sequence number of each other node. The node's own is in the channel.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct VersionVector {
    pub(super) latest: BTreeMap<NodeId, Latest>,
    /// Messages of forgotten origins count as accepted up to this time stamp (S2.2).
    pub(super) floor: u64,
}

#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Latest {
    /// The lowest number that was recorded.
    pub(super) first: u64,
    pub(super) seq: u64,
    pub(super) ts: u64,
}

impl VersionVector {
    /// Whether a message was accepted before, or counts as accepted.
    pub(crate) fn contains(&self, origin: NodeId, seq: u64, ts: u64) -> bool {
        if self.ext_contains_as_alias(origin, seq) {
            return true;
        }
        match self.latest.get(&origin) {
            Some(newest) => seq <= newest.seq, // S1.1
            None => ts <= self.floor,
        }
    }

    /// Records an accepted message. With more than `most` origins, it forgets the one that was idle
    /// longest. Returns the latest time stamp of the origin.
    pub(crate) fn record(&mut self, origin: NodeId, seq: u64, ts: u64, most: usize) -> u64 {
        let newest = self.latest.entry(origin).or_insert(Latest {
            first: seq,
            seq,
            ts,
        });
        newest.first = newest.first.min(seq);
        newest.seq = newest.seq.max(seq);
        newest.ts = newest.ts.max(ts);
        let latest = newest.ts;
        if self.latest.len() > most {
            let quiet = self.latest.iter().map(|(id, newest)| (newest.ts, *id));
            if let Some((ts, id)) = quiet.min() {
                self.latest.remove(&id);
                self.floor = self.floor.max(ts); // S2.2
            }
        }
        latest
    }

    /// The highest accepted sequence number of an origin, if it is remembered.
    pub(crate) fn highest(&self, origin: NodeId) -> Option<u64> {
        self.latest.get(&origin).map(|newest| newest.seq)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, u64)> {
        self.latest
            .iter()
            .map(|(origin, newest)| (*origin, newest.seq))
    }

    /// Number of remembered origins.
    pub(crate) fn len(&self) -> usize {
        self.latest.len()
    }

    /// The cost in the budget, in bytes.
    pub(crate) fn cost(&self) -> u64 {
        self.latest.len() as u64 * ORIGIN_COST
    }
}
