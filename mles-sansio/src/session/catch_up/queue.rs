//! The sessions that wait for a request to the archive. Their accounts take turns.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};

use super::budget::{Account, Budget};
use crate::api::ConnId;

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Queue {
    /// Some of these sessions may have ended.
    sessions: BTreeMap<Account, VecDeque<ConnId>>,
    /// Each account that has a waiting session.
    turns: VecDeque<Account>,
    /// This many accounts at the front have found no room since memory was last freed.
    passed_over: usize,
    /// The sessions whose next message does not fit into a small batch.
    need_room: BTreeSet<ConnId>,
}

impl Queue {
    pub(super) fn push(&mut self, account: Account, conn: ConnId) {
        let sessions = self.sessions.entry(account).or_default();
        if sessions.is_empty() {
            self.turns.push_back(account);
        }
        sessions.push_back(conn);
        // Unlike the other sessions of its account, this one may be able to use a small batch.
        if !self.need_room.is_empty() {
            self.retry();
        }
    }

    /// Like [`push`](Self::push), but a small batch is of no use to this session.
    pub(super) fn wait_for_room(&mut self, account: Account, conn: ConnId) {
        self.push(account, conn);
        self.need_room.insert(conn);
    }

    /// The first session that has room or can use a small batch, of the first account that has one.
    #[inline]
    pub(super) fn pop(&mut self, budget: &Budget) -> Option<ConnId> {
        let index = loop {
            match self.next_of(*self.turns.get(self.passed_over)?, budget) {
                Some(index) => break index,
                None => self.passed_over += 1,
            }
        };
        let account = self.turns.remove(self.passed_over)?;
        let sessions = self.sessions.entry(account).or_default();
        let conn = sessions.remove(index)?;
        self.need_room.remove(&conn);
        match sessions.is_empty() {
            true => _ = self.sessions.remove(&account),
            false => self.turns.push_back(account),
        }
        Some(conn)
    }

    /// The index of the account's first session that may fetch.
    fn next_of(&self, account: Account, budget: &Budget) -> Option<usize> {
        if budget.has_room(account) {
            return Some(0);
        }
        let sessions = self.sessions.get(&account);
        let sessions = sessions.filter(|_| budget.allows_small_batch(account))?;
        sessions.iter().position(|it| !self.need_room.contains(it))
    }

    /// The budget has more room.
    pub(super) fn retry(&mut self) {
        self.passed_over = 0;
    }

    /// An account has freed memory. The other accounts may use that memory first.
    pub(super) fn end_turn(&mut self, account: Account) {
        self.retry();
        if self.sessions.contains_key(&account)
            && let Some(index) = self.turns.iter().rposition(|other| *other == account)
        {
            self.turns.remove(index);
            self.turns.push_back(account);
        }
    }

    pub(super) fn into_sessions(self) -> impl Iterator<Item = ConnId> {
        self.sessions.into_values().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::GroupId;

    #[test]
    fn a_session_that_waits_for_room_does_not_delay_others_of_its_channel() {
        let [stalled, quiet] = [1, 2].map(|id| Account(GroupId(id)));
        let (mut queue, mut budget) = (Queue::default(), Budget::default());
        budget.charge(stalled, budget.limit);
        queue.wait_for_room(quiet, ConnId(1));
        assert_eq!(queue.pop(&budget), None);

        queue.push(quiet, ConnId(2));
        assert_eq!(queue.pop(&budget), Some(ConnId(2)));
        assert_eq!(queue.pop(&budget), None);

        budget.release(stalled, budget.limit);
        queue.retry();
        assert_eq!(queue.pop(&budget), Some(ConnId(1)));
    }

    #[test]
    fn channels_take_turns() {
        let [busy, quiet] = [1, 2].map(|id| Account(GroupId(id)));
        let mut queue = Queue::default();
        for (account, conn) in [(busy, 1), (busy, 2), (quiet, 3)] {
            queue.push(account, ConnId(conn));
        }
        let order = core::iter::from_fn(|| queue.pop(&Budget::default()));
        assert!(order.eq([1, 3, 2].map(ConnId)));
    }
}
