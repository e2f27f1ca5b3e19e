//! The part of a replay that comes from the archive (spec: V4.3).
//!
//! A session waits for its turn, fetches a batch, and waits until its socket has taken the batch.
//! It repeats this until the window has everything else. Then the ordinary replay follows.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use super::feed_catch_up::FeedProgress;
use super::plan::{Outlook, Plan};
use crate::api::{LagCause, Output};
use crate::context::{Awaited, Context, Deadline};
use crate::history::{self, Fetch, FetchId, Fetched, Progress, Purpose};
use crate::session::{DeliveryState, Session, Sessions};
use crate::types::{ConnId, EntryId, Frame, GroupId, Instant};

mod budget;
mod frames;
mod overtaken;
mod queue;
mod schedule;

use budget::{Account, Budget, SMALL_BATCH};
use queue::Queue;
use schedule::Turn;

/// Time for the archive to make progress.
const FETCH_TIMEOUT: Duration = Duration::from_secs(60);

/// Limit on unanswered requests. Each answer may be as large as a message.
const FETCHES_MAX: usize = 2;

/// Bytes by which the notices and envelopes of a feed may exceed its room.
const NOTICES_MAX: u64 = 8 << 10;

/// What all catch-ups of a node share.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct CatchUps {
    queue: Queue,
    fetches: usize,
    /// The deadlines of unanswered requests whose sessions have ended. They still count, because the
    /// archive still works on them.
    pub(crate) orphans: BTreeMap<ConnId, Instant>,
    budget: Budget,
    /// The watchers that have resumed after an id (V6.6).
    pub(crate) resumed_watchers: BTreeSet<(GroupId, ConnId)>,
}

#[derive(Clone, Debug, Hash)]
pub(crate) struct CatchUp {
    pub(crate) plan: Plan,
    /// Present until the first batch has arrived, and the client has its answer.
    outlook: Option<Outlook>,
    /// Whether the client has been told of a gap.
    has_gap: bool,
    /// Whether further messages have gone missing since it was told.
    has_new_gap: bool,
    /// Whether any batch has had a hole. A later batch does not show the holes of servers that it has passed.
    has_hole: bool,
    /// When the archive recorded the latest hole that the client was told of.
    told_of: Option<u64>,
    /// When the archive last made progress.
    progress_at: Instant,
    /// When the session began to wait for its next batch.
    queued_at: Instant,
    /// Present while its requests find the archive unreachable: when it stops repeating them.
    retries_until: Option<Instant>,
    last_receipt: Option<EntryId>,
    turn: Option<Turn>,
    pub(crate) stage: Stage,
    /// Present if the session is a feed.
    pub(crate) feed: Option<FeedProgress>,
}

#[derive(Clone, Debug, Hash)]
pub(crate) enum Stage {
    Queued,
    /// `losses` are those that the window had at the time of the request.
    Fetching {
        deadline: Instant,
        losses: Vec<EntryId>,
        /// The room that is set aside for the answer.
        bytes: u64,
    },
    /// The archive was unreachable.
    Postponed {
        until: Instant,
    },
    Sending {
        deadline: Instant,
        bytes: u64,
    },
}

impl Sessions {
    pub(super) fn begin_catch_up(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        plan: Plan,
        outlook: Outlook,
        feed: Option<FeedProgress>,
    ) {
        let Some(group) = self.session(conn).map(|session| session.group) else {
            return;
        };
        cx.channels.update(group, |it| it.waiting.stop(conn));
        let catch_up = Box::new(CatchUp {
            plan,
            feed,
            outlook: Some(outlook),
            has_gap: false,
            has_new_gap: outlook.has_void_start,
            has_hole: false,
            told_of: None,
            last_receipt: None,
            progress_at: cx.now.mono,
            queued_at: cx.now.mono,
            retries_until: None,
            stage: Stage::Queued,
            turn: None,
        });
        self.enqueue(cx, conn, catch_up);
    }

    /// Sends a batch. An answer that comes too late is ignored.
    pub(crate) fn handle_fetched(&mut self, cx: &mut Context, conn: ConnId, mut fetched: Fetched) {
        self.ext.catch_ups.forget_orphan(cx, conn);
        let Some(session) = self.session(conn) else {
            return;
        };
        let Some(catch_up) = session.catch_up() else {
            return;
        };
        let Stage::Fetching { losses, .. } = &catch_up.stage else {
            return;
        };
        let may_retry = catch_up.retries_until.is_none_or(|end| cx.now.mono < end);
        if fetched.may_recover && may_retry && catch_up.would_skip_messages(losses) {
            self.postpone(cx, conn); // V4.3
            return;
        }
        if let Some(channel) = cx.channels.get(session.group) {
            catch_up.add_window_payloads(channel, &mut fetched);
        }
        self.send_batch(cx, conn, fetched, &losses.clone());
    }

