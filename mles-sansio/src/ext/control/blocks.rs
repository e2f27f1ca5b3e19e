//! The clients that the operator has blocked for some time (spec: A9).

use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use super::{BLOCKS_MAX, Filter};
use crate::types::{Instant, Source};

/// Each filter with the end of its block. Blocks that have ended are removed at the next change.
#[derive(Clone, Debug, Default)]
pub(crate) struct Blocks(Vec<(Filter, Instant)>);

impl Blocks {
    /// Adds a block, or replaces the block with the same filter. Returns false if there is no room.
    pub(crate) fn add(&mut self, now: Instant, filter: &Filter, duration: Duration) -> bool {
        self.0.retain(|(it, end)| now < *end && it != filter);
        let has_room = self.0.len() < BLOCKS_MAX; // A9.1
        if has_room {
            self.0.push((filter.clone(), now + duration));
        }
        has_room
    }

    /// Ends the blocks that have all conditions of `filter`, and returns their number.
    pub(crate) fn lift(&mut self, now: Instant, filter: &Filter) -> u64 {
        fn has<T: PartialEq>(own: &Option<T>, wanted: &Option<T>) -> bool {
            wanted.is_none() || own == wanted
        }
        self.0.retain(|(_, end)| now < *end);
        let lifted = self.0.extract_if(.., |(it, _)| {
            has(&it.who, &filter.who)
                && has(&it.uid, &filter.uid)
                && has(&it.channel, &filter.channel)
                && has(&it.sources, &filter.sources)
        });
        lifted.count() as u64
    }

    /// The current blocks, each with its remaining time.
    pub(crate) fn iter(&self, now: Instant) -> impl Iterator<Item = (&Filter, Duration)> {
        let current = self.0.iter().filter(move |(_, end)| now < *end); // A9.1
        current.map(move |(filter, end)| (filter, end.since(now)))
    }

    /// How long a client is still blocked.
    #[inline]
    pub(crate) fn remaining(
        &self,
        now: Instant,
        who: Option<&str>,
        (uid, channel): (&str, &str),
        source: Source,
    ) -> Option<Duration> {
        let blocks = self.iter(now);
        let matching = blocks.filter(|(filter, _)| filter.matches(who, uid, channel, source));
        matching.map(|(_, remaining)| remaining).max()
    }

    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        self.iter(now).for_each(|block| block.hash(state));
    }
}
