//! Frames from a server with entries: its token, the answer to `sent`, receipts and entries (spec:
//! E3, E4).

use super::entries::Entries;
use super::notices::{self, promises_reports};
use super::session::Stage;
use super::{Client, ClientOutput, Goodbye, State};
use crate::access::Rights;
use crate::envelope::{self, Enveloped};
use crate::types::{Frame, Instant};
use crate::wire::header;

impl Client {
    /// What the server has allowed the last session (A5.3). Both rights, until it says otherwise.
    #[must_use]
    pub fn rights(&self) -> Rights {
        self.rights
    }

    /// Whether a message waits because the client has reached its send rate (A8.6).
    #[must_use]
    pub fn is_slowed(&self, now: Instant) -> bool {
        self.unconfirmed() > 0 && self.held_until > Some(now)
    }

    /// Adds the members for entries to a header, if the server has them and they fit. Otherwise the
    /// client loses count, and takes a new token (E4.4).
    pub(super) fn ask_for_entries(&mut self, marked_header: Option<&Frame>) -> Option<Frame> {
        let header = marked_header.filter(|_| self.server_has_entries && !self.has_bad_envelopes);
        let first = self.queue.first();
        let (is_rejoin, history) = (self.was_member, &self.history);
        let config = &self.config;
        let header =
            header.and_then(|it| self.entries.header(it, first, is_rejoin, history, config));
        if header.is_none() {
            self.expect_reports(false, 0);
            self.entries = Entries::new(&self.seed, self.next_conn, false); // E4.4
            self.history.expect_usual_replay();
        }
        header
    }

    /// Handles a frame other than the mark, on a connection with entries.
    pub(super) fn handle_enveloped(&mut self, now: Instant, frame: &Frame) {
        let State::Open(session) = &mut self.state else {
            return;
        };
        let by_time = self.history.receives();
        match (session.stage, envelope::split(frame)) {
            (Stage::AwaitToken, _) if frame.payload == self.entries.token => {
                session.stage = Stage::AwaitAnswer;
            }
            (
                Stage::AwaitAnswer,
                Some(Enveloped::Answer {
                    accepted,
                    gap,
                    rights,
                }),
            ) => {
                self.rights = rights;
                self.held_until = notices::wait(frame).map(|wait| now + wait);
                session.stage = Stage::Entries;
                let first_new = session.first_new;
                // Only earlier connections count: this one has not sent what K could cover.
                let proved = self.entries.index_after(accepted).min(first_new);
                self.expect_reports(self.config.await_stored && promises_reports(frame), proved);
                self.confirm_proved(now, proved); // E4.2
                let resent = first_new.saturating_sub(self.queue.first());
                let resent = if self.entries.has_sent() { resent } else { 0 };
                if let Some(replay) = self.state.replay() {
                    replay.answer(gap || self.entries.has_unreported_gap, resent); // E2.2
                }
                self.handle_replay_facts(frame, gap);
            }
            (
                Stage::Entries,
                Some(Enveloped::Receipt {
                    envelope,
                    accepted,
                    is_unstored,
                }),
            ) => {
                self.entries.record(&envelope, by_time);
                if let Some(wait) = notices::wait(frame) {
                    self.held_until = Some(now + wait);
                }
                self.failed_attempts = 0; // A connection that carries messages has not failed.
                session.window = session.window.saturating_add(1);
                let written = session.next_to_write;
                let index = self.entries.index_after(accepted.saturating_sub(1));
                if is_unstored
                    && self.config.await_stored
                    && (self.queue.first()..written).contains(&index)
                {
                    self.emit(ClientOutput::NotStored(index..index + 1)); // V7.5
                }
                self.confirm_proved(now, self.entries.index_after(accepted).min(written)); // E4.3
                self.skip(&envelope);
            }
            (Stage::Entries, Some(Enveloped::Entry { envelope, frame })) => {
                let is_join = header::announces(&frame, &envelope.uid, &self.config.channel);
                let is_new = self.entries.record(&envelope, by_time);
                if !is_new || self.is_before_start(&envelope, !is_join) {
                    return self.skip(&envelope);
                }
                if !is_join {
                    self.failed_attempts = 0;
                }
                let joined = is_join.then(|| envelope.uid.clone());
                self.handle_message(now, frame, joined, Some(envelope));
            }
            // A later version may have more to say.
            (Stage::Entries, Some(Enveloped::Answer { .. })) => {}
            (stage, _) => {
                let conn = session.conn;
                let is_known = stage == Stage::Entries
                    && (self.handle_refusal(now, frame)
                        || self.handle_report(now, frame)
                        || self.handle_notice(frame));
                if !is_known {
                    self.has_bad_envelopes = true;
                    self.emit(ClientOutput::Drop { conn });
                    self.handle_closed(now, Goodbye::Lost);
                }
            }
        }
    }