    /// The archive has not answered in time. No session waits for it any longer.
    /// A postponed request uses the same timer, and is repeated instead.
    pub(crate) fn abandon_fetches(&mut self, cx: &mut Context, conn: ConnId) {
        let catch_up = self.session(conn).and_then(Session::catch_up);
        if catch_up.is_some_and(|catch_up| matches!(catch_up.stage, Stage::Postponed { .. })) {
            self.ask_again(cx, conn);
            return;
        }
        self.ext.catch_ups.forget_orphan(cx, conn);
        let queued = core::mem::take(&mut self.ext.catch_ups.queue);
        for conn in [conn].into_iter().chain(queued.into_sessions()) {
            let fetched = Fetched::failed(FetchId(Purpose::CatchUp(conn)));
            self.send_batch(cx, conn, fetched, &[]); // V4.3
        }
    }

    /// `known_losses` are those that the window had when the batch was requested.
    fn send_batch(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        mut fetched: Fetched,
        known_losses: &[EntryId],
    ) -> Option<()> {
        let mut catch_up = self.ext_end_catch_up(cx, conn)?;
        let crate::session::Conn::Joined(session) = self.conns.get_mut(&conn)? else {
            return None;
        };
        catch_up.retries_until = None;
        let reserved = match catch_up.stage {
            Stage::Fetching { bytes, .. } => bytes,
            Stage::Queued | Stage::Postponed { .. } | Stage::Sending { .. } => SMALL_BATCH,
        };
        let (budget, account) = (&self.ext.catch_ups.budget, Account::of(session));
        let fits = |bytes| bytes <= reserved || budget.admits(account, bytes);
        let passes_loss = cx
            .channels
            .get(session.group)
            .is_some_and(|channel| catch_up.add_older_window(channel, &mut fetched));
        let cost = fetched.cost();
        if !fits(cost) {
            return self.wait_for_room(conn, catch_up, cost);
        }
        if let (Some(progress), Some(feed)) = (&mut catch_up.feed, &session.ext.feed) {
            if fetched.progress == Progress::Behind
                && catch_up.progress_at + FETCH_TIMEOUT <= cx.now.mono
            {
                fetched.progress = Progress::Failed;
            }
            // The windows can add a large message, so the feed advances only if its frames fit.
            let mut next = progress.clone();
            let mut mark = catch_up.plan.mark.clone();
            let room = budget.room(account).max(reserved);
            let (frames, continues) = next.batch(cx, feed, fetched, room, &mut mark);
            let bytes = size_of_frames(&frames);
            if !fits(bytes.saturating_sub(NOTICES_MAX)) {
                return self.wait_for_room(conn, catch_up, bytes);
            }
            *progress = next;
            catch_up.plan.mark = mark;
            match continues {
                true => self.send_and_continue(cx, conn, catch_up, frames),
                false => self.finish_feed_replay(cx, conn, frames),
            }
            return Some(());
        }
        catch_up.plan.floor = catch_up.plan.floor.max(fetched.start); // V1.1
        if !fetched.messages.is_empty() {
            catch_up.progress_at = cx.now.mono;
        }
        let mut frames = Vec::new();
        if let Some(mut outlook) = catch_up.outlook.take() {
            let (plan, ended) = (&catch_up.plan, &self.ext.ended_senders);
            (outlook.start, outlook.wants_from) = (plan.floor, plan.floor);
            let may_lack = fetched.has_hole || outlook.has_void_start;
            outlook.has_gap = may_lack && plan.has_answer(); // V4.3
            catch_up.has_gap = outlook.has_gap;
            // Only the first batch shows a hole at the start, and an empty one has no message to mark.
            catch_up.has_new_gap |= fetched.has_hole && fetched.messages.is_empty();
            catch_up.has_new_gap &= !outlook.has_gap;
            frames = plan.greet(cx, (conn, session), ended, &outlook);
        } else if catch_up.has_gap
            && (passes_loss
                || fetched.found > catch_up.told_of
                || fetched.progress == Progress::Failed)
        {
            catch_up.has_new_gap = true;
        }
        if core::mem::take(&mut catch_up.has_new_gap) {
            catch_up.report_gap(session, &mut frames); // V2.4
        }
        catch_up.has_hole |= fetched.has_hole;
        catch_up.told_of = catch_up.told_of.max(fetched.found);
        for message in &fetched.messages {
            catch_up.add(cx, session, message, &mut frames);
        }
        let channel = cx.channels.get(session.group)?;
        let window = catch_up.plan.compare(cx, channel, session);
        let lacking: Vec<_> = window.losses().map(|mark| mark.id()).collect();
        let is_patient = cx.now.mono < catch_up.progress_at + FETCH_TIMEOUT;
        let (continues, is_complete) = match fetched.progress {
            Progress::More => (true, true),
            Progress::End => (lacking.iter().any(|id| !known_losses.contains(id)), true), // V4.3
            Progress::Behind if is_patient => (!lacking.is_empty(), true),                // V4.3
            Progress::Behind | Progress::Failed => (false, lacking.is_empty()),
        };
        // An archive that is behind does not know of the newest messages, which can have expired all the same.
        let is_complete =
            is_complete && (fetched.progress == Progress::End || !window.lacks_expired(0));
        let is_complete = is_complete
            && !catch_up
                .plan
                .lacks_original(channel, session, cx.node_id, 0);
        // The last batch counts in the budget of the history, so a large one is not the last.
        if !continues && cost <= cx.config.history_bytes / 16 {
            // If its message is gone, only the next answer can confirm it (E3.2).
            let awaited = session
                .ext
                .numbering
                .as_mut()
                .and_then(|numbering| numbering.awaits_receipt.take());
            let is_passed = |id| {
                catch_up
                    .plan
                    .since
                    .as_ref()
                    .is_some_and(|since| since.covers(id))
            };
            if awaited.is_some_and(|id| {
                is_passed(id) || !channel.history.iter().any(|record| record.id() == id)
            }) && awaited != catch_up.last_receipt
            {
                self.mark_lagging(cx, conn, LagCause::HistoryBudget);
                return Some(());
            }
            // V2.4
            if (catch_up.has_hole || !is_complete) && !catch_up.has_gap {
                catch_up.report_gap(session, &mut frames);
            }
            // The numbers that `since` covers replace the limit of a watcher.
            catch_up.plan.watch = None;
            let mut plan = catch_up.plan;
            plan.prefix = frames;
            self.replay_window(cx, conn, plan.seq_at_join, plan);
            return Some(());
        }
        self.send_and_continue(cx, conn, catch_up, frames);
        Some(())
    }

