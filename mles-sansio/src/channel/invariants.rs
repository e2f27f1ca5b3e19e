//! The invariants of the channels, and a hash of their state.

use core::hash::{Hash, Hasher};

use super::channels::Channels;
use crate::types::Instant;

impl Channels {
    /// Recomputes members and cost, and panics if an index is wrong.
    #[cfg(debug_assertions)]
    pub(crate) fn check(&self) -> (u64, u64) {
        let (mut members, mut cost, mut versions_cost) = (0, 0, 0);
        for (id, channel) in &self.by_id {
            let waits = !channel.waiting.is_empty();
            assert_eq!(waits, self.awaiting_history.contains(id), "invariant 10");
            let alive = !channel.is_idle() || !channel.history.is_empty();
            assert!(alive, "invariant 3: an unused channel without history");
            assert!(channel.history.is_sorted(), "invariant 12");
            members += channel.members.len() as u64;
            cost += channel.cost();
            versions_cost += channel.versions.cost();
        }
        assert_eq!(versions_cost, self.versions_cost, "invariant 5: origins");
        (members, cost)
    }

    /// Hashes the state, with deadlines relative to `now`. Leaves out indexes and costs, which
    /// follow from the rest. Ids are included, as the runtime knows them as groups.
    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        self.by_id.len().hash(state);
        for (id, channel) in &self.by_id {
            let wanted_for = channel.wanted_until.map(|until| until.micros_since(now));
            (id, &channel.name, &channel.members, wanted_for).hash(state);
            (channel.seq, channel.last_ts, channel.own_ts).hash(state);
            (&channel.history, &channel.versions).hash(state);
            (&channel.links, channel.ext.bridges).hash(state);
            (&channel.waiting, &channel.left_out).hash(state);
            (
                channel.seq_at_creation,
                channel.ext.holds,
                &channel.ext.observers,
            )
                .hash(state);
            channel.ext.archive.hash(now, state);
        }
        (self.next_id, self.seq_floor, self.ts_floor).hash(state);
    }
}
