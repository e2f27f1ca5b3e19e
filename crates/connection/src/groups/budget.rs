//! The shared budget of all outboxes (L3.10): limits for each session alone would add up to more memory than a small
//! host has.

use std::collections::BinaryHeap;

use mles_sansio::ConnId;

use super::{Groups, Outbox};

/// What was dropped to stay within the budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Eviction {
    /// The backlog of this member. The core must be told.
    Overrun(ConnId),
    /// This connection, in the middle of a frame. Close its transport.
    Dropped(ConnId),
}

/// An owner of memory: the log at an index, or the queue of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum MemoryOwner {
    Log(usize),
    Direct(ConnId),
}

impl Groups {
    /// Sets the budget of a server with a memory limit.
    pub(crate) fn limit_memory(&mut self, bytes: usize) {
        (self.budget, self.is_strict) = (bytes as u64, true);
        self.pool.limit = self.pool.limit.min(bytes / 16);
    }

    /// Drops the largest logs and queues until the budget is met. Call it after a delivery.
    ///
    /// It checks only after an eighth of the budget was added, so the budget may be exceeded by that much. In a log,
    /// the slowest members are dropped first.
    pub fn enforce_budget(&mut self) -> Vec<Eviction> {
        let mut evictions = Vec::new();
        if self.appended < self.budget / 8 {
            return evictions;
        }
        self.appended = 0;
        self.free_unneeded_memory();

        let logs = self.groups.iter().map(|(group_index, group)| {
            let bytes = group.log.memory_bytes() as u64;
            (bytes, MemoryOwner::Log(group_index))
        });
        let is_strict = self.is_strict;
        let cost = |outbox: &Outbox| match is_strict {
            true => outbox.direct.memory_bytes() + outbox.direct.pinned_bytes(),
            false => outbox.direct.memory_bytes(),
        };
        let outboxes = self.outboxes.iter().flatten();
        let own = outboxes.map(|it| (cost(it), MemoryOwner::Direct(it.conn)));
        let mut owners: BinaryHeap<_> = logs.chain(own).filter(|(bytes, _)| *bytes > 0).collect();
        let mut total: u64 = owners.iter().map(|(bytes, _)| bytes).sum();
        while total > self.budget
            && let Some((bytes, owner)) = owners.pop()
        {
            total -= bytes;
            match owner {
                MemoryOwner::Log(group_index) => {
                    let behind = self.furthest_behind(group_index);
                    if behind.is_empty() {
                        continue; // It will be empty soon.
                    }
                    for conn in behind {
                        self.overrun(conn);
                        evictions.push(Eviction::Overrun(conn));
                        // The rest of a frame in progress moves to the connection's queue.
                        let own = self.outbox(conn).map_or(0, |outbox| cost(outbox));
                        total += own;
                        owners.push((own, MemoryOwner::Direct(conn)));
                    }
                    self.trim_log(group_index);
                    let group = self.groups.get(group_index);
                    let left = group.map_or(0, |group| group.log.memory_bytes() as u64);
                    total += left;
                    owners.push((left, MemoryOwner::Log(group_index)));
                }
                MemoryOwner::Direct(conn) => {
                    self.remove(conn);
                    evictions.push(Eviction::Dropped(conn));
                }
            }
        }
        evictions
    }

    /// Reduces each log to the frames that a member still has to get, so that nobody is dropped
    /// because of memory that the server can free by itself.
    fn free_unneeded_memory(&mut self) {
        let logs_in_use = self
            .groups
            .iter()
            .filter(|(_, group)| !group.log.is_empty());
        for group_index in Vec::from_iter(logs_in_use.map(|(group_index, _)| group_index)) {
            self.trim_log(group_index);
            self.groups[group_index].log.shrink_to_fit();
        }
    }

