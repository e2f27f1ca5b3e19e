//! Outboxes and groups: executes the core's `Send`, `Broadcast`, `Replay`, `Join`, `Leave`, `Ping`, `Discard` and
//! `Close`.
//!
//! Pure: the runtime gets bytes from [`Groups::next`], writes them, and calls [`Groups::advance`], or
//! [`Groups::blocked`] if the socket is full. A broadcast is encoded once into the log of its group, and each member
//! has a position in it. Nothing allocates, locks or wakes for each message and member.
//!
//! Each connection sends, in this order: control frames (between two units), its own queue (the replay first), and the
//! log of its group.
//!
//! **Limits.** A member may be `outbox` bytes behind, or one frame of any size. The frame in progress and its own
//! messages do not count. Above that it is *overrun*: it leaves the log, and only the rest of the frame in progress is
//! kept (spec: L2, L3). Control frames need a fixed 512 bytes. All logs and queues share a budget.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use mles_sansio::{CloseReason, ConnId, Frame, Frames, GroupId};
use slab::Slab;

pub use self::budget::Eviction;
pub use self::members::BroadcastOutcome;
use mles_common::websocket::{self, ControlPayload};

use self::members::{Group, Membership};
use self::outbox::{Control, DirectQueue, Ping};
use crate::frame_log::{self, BufferPool, FrameLog};

mod budget;
mod members;
mod outbox;

/// The outboxes and groups of one I/O thread.
#[derive(Debug)]
pub struct Groups {
    outbox_limit: usize,
    /// Bytes for all outboxes, and the bytes added since the last check.
    budget: u64,
    appended: u64,
    /// Whether a frame in progress counts in full, even if it is left over from a replay.
    is_strict: bool,
    outboxes: Vec<Option<Outbox>>,
    /// Index of a group in `groups`.
    group_indexes: BTreeMap<GroupId, usize>,
    groups: Slab<Group>,
    pool: BufferPool,
    /// Encoded frames of a replay, for one write.
    scratch: Vec<u8>,
}

#[derive(Debug)]
struct Outbox {
    conn: ConnId,
    control: Control,
    /// Sent before the log. Unless it is empty, the position in the log is between two units.
    direct: DirectQueue,
    membership: Option<Membership>,
    state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Open,
    /// Nothing more is queued. The core knows, or is about to.
    Overrun,
    /// Overrun, and the core waits for the rest to be sent.
    Discarded,
    /// The close frame is queued; nothing follows.
    Closing,
}

/// The state after everything is written and flushed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flushed {
    /// Nothing to report.
    UpToDate,
    /// After a `Discard`: the socket accepts data again.
    Drained,
    /// The close frame is sent.
    Closed,
}

impl Groups {
    /// `outbox_limit` applies to each member, and `budget` to all outboxes together (see [`Groups::enforce_budget`]),
    /// both in bytes.
    #[must_use]
    pub fn new(outbox_limit: usize, budget: u64) -> Self {
        Self {
            outbox_limit,
            budget,
            appended: 0,
            is_strict: false,
            outboxes: Vec::new(),
            group_indexes: BTreeMap::new(),
            groups: Slab::new(),
            pool: BufferPool::default(),
            scratch: Vec::new(),
        }
    }

    /// Adds a connection. Its [`slot`] is free again after `remove`.
    pub fn open(&mut self, conn: ConnId) {
        let slot = slot(conn);
        if self.outboxes.len() <= slot {
            self.outboxes.resize_with(slot + 1, || None);
        }
        self.outboxes[slot] = Some(Outbox {
            conn,
            control: Control::default(),
            direct: DirectQueue::default(),
            membership: None,
            state: State::Open,
        });
    }

    /// Removes a connection with everything that is queued.
    pub fn remove(&mut self, conn: ConnId) {
        self.detach(conn);
        if self.outbox(conn).is_some() {
            self.outboxes[slot(conn)] = None;
        }
    }

