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
    /// The accounts whose next message does not fit into a small batch.
    need_room: BTreeSet<Account>,
}

impl Queue {
    pub(super) fn push(&mut self, account: Account, conn: ConnId) {
        let sessions = self.sessions.entry(account).or_default();
        if sessions.is_empty() {
            self.turns.push_back(account);
        }
        sessions.push_back(conn);
    }

    /// Like [`push`](Self::push), but a small batch is of no use to this session.
    pub(super) fn wait_for_room(&mut self, account: Account, conn: ConnId) {
        self.push(account, conn);
        self.need_room.insert(account);
    }

    /// The first session of the first account that has room, or can use a small batch.
    #[inline]
    pub(super) fn pop(&mut self, budget: &Budget) -> Option<ConnId> {
        let may_fetch = |account| {
            budget.has_room(account)
                || budget.allows_small_batch(account) && !self.need_room.contains(&account)
        };
        while !may_fetch(*self.turns.get(self.passed_over)?) {
            self.passed_over += 1;
        }
        let account = self.turns.remove(self.passed_over)?;
        self.need_room.remove(&account);
        let sessions = self.sessions.entry(account).or_default();
        let conn = sessions.pop_front();
        match sessions.is_empty() {
            true => _ = self.sessions.remove(&account),
            false => self.turns.push_back(account),
        }
        conn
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
