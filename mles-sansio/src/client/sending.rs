//! Accepts own messages into the queue, and sends them to the server in batches.

use core::time::Duration;

use super::matching::recent_frames::RecentFrame;
use super::queue::cost;
use super::session::Stage;
use super::{Client, ClientOutput, Refusal, State, digest};
use crate::types::{Frame, Instant};

impl Client {
    /// Whether a message would be accepted for sending now.
    ///
    /// # Errors
    ///
    /// The reason for a refusal.
    #[doc(hidden)]
    pub fn accepts(&self, frame: &Frame) -> Result<(), Refusal> {
        let (messages, bytes) = (self.queue.len(), self.queue.bytes());
        if self.finishing || matches!(self.state, State::Ended) {
            Err(Refusal::Ended)
        } else if cost(frame) > self.config.queue_bytes || self.config.queue_messages == 0 {
            Err(Refusal::TooBig)
        } else if messages >= self.config.queue_messages
            || bytes + cost(frame) > self.config.queue_bytes
            || self.has_storage_backlog()
        {
            Err(Refusal::Full)
        } else {
            Ok(())
        }
    }

    /// Number of unconfirmed own messages.
    #[must_use]
    pub fn unconfirmed(&self) -> u64 {
        self.queue.len() as u64
    }

    /// Length of the longest payload that was handed to the runtime and is not confirmed.
    pub(crate) fn longest_unconfirmed(&self) -> Option<usize> {
        let in_doubt = self.queue.first()..self.seen.sent.end();
        let frames = in_doubt.filter_map(|number| self.queue.get(number));
        let lengths = frames.map(|frame| frame.payload.len());
        lengths
            .filter(|length| *length < self.rejected_length)
            .max()
    }

    /// Number of own messages that are confirmed, or count as accepted.
    #[must_use]
    pub fn accepted(&self) -> u64 {
        self.queue.first()
    }

    pub(super) fn queue_message(&mut self, frame: Frame) {
        match self.accepts(&frame) {
            Ok(()) => self.queue.push(frame),
            Err(why) => {
                self.sender_waits |= why == Refusal::Full;
                self.emit(ClientOutput::Refused { frame, why });
            }
        }
    }

    /// Hands the next messages to the runtime when it has written the last ones. Closes the
    /// connection if that is due.
    pub(super) fn write_queued(&mut self, now: Instant) {
        let lacks_reports = self.has_delivered_all() && !self.awaiting_storage().is_empty();
        let State::Open(session) = &mut self.state else {
            return;
        };
        // New messages wait for K, too. If the connection were lost, the server could decide K after
        // the client has sent them elsewhere, and would give them the numbers of later messages.
        let awaits_answer = session.awaits_answer() && self.queue.len() > 0; // E4.2
        // Without numbers, the replay may still confirm messages of earlier connections.
        let may_confirm = session.replay.is_some() && !self.entries.has_sent();
        let in_doubt = may_confirm && session.next_to_write < self.seen.sent.end();
        if session.writing || session.close_deadline.is_some() || awaits_answer || in_doubt {
            return;
        }
        let in_flight = session.next_to_write.saturating_sub(self.queue.first());
        let room = session.window.saturating_sub(in_flight).min(BATCH_FRAMES);
        if room == 0 && self.queue.get(session.next_to_write).is_some() {
            return;
        }
        let conn = session.conn;
        let (mut frames, mut bytes, mut left_out) = (0, 0, false);
        let most = self.config.remember + self.config.queue_messages;
        while frames < room
            && bytes < BATCH_BYTES
            && let Some(frame) = self.queue.get(session.next_to_write)
        {
            let goes = frame.payload.len() < self.rejected_length;
            let frame = frame.clone();
            if session.next_to_write == self.seen.sent.end() {
                let item = RecentFrame::new(digest(&self.digest_key, &frame), &frame, false);
                self.seen.sent.push(item, most);
            }
            if session.stage != Stage::Bare {
                self.entries.number(session.next_to_write, !goes);
            }
            if goes {
                frames += 1;
                bytes += cost(&frame);
                session.writing = true;
                self.outputs.push_back(ClientOutput::Send { conn, frame });
            } else if let Some(item) = self.seen.sent.get_mut(session.next_to_write)
                && !core::mem::replace(&mut item.may_be_missing, true)
            {
                // A replay never contains it.
                let number = session.next_to_write;
                self.outputs
                    .push_back(ClientOutput::Skipped { frame, number });
            }
            left_out |= !goes;
            session.next_to_write += 1;
        }
        let has_receipts = session.stage != Stage::Bare;
        if left_out && frames == 0 && has_receipts {
            // No receipt comes for a skipped message.
            let end = self.entries.skip_omitted(self.queue.first());
            let end = end.min(session.next_to_write);
            self.confirm_proved(now, end);
            return self.update_output(now);
        }
        if left_out && frames == 0 {
            session.written.push_back((session.next_to_write, now)); // Skipped messages count as sent.
        }
        let full = self.sender_waits
            && self.config.checkpoint
            && self.unanswered_closes < 2
            && !session.liveness.sends_pings
            && !has_receipts;
        // Waits for the end of a replay that may prove messages.
        let unproved = session.replay.is_some() && self.proved_until < session.first_written;
        if frames == 0 && (self.finishing || full) && !unproved {
            if lacks_reports {
                session.receipts_deadline = None;
                return; // V7.3
            }
            // The server discards waiting receipts when it gets a close frame.
            if has_receipts && self.queue.len() > 0 && self.rights.may_write() {
                // A8.5: until its pong, the server may still be reading at the client's send rate.
                let awaits_pong = session.liveness.sends_pings && !session.written.is_empty();
                if awaits_pong && session.replay.is_none() {
                    session.receipts_deadline = None;
                    return;
                }
                let deadline = session.receipts_deadline.get_or_insert(now + RECEIPT_WAIT);
                if now < *deadline {
                    return;
                }
            }
            session.receipts_deadline = None;
            session.close_deadline = Some(now + self.config.close_timeout);
            self.outputs.push_back(ClientOutput::Close { conn });
        }
    }
}

/// How long a finishing client waits for receipts. They may be queued behind a large history, so a
/// new connection, which begins with the number of accepted messages, is faster after that.
const RECEIPT_WAIT: Duration = Duration::from_secs(2);

/// Limit on messages handed over at once.
const BATCH_FRAMES: u64 = 256;

/// Size at which a batch is complete, in bytes.
const BATCH_BYTES: usize = 256 << 10;
