//! An open connection of a client: its state, and the replay and live messages that arrive.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use super::liveness::Liveness;
use super::matching::recent_frames::{RecentFrame, RecentFrames, Seen};
use super::matching::replay::{Replay, ReplayedFrame};
use super::{Age, Client, ClientConfig, ClientNotice, ClientOutput, Delivery, State, digest};
use crate::envelope::Envelope;
use crate::types::{ConnId, Frame, Instant, Kind, Name};
use crate::wire::header;

/// The state of an open connection.
#[derive(Clone, Debug)]
pub(super) struct Session {
    pub(super) conn: ConnId,
    pub(super) liveness: Liveness,
    pub(super) opened: Instant,
    pub(super) stage: Stage,
    /// Whether the server marks the end of the replay (J2.7).
    end_is_marked: bool,
    /// Whether a server with entries may take any time for its replay (V4.3).
    replay_may_be_long: bool,
    /// Whether the runtime reports signs of life and sends pings.
    liveness_reported: bool,
    /// The number of the first message that no earlier connection sent.
    pub(super) first_new: u64,
    /// The number of the next message to hand to the runtime.
    pub(super) next_to_write: u64,
    /// The number of the first message handed to the runtime on this connection.
    pub(super) first_written: u64,
    /// Limit on the messages without a receipt. A refusal lowers it, because the client then has to send
    /// all of those again. Each receipt raises it.
    pub(super) window: u64,
    /// Whether the runtime has not written all frames yet.
    pub(super) writing: bool,
    /// For each completed write, the number after its last message and the time, oldest first.
    pub(super) written: VecDeque<(u64, Instant)>,
    /// `None` when the replay is complete.
    pub(super) replay: Option<Box<Replay>>,
    /// Until when a finishing client waits for receipts before it closes the connection.
    pub(super) receipts_deadline: Option<Instant>,
    /// When the answer to the close frame is due, if one was sent.
    pub(super) close_deadline: Option<Instant>,
}

/// What the next frame is, apart from the mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// A message without an envelope.
    Bare,
    /// The token (E1.1).
    AwaitToken,
    /// The answer to `sent` (E3.2).
    AwaitAnswer,
    /// An entry or a receipt.
    Entries,
}

impl Session {
    /// Whether the answer to `sent` is still to come (E3.2).
    pub(super) fn awaits_answer(&self) -> bool {
        matches!(self.stage, Stage::AwaitToken | Stage::AwaitAnswer)
    }

    fn replay_ends_at(&self, config: &ClientConfig, received: &RecentFrames) -> Option<Instant> {
        let replay = self.replay.as_ref()?;
        // V4.3
        if self.replay_may_be_long && matches!(self.stage, Stage::AwaitAnswer | Stage::Entries) {
            return None;
        }
        let most = self.opened + config.replay_most;
        if self.end_is_marked {
            return Some(most);
        }
        if !replay.is_rejoin
            && let Some(pause) = replay.pause
        {
            return Some(self.history_ends_at(replay, config, pause));
        }
        Some(match replay.last_frame_at {
            None if replay.is_rejoin => self.opened + config.first_frame,
            None => self.opened + config.quiet,
            Some(_) if replay.expects_more(received) => most,
            Some(last) => (last + config.quiet).min(most),
        })
    }

    /// When frames start to count as live, judged by the pause after the history. A steady stream
    /// is not history either.
    fn history_ends_at(&self, replay: &Replay, config: &ClientConfig, pause: Duration) -> Instant {
        let last = replay.last_frame_at.unwrap_or(self.opened);
        (last + pause).min(self.opened + config.quiet)
    }

    /// Whether a frame that arrives now is from the history.
    fn age(&self, now: Instant, config: &ClientConfig) -> Age {
        match &self.replay {
            None => Age::Live,
            Some(replay) => match replay.pause {
                Some(pause) if self.history_ends_at(replay, config, pause) <= now => Age::Live,
                Some(_) | None => Age::History,
            },
        }
    }

