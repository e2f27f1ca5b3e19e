//! Which older messages a rule hides (spec: V4.5).

use super::Rule;
use crate::api::Record;
use crate::context::clock::LATEST;

/// The oldest messages that a reader gets. Of two floors, the lower one applies as a whole.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Floor {
    /// It is never below `date`, because no position is below its date.
    pub(crate) position: u64,
    /// Unless it is 0, it also hides the dates from a broken clock.
    pub(crate) date: u64,
}

impl Floor {
    #[inline]
    pub(crate) fn admits(self, record: &Record) -> bool {
        self.admits_at(record.ts, record.date())
    }

    #[inline]
    pub(crate) fn admits_at(self, position: u64, date: u64) -> bool {
        // No counter reaches a position from a broken clock, so only the date can place such a message.
        let place = if position < LATEST { position } else { date };
        place >= self.position && (self.date == 0 || (self.date..LATEST).contains(&date))
    }

    /// The floor that hides what either one hides.
    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            position: self.position.max(other.position),
            date: self.date.max(other.date),
        }
    }
}

/// What a store knows of the time when its dates still served as positions, up to Mles 0.6.0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Upgrade {
    /// The counter at the end of that time. A [`Rule::from`] up to it names a position.
    pub counter: u64,
    /// A clock that was ahead may have given the positions from the first to the second. A rule
    /// that starts after the first hides them all, and all dates from 2100 on.
    pub doubted: Option<(u64, u64)>,
}

impl Upgrade {
    pub(super) fn floor_of(self, rule: &Rule) -> Floor {
        let from = rule.from.unwrap_or(0);
        let after = rule.after.map_or(0, |after| after.saturating_add(1));
        let doubted = self.doubted.filter(|(since, _)| from.max(after) > *since);
        Floor {
            position: from.max(after).max(doubted.map_or(0, |(_, until)| until)),
            date: if from > self.counter {
                from
            } else {
                doubted.is_some().into()
            },
        }
    }
}
