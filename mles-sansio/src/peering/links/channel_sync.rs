//! Synchronisation of one channel over one link (spec: C1, S1).

use alloc::collections::{BTreeMap, BTreeSet};
use core::hash::{Hash, Hasher};

use super::ext;
use crate::channel::{History, VersionVector};
use crate::types::{Instant, NodeId, Position, Record};

/// The state of a channel on a link.
#[derive(Clone, Debug)]
pub(crate) struct ChannelSync {
    pub(crate) state: SyncState,
    /// The highest sequence number per origin that the other end has: what it stated, updated by
    /// each message sent or received.
    pub(super) peer_versions: BTreeMap<NodeId, u64>,
    /// History before this position has been handled.
    scanned_to: Position,
    /// Positions before `scanned_to` at which entries were accepted later. At most `LATE_MAX`, so
    /// that little is scanned twice.
    late: BTreeSet<Position>,
    /// Messages to send that are not in the history any more, or never were (S1.6).
    pub(super) retained: BTreeMap<Position, Record>,
    /// Cost of `retained`, in bytes.
    pub(super) retained_cost: u64,
    /// The channel's key in the link's queue.
    pub(crate) queue_position: Option<u64>,

    pub(crate) ext: ext::ChannelState,
}

/// Progress of a join.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SyncState {
    /// Lower end: the join has not been sent.
    JoinPending,
    /// Lower end: the reply has not arrived. Messages on the channel are ignored (C1.5).
    AwaitJoinReply,
    /// Lower end: joined.
    Joined {
        /// Whether the upper end has sent everything that this node lacked.
        done: bool,
        /// Whether to leave the channel as soon as nothing is left to send.
        leaving: bool,
    },
    /// Lower end: the join was refused. It is due for a retry at `retry` (C1.8).
    Refused { retry: Instant },
    /// Upper end: joined.
    Serving {
        /// Joins without a reply.
        owed: u32,
        /// Whether `done` was sent since the last join.
        done: bool,
        /// When to send `done` even if this node's upstream has not sent it (S3.2).
        due: Instant,
    },
}

impl ChannelSync {
    pub(crate) fn new(state: SyncState) -> Self {
        Self {
            state,
            peer_versions: BTreeMap::new(),
            scanned_to: START_POSITION,
            late: BTreeSet::new(),
            retained: BTreeMap::new(),
            retained_cost: 0,

            queue_position: None,
            ext: Default::default(),
        }
    }

    /// Whether messages on the channel are accepted (C1.5).
    pub(crate) fn accepts_messages(&self) -> bool {
        match self.state {
            SyncState::Joined { .. } | SyncState::Serving { .. } => true,
            SyncState::JoinPending | SyncState::AwaitJoinReply | SyncState::Refused { .. } => false, // C1.5
        }
    }

    /// Whether arriving messages are those that this node missed: the upstream has not sent `done`.
    pub(crate) fn is_recovering(&self) -> bool {
        matches!(self.state, SyncState::Joined { done: false, .. })
    }

    /// Sets what the other end has, and starts over at the oldest entry.
    pub(crate) fn reset_peer_versions(&mut self, have: impl Iterator<Item = (NodeId, u64)>) {
        self.peer_versions = have.collect();
        self.scanned_to = START_POSITION;
        self.late.clear();
    }

    /// Records that the other end has a message, because it was sent or received.
    pub(crate) fn record_peer_version(&mut self, origin: NodeId, seq: u64) {
        let highest = self.peer_versions.entry(origin).or_insert(0);
        *highest = seq.max(*highest);
    }

    /// Removes origins that the channel has forgotten, once the map is twice the size of the version
    /// vector. At worst the other end gets duplicates and drops them.
    pub(crate) fn trim_peer_versions(
        &mut self,
        versions: &VersionVector,
        history: &History,
        own: NodeId,
    ) {
        if self.peer_versions.len() > 2 * (versions.len() + 1) {
            self.skip_known(history);
            self.peer_versions
                .retain(|origin, _| *origin == own || versions.highest(*origin).is_some());
        }
    }

