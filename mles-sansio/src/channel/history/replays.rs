//! Unfinished replays, and the evicted entries that they pin (spec: L3.9).

use alloc::vec::Vec;
use core::ops::Bound;

use super::{History, ReplayContent};
use crate::Arc;
use crate::types::{ConnId, Frame, Instant};

/// Overhead of an unfinished replay per frame, in bytes: its list of frames (L3.9).
const REPLAY_COST: u64 = 48;

#[derive(Clone, Debug)]
pub(super) struct Replay {
    pub(super) conn: ConnId,
    deadline: Instant,
    /// Cost of its list, in bytes.
    pub(super) cost: u64,
    /// Evicted entries that this is the first replay to contain. The list is never longer than the
    /// replay itself, which bounds the work at its end.
    pub(super) pinned: Vec<Pinned>,
}

#[derive(Clone, Debug)]
pub(super) struct Pinned {
    /// The value of `changes` at the eviction. Later replays do not contain the entry.
    pub(super) removed_at: u64,
    pub(super) cost: u64,
}

impl History {
    /// Starts a replay to `conn`. Returns its id for `end_replay` and its frames; `None` if there
    /// are none.
    pub(crate) fn start_replay(
        &mut self,
        conn: ConnId,
        deadline: Instant,
        content: ReplayContent,
    ) -> Option<(u64, Arc<[Frame]>)> {
        if content.frames.is_empty() {
            return None;
        }
        self.changes += 1;
        let cost = content.frames.len() as u64 * REPLAY_COST + content.own_cost;
        self.pinned_cost += cost + content.evicted_cost;
        let mut pinned = Vec::new();
        if content.evicted_cost > 0 {
            // No other replay contains these entries.
            self.pinning.insert(self.changes);
            let (removed_at, cost) = (self.changes, content.evicted_cost);
            pinned.push(Pinned { removed_at, cost });
        }
        let replay = Replay {
            conn,
            deadline,
            cost,
            pinned,
        };
        self.replays.insert(self.changes, replay);
        Some((self.changes, content.frames.into()))
    }

    /// Ends a replay and unpins what no other replay contains.
    pub(crate) fn end_replay(&mut self, started_at: u64) {
        let Some(replay) = self.replays.remove(&started_at) else {
            return;
        };
        self.pinning.remove(&started_at);
        self.pinned_cost -= replay.cost;
        for pinned in replay.pinned {
            self.pinned_cost -= pinned.cost;
            self.pin(started_at, pinned);
        }
    }

    /// The connection of the first replay that pins evicted entries.
    pub(crate) fn pinned_by(&self) -> Option<ConnId> {
        self.first_pinning().map(|replay| replay.conn)
    }

    /// The deadline of that replay.
    pub(crate) fn pinned_until(&self) -> Option<Instant> {
        self.first_pinning().map(|replay| replay.deadline)
    }

    fn first_pinning(&self) -> Option<&Replay> {
        self.replays.get(self.pinning.first()?)
    }

    /// Pins an evicted entry to the first replay that contains it: the first one after `since`.
    pub(super) fn pin(&mut self, since: u64, pinned: Pinned) {
        // Most entries are newer than all unfinished replays.
        if self
            .replays
            .last_key_value()
            .is_none_or(|(started_at, _)| *started_at <= since)
        {
            return;
        }
        let holders = (Bound::Excluded(since), Bound::Included(pinned.removed_at));
        if let Some((&started_at, replay)) = self.replays.range_mut(holders).next() {
            self.pinned_cost += pinned.cost;
            self.pinning.insert(started_at);
            replay.pinned.push(pinned);
        }
    }
}