    /// Returns whether the frame is the notice of a refused message (E5.3).
    fn handle_refusal(&mut self, now: Instant, frame: &Frame) -> bool {
        let refusal = notices::refusal(frame).filter(|_| self.config.skip_rejected);
        let (Some((number, reason)), State::Open(session)) = (refusal, &mut self.state) else {
            return false;
        };
        let conn = session.conn;
        let index = self.entries.index_after(number.saturating_sub(1));

        // Another server has confirmed the message (E3.4). The next answer shows where to continue.
        if !(self.queue.first()..session.next_to_write).contains(&index) {
            self.emit(ClientOutput::Drop { conn });
            self.handle_closed(now, Goodbye::Lost);
            return true;
        }

        // The server drops the later messages until it gets the placeholder.
        let placeholder = Frame::text(self.entries.placeholder.clone());
        session.next_to_write = index + 1;
        session.written.clear();
        session.receipts_deadline = None;
        session.window = 1;
        if session.close_deadline.is_none() {
            session.writing = true;
            self.emit(ClientOutput::Send {
                conn,
                frame: placeholder.clone(),
            });
        }

        // If a server loses earlier messages, the placeholder is sent again with them, and keeps the numbers right.
        if self.queue.replace(index, placeholder.clone()) != Some(placeholder) {
            self.emit(ClientOutput::Rejected {
                number: index,
                reason,
            });
        }
        self.confirm_proved(now, index + 1);
        self.failed_attempts = 0;
        true
    }

    /// Confirms the messages before `index`, which the server is known to have accepted.
    pub(super) fn confirm_proved(&mut self, now: Instant, index: u64) {
        let State::Open(session) = &mut self.state else {
            return;
        };
        while session
            .written
            .front()
            .is_some_and(|(end, _)| *end <= index)
        {
            session.written.pop_front();
        }
        if self.proved_until >= session.first_written {
            self.proved_until = self.proved_until.max(index);
        }
        let keeps = self.config.resend_after_crash || self.storage.is_promised;
        if keeps && session.stage != Stage::Bare {
            self.queue.confirm_and_keep(index, now);
            self.await_reports();
            self.release_kept(now);
        }
        self.confirm(index);
        self.entries.forget_before(self.queue.first_kept());
    }

    /// Drops the kept messages that neither await a report nor are recent.
    pub(super) fn release_kept(&mut self, now: Instant) {
        let most = match self.config.resend_after_crash {
            true => self.config.queue_bytes,
            false => 0,
        };
        self.queue.release_kept(self.first_unreported(), now, most);
    }

    /// At the end of a connection, makes kept messages unconfirmed again if the server may have
    /// lost them. It was alive at `last_heard`.
    pub(super) fn settle_kept(&mut self, how: Goodbye, last_heard: Instant) {
        match how {
            Goodbye::Lost => self.release_kept(last_heard),
            Goodbye::Close(_) => self
                .queue
                .release_kept(self.first_unreported(), last_heard, 0),
        }
        self.queue.unconfirm_kept();
        self.proved_until = self.proved_until.min(self.queue.first());
    }
}
