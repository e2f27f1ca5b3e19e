//! Divides the memory for catch-ups among channels.
//!
//! A channel may fetch more only while it uses clearly less than what is still free. Its slow
//! readers therefore leave room for another channel. If the readers of several channels exhaust the
//! budget together, each other channel still gets one small batch at a time.

use alloc::collections::BTreeMap;

use crate::api::GroupId;
use crate::session::Session;

/// Limit on the cost of a small batch. A session whose socket is full takes more memory than this.
pub(super) const SMALL_BATCH: u64 = 16 << 10;

/// The sessions of a channel share an account, and so do the feeds of the same channels.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Account(pub(super) GroupId);

impl Account {
    pub(super) fn of(session: &Session) -> Self {
        Self(session.group)
    }
}

#[derive(Clone, Debug, Hash)]
pub(super) struct Budget {
    pub(super) limit: u64,
    total: u64,
    used: BTreeMap<Account, u64>,
    /// An account whose small batch became large, because messages of a window were added to it.
    /// Until that batch is sent, no account gets a small batch.
    overdrawn: Option<Account>,
}

impl Default for Budget {
    fn default() -> Self {
        Self {
            limit: 56 << 20,
            total: 0,
            used: BTreeMap::new(),
            overdrawn: None,
        }
    }
}

impl Budget {
    /// What an unanswered request counts: its answer may be as large as a message.
    pub(super) fn fetch_cost(&self) -> u64 {
        self.limit / 4
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.total >= self.limit
    }

    pub(super) fn has_room(&self, account: Account) -> bool {
        let margin = self
            .used
            .get(&account)
            .map_or(0, |used| used + self.fetch_cost());
        self.total + margin < self.limit
    }

    pub(super) fn allows_small_batch(&self, account: Account) -> bool {
        self.overdrawn.is_none() && !self.used.contains_key(&account)
    }

    /// Notes whether a small batch became large. `bytes` is what its frames were charged. They may
    /// take twice its cost, because they include envelopes.
    pub(super) fn check_small_batch(&mut self, account: Account, bytes: u64) {
        if bytes > 2 * SMALL_BATCH {
            self.overdrawn = Some(account);
        }
    }

    pub(super) fn charge(&mut self, account: Account, bytes: u64) {
        self.total += bytes;
        *self.used.entry(account).or_default() += bytes;
    }

    pub(super) fn release(&mut self, account: Account, bytes: u64) {
        self.total -= bytes;
        let used = self.used.entry(account).or_default();
        *used -= bytes;
        if *used == 0 {
            self.used.remove(&account);
            self.overdrawn.take_if(|it| *it == account);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_batch_that_became_large_stops_others_until_it_is_sent() {
        let [feed, quiet] = [1, 2].map(|id| Account(GroupId(id)));
        let mut budget = Budget::default();
        budget.charge(feed, SMALL_BATCH);
        budget.check_small_batch(feed, SMALL_BATCH);
        assert!(!budget.allows_small_batch(feed));
        assert!(budget.allows_small_batch(quiet));

        budget.charge(feed, 1 << 20);
        budget.check_small_batch(feed, 1 << 20);
        assert!(!budget.allows_small_batch(quiet));

        budget.release(feed, SMALL_BATCH + (1 << 20));
        assert!(budget.allows_small_batch(feed));
        assert!(budget.allows_small_batch(quiet));
    }
}
