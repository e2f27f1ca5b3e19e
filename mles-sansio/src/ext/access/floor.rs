//! Which older messages a rule hides (spec: V4.5, V11.3).

use super::Rule;
use crate::alert::relation::person;
use crate::ext::clock::LATEST;
use crate::history::Archived;
use crate::types::{EntryId, Record};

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

    #[inline]
    pub(crate) fn hides_any(self) -> bool {
        self != Self::default()
    }

    /// An edit is as visible as its original. Any other message has none.
    pub(crate) fn sight(self, original: Option<Original>) -> Sight {
        match original.filter(|_| self.hides_any()) {
            None => Sight::Visible,
            Some(Original::At { position, date }) if self.admits_at(position, date) => {
                Sight::Visible
            }
            Some(Original::NotAfter(position)) if position >= self.position => Sight::Unknown,
            Some(Original::At { .. } | Original::NotAfter(_)) => Sight::Hidden,
        }
    }

    pub(crate) fn shows(self, message: &Archived) -> bool {
        self.admits(&message.record) && self.sight(message.original) == Sight::Visible
    }

    /// The floor that hides what either one hides.
    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            position: self.position.max(other.position),
            date: self.date.max(other.date),
        }
    }
}

/// The place of the message that an edit changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Original {
    At {
        position: u64,
        date: u64,
    },
    /// The message is not at hand, and has at most this position.
    NotAfter(u64),
}

impl Original {
    /// `next` is the first known entry from the id `target` on. Returns `None` if the original is by
    /// somebody else, because the edit is then an ordinary message.
    pub(crate) fn of(editor: &str, target: EntryId, next: Option<&Record>) -> Option<Self> {
        match next.filter(|next| next.id().server == target.server) {
            Some(original) if original.id() == target => (person(&original.uid) == person(editor))
                .then(|| Self::At {
                    position: original.ts,
                    date: original.date(),
                }),
            next => Some(Self::NotAfter(next.map_or(u64::MAX, |next| next.ts))),
        }
    }
}

/// Whether a reader gets an edit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sight {
    Visible,
    Hidden,
    /// The original may be hidden, so the reader gets a gap notice instead.
    Unknown,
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
