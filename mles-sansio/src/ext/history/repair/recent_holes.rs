//! Lets each hole from repair start only one comparison a day (spec: V9.11).
//!
//! An archive can doubt an id even after a peer has filled a hole there. Two peers could then fill
//! and restore that hole in turn, and each comparison would start the next one.

use alloc::collections::BTreeSet;
use core::time::Duration;

use crate::types::{EntryId, Instant, Name};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// Further holes wait for the daily comparison.
const HOLES_MAX: usize = 4096;

/// The ends of the holes that have started a comparison. The node resets this list when its archive
/// has lost messages or is usable again.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecentHoles {
    ends: BTreeSet<(Name, EntryId)>,
    forget_at: Instant,
}

impl RecentHoles {
    /// Remembers the holes with these ends, and returns whether one of them may start a comparison.
    pub(crate) fn admit(
        &mut self,
        now: Instant,
        channel: &Name,
        ends: impl Iterator<Item = EntryId>,
    ) -> bool {
        if now >= self.forget_at {
            self.ends.clear();
            self.forget_at = now + DAY;
        }
        let known = self.ends.len();
        for end in ends {
            if self.ends.len() < HOLES_MAX {
                self.ends.insert((channel.clone(), end));
            }
        }
        self.ends.len() > known
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hole_is_admitted_once_a_day_in_each_channel_up_to_the_limit() {
        let mut holes = RecentHoles::default();
        let mut admit = |hour: u64, channel: &str, numbers: core::ops::Range<u64>| {
            let now = Instant::default() + Duration::from_secs(hour * 60 * 60);
            let ends = numbers.map(|number| EntryId { server: 1, number });
            holes.admit(now, &channel.into(), ends)
        };
        assert!(!admit(0, "a", 0..0));
        assert!(admit(0, "a", 1..3));
        assert!(!admit(1, "a", 2..3));
        assert!(admit(1, "a", 2..4));
        assert!(admit(1, "b", 2..3));
        assert!(admit(1, "c", 0..HOLES_MAX as u64));
        assert!(!admit(23, "a", 2..3));
        assert!(!admit(23, "d", 2..3));
        assert!(admit(24, "a", 2..3));
    }
}
