//! Group commit: publishers that wait for the file at the same time share a transaction.
//!
//! A publisher that has its answer often sends its next message at once. After a transaction, the
//! writer therefore waits briefly for as many publishers as were waiting at its end. A single
//! publisher never waits, and neither does anyone on a quiet server.

use std::time::{Duration, Instant};

/// The longest wait for further publishers, from the end of the previous transaction.
const WAIT_MAX: Duration = Duration::from_millis(2);

#[derive(Debug, Default)]
pub(super) struct Group {
    /// Publishers that wait for the next transaction.
    waiting: usize,
    /// Publishers that wait for the current transaction.
    committing: usize,
    /// The number of publishers to wait for, and the end of that wait.
    expected: Option<(usize, Instant)>,
}

impl Group {
    /// Counts new publishers. Returns whether that changes when the next transaction is due.
    pub(super) fn join(&mut self, publishers: usize) -> bool {
        let is_first = self.waiting == 0;
        self.waiting += publishers;
        publishers > 0 && (is_first || self.is_complete())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting == 0
    }

    /// The remaining time to wait for further publishers, if there is any.
    pub(super) fn delay(&self, now: Instant) -> Option<Duration> {
        let is_gathering = !self.is_empty() && !self.is_complete();
        let (_, until) = self.expected.filter(|_| is_gathering)?;
        (now < until).then(|| until - now)
    }

    pub(super) fn begin_transaction(&mut self) {
        self.committing = std::mem::take(&mut self.waiting);
    }

    /// Call it before the publishers get their answers, so that none is counted twice.
    pub(super) fn end_transaction(&mut self, now: Instant) {
        let publishers = std::mem::take(&mut self.committing) + self.waiting;
        self.expected = Some((publishers, now + WAIT_MAX));
    }

    fn is_complete(&self) -> bool {
        self.expected.is_none_or(|(count, _)| self.waiting >= count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A transaction for `committed` publishers, during which `late` others have arrived.
    fn after_transaction(committed: usize, late: usize, now: Instant) -> Group {
        let mut group = Group::default();
        group.join(committed);
        group.begin_transaction();
        group.join(late);
        group.end_transaction(now);
        group
    }

    #[test]
    fn a_single_publisher_never_waits() {
        let now = Instant::now();
        let mut group = after_transaction(1, 0, now);
        assert!(group.join(1));
        assert_eq!(group.delay(now), None);
    }

    #[test]
    fn the_wait_ends_when_all_publishers_are_back() {
        let now = Instant::now();
        let mut group = after_transaction(2, 1, now);
        assert_eq!(group.delay(now), Some(WAIT_MAX));
        assert!(!group.join(1));
        assert_eq!(group.delay(now + WAIT_MAX / 2), Some(WAIT_MAX / 2));
        assert!(group.join(1));
        assert_eq!(group.delay(now), None);
    }

    #[test]
    fn publishers_that_have_left_delay_only_one_transaction() {
        let now = Instant::now();
        let mut group = after_transaction(32, 0, now);
        assert_eq!(group.delay(now), None);
        assert!(group.join(1));
        assert_eq!(group.delay(now), Some(WAIT_MAX));
        let later = now + WAIT_MAX;
        assert_eq!(group.delay(later), None);
        group.begin_transaction();
        group.end_transaction(later);
        group.join(1);
        assert_eq!(group.delay(later), None);
    }
}