    pub(super) fn next_timeout(
        &self,
        config: &ClientConfig,
        received: &RecentFrames,
    ) -> Option<Instant> {
        let settled = self.next_settled(config).map(|(_, at)| at);
        let over = self.replay_ends_at(config, received);
        [
            settled,
            over,
            self.receipts_deadline,
            self.replay.as_ref().and_then(|replay| replay.reconnect_at),
            self.liveness_timeout(),
        ]
        .into_iter()
        .flatten()
        .min()
    }

    /// The next messages that count as accepted without proof: the number after the last of them,
    /// and when.
    fn next_settled(&self, config: &ClientConfig) -> Option<(u64, Instant)> {
        let (number, at) = *self.written.front()?;
        let heard_since = self.liveness.last_received > at || !self.liveness_reported;
        let pong_comes = self.liveness.sends_pings
            && self
                .liveness
                .reading_paused_at
                .is_none_or(|unread| unread <= at);
        (self.stage == Stage::Bare && heard_since && !pong_comes)
            .then_some((number, at + config.settle))
    }

    /// When a ping or the dropping of the connection is due. After a close frame, only its answer
    /// counts.
    pub(super) fn liveness_timeout(&self) -> Option<Instant> {
        if !self.liveness_reported || self.close_deadline.is_some() {
            return self.close_deadline;
        }
        let unproved = self.written.front().map(|(_, at)| *at);
        self.liveness.next_timeout(unproved)
    }
}

impl State {
    /// The session, if it is on this connection.
    pub(super) fn session(&mut self, conn: ConnId) -> Option<&mut Session> {
        let Self::Open(session) = self else {
            return None;
        };
        (session.conn == conn).then_some(session)
    }

    /// The replay, while one is arriving.
    pub(super) fn replay(&mut self) -> Option<&mut Replay> {
        let Self::Open(session) = self else {
            return None;
        };
        session.replay.as_deref_mut()
    }
}

