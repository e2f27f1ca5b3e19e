//! Digest and invariants of the links. `node/invariants.rs` has the list.

use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

use super::Links;
use super::link::Link;
use crate::types::Instant;

impl Links {
    /// Hashes the state that determines what the node does next, with deadlines relative to `now`.
    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        (
            self.upstream,
            &self.pending,
            &self.ext.prefixes,
            self.ext.backlog,
        )
            .hash(state);
        self.by_conn.len().hash(state);
        for (conn, link) in &self.by_conn {
            conn.hash(state);
            link.hash(now, state);
        }
        self.ext.has_failed_survey.hash(state);
        self.ext.former_peers.hash(now, state);
        self.stale_channels.len().hash(state);
        for (conn, channels) in &self.stale_channels {
            conn.hash(state);
            channels.keys().for_each(|group| group.hash(state));
        }
        for (at, recheck) in self.rechecks.iter() {
            (at.micros_since(now), recheck).hash(state);
        }
    }

    /// Panics if an invariant is violated. Returns the number of timers that have to be armed.
    #[cfg(debug_assertions)]
    pub(crate) fn check(&self, config: &crate::api::PeeringConfig) -> usize {
        assert!(self.effects.is_empty(), "invariant 13: peering");
        let mut timers = usize::from(self.recheck_armed.is_some());
        for (conn, link) in &self.by_conn {
            timers += 1 + usize::from(link.is_turning());
            let turning = link.is_turning() && self.upstream == Some(*conn);
            assert!(!turning, "invariant 6: upstream");
            link.check(config);
        }
        timers
    }
}

impl Link {
    fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        (self.node_id, self.dialed_peer, &self.path).hash(state);
        (self.max_payload, self.peer_clock, self.own_clock).hash(state);
        let ago = |at| now.micros_since(at);
        let left = |at: Instant| at.micros_since(now);
        (ago(self.opened_at).min(LINK_AGE_MAX), ago(self.last_heard)).hash(state);
        (left(self.keep_alive_at), self.turn_deadline.map(left)).hash(state);
        let suspected = self.suspected_at.map(|at| (ago(at), self.last_heard > at));
        (suspected, &self.awaited_payload, self.ext.deletions).hash(state);
        (&self.ext.names, self.ext.pause).hash(state);
        (&self.ext.outgoing_parts, &self.ext.incoming_parts).hash(state);
        self.ext.catch_ups.hash(now, state);
        self.ext
            .repair
            .iter()
            .for_each(|repair| repair.hash(now, state));
        for (group, sync) in &self.channels {
            group.hash(state);
            sync.hash(now, state);
        }
        // Only the order of the keys matters.
        let ready: Vec<_> = self.ready_channels.values().collect();
        (ready, &self.control_queue, self.scan, self.writing).hash(state);
    }

    /// Panics if an invariant is violated.
    #[cfg(debug_assertions)]
    fn check(&self, config: &crate::api::PeeringConfig) {
        let (mut kept, mut entries, mut queued) = (0, 0, 0);
        for (group, sync) in &self.channels {
            kept += sync.retained_cost();
            entries += sync.check(config.origins);
            if let Some(ticket) = &sync.queue_position {
                queued += 1;
                assert_eq!(self.ready_channels.get(ticket), Some(group), "invariant 8");
            }
        }
        assert_eq!(queued, self.ready_channels.len(), "invariant 8");
        assert_eq!(kept, self.retained_bytes, "invariant 7: retained bytes");
        let bounded = kept <= config.link_bytes || entries == 1;
        assert!(bounded, "invariant 7: {kept} bytes retained");
    }
}

/// The age of a link does not matter beyond this, in microseconds.
const LINK_AGE_MAX: u64 = 60_000_000;
