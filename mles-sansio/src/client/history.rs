//! Chooses the start of each replay, and handles notices (spec: V1, V2.4, V3.3).

use alloc::format;
use alloc::string::String;
use core::time::Duration;

use super::newest::Newest;
use super::notices::{Notice, ReplayFacts};
use super::session::Stage;
use super::{Advance, Client, ClientNotice, ClientOutput, Goodbye, Position, State};
use crate::envelope::Envelope;
use crate::types::limits::NUMBER_MAX;
use crate::types::{Frame, Instant};

/// Which messages of the past a client wants. By default, it gets the server's usual replay on its
/// first connection, and every missed message on later connections.
///
/// If the server ignores `last` or `start`, the client drops the unwanted messages itself. It holds
/// up to 64 MiB for `last`. `start` and `position` require a server with entries: any other server
/// sends its whole history, and the client reports a possible gap.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct HistoryOptions {
    /// Ask for no history on any connection. The other options then have no effect.
    pub send_only: bool,
    /// Start with this number of the newest messages.
    pub last: Option<u64>,
    /// Start with the messages from this time on, in microseconds since 1970. Together with `last`,
    /// the later start counts.
    pub start: Option<u64>,
    /// Continue after this position, and ignore `last` and `start`. A position of another channel
    /// has no effect.
    pub position: Option<Position>,
}

/// The state that [`HistoryOptions`] need.
#[derive(Clone, Debug, Default)]
pub(super) struct History {
    mode: Mode,
    /// The option `last`, until an answer or a complete replay has settled where the client starts.
    last: Option<u64>,
    /// The first replay, if the server ignores `last`.
    newest: Option<Newest>,
    /// Whether the server of the last answer has ignored `start`.
    server_ignores_start: bool,
    /// Whether the client lacks a part of the server's history. An old message could then pass for
    /// an own one, so a replay confirms nothing by its payloads.
    pub(super) is_partial: bool,
    /// Whether the last replay may come from an archive, and is incomplete.
    is_catching_up: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Mode {
    /// The header has no field of `spec/history.md`.
    #[default]
    Off,
    SendOnly,
    Receive,
}

impl History {
    pub(super) fn is_enabled(&self) -> bool {
        self.mode != Mode::Off
    }

    pub(super) fn receives(&self) -> bool {
        self.mode == Mode::Receive
    }

