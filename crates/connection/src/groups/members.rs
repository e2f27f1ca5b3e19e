//! Groups: members, the shared log, and its delivery.

use mles_sansio::{ConnId, Frames, GroupId};

use super::{Groups, slot};
use crate::frame_log::FrameLog;

#[derive(Debug)]
pub(super) struct Group {
    pub(super) id: GroupId,
    pub(super) log: FrameLog,
    pub(super) members: Vec<ConnId>,
    /// End of the log at the last delivery.
    pub(super) delivered: u64,
    /// Number of members that have not read everything up to there.
    pub(super) behind: usize,
}

#[derive(Debug)]
pub(super) struct Membership {
    /// Index in `Groups::groups`.
    pub(super) group_index: usize,
    /// Index in the group's `members`.
    pub(super) member_index: usize,
    pub(super) cursor: u64,
    /// End of the last unit that this member sent itself. Up to there, each unit is checked.
    pub(super) own_units_end: u64,
    pub(super) behind: bool,
}

/// The state of a group after a broadcast.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum BroadcastOutcome {
    /// The first broadcast since the last delivery.
    FirstPending,
    /// Another broadcast.
    Pending,
    /// Deliver the group before its next broadcast.
    DeliverNow,
}

impl Groups {
    /// `Output::Broadcast`.
    pub fn broadcast(
        &mut self,
        group: GroupId,
        except: Option<ConnId>,
        frames: &Frames,
    ) -> BroadcastOutcome {
        let Some(&group_index) = self.group_indexes.get(&group) else {
            return BroadcastOutcome::Pending;
        };
        let found = &mut self.groups[group_index];
        let before = found.log.end();
        let first = before == found.delivered;
        let end = found.log.append(frames, except, &mut self.pool);
        self.appended += end - before;
        let outcome = if end - found.delivered > UNDELIVERED {
            BroadcastOutcome::DeliverNow
        } else if first {
            BroadcastOutcome::FirstPending
        } else {
            BroadcastOutcome::Pending
        };
        if let Some(sender) = except.and_then(|conn| self.outbox(conn))
            && let Some(membership) = &mut sender.membership
            && membership.group_index == group_index
        {
            membership.own_units_end = end;
        }
        outcome
    }

    /// `Output::Join`.
    pub fn join(&mut self, conn: ConnId, id: GroupId) {
        if self.open_outbox(conn).is_none() {
            return;
        }
        let group_index = *self.group_indexes.entry(id).or_insert_with(|| {
            self.groups.insert(Group {
                id,
                log: FrameLog::default(),
                members: Vec::new(),
                delivered: 0,
                behind: 0,
            })
        });
        let group = &mut self.groups[group_index];
        let cursor = group.log.end();
        let membership = Membership {
            group_index,
            member_index: group.members.len(),
            cursor,
            own_units_end: cursor,
            behind: false,
        };
        group.members.push(conn);
        if let Some(outbox) = self.outbox(conn) {
            debug_assert!(outbox.membership.is_none(), "a connection is in one group");
            outbox.membership = Some(membership);
        }
    }

    /// The members, if there is something to deliver. Call `delivered` afterwards.
    #[must_use]
    pub fn members(&self, id: GroupId) -> &[ConnId] {
        let group_index = self.group_indexes.get(&id);
        match group_index.map(|&group_index| &self.groups[group_index]) {
            Some(group) if group.log.end() > group.delivered => &group.members,
            Some(_) | None => &[],
        }
    }

    /// Ends a delivery and frees what all members have read.
    pub fn delivered(&mut self, id: GroupId) {
        let Some(&group_index) = self.group_indexes.get(&id) else {
            return;
        };
        let group = &mut self.groups[group_index];
        group.delivered = group.log.end();
        self.trim_log(group_index);
    }

    /// Counts slow members, and frees what all members have read.
    pub(super) fn trim_log(&mut self, group_index: usize) {
        let Some(group) = self.groups.get_mut(group_index) else {
            return; // Its last member was overrun.
        };
        let end = group.delivered;
        group.behind = 0;
        let mut floor = end;
        for &conn in &group.members {
            let outbox = self.outboxes.get_mut(slot(conn)).and_then(Option::as_mut);
            if let Some(membership) = outbox.and_then(|r| r.membership.as_mut()) {
                membership.behind = membership.cursor < end;
                group.behind += usize::from(membership.behind);
                floor = floor.min(membership.cursor);
            }
        }
        group.log.trim(floor, &mut self.pool);
    }

    /// Bytes of memory that all logs use.
    #[must_use]
    pub fn log_bytes(&self) -> usize {
        let groups = self.groups.iter();
        groups.map(|(_, group)| group.log.memory_bytes()).sum()
    }

    /// Frees the log if this was the last slow member.
    pub(super) fn caught_up(&mut self, conn: ConnId) {
        let Some(Some(outbox)) = self.outboxes.get_mut(slot(conn)) else {
            return;
        };
        let Some(membership) = outbox.membership.as_mut().filter(|m| m.behind) else {
            return;
        };
        let group = &mut self.groups[membership.group_index];
        if membership.cursor >= group.delivered {
            membership.behind = false;
            group.behind -= 1;
            if group.behind == 0 {
                group.log.trim(group.delivered, &mut self.pool);
            }
        }
    }

    /// Removes a connection from its group.
    pub(super) fn detach(&mut self, conn: ConnId) {
        let Some(membership) = self.outbox(conn).and_then(|it| it.membership.take()) else {
            return;
        };
        let group = &mut self.groups[membership.group_index];
        group.behind -= usize::from(membership.behind);
        group.members.swap_remove(membership.member_index);
        if group.members.is_empty() {
            self.group_indexes.remove(&group.id);
            self.groups.remove(membership.group_index);
            return;
        }
        if group.behind == 0 {
            group.log.trim(group.delivered, &mut self.pool);
        }
        let moved = group.members.get(membership.member_index).copied();
        if let Some(moved) = moved.and_then(|conn| self.outbox(conn))
            && let Some(other) = &mut moved.membership
        {
            other.member_index = membership.member_index;
        }
    }
}

/// Bytes that a log may grow between two deliveries.
pub(super) const UNDELIVERED: u64 = 256 * 1024;
