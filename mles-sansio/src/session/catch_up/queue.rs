//! The sessions that wait for a request to the archive. Their accounts take turns.

use alloc::collections::{BTreeMap, VecDeque};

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
}

impl Queue {
    pub(super) fn push(&mut self, account: Account, conn: ConnId) {
        let sessions = self.sessions.entry(account).or_default();
        if sessions.is_empty() {
            self.turns.push_back(account);
        }
        sessions.push_back(conn);
    }

    /// The first session of the first account that has room.
    #[inline]
    pub(super) fn pop(&mut self, budget: &Budget) -> Option<ConnId> {
        while !budget.has_room(*self.turns.get(self.passed_over)?) {
            if budget.is_exhausted() {
                return None;
            }
            self.passed_over += 1;
        }
        let account = self.turns.remove(self.passed_over)?;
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