    /// The slowest members of a group.
    fn furthest_behind(&self, group_index: usize) -> Vec<ConnId> {
        let Some(group) = self.groups.get(group_index) else {
            return Vec::new();
        };
        let cursor = |conn: &ConnId| Some(self.member(*conn)?.1.cursor);
        let floor = group.members.iter().filter_map(cursor).min();
        let floor = floor.filter(|floor| *floor < group.log.end());
        let is_last = |conn: &ConnId| floor.is_some() && cursor(conn) == floor;
        group.members.iter().copied().filter(is_last).collect()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use mles_sansio::{Frame, Frames, GroupId};

    use super::*;

    const KIB: usize = 1024;

    fn table(budget: usize, members: &[(u64, u64)]) -> Groups {
        let mut groups = Groups::new(1024 * KIB, budget as u64);
        for &(conn, group) in members {
            groups.open(ConnId(conn));
            groups.join(ConnId(conn), GroupId(group));
        }
        groups
    }

    fn broadcast(groups: &mut Groups, group: u64, length: usize) {
        let frames = Frames::One(Frame::binary(vec![7; length]));
        let _ = groups.broadcast(GroupId(group), None, &frames);
        groups.delivered(GroupId(group));
    }

    fn drain(groups: &mut Groups, conn: u64) -> usize {
        let mut taken = 0;
        loop {
            let length = groups.next(ConnId(conn)).len();
            if length == 0 {
                groups.flushed(ConnId(conn));
                return taken;
            }
            taken += length;
            groups.advance(ConnId(conn), length);
        }
    }

    /// L3.10
    #[test]
    fn evicts_the_slowest_readers_of_the_largest_log() {
        let mut groups = table(512 * KIB, &[(0, 1), (1, 1), (2, 1), (3, 2)]);
        for round in 0..5 {
            broadcast(&mut groups, 1, 100 * KIB);
            assert!(!groups.blocked(ConnId(0)));
            if round < 2 {
                drain(&mut groups, 1);
            }
            drain(&mut groups, 2);
            groups.delivered(GroupId(1));
        }
        broadcast(&mut groups, 2, 60 * KIB);
        assert_eq!(groups.enforce_budget(), [Eviction::Overrun(ConnId(0))]);
        // Members 1 and 3 still get everything.
        assert_eq!(drain(&mut groups, 1), 3 * (100 * KIB + 10));
        assert_eq!(drain(&mut groups, 3), 60 * KIB + 4);
        assert_eq!(groups.next(ConnId(0)), [0; 0]);
        assert_eq!(groups.log_bytes(), 0);
    }

    /// L3.10
    #[test]
    fn reused_buffers_leave_room_for_two_of_the_largest_messages() {
        let mut groups = table(512 * KIB, &[(0, 1), (1, 2)]);
        // This burst leaves large buffers in the pool, which then take the headers of both messages.
        for _ in 0..4 {
            broadcast(&mut groups, 2, 60 * KIB);
        }
        drain(&mut groups, 1);

        broadcast(&mut groups, 1, 255 * KIB);
        broadcast(&mut groups, 1, 255 * KIB);

        assert_eq!(groups.enforce_budget(), []);
        assert_eq!(drain(&mut groups, 0), 2 * (255 * KIB + 10));
    }

    /// L3.10
    #[test]
    fn messages_that_a_slow_member_has_read_do_not_count() {
        let mut groups = table(512 * KIB, &[(0, 1), (1, 2)]);
        broadcast(&mut groups, 1, 300 * KIB);
        broadcast(&mut groups, 1, 100 * KIB);
        // The member reads the header and the payload of the first message.
        for _ in 0..2 {
            let length = groups.next(ConnId(0)).len();
            groups.advance(ConnId(0), length);
        }

        broadcast(&mut groups, 2, 300 * KIB);

        assert_eq!(groups.enforce_budget(), []);
        assert_eq!(drain(&mut groups, 0), 100 * KIB + 10);
    }

    /// L3.10
    #[test]
    fn drops_connections_with_unfinished_frames() {
        let mut groups = table(512 * KIB, &[(0, 1), (1, 2)]);
        broadcast(&mut groups, 1, 600 * KIB);
        assert!(!groups.next(ConnId(0)).is_empty());
        groups.advance(ConnId(0), 5);
        assert_eq!(
            groups.enforce_budget(),
            [Eviction::Overrun(ConnId(0)), Eviction::Dropped(ConnId(0))]
        );
        assert!(groups.next(ConnId(0)).is_empty());
        assert_eq!(groups.log_bytes(), 0);
    }

    /// L3.10
    #[test]
    fn under_a_memory_limit_the_rest_of_a_replayed_frame_counts_in_full() {
        let mut groups = table(0, &[(0, 1), (1, 2)]);
        groups.limit_memory(512 * KIB);
        for (conn, size) in [(ConnId(0), 400 * KIB), (ConnId(1), 200 * KIB)] {
            assert!(!groups.replay(conn, [Frame::binary(vec![7; size])].into()));
            groups.advance(conn, size - 1);
            groups.discard(conn);
        }
        assert_eq!(groups.enforce_budget(), [Eviction::Dropped(ConnId(0))]);
    }

    /// Little was added since the last check. Replays belong to the history, not to an outbox (L3.6).
    #[test]
    fn replays_do_not_count() {
        let mut groups = table(512 * KIB, &[(0, 1)]);
        let frames: Arc<[Frame]> = vec![Frame::binary(vec![7; 600 * KIB]); 4].into();
        assert!(!groups.replay(ConnId(0), frames));
        broadcast(&mut groups, 1, 100 * KIB);
        assert_eq!(groups.enforce_budget(), []);
        broadcast(&mut groups, 1, 10);
        assert_eq!(groups.enforce_budget(), []);
        assert_eq!(
            drain(&mut groups, 0),
            4 * (600 * KIB + 10) + 100 * KIB + 10 + 12
        );
    }
}
