//! What follows when a dial fails or a connection ends (spec: X2).

use core::time::Duration;

use super::session::Stage;
use super::{Client, ClientNotice, ClientOutput, End, Goodbye, State, close_codes};
use crate::types::{ConnId, Instant, Name, micros};
use crate::wire::header;

impl Client {
    pub(super) fn dial(&mut self, now: Instant) {
        let conn = ConnId(self.next_conn);
        self.next_conn += 1;
        self.state = State::Dialing {
            conn,
            deadline: now + self.config.dial_timeout,
        };
        self.emit(ClientOutput::Dial { conn });
    }

    pub(super) fn handle_dial_failure(&mut self, now: Instant, conn: ConnId, lasting: bool) {
        if !self.state.is_dialing(conn) {
            return;
        }
        // After a first success, causes such as a proxy, a captive portal or an expired certificate
        // may be temporary.
        if !self.was_connected && (lasting || !self.config.patient) {
            return self.end(End::Unreachable);
        }
        self.schedule_retry(now, None);
    }

    pub(super) fn handle_closed(&mut self, now: Instant, how: Goodbye) {
        self.end_interrupted_replay();
        let State::Open(session) = &self.state else {
            return;
        };
        let (opened, closing) = (session.opened, session.close_deadline.is_some());
        let (given, handed) = (session.first_written, session.next_to_write);
        let has_receipts = session.stage != Stage::Bare;
        if session.stage == Stage::Entries {
            // Its receipts move `since` past the gap, so the next server may not see it.
            let replay = session.replay.as_ref().filter(|it| !it.gap_reported);
            self.entries.has_unreported_gap = replay.is_some_and(|it| it.gap_possible());
        }
        if how != Goodbye::Close(4002) {
            self.was_member |= session.replay.is_none()
                || session.stage == Stage::Entries
                || self.seen.received.end() > 0;
        }
        self.settle_kept(how, session.liveness.last_received);
        if closing && how == Goodbye::Close(1000) {
            let lacks_receipts = has_receipts && self.queue.len() > 0; // E4.6
            if lacks_receipts {
                return self.handle_missing_receipts(now);
            }
            self.queue.confirm(handed);
            if self.proved_until >= given {
                self.proved_until = handed;
            }
            self.unanswered_closes = 0;
            if self.finishing {
                return self.end_finished();
            }
            self.failed_attempts = 0;
            return self.dial(now); // This was a checkpoint.
        }
        if closing {
            self.unanswered_closes += 1;
        }
        if now.since(opened) >= self.config.lasting {
            self.failed_attempts = 0;
        }
        if how == Goodbye::Close(4002) {
            self.forget_refused_session();
            match self.next_uid() {
                Some(..=RENAMES_WITHOUT_DELAY) => return self.dial(now),
                Some(_) => return self.schedule_retry(now, Some(how)), // X2.3
                None => {}
            }
        }
        if how == Goodbye::Close(1009)
            && self.config.skip_too_big
            && let Some(longest) = self.longest_unconfirmed().filter(|length| *length > 0)
        {
            self.rejected_length = longest;
            self.session_ended = Some(now);
            return self.schedule_retry(now, Some(how));
        }
        if let Goodbye::Close(code) = how {
            // A suspended client can read the refusal long after the server has sent it.
            let rival = |ended| opened.since(ended) < self.config.rival;
            let again = match code {
                4002 => self.session_ended.is_some_and(rival),
                _ => close_codes::allows_reconnect(code),
            };
            if !again && self.has_delivered_all() {
                return self.end_finished();
            }
            if !again {
                return self.end(End::Refused { code });
            }
        }
        if how != Goodbye::Close(4002) {
            self.session_ended = Some(now);
        }
        if self.finishing && self.unanswered_closes >= UNANSWERED_CLOSES_MAX && self.queue.len() > 0
        {
            return self.end_unproved();
        }
        self.schedule_retry(now, Some(how));
    }

    /// The server has answered the close frame, but has not sent all receipts. Many WebSocket
    /// libraries send that answer by themselves, so it proves nothing. The next connection begins
    /// with the number of accepted messages.
    fn handle_missing_receipts(&mut self, now: Instant) {
        self.unanswered_closes += 1;
        if !self.rights.may_write() {
            self.end(End::Refused { code: 4001 });
        } else if self.unanswered_closes >= UNANSWERED_CLOSES_MAX {
            self.end_unproved();
        } else {
            self.session_ended = Some(now);
            self.dial(now);
        }
    }

    /// A server that refuses a connection without sending anything has processed nothing after the
    /// header (H2.3), so the messages sent on it are unsent again.
    fn forget_refused_session(&mut self) {
        if let State::Open(session) = &self.state
            && let Some(replay) = &session.replay
            && replay.last_frame_at.is_none()
            && matches!(session.stage, Stage::Bare | Stage::AwaitToken)
        {
            let first_unsent = session.first_new.max(self.queue.first());
            self.seen.sent.truncate(first_unsent);
            self.has_joined = replay.is_rejoin;
        }
    }

    pub(super) fn set_uid(&mut self, uid: Name) {
        let header = self.header_for(&uid);
        if !self.was_connected && header::parse(&header).is_ok() {
            self.base_uid = (uid.clone(), 1);
            self.config.uid = uid;
            self.header = header;
        }
    }

    /// Changes to the next variant of the uid, if there is one, and returns its number.
    fn next_uid(&mut self) -> Option<u32> {
        if !self.config.rename_if_taken {
            return None;
        }
        let (stem, count) = &mut self.base_uid;
        *count += 1;
        let number = *count;
        let uid: Name = alloc::format!("{stem}-{number}").into();
        let header = self.header_for(&uid);
        if number > RENAMES_MAX || header::parse(&header).is_err() {
            return None;
        }
        self.config.uid = uid;
        self.header = header;
        Some(number)
    }

    /// Schedules the next dial with exponential backoff and jitter.
    pub(super) fn schedule_retry(&mut self, now: Instant, after: Option<Goodbye>) {
        let most = micros(self.config.backoff_most);
        let whole =
            micros(self.config.backoff_first).saturating_mul(1 << self.failed_attempts.min(30));
        let half = whole.min(most) / 2;
        let draw = self.seed.block("client backoff", self.jitter_draws);
        self.jitter_draws += 1;
        self.failed_attempts += 1;
        let delay = Duration::from_micros(half + draw % (half + 1));
        // The jitter is added so that clients with the same `Retry-After` do not return at the same
        // time.
        let delay = core::mem::take(&mut self.retry_after).min(RETRY_AFTER_MOST) + delay;
        self.state = State::AwaitRetry { at: now + delay };
        self.notice(ClientNotice::Waiting { after, delay });
    }
}

/// Limit on the delay that a server may ask for.
const RETRY_AFTER_MOST: Duration = Duration::from_secs(300);

/// Limit on the variants of a uid.
const RENAMES_MAX: u32 = 100;

/// The last variant that is tried without a delay.
const RENAMES_WITHOUT_DELAY: u32 = 5;

/// Limit on unanswered close frames in a row when the client was asked to finish.
const UNANSWERED_CLOSES_MAX: u32 = 3;