impl Client {
    pub(super) fn handle_opened(&mut self, now: Instant, conn: ConnId) {
        let deadline = match self.state {
            State::Dialing { conn: it, deadline } if it == conn => deadline,
            State::Dialing { .. } | State::Open(_) | State::AwaitRetry { .. } | State::Ended => {
                return;
            }
        };
        let header = match self.server_marks_replay_end {
            Some(true) => {
                header::with_members(&self.header, &format!(r#""live":"{}""#, self.end_mark))
            }
            Some(false) | None => None,
        };
        let marked = header.is_some();
        // Only the matching of single frames recognises own announcements.
        let as_whole = marked && !self.is_bridge;
        let mut replay = Replay::new(self.has_joined, as_whole, self.queue.first(), &self.seen);
        replay.gap_reported = !self.was_member && self.entries.reached.start.is_none();
        let (stage, header) = match self.ask_for_entries(header.as_ref()) {
            Some(header) => (Stage::AwaitToken, Some(header)),
            None => (Stage::Bare, header),
        };
        if self.entries.has_all_ids {
            replay.rely_on_ids();
        }
        if self.server_marks_replay_end.is_some() && !marked {
            // A dial takes several round trips.
            let dialing = self.config.dial_timeout.saturating_sub(deadline.since(now));
            replay.pause = Some(dialing.max(REPLAY_PAUSE_MIN).min(self.config.quiet));
        }
        self.was_connected = true;
        self.has_joined = true;
        self.state = State::Open(Session {
            conn,
            liveness: Liveness::new(now, marked && self.config.keep_alive),
            liveness_reported: self.config.keep_alive,
            opened: now,
            stage,
            end_is_marked: marked,
            replay_may_be_long: self.history.is_enabled(),
            first_new: self.seen.sent.end(),
            first_written: self.queue.first(),
            next_to_write: self.queue.first(),
            window: u64::MAX,
            writing: false,
            written: VecDeque::new(),
            replay: Some(Box::new(replay)),
            receipts_deadline: None,
            close_deadline: None,
        });
        let frame = header.unwrap_or_else(|| self.header.clone());
        self.emit(ClientOutput::Send { conn, frame });
        self.notice(ClientNotice::Connected);
    }

    pub(super) fn handle_frame(&mut self, now: Instant, conn: ConnId, frame: Frame) {
        let Some(session) = self.state.session(conn) else {
            return;
        };
        if session.stage != Stage::Bare {
            session.liveness.last_received = now;
        }
        let may_be_mark = session.end_is_marked && !session.awaits_answer();
        if may_be_mark && frame.kind == Kind::Text && frame.payload == self.end_mark {
            self.end_marked_replay(); // J2.7
        } else if session.stage == Stage::Bare {
            let joined = header::announced(&frame, &self.config.channel);
            self.handle_message(now, frame, joined, None);
        } else {
            self.handle_enveloped(now, &frame);
        }
    }

    /// Handles a message, or the announcement of `joined`.
    pub(super) fn handle_message(
        &mut self,
        now: Instant,
        frame: Frame,
        joined: Option<Name>,
        envelope: Option<Envelope>,
    ) {
        let State::Open(session) = &mut self.state else {
            return;
        };
        let age = session.age(now, &self.config);
        let it = ReplayedFrame {
            // With entries too, as the next server may lack them.
            digest: digest(&self.digest_key, &frame),
            frame,
            joined,
            envelope,
        };
        let Some(replay) = &mut session.replay else {
            return self.deliver(it, age);
        };
        replay.last_frame_at = Some(now);
        for it in replay.hold(it) {
            self.deliver_replayed_frame(it, age);
        }
    }

    /// Matches a single frame of the replay and delivers it if it is new.
    fn deliver_replayed_frame(&mut self, it: ReplayedFrame, age: Age) {
        let own_join = it.joined.as_ref() == Some(&self.config.uid);
        let replay = self.state.replay().filter(|replay| replay.is_rejoin);
        let known = replay.is_some_and(|replay| {
            own_join || replay.compares && replay.match_frame(&it, &self.seen)
        });
        self.deliver_if_new(it, age, known);
    }

    /// Delivers held frames without the mark, which has not come in time.
    fn release_held_replay(&mut self) {
        if let Some(replay) = self.state.replay() {
            for it in replay.release() {
                self.deliver_replayed_frame(it, Age::History);
            }
        }
    }

    /// Matches and delivers the complete replay.
    fn end_marked_replay(&mut self) {
        self.deliver_held_replay(Replay::match_whole);
        self.end_replay();
    }

    /// Delivers the new frames of a replay whose connection ended before the mark.
    pub(super) fn end_interrupted_replay(&mut self) {
        self.deliver_held_replay(Replay::match_interrupted);
    }

    fn deliver_held_replay(
        &mut self,
        match_replay: fn(&mut Replay, &[ReplayedFrame], &Seen) -> Vec<bool>,
    ) {
        if let Some(replay) = self.state.replay() {
            let held = replay.release();
            let known = match_replay(replay, &held, &self.seen);
            for (it, known) in held.into_iter().zip(known) {
                let own_join = it.joined.as_ref() == Some(&self.config.uid);
                self.deliver_if_new(it, Age::History, known || own_join);
            }
        }
    }

    /// Delivers a frame of the replay, unless it is known.
    fn deliver_if_new(&mut self, it: ReplayedFrame, age: Age, known: bool) {
        if let Some(replay) = self.state.replay() {
            replay.has_own_announcement |= it.joined.as_ref() == Some(&self.config.uid);
            replay.messages += u64::from(it.joined.is_none());
            if known {
                it.envelope.iter().for_each(|it| self.advance_past(it));
                return self.confirm_from_replay();
            }
            if !replay.gap_reported && it.joined.is_none() {
                replay.gap_reported = true;
                let gap_possible = replay.gap_possible();
                self.notice(ClientNotice::Resumed { gap_possible });
            }
        }
        self.deliver(it, age);
    }

    fn deliver(&mut self, it: ReplayedFrame, age: Age) {
        let (frame, joined) = (it.frame, it.joined);
        let item = RecentFrame::new(it.digest, &frame, joined.is_some());
        self.seen.received.push(item, self.config.remember);
        let (delivery, envelope) = (Delivery { frame, age, joined }, it.envelope);
        if age == Age::Live {
            self.release_newest();
        }
        let passed = envelope.clone();
        self.emit_in_order(ClientOutput::Deliver { delivery, envelope });
        passed.iter().for_each(|it| self.advance_past(it));
    }

    /// Confirms the unconfirmed messages early if the replay contains the last of them.
    fn confirm_from_replay(&mut self) {
        let may_confirm = !self.entries.has_sent() && !self.history.is_partial;
        let Some(replay) = self.state.replay().filter(|_| may_confirm) else {
            return;
        };
        let first = self.queue.first();
        if first < self.seen.sent.end() && replay.accepted(first) == self.seen.sent.end() {
            self.proved_until = self.seen.sent.end();
            self.confirm(self.proved_until);
        }
    }

    /// Removes own messages before `number` from the queue.
    pub(super) fn confirm(&mut self, number: u64) {
        self.queue.confirm(number);
        let first = self.queue.first();
        if let State::Open(session) = &mut self.state
            && session.next_to_write < first
        {
            session.next_to_write = first;
            session.first_written = first;
        }
    }

    /// At the end of a replay, counts messages of earlier connections that it did not prove.
    fn settle_unproved(&mut self, replay: &Replay) {
        let State::Open(session) = &self.state else {
            return;
        };
        let settled = session.first_written.max(self.proved_until);
        let proved = replay
            .accepted_in_replay()
            .clamp(self.proved_until, settled);
        self.assumed_accepted += settled - proved;
        self.proved_until = settled;
    }

    /// Frames received after the replay were accepted after the messages of earlier connections.
    /// Records that.
    fn record_acceptance_order(&mut self, first_new: u64) {
        let before = self.seen.received.end();
        let mut number = self.queue.first().min(first_new);
        while let Some(earlier) = number.checked_sub(1)
            && let Some(item) = self.seen.sent.get_mut(earlier)
            && item.received_before == u64::MAX
        {
            item.received_before = before;
            number = earlier;
        }
    }

    pub(super) fn handle_written(&mut self, now: Instant, conn: ConnId) {
        let Some(session) = self.state.session(conn) else {
            return;
        };
        session.liveness.written(now);
        if session.writing {
            session.writing = false;
            // Receipts may have come first.
            if session.next_to_write > self.queue.first() {
                session.written.push_back((session.next_to_write, now));
            }
        }
    }

    pub(super) fn handle_session_timeout(&mut self, now: Instant) {
        while let State::Open(session) = &mut self.state
            && let Some((number, at)) = session.next_settled(&self.config)
            && at <= now
        {
            session.written.pop_front();
            self.confirm(number);
        }
        let State::Open(session) = &mut self.state else {
            return;
        };
        let over = session.replay_ends_at(&self.config, &self.seen.received);
        if over.is_some_and(|over| over <= now) {
            self.release_held_replay();
            self.end_replay();
        }
        self.check_liveness(now);
        self.reconnect_for_confirmation(now);
    }

    /// Ends the replay. Own messages that it did not confirm are sent again.
    fn end_replay(&mut self) {
        let State::Open(session) = &mut self.state else {
            return;
        };
        let Some(replay) = session.replay.take() else {
            return;
        };
        let (next_to_write, first_new) = (session.next_to_write, session.first_new);
        self.entries.has_all_ids = session.stage != Stage::Bare;
        if !replay.gap_reported {
            let gap_possible = replay.gap_possible();
            self.notice(ClientNotice::Resumed { gap_possible });
        }
        self.end_history();
        let mut resent = replay.resent;
        // While messages of earlier connections are unconfirmed, nothing is written.
        if next_to_write < self.seen.sent.end() && !self.entries.has_sent() {
            if !self.history.is_partial {
                self.confirm(replay.accepted(self.queue.first()));
            }
            resent = self.seen.sent.end().saturating_sub(self.queue.first());
        }
        self.settle_unproved(&replay);
        self.record_acceptance_order(first_new);
        self.notice(ClientNotice::CaughtUp { resent });
    }
}

/// Shortest pause that ends a history without a mark.
const REPLAY_PAUSE_MIN: Duration = Duration::from_millis(250);
