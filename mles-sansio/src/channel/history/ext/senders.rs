//! The rule that has admitted the sender of each entry.

use alloc::vec::Vec;

use crate::types::Name;

/// Each item applies to the entries from its time of insertion until the next item. A node without
/// rules has no items.
#[derive(Clone, Debug, Default)]
pub(super) struct Senders(Vec<(u64, Option<Name>)>);

impl Senders {
    /// Records the rule of a new entry. Returns whether that has added an item.
    #[inline]
    pub(super) fn record(&mut self, inserted_at: u64, who: Option<&Name>) -> bool {
        let differs = self.0.last().and_then(|(_, last)| last.as_ref()) != who;
        if differs {
            self.0.push((inserted_at, who.cloned()));
        }
        differs
    }

    pub(super) fn get(&self, inserted_at: u64) -> Option<&Name> {
        let later = self.0.partition_point(|(from, _)| *from <= inserted_at);
        self.0[..later].last()?.1.as_ref()
    }

    /// Drops the items of evicted entries, once they are the majority. `entries` has the times of
    /// insertion of the `count` remaining ones.
    pub(super) fn trim(&mut self, count: usize, entries: impl Iterator<Item = u64>) {
        if self.0.len() <= 2 * count {
            return;
        }
        let mut entries: Vec<u64> = entries.collect();
        entries.sort_unstable();
        let mut kept = Self::default();
        for inserted_at in entries {
            kept.record(inserted_at, self.get(inserted_at));
        }
        *self = kept;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rules_of_the_remaining_entries_survive_trimming() {
        let names = [Some(Name::from("alice")), None, Some(Name::from("bob"))];
        let who = |at: u64| names[at as usize % 3].as_ref();
        let mut senders = Senders::default();
        for at in 0..100 {
            senders.record(at, who(at));
            let remaining = || [0].into_iter().chain(at.saturating_sub(3)..=at);
            senders.trim(5, remaining());
            assert!(remaining().all(|at| senders.get(at) == who(at)));
            assert!(senders.0.len() <= 10);
        }
    }
}