    /// `Output::Send`. Returns whether the connection is overrun: its queue is dropped, and the core must be told.
    pub fn send(&mut self, conn: ConnId, frames: &Frames) -> bool {
        self.move_log_to_direct(conn);
        let limit = self.outbox_limit as u64;
        let Some(outbox) = self.open_outbox(conn) else {
            return false;
        };
        let length = frames.iter().map(frame_log::encoded_len).sum::<u64>();
        // A member is overrun only if its socket is full, as with broadcasts: see `blocked`.
        let waiting = outbox.direct.waiting();
        if outbox.membership.is_none() && waiting > 0 && waiting + length > limit {
            self.overrun(conn);
            return true;
        }
        outbox
            .direct
            .push(frames.iter().flat_map(frame_log::encode));
        self.appended += length;
        false
    }

    /// `Output::Replay`. Returns whether it is complete at once, because it is empty.
    #[must_use]
    pub fn replay(&mut self, conn: ConnId, frames: Arc<[Frame]>) -> bool {
        self.move_log_to_direct(conn);
        let Some(outbox) = self.open_outbox(conn) else {
            return false;
        };
        let is_complete = frames.is_empty();
        if !is_complete {
            outbox.direct.push_replay(frames);
        }
        is_complete
    }

    /// `Output::Leave`. Unsent frames of the log are still sent.
    pub fn leave(&mut self, conn: ConnId) {
        self.move_log_to_direct(conn);
        self.detach(conn);
    }

    /// `Output::Ping`.
    pub fn ping(&mut self, conn: ConnId) {
        if let Some(outbox) = self.unclosed_outbox(conn) {
            outbox.control.ping.get_or_insert(Ping::Empty);
        }
    }

    pub(crate) fn ask_to_wait(&mut self, conn: ConnId) {
        if let Some(outbox) = self.unclosed_outbox(conn) {
            outbox.control.ping = Some(Ping::Wait);
        }
    }

    /// Whether a ping waits behind the frame in progress.
    pub(crate) fn is_ping_waiting(&mut self, conn: ConnId) -> bool {
        self.outbox(conn)
            .is_some_and(|outbox| outbox.control.ping.is_some())
    }

    /// Queues a pong. Only the latest ping is answered (RFC 6455 section 5.5.3).
    pub fn pong(&mut self, conn: ConnId, payload: ControlPayload) {
        if let Some(outbox) = self.unclosed_outbox(conn) {
            outbox.control.pong = Some(payload.into());
        }
    }

    /// `Output::Discard`.
    pub fn discard(&mut self, conn: ConnId) {
        self.drop_waiting(conn);
        if let Some(outbox) = self.unclosed_outbox(conn) {
            outbox.state = State::Discarded;
        }
    }

    /// `Output::Close`: sends what is queued, then the close frame.
    pub fn close(&mut self, conn: ConnId, why: &CloseReason) {
        self.close_with_reason(conn, why.code(), why.reason());
    }

    pub(crate) fn close_with_reason(&mut self, conn: ConnId, code: u16, reason: &str) {
        self.leave(conn);
        let Some(outbox) = self.unclosed_outbox(conn) else {
            return;
        };
        let mut bytes = Vec::new();
        websocket::put_close(&mut bytes, code, reason);
        outbox.direct.push([bytes.into()]);
        outbox.state = State::Closing;
        outbox.control.ping = None;
        outbox.control.pong = None;
    }

    /// The next bytes to write; empty if there are none.
    pub fn next(&mut self, conn: ConnId) -> &[u8] {
        let Some(outbox) = find(&mut self.outboxes, conn) else {
            return &[];
        };
        let membership = outbox.membership.as_ref();
        let log = membership.map(|membership| &self.groups[membership.group_index].log);
        if outbox.control.is_due() && outbox.is_between_units(log) {
            outbox.control.start();
        }
        if !outbox.control.leaving.rest().is_empty() {
            return outbox.control.leaving.rest();
        }
        // In the middle of a unit, a due control frame follows directly.
        let due = outbox.control.is_due();
        if !outbox.direct.is_empty() {
            return outbox.direct.next(due, &mut self.scratch);
        }
        let (Some(membership), Some(log)) = (&mut outbox.membership, log) else {
            return &[];
        };
        let mut until = log.end();
        if due || membership.cursor < membership.own_units_end {
            until = log.unit_end(membership.cursor);
            if !due && until == membership.cursor {
                (membership.cursor, until) = log.next_run(membership.cursor, conn);
            }
        }
        log.slice(membership.cursor, until)
    }

