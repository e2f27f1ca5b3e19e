//! Divides the memory for catch-ups.
//!
//! A batch must leave room in proportion to its size. Slow readers of large messages therefore
//! leave room for smaller ones, and those of one channel leave room for another channel. A small
//! batch needs no room at all.

use alloc::collections::BTreeMap;

use crate::session::Session;
use crate::types::GroupId;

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
    /// The number of batches of each account.
    by_account: BTreeMap<Account, usize>,
    /// The number of batches of each size.
    by_size: BTreeMap<u64, usize>,
}

impl Default for Budget {
    fn default() -> Self {
        Self {
            limit: crate::history::CATCH_UP_BYTES,
            total: 0,
            by_account: BTreeMap::new(),
            by_size: BTreeMap::new(),
        }
    }
}

impl Budget {
    /// Whether a message of the largest size may not fit any more.
    pub(super) fn is_nearly_full(&self) -> bool {
        self.total > self.limit - self.limit / 4
    }

    /// The largest batch that leaves a quarter of its size free. A further batch of an account also
    /// leaves its own size for another account.
    pub(super) fn room(&self, account: Account) -> u64 {
        let quarters = if self.by_account.contains_key(&account) {
            9
        } else {
            5
        };
        SMALL_BATCH.max(self.limit.saturating_sub(self.total) / quarters * 4)
    }

    /// One batch may exceed the limit, so that many smaller ones cannot keep it out forever.
    pub(super) fn admits(&self, account: Account, bytes: u64) -> bool {
        let is_by_far_the_largest = || self.by_size.range(bytes / 2..).next().is_none();
        bytes <= self.room(account) || self.total <= self.limit && is_by_far_the_largest()
    }

    pub(super) fn charge(&mut self, account: Account, bytes: u64) {
        if bytes > SMALL_BATCH {
            self.total += bytes;
            *self.by_account.entry(account).or_default() += 1;
            *self.by_size.entry(bytes).or_default() += 1;
        }
    }

    pub(super) fn release(&mut self, account: Account, bytes: u64) {
        if bytes > SMALL_BATCH {
            self.total -= bytes;
            count_down(&mut self.by_account, account);
            count_down(&mut self.by_size, bytes);
        }
    }
}

fn count_down<K: Ord>(counts: &mut BTreeMap<K, usize>, key: K) {
    let count = counts.get_mut(&key).expect("the batch was charged");
    *count -= 1;
    if *count == 0 {
        counts.remove(&key);
    }
}
