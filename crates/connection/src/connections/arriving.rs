//! Counts the incomplete messages of a thread's sessions, and stops reading those that have no room yet (M4.6).

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use mles_sansio::{ConnId, Event};

use super::{Connections, find};
use crate::inbound::Phase;
use crate::incoming::turns::{ASK_INTERVAL, SMALL_MESSAGE};
use crate::incoming::{IncomingBudget, Reservation};
use crate::transport::Socket;

/// Time between the signs of life of a waiting session. It is well below the time for a probe (J1.5).
const SIGN_INTERVAL: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct Arriving {
    pub(super) budget: IncomingBudget,
    reservations: BTreeMap<ConnId, Reservation>,
    /// The sessions that wait for room, with the time of their next sign of life.
    waiting: BTreeMap<ConnId, Instant>,
    ask_at: Option<Instant>,
}

impl Arriving {
    pub(super) fn new(budget: IncomingBudget) -> Self {
        Self {
            budget,
            reservations: BTreeMap::new(),
            waiting: BTreeMap::new(),
            ask_at: None,
        }
    }

    pub(super) fn forget(&mut self, conn: ConnId) {
        if self.reservations.remove(&conn).is_some() {
            self.waiting.remove(&conn);
        }
    }

    /// Limit on the bytes of a session's next read. A message is counted after the read, so reads are short while
    /// memory is scarce.
    pub(super) fn read_limit(&self, conn: ConnId) -> usize {
        if self.waiting.is_empty() {
            return usize::MAX;
        }
        let spare = self.reservations.get(&conn).and_then(Reservation::spare);
        spare.unwrap_or(0).max(SMALL_MESSAGE)
    }
}

impl<S: Socket> Connections<S> {
    /// Counts a session's incomplete message after a read. Sessions that this evicts may belong to other threads; their
    /// messages are freed when the node closes them.
    pub(super) fn reserve(&mut self, conn: ConnId) {
        let Some(session) = find(&mut self.sessions, conn) else {
            return;
        };
        let Arriving {
            budget,
            reservations,
            waiting,
            ..
        } = &mut self.arriving;
        let inbound = &mut session.inbound;
        let reservation = reservations
            .entry(conn)
            .or_insert_with(|| budget.for_session(conn));
        let evictions = match inbound.large_arrival(session.may_be_server) {
            Some(arrival) => reservation.ask(arrival),
            None => reservation.resize(inbound.buffered(), false),
        };
        let lacks_room = reservation.spare().is_none();
        let has_changed = std::mem::replace(&mut inbound.lacks_room, lacks_room) != lacks_room;
        // The pongs of a waiting client are behind its message, so only TCP can tell that it is gone.
        if has_changed && session.client.is_some() {
            session
                .transport
                .socket()
                .expect_acknowledgements(lacks_room);
        }
        if reservation.check().is_err() {
            inbound.drop_incomplete_message();
            self.arriving.forget(conn);
        } else if lacks_room {
            self.keep_waiting(conn);
        } else if waiting.remove(&conn).is_some() {
            self.enqueue(conn);
        }
        evictions.into_iter().for_each(|event| self.report(event));
    }

    /// The wait is the server's doing, so neither end may take it for a dead connection.
    fn keep_waiting(&mut self, conn: ConnId) {
        let now = Instant::now();
        let due = self.arriving.waiting.get(&conn).copied();
        if due.is_some_and(|due| now < due) {
            return;
        }
        self.arriving.waiting.insert(conn, now + SIGN_INTERVAL);
        let Some(session) = self
            .session(conn)
            .filter(|session| session.inbound.phase() == Phase::Open)
        else {
            return;
        };
        // A bridge would take the pong for the confirmation of its messages.
        if due.is_some() && !session.is_bridge {
            self.outbound.ask_to_wait(conn);
        }
        self.report(Event::Heard { conn });
    }

    /// Lets the waiting sessions run, because any thread may have freed memory. Returns when to do that again.
    pub(super) fn ask_for_room(&mut self, now: Instant) -> Option<Instant> {
        if self.arriving.waiting.is_empty() {
            return None;
        }
        if self.arriving.ask_at.is_none_or(|at| at <= now) {
            self.arriving.ask_at = Some(now + ASK_INTERVAL);
            for conn in Vec::from_iter(self.arriving.waiting.keys().copied()) {
                self.enqueue(conn);
            }
        }
        self.arriving.ask_at
    }
}
