//! The sessions that wait for a request to the archive. Their accounts take turns.

use alloc::collections::{BTreeMap, VecDeque};

use super::budget::{Account, Budget};
use crate::types::ConnId;

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Queue {
    /// Some of these sessions may have ended.
    sessions: BTreeMap<Account, VecDeque<ConnId>>,
    /// Each account that has a waiting session.
    turns: VecDeque<Account>,
    /// The sessions whose next batch has found no room. They precede the others when it fits.
    need_room: VecDeque<Need>,
    /// This many of them have found no room since memory was last freed.
    passed_over: usize,
}

#[derive(Clone, Copy, Debug, Hash)]
struct Need {
    account: Account,
    conn: ConnId,
    bytes: u64,
}

impl Queue {
    pub(super) fn push(&mut self, account: Account, conn: ConnId) {
        let sessions = self.sessions.entry(account).or_default();
        if sessions.is_empty() {
            self.turns.push_back(account);
        }
        sessions.push_back(conn);
    }

    pub(super) fn wait_for_room(&mut self, account: Account, conn: ConnId, bytes: u64) {
        self.need_room.push_back(Need {
            account,
            conn,
            bytes,
        });
    }

    /// The session gets back the room that it has just freed.
    pub(super) fn continue_turn(&mut self, account: Account, conn: ConnId, bytes: u64) {
        self.need_room.push_front(Need {
            account,
            conn,
            bytes,
        });
        self.retry();
    }

    /// The next session, and the room that it has waited for.
    #[inline]
    pub(super) fn pop(&mut self, budget: &Budget) -> Option<(ConnId, Option<u64>)> {
        while let Some(&need) = self.need_room.get(self.passed_over) {
            if budget.admits(need.account, need.bytes) {
                self.need_room.remove(self.passed_over);
                return Some((need.conn, Some(need.bytes)));
            }
            self.passed_over += 1;
        }
        let account = self.turns.pop_front()?;
        let sessions = self.sessions.entry(account).or_default();
        let conn = sessions.pop_front()?;
        if sessions.is_empty() {
            self.sessions.remove(&account);
        } else {
            self.turns.push_back(account);
        }
        Some((conn, None))
    }

    /// The budget has more room.
    pub(super) fn retry(&mut self) {
        self.passed_over = 0;
    }

    /// Room may stay scarce for long, so a session that has ended must not keep waiting for it.
    pub(super) fn forget(&mut self, conn: ConnId) {
        self.need_room.retain(|need| need.conn != conn);
        self.retry();
    }

    pub(super) fn into_sessions(self) -> impl Iterator<Item = ConnId> {
        let need_room = self.need_room.into_iter().map(|need| need.conn);
        self.sessions.into_values().flatten().chain(need_room)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::GroupId;

    #[test]
    fn a_session_that_waits_for_room_does_not_delay_others_of_its_channel() {
        let [stalled, quiet] = [1, 2].map(|id| Account(GroupId(id)));
        let (mut queue, mut budget) = (Queue::default(), Budget::default());
        budget.charge(stalled, budget.limit);
        queue.wait_for_room(quiet, ConnId(1), 1 << 20);
        assert_eq!(queue.pop(&budget), None);

        queue.push(quiet, ConnId(2));
        assert_eq!(queue.pop(&budget), Some((ConnId(2), None)));
        assert_eq!(queue.pop(&budget), None);

        budget.release(stalled, budget.limit);
        queue.retry();
        assert_eq!(queue.pop(&budget), Some((ConnId(1), Some(1 << 20))));
    }

    #[test]
    fn channels_take_turns() {
        let [busy, quiet] = [1, 2].map(|id| Account(GroupId(id)));
        let mut queue = Queue::default();
        for (account, conn) in [(busy, 1), (busy, 2), (quiet, 3)] {
            queue.push(account, ConnId(conn));
        }
        let order = core::iter::from_fn(|| queue.pop(&Budget::default()));
        assert!(order.map(|(conn, _)| conn).eq([1, 3, 2].map(ConnId)));
    }
}