    /// Advances to the first entry that the other end lacks.
    fn skip_known<'a>(&mut self, history: &'a History) -> Option<&'a Record> {
        for entry in history.iter_from(self.scanned_to) {
            if is_new(&self.peer_versions, entry) {
                return Some(entry);
            }
            self.scanned_to = position_after(entry);
        }
        None
    }

    /// Takes note of a newly accepted entry.
    pub(crate) fn add_accepted(&mut self, entry: &Record) {
        if entry.order() >= self.scanned_to {
            return;
        }
        self.late.insert(entry.order()); // S1.5
        if self.late.len() > LATE_MAX
            && let Some(first) = self.late.pop_first()
        {
            self.scanned_to = first; // S1.3
            self.late.clear();
        }
    }

    /// Whether an evicted entry still has to be sent. Nothing is retained for a refused channel, as
    /// it would use the limit of the others.
    pub(crate) fn needs(&self, entry: &Record) -> bool {
        !matches!(self.state, SyncState::Refused { .. })
            && (entry.order() >= self.scanned_to || self.late.contains(&entry.order()))
            && is_new(&self.peer_versions, entry) // S1.6
    }

    /// Retains an entry that is not in the history.
    pub(crate) fn retain(&mut self, entry: Record) {
        self.retained_cost += entry.cost();
        if let Some(same) = self.retained.insert(entry.order(), entry) {
            self.retained_cost -= same.cost();
        }
    }

    pub(super) fn release(&mut self, order: Position) {
        if let Some(entry) = self.retained.remove(&order) {
            self.retained_cost -= entry.cost();
        }
    }

    /// The next message to send, in history order.
    pub(crate) fn next_entry(&mut self, history: &History) -> Option<Record> {
        while let Some((order, entry)) = self.retained.first_key_value() {
            if is_new(&self.peer_versions, entry) {
                break;
            }
            self.release(*order); // It arrived from there meanwhile, or the other end stated that it has it.
        }
        let late = self.next_late_entry(history);
        let stored = late.or_else(|| self.skip_known(history));
        let firsts = stored.into_iter().chain(self.retained.values().next());
        firsts.min_by_key(|entry| entry.order()).cloned()
    }

    /// The first entry that was accepted late, is still in the history, and is new to the other
    /// end.
    fn next_late_entry<'a>(&mut self, history: &'a History) -> Option<&'a Record> {
        while let Some(order) = self.late.first() {
            if let Some(entry) = history.get(*order)
                && is_new(&self.peer_versions, entry)
            {
                return Some(entry);
            }
            self.late.pop_first();
        }
        None
    }

    /// Advances past a message that was sent, or that is too large to be sent.
    pub(crate) fn mark_handled(&mut self, entry: &Record, sent: bool) {
        self.release(entry.order());
        self.late.remove(&entry.order());
        self.scanned_to = self.scanned_to.max(position_after(entry));
        if sent {
            self.record_peer_version(entry.origin, entry.seq); // S1.5
        }
    }

    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        match self.state {
            SyncState::JoinPending => 0.hash(state),
            SyncState::AwaitJoinReply => 1.hash(state),
            SyncState::Joined { done, leaving } => (2, done, leaving).hash(state),
            SyncState::Refused { retry } => (3, retry.micros_since(now)).hash(state),
            SyncState::Serving { owed, done, due } => {
                (4, owed, done, due.micros_since(now)).hash(state);
            }
        }
        (&self.peer_versions, self.scanned_to).hash(state);
        (&self.late, &self.retained, &self.ext).hash(state);
    }

    /// Panics if an invariant is violated. `origins` is the limit on those of a channel. Returns
    /// the number of retained entries.
    #[cfg(debug_assertions)]
    pub(super) fn check(&self, origins: usize) -> usize {
        let known = self.peer_versions.len();
        assert!(known <= 2 * (origins + 1) + 1, "invariant 9: {known}");
        self.retained.len()
    }

    /// Cost of the retained entries, in bytes.
    pub(crate) fn retained_cost(&self) -> u64 {
        self.retained_cost
    }
}

fn is_new(peer_versions: &BTreeMap<NodeId, u64>, entry: &Record) -> bool {
    peer_versions
        .get(&entry.origin)
        .is_none_or(|seq| entry.seq > *seq)
}

/// The position directly after an entry.
fn position_after(entry: &Record) -> Position {
    let (ts, origin, seq) = entry.order();
    (ts, origin, seq + 1)
}

/// Limit on positions in `late`. With more, scanning restarts at the first of them.
const LATE_MAX: usize = 64;

const START_POSITION: Position = (0, NodeId(0), 0);