    fn send_and_continue(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        catch_up: Box<CatchUp>,
        frames: Vec<Frame>,
    ) {
        if frames.is_empty() {
            self.enqueue(cx, conn, catch_up);
            return;
        }
        let bytes = size_of_frames(&frames).max(catch_up.turn.map_or(0, |turn| turn.bytes));
        let deadline = cx.now.mono + cx.config.replay_timeout;
        if let Some(account) = self.set_stage(conn, catch_up, Stage::Sending { deadline, bytes }) {
            self.ext.catch_ups.budget.charge(account, bytes);
        }
        cx.out.timers.arm(deadline, Deadline::Replay(conn)); // V4.3
        let frames = frames.into();
        cx.out.emit(Output::Replay { conn, frames });
    }

    /// Messages up to this time will never arrive. A catch-up reports that before its next batch.
    pub(super) fn note_gap_in_catch_up(&mut self, conn: ConnId, ts: u64) {
        if let Some(catch_up) = self.session_mut(conn).and_then(Session::catch_up_mut) {
            catch_up.has_new_gap |= catch_up.plan.floor <= ts;
        }
    }

    /// The socket has taken a batch.
    pub(crate) fn ext_continue_catch_up(&mut self, cx: &mut Context, conn: ConnId) -> Option<()> {
        let Stage::Sending { .. } = self.session(conn)?.catch_up()?.stage else {
            return None;
        };
        self.ask_again(cx, conn)
    }

    fn ask_again(&mut self, cx: &mut Context, conn: ConnId) -> Option<()> {
        let mut catch_up = self.ext_end_catch_up(cx, conn)?;
        catch_up.progress_at = cx.now.mono;
        self.enqueue(cx, conn, catch_up)
    }

    pub(crate) fn ext_end_catch_up(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
    ) -> Option<Box<CatchUp>> {
        let crate::session::Conn::Joined(session) = self.conns.get_mut(&conn)? else {
            return None;
        };
        self.ext.catch_ups.release(cx, conn, session)
    }
}

fn size_of_frames(frames: &[Frame]) -> u64 {
    frames.iter().map(|frame| frame.payload.len() as u64).sum()
}