    /// `taken` bytes from `next` were written. Returns whether a replay is complete.
    pub fn advance(&mut self, conn: ConnId, taken: usize) -> bool {
        let Some(outbox) = self.outbox(conn) else {
            return false;
        };
        if !outbox.control.leaving.rest().is_empty() {
            outbox.control.leaving.advance(taken);
        } else if !outbox.direct.is_empty() {
            return outbox.direct.advance(taken);
        } else if let Some(membership) = &mut outbox.membership {
            membership.cursor += taken as u64;
        }
        false
    }

    /// All bytes from `next` are written and flushed.
    pub fn flushed(&mut self, conn: ConnId) -> Flushed {
        self.caught_up(conn);
        match self.outbox(conn).map(|outbox| &mut outbox.state) {
            Some(state @ State::Discarded) => {
                *state = State::Overrun;
                Flushed::Drained
            }
            Some(State::Closing) => Flushed::Closed,
            Some(State::Open | State::Overrun) | None => Flushed::UpToDate,
        }
    }

    /// The socket is full. Returns whether the connection is overrun: its queue is dropped, and the core must be told.
    pub fn blocked(&mut self, conn: ConnId) -> bool {
        self.caught_up(conn); // The socket is full, but TLS may have accepted everything.
        if !self.exceeds_limit(conn) {
            return false;
        }
        // Its own messages do not count. Moving the rest to its queue removes them from the log, too.
        if let Some((_, membership, _)) = self.member(conn)
            && membership.cursor < membership.own_units_end
        {
            self.move_log_to_direct(conn);
        }
        // One frame of any size is allowed.
        let is_overrun = self.exceeds_limit(conn) && self.several_wait(conn);
        if is_overrun {
            self.overrun(conn);
        }
        is_overrun
    }

    /// Whether the backlog of an open member is above the limit, without the frame in progress.
    fn exceeds_limit(&self, conn: ConnId) -> bool {
        self.member(conn).is_some_and(|(outbox, membership, log)| {
            let backlog = outbox.direct.waiting() + (log.end() - log.unit_end(membership.cursor));
            outbox.state == State::Open && backlog > self.outbox_limit as u64
        })
    }

    /// Whether the backlog of a member has more than one unit.
    fn several_wait(&self, conn: ConnId) -> bool {
        self.member(conn).is_some_and(|(outbox, membership, log)| {
            let in_log = log.units_for(log.unit_end(membership.cursor), conn);
            outbox.direct.units_up_to_two() + in_log.take(2).count() > 1
        })
    }

    fn overrun(&mut self, conn: ConnId) {
        self.drop_waiting(conn);
        if let Some(outbox) = self.outbox(conn) {
            outbox.state = State::Overrun;
        }
    }

    /// Drops the queue, except the rest of a unit in progress and control frames (L3.5).
    fn drop_waiting(&mut self, conn: ConnId) {
        let rest = self.rest_of_unit(conn);
        let sent = self.member(conn).map_or(0, |(_, membership, log)| {
            log.offset_in_unit(membership.cursor)
        });
        self.detach(conn);
        let Some(outbox) = self.unclosed_outbox(conn) else {
            return;
        };
        outbox.direct.drop_waiting();
        if !rest.is_empty() {
            outbox.direct.push_rest(rest, sent);
        }
        let kept = outbox.direct.memory_bytes() + outbox.direct.pinned_bytes();
        if self.is_strict {
            self.appended += kept;
        }
    }

