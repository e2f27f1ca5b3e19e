//! Logs how many archived messages the deletions of peers have removed.

use std::collections::HashSet;

use mles_sansio::Name;
use mles_sansio::history::IdRange;

#[derive(Debug, Default)]
pub(crate) struct PeerDeletions {
    /// The channel, the server and the last number of each range. A range shrinks from its start.
    ranges: HashSet<(Name, u64, u64)>,
    uncommitted: u64,
    committed: u64,
}

impl PeerDeletions {
    pub(crate) fn add(&mut self, channel: &Name, range: IdRange) {
        self.ranges
            .insert((channel.clone(), range.server, range.high));
    }

    /// Ignores the ranges of this server's own deletions.
    pub(super) fn count(&mut self, channel: &str, range: IdRange, messages: u64) {
        if self
            .ranges
            .contains(&(channel.into(), range.server, range.high))
        {
            self.uncommitted += messages;
        }
    }

    pub(super) fn roll_back(&mut self) {
        self.uncommitted = 0;
    }

    pub(super) fn commit(&mut self) {
        self.committed += std::mem::take(&mut self.uncommitted);
    }

    /// Call it when all rows are removed.
    pub(super) fn finish(&mut self) {
        let count = std::mem::take(self).committed;
        if count > 0 {
            tracing::info!("a peer's deletions have removed {count} of the archived messages");
        }
    }
}