impl CatchUp {
    /// Whether the client has a position that the window does not reach. Once it has received the
    /// window, it drops all older messages (E4.1).
    fn would_skip_messages(&self, losses: &[EntryId]) -> bool {
        let has_position = self
            .plan
            .since
            .as_ref()
            .is_some_and(|since| since.first().is_some());
        let is_placed = self
            .outlook
            .is_some_and(|outlook| outlook.unknown_id.is_none());
        has_position && !(is_placed && losses.is_empty())
    }
}

impl CatchUps {
    /// Any answer may be as large as a message, so requests take turns while memory is scarce.
    #[inline]
    fn may_fetch(&self) -> bool {
        let unanswered = self.fetches + self.orphans.len();
        unanswered == 0 || unanswered < FETCHES_MAX && !self.budget.is_nearly_full()
    }

    /// Ends the catch-up of a session that leaves.
    pub(crate) fn leave(&mut self, cx: &mut Context, conn: ConnId, session: &mut Session) {
        self.resumed_watchers.remove(&(session.group, conn));
        if let Some(Stage::Fetching { deadline, .. }) =
            self.release(cx, conn, session).map(|it| it.stage)
        {
            self.orphans.insert(conn, deadline);
            cx.out
                .timers
                .arm(deadline, Deadline::History(conn, Awaited::Archive));
        }
    }

    fn forget_orphan(&mut self, cx: &mut Context, conn: ConnId) {
        if let Some(deadline) = self.orphans.remove(&conn) {
            cx.out
                .timers
                .disarm(deadline, Deadline::History(conn, Awaited::Archive));
        }
    }

    fn free(&mut self, session: &Session, bytes: u64) {
        self.budget.release(Account::of(session), bytes);
        self.queue.retry();
    }

    /// Takes a session's catch-up, and frees its timer and its share of the limits.
    fn release(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        session: &mut Session,
    ) -> Option<Box<CatchUp>> {
        session.catch_up()?;
        let DeliveryState::Ext(catch_up) =
            core::mem::replace(&mut session.delivery, DeliveryState::Live)
        else {
            return None;
        };
        match catch_up.stage {
            Stage::Queued => self.queue.forget(conn),
            Stage::Postponed { until } => cx
                .out
                .timers
                .disarm(until, Deadline::History(conn, Awaited::Archive)),
            Stage::Fetching {
                deadline, bytes, ..
            } => {
                self.free(session, bytes);
                self.fetches -= 1;
                cx.out
                    .timers
                    .disarm(deadline, Deadline::History(conn, Awaited::Archive));
            }
            Stage::Sending { deadline, bytes } => {
                self.free(session, bytes);
                cx.out.timers.disarm(deadline, Deadline::Replay(conn));
            }
        }
        Some(catch_up)
    }
}

impl Session {
    /// The next request of a catch-up, and the losses of the window that the client lacks.
    fn next_fetch(&self, cx: &Context, conn: ConnId) -> Option<(Fetch, Vec<EntryId>)> {
        if let (Some(feed), DeliveryState::Ext(catch_up)) = (&self.ext.feed, &self.delivery) {
            return Some((catch_up.feed.as_ref()?.fetch(cx, conn, feed), Vec::new()));
        }
        let (catch_up, channel) = (self.catch_up()?, cx.channels.get(self.group)?);
        let (plan, first) = (&catch_up.plan, catch_up.outlook);
        let window = plan.compare(cx, channel, self);
        let losses = window.losses().map(|mark| mark.id()).collect();
        let name = &channel.name;
        let fetch = Fetch {
            id: FetchId(Purpose::CatchUp(conn)),
            channel: name.clone(),
            losses: window.losses().map(|it| it.to_loss(name)).collect(),
            start: plan.floor,
            expired_before: plan.expired_before,
            since: plan.since.iter().flat_map(|since| since.iter()).collect(),
            last: plan.last().filter(|_| first.is_some()),
            stubs: plan.stubs(),
            feed: None,
            repair: None,
            bytes: history::FETCH_BYTES,
            waited: cx.now.mono.since(catch_up.queued_at),
            untold: window
                .untold(cx.config.peering.takes_peers())
                .filter(|_| first.is_some())
                .collect(),
            is_first: first.is_some(),
            overtaken: first.and_then(|outlook| outlook.overtaken),
            unknown_id: first.and_then(|outlook| outlook.unknown_id),
        };
        Some((fetch, losses))
    }

    pub(crate) fn catch_up(&self) -> Option<&CatchUp> {
        let DeliveryState::Ext(catch_up) = &self.delivery else {
            return None;
        };
        Some(catch_up)
    }

    fn catch_up_mut(&mut self) -> Option<&mut CatchUp> {
        let DeliveryState::Ext(catch_up) = &mut self.delivery else {
            return None;
        };
        Some(catch_up)
    }
}