    /// The rest of the unit in progress.
    fn rest_of_unit(&self, conn: ConnId) -> Vec<Bytes> {
        let Some((_, membership, log)) = self.member(conn) else {
            return Vec::new();
        };
        log.copy(membership.cursor, log.unit_end(membership.cursor))
    }

    /// Moves a member's backlog from the log to its queue.
    fn move_log_to_direct(&mut self, conn: ConnId) {
        let Some(outbox) = find(&mut self.outboxes, conn) else {
            return;
        };
        let Some(membership) = &mut outbox.membership else {
            return;
        };
        let log = &mut self.groups[membership.group_index].log;
        let from = std::mem::replace(&mut membership.cursor, log.end());
        if from < log.end() {
            // Freezing ends a chunk, which costs every member a write. So small backlogs are copied.
            let backlog = log.units_for(from, conn).map(|unit| unit.end - unit.start);
            if backlog.sum::<u64>() > COPIED_MAX {
                log.freeze(from);
            }
            let begun = log.unit_end(from);
            for unit in log.units_for(from, conn) {
                let pieces = log.copy(unit.start, unit.end);
                if unit.end == begun {
                    outbox.direct.push_rest(pieces, log.offset_in_unit(from));
                } else {
                    outbox.direct.push(pieces);
                }
            }
        }
        self.caught_up(conn);
    }

    fn outbox(&mut self, conn: ConnId) -> Option<&mut Outbox> {
        find(&mut self.outboxes, conn)
    }

    /// The outbox, if it takes messages.
    fn open_outbox(&mut self, conn: ConnId) -> Option<&mut Outbox> {
        self.outbox(conn).filter(|it| it.state == State::Open)
    }

    /// The outbox, unless its close frame is queued.
    fn unclosed_outbox(&mut self, conn: ConnId) -> Option<&mut Outbox> {
        self.outbox(conn).filter(|it| it.state != State::Closing)
    }

    /// A connection that is in a group, with the log of that group.
    fn member(&self, conn: ConnId) -> Option<(&Outbox, &Membership, &FrameLog)> {
        let outbox = self.outboxes.get(slot(conn))?.as_ref()?;
        let membership = outbox.membership.as_ref().filter(|_| outbox.conn == conn)?;
        Some((outbox, membership, &self.groups[membership.group_index].log))
    }
}

fn find(outboxes: &mut [Option<Outbox>], conn: ConnId) -> Option<&mut Outbox> {
    let outbox = outboxes.get_mut(slot(conn))?.as_mut();
    outbox.filter(|outbox| outbox.conn == conn)
}

impl Outbox {
    /// Whether a control frame may be sent now.
    fn is_between_units(&self, log: Option<&FrameLog>) -> bool {
        if !self.direct.is_empty() {
            return !self.direct.has_begun();
        }
        match (&self.membership, log) {
            (Some(membership), Some(log)) => log.unit_end(membership.cursor) == membership.cursor,
            (Some(_) | None, _) => true,
        }
    }
}

/// A connection id: a counter, the thread, and the slot, which is reused.
#[must_use]
pub fn conn_id(generation: u32, thread: u8, slot: u32) -> ConnId {
    debug_assert!(slot <= SLOT_MASK, "a thread has fewer slots than that");
    ConnId(u64::from(generation) << 32 | u64::from(thread) << SLOT_BITS | u64::from(slot))
}

/// Index of a connection in the tables of its thread.
#[must_use]
pub fn slot(conn: ConnId) -> usize {
    (conn.0 & u64::from(SLOT_MASK)) as usize
}

/// The I/O thread of a connection.
#[must_use]
pub fn thread(conn: ConnId) -> usize {
    (conn.0 >> SLOT_BITS & 0xff) as usize
}

/// Bytes of a backlog that are copied from the log to a queue. More are shared.
const COPIED_MAX: u64 = 16 * 1024;

/// Enough for the maximum of `--max-sessions`.
const SLOT_BITS: u32 = 24;
const SLOT_MASK: u32 = (1 << SLOT_BITS) - 1;

#[cfg(test)]
mod tests;
