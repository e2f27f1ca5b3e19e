//! Detects loops between bridges by messages that keep arriving (B1.9).

use alloc::collections::BTreeMap;
use core::time::Duration;

use crate::types::Instant;

/// Counts equal messages in the current time window.
#[derive(Clone, Debug, Default)]
pub(super) struct LoopGuard {
    window_start: Instant,
    counts: BTreeMap<u64, u32>,
}

impl LoopGuard {
    /// Counts a message. Returns whether it arrived too often.
    pub(super) fn is_loop(&mut self, now: Instant, digest: u64) -> bool {
        if self.window_start + WINDOW <= now {
            self.window_start = now;
            self.counts.clear();
        }
        if self.counts.len() >= MOST && !self.counts.contains_key(&digest) {
            // When the table is full, rare messages are dropped first.
            self.counts.retain(|_, count| {
                *count -= 1;
                *count > 0
            });
            return false;
        }
        let count = self.counts.entry(digest).or_default();
        *count += 1;
        *count > REPEATS_MAX // B1.9
    }
}

/// The time window, and the limit on different messages counted in it.
const WINDOW: Duration = Duration::from_secs(10);
const MOST: usize = 1024;

/// More equal messages than this within the window are a loop.
const REPEATS_MAX: u32 = 100;