    /// The further fields of a header with entries, each after a comma. Without `has_all_ids`, the
    /// client compares payloads, and needs the usual replay.
    pub(super) fn fields(&self, reached: &Advance, has_all_ids: bool) -> String {
        match self.mode {
            Mode::SendOnly if has_all_ids => r#","last":0"#.into(), // V1.1
            Mode::Off | Mode::SendOnly => String::new(),
            Mode::Receive => {
                let mut fields = format!(r#","notices":"{}""#, reached.state());
                if let Some(start) = reached.start {
                    fields += &format!(r#","start":{start}"#); // V1.5
                }
                if let Some(date) = reached.date {
                    fields += &format!(r#","date":{date}"#); // V1.2
                }
                if let Some(last) = self.last.filter(|_| has_all_ids) {
                    fields += &format!(r#","last":{last}"#); // V1.1
                }
                fields
            }
        }
    }

    /// The server does not select the messages of this replay.
    pub(super) fn expect_usual_replay(&mut self) {
        self.is_catching_up = false;
        if self.newest.is_none() {
            self.newest = self.last.map(Newest::new);
        }
    }
}

impl Client {
    /// Whether the client is in the middle of a replay that may come from an archive. Such a replay
    /// can last for hours, and receipts wait behind it. The client confirms its messages by
    /// reconnecting, so a runtime need not discard deliveries in order to reach the receipts.
    #[must_use]
    #[doc(hidden)]
    pub fn is_catching_up(&self) -> bool {
        self.history.is_catching_up
    }

    /// Whether the server has yet to say how many messages it has accepted (E3.2). No delivery
    /// precedes that answer, so a runtime should read it even if its user accepts nothing.
    #[must_use]
    #[doc(hidden)]
    pub fn awaits_answer(&self) -> bool {
        matches!(&self.state, State::Open(session) if session.awaits_answer())
    }

    pub(super) fn set_history(&mut self, options: HistoryOptions) {
        let limited = |number: Option<u64>| number.map(|it| it.min(NUMBER_MAX - 1));
        let is_of_channel = |it: &Position| it.channel() == &*self.config.channel;
        let (mode, last, reached, was_member) = match options.position.filter(is_of_channel) {
            _ if options.send_only => (Mode::SendOnly, None, Advance::default(), false),
            Some(position) => (Mode::Receive, None, position.reached, true),
            None => {
                let mut reached = Advance::up_to(limited(options.start));
                reached.date = reached.start;
                (Mode::Receive, limited(options.last), reached, false)
            }
        };
        (self.history.mode, self.history.last) = (mode, last);
        self.history.is_partial = was_member || reached.start.is_some();
        self.was_member = was_member;
        self.entries.start_from(reached);
    }

    /// Handles the fields of V1.4. `gap` is that field of the answer.
    pub(super) fn handle_replay_facts(&mut self, answer: &Frame, gap: bool) {
        let facts = ReplayFacts::parse(answer);
        let (history, reached) = (&mut self.history, &mut self.entries.reached);
        let chose_start = history.last.is_some() || reached.start.is_some();
        if facts.start.is_some() && self.entries.has_all_ids {
            history.is_partial |= history.mode == Mode::SendOnly || history.last.is_some();
            history.is_catching_up = chose_start && facts.has_archive;
        } else {
            history.expect_usual_replay();
        }
        if !history.receives() {
            return;
        }
        history.server_ignores_start = facts.start.is_none();
        // The replay may still show that it reaches back far enough.
        let may_start_late = !self.was_member && reached.start.is_some() && facts.start.is_none();
        if facts.start.is_some() && (history.last.take().is_some() || reached.start.is_none()) {
            reached.start = reached.start.max(facts.start); // V1.5
        }
        let mut advance = Advance::up_to(reached.start);
        advance.date = reached.date; // V1.2
        if let Some(replay) = self.state.replay().filter(|replay| !replay.compares) {
            if gap {
                // At once, because a stored position may pass the gap before the next message.
                self.report_gap(); // V2.2
            } else if may_start_late {
                replay.answer(true, replay.resent);
            }
        }
        self.advance(advance);
    }

    /// Whether the server has replayed this entry only because it ignores `start`.
    pub(super) fn is_before_start(&mut self, envelope: &Envelope, is_message: bool) -> bool {
        let is_early = Some(envelope.position) < self.entries.reached.start;
        let is_unwanted = is_early && self.history.server_ignores_start;
        let Some(replay) = self.state.replay().filter(|_| is_unwanted) else {
            return false;
        };
        if is_message && !self.was_member {
            replay.answer(false, replay.resent);
        }
        true
    }

    /// Returns whether the frame is a notice that the client has asked for.
    pub(super) fn handle_notice(&mut self, frame: &Frame) -> bool {
        let Some(notice) = Notice::parse(frame).filter(|_| self.history.receives()) else {
            return false;
        };
        // V2.4
        if notice.gap {
            self.report_gap();
        }
        for range in notice.deleted {
            self.emit_in_order(ClientOutput::Deleted(range)); // V3.3
        }
        if let Some(advance) = notice.state.map(Advance::with_state) {
            self.entries.reached.merge(&advance); // V3.3
            self.advance(advance);
        }
        true
    }

    fn report_gap(&mut self) {
        if let Some(replay) = self.state.replay() {
            replay.gap_reported = true;
        }
        self.notice(ClientNotice::Resumed { gap_possible: true });
    }

    /// Emits an output that must keep its place among the deliveries.
    pub(super) fn emit_in_order(&mut self, output: ClientOutput) {
        match &mut self.history.newest {
            Some(newest) => newest.hold(output),
            None => self.emit(output),
        }
    }

    fn advance(&mut self, advance: Advance) {
        if self.history.receives() {
            self.emit_in_order(ClientOutput::Advanced(advance));
        }
    }

    /// Advances the position past an entry, after its delivery if it has one.
    pub(super) fn advance_past(&mut self, envelope: &Envelope) {
        if self.history.receives() {
            self.advance(Advance::past(envelope));
        }
    }

    /// Advances the position past a receipt or an unwanted entry. While payloads are compared,
    /// earlier messages may be undelivered, so the position stays.
    pub(super) fn skip(&mut self, envelope: &Envelope) {
        if self.state.replay().is_none_or(|replay| !replay.compares) {
            self.advance_past(envelope);
        }
    }

    /// Delivers the newest messages of the first replay, if the client had to select them.
    pub(super) fn release_newest(&mut self) {
        self.history.last = None;
        if let Some(newest) = self.history.newest.take() {
            self.outputs.extend(newest.release());
        }
    }

    /// Settles where the client starts, at the end of a replay.
    pub(super) fn end_history(&mut self) {
        self.history.is_catching_up = false;
        self.release_newest();
        // After a stored position, only this replay has shown the times of these entries.
        let left_out = core::mem::take(&mut self.entries.left_out);
        if !left_out.is_empty() {
            self.entries.reached.raise_start_past(&left_out); // V1.5
            self.advance(Advance::up_to(self.entries.reached.start));
        }
    }

    /// Sets the time at which the client stops waiting for receipts that are behind a catch-up.
    pub(super) fn schedule_confirmation(&mut self, now: Instant) {
        let State::Open(session) = &mut self.state else {
            return;
        };
        let Some(replay) = &mut session.replay else {
            return;
        };
        let is_waiting = self.history.is_catching_up
            && session.stage == Stage::Entries
            && session.close_deadline.is_none()
            && session.next_to_write > self.queue.first();
        if !is_waiting {
            replay.reconnect_at = None;
        } else if !session.writing {
            let is_full = self.sender_waits;
            let at = now + if is_full { FULL_WAIT } else { RECEIPT_WAIT };
            replay.reconnect_at = Some(replay.reconnect_at.map_or(at, |it| it.min(at)));
        }
    }

    /// Keeps the connection while its first message is arriving. Otherwise a client that sends
    /// regularly would restart the download of a large message forever.
    pub(super) fn postpone_confirmation(&mut self, now: Instant) {
        if let Some(replay) = self.state.replay()
            && replay.last_frame_at.is_none()
        {
            replay.reconnect_at = replay.reconnect_at.map(|at| at.max(now + FULL_WAIT));
        }
    }

    /// Replaces the connection if that time has come. The next answer confirms the messages, and
    /// the catch-up continues where it was.
    pub(super) fn reconnect_for_confirmation(&mut self, now: Instant) {
        if let State::Open(session) = &self.state
            && let Some(replay) = &session.replay
            && replay.reconnect_at.is_some_and(|at| at <= now)
        {
            let conn = session.conn;
            self.emit(ClientOutput::Drop { conn });
            self.handle_closed(now, Goodbye::Lost);
        }
    }
}

/// How long a message waits for its receipt during a catch-up.
const RECEIPT_WAIT: Duration = Duration::from_secs(60);

/// The same if the queue is full.
const FULL_WAIT: Duration = Duration::from_secs(5);
