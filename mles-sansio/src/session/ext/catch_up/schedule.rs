//! Decides when a catch-up may ask the archive, and how large its batch may be.
//!
//! Only an answer shows how large the next message is. If that message finds no room, the session
//! drops the answer, and asks again when it has a turn with enough room.

use alloc::boxed::Box;
use core::time::Duration;

use super::budget::{Account, SMALL_BATCH};
use super::{CatchUp, CatchUps, FETCH_TIMEOUT, Stage};
use crate::context::{Awaited, Context, Deadline};
use crate::history::{self, FETCH_BYTES};
use crate::session::{DeliveryState, Sessions};
use crate::types::{ConnId, Instant};

/// Time for which a session keeps the room that it has waited for. A fast reader so does not queue
/// behind slow ones for each of its messages.
const TURN_TIME: Duration = Duration::from_secs(10);

/// Time between two requests to an archive that is unreachable.
const RETRY_INTERVAL: Duration = Duration::from_secs(2);

/// Time for which a session repeats such a request (V4.3).
const RETRY_TIME: Duration = Duration::from_secs(600);

/// Room that a session has waited for.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Turn {
    pub(super) bytes: u64,
    until: Instant,
}

impl Sessions {
    /// Starts the fetches of waiting sessions, as far as the limits allow.
    #[inline]
    pub(crate) fn start_fetches(&mut self, cx: &mut Context) {
        while self.ext.catch_ups.may_fetch()
            && let Some((conn, room)) = self.ext.catch_ups.queue.pop(&self.ext.catch_ups.budget)
        {
            self.start_fetch(cx, conn, room);
        }
    }

    /// `room` is what the session has waited for.
    fn start_fetch(&mut self, cx: &mut Context, conn: ConnId, room: Option<u64>) -> Option<()> {
        let account = Account::of(self.session(conn)?);
        let bytes =
            room.unwrap_or_else(|| self.ext.catch_ups.budget.room(account).min(FETCH_BYTES));
        let session = self.session_mut(conn)?;
        let (mut fetch, losses) = session.next_fetch(cx, conn)?;
        fetch.bytes = bytes.min(FETCH_BYTES);
        let deadline = cx.now.mono + FETCH_TIMEOUT;
        let catch_up = session.catch_up_mut()?;
        let until = catch_up
            .turn
            .map_or(cx.now.mono + TURN_TIME, |turn| turn.until);
        catch_up.turn = room.map(|bytes| Turn { bytes, until });
        catch_up.stage = Stage::Fetching {
            deadline,
            losses,
            bytes,
        };
        self.ext.catch_ups.budget.charge(account, bytes);
        self.ext.catch_ups.fetches += 1;
        cx.out
            .timers
            .arm(deadline, Deadline::History(conn, Awaited::Archive));
        cx.emit_history(history::Output::Fetch(Box::new(fetch)));
        Some(())
    }

    /// Queues a session for its next request.
    pub(super) fn enqueue(
        &mut self,
        cx: &Context,
        conn: ConnId,
        mut catch_up: Box<CatchUp>,
    ) -> Option<()> {
        catch_up.queued_at = cx.now.mono;
        let turn = catch_up.turn.filter(|turn| cx.now.mono < turn.until);
        let account = self.set_stage(conn, catch_up, Stage::Queued)?;
        match turn.filter(|turn| self.ext.catch_ups.budget.admits(account, turn.bytes)) {
            Some(turn) => self
                .ext
                .catch_ups
                .queue
                .continue_turn(account, conn, turn.bytes),
            None => self.ext.catch_ups.queue.push(account, conn),
        }
        Some(())
    }

    /// Queues a session whose next batch has this size, and finds no room.
    pub(super) fn wait_for_room(
        &mut self,
        conn: ConnId,
        mut catch_up: Box<CatchUp>,
        bytes: u64,
    ) -> Option<()> {
        debug_assert!(bytes > SMALL_BATCH, "a small batch always has room");
        catch_up.turn = None;
        let account = self.set_stage(conn, catch_up, Stage::Queued)?;
        self.ext.catch_ups.queue.wait_for_room(account, conn, bytes);
        Some(())
    }

    /// Repeats a request later. Meanwhile, the session takes nothing from the others.
    pub(super) fn postpone(&mut self, cx: &mut Context, conn: ConnId) -> Option<()> {
        let mut catch_up = self.ext_end_catch_up(cx, conn)?;
        catch_up
            .retries_until
            .get_or_insert(cx.now.mono + RETRY_TIME);
        let until = cx.now.mono + RETRY_INTERVAL;
        self.set_stage(conn, catch_up, Stage::Postponed { until })?;
        cx.out
            .timers
            .arm(until, Deadline::History(conn, Awaited::Archive));
        Some(())
    }

    /// Gives a catch-up back to its session.
    pub(super) fn set_stage(
        &mut self,
        conn: ConnId,
        mut catch_up: Box<CatchUp>,
        stage: Stage,
    ) -> Option<Account> {
        let session = self.session_mut(conn)?;
        catch_up.stage = stage;
        session.delivery = DeliveryState::Ext(catch_up);
        Some(Account::of(session))
    }
}

impl CatchUps {
    /// Limits the bytes that all catch-ups together may hold.
    pub(crate) fn limit(&mut self, bytes: u64) {
        self.budget.limit = bytes.max(1);
    }
}
