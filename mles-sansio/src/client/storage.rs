//! Waits for the server's storage reports, and passes them to the user (spec: V7).

use core::ops::Range;
use core::time::Duration;

use super::notices::StorageReport;
use super::{Client, ClientOutput, State};
use crate::api::{Frame, Instant};

/// Which own messages await a report. All numbers are indexes in the queue.
#[derive(Clone, Debug, Default)]
pub(super) struct Storage {
    /// Whether the server of the latest connection has promised reports (V7.1).
    pub(super) is_promised: bool,
    /// The index after the last message that such a server has accepted.
    delivered_until: u64,
    /// The user gets no further output about the messages before this index.
    reported_until: u64,
    /// The highest message number in a report of the latest connection.
    last_report: u64,
    /// When the client stops waiting. Only an answer or a report clears the deadline, so a server
    /// whose disk hangs delays the client once.
    deadline: Option<Instant>,
}

impl Client {
    /// The positions of the messages that were delivered, and await a storage report. The server
    /// has accepted all messages before the end of the range, even if the range is empty.
    #[must_use]
    pub fn awaiting_storage(&self) -> Range<u64> {
        let end = self.storage.delivered_until;
        self.storage.reported_until.min(end)..end
    }

    /// Notes whether the server of a new connection sends reports.
    pub(super) fn expect_reports(&mut self, is_promised: bool) {
        if !is_promised {
            self.abandon_reports();
        }
        self.storage = Storage {
            is_promised,
            delivered_until: self.storage.delivered_until,
            reported_until: self.storage.reported_until.max(self.queue.first()), // V7.2
            last_report: 0,
            deadline: None,
        };
    }

    /// Notes that the confirmed messages await a report, if the server has promised one.
    pub(super) fn await_reports(&mut self) {
        let storage = &mut self.storage;
        if storage.is_promised {
            storage.delivered_until = storage.delivered_until.max(self.queue.first());
            storage.reported_until = self.entries.skip_omitted(storage.reported_until);
        }
    }

    /// The index from which the queue must keep confirmed messages (V7.3).
    pub(super) fn first_unreported(&self) -> u64 {
        self.awaiting_storage().next().unwrap_or(u64::MAX)
    }

    /// Returns whether the frame is a report that the server has promised.
    pub(super) fn handle_report(&mut self, now: Instant, frame: &Frame) -> bool {
        let (number, output): (_, fn(_) -> _) = match StorageReport::parse(frame) {
            _ if !self.storage.is_promised => return false,
            Some(StorageReport::Stored(number)) => (number, ClientOutput::Stored),
            Some(StorageReport::Unstored(number)) => (number, ClientOutput::NotStored),
            None => return false,
        };
        if number > self.storage.last_report {
            (self.storage.last_report, self.storage.deadline) = (number, None);
            let end = self.entries.index_after(number).min(self.seen.sent.end());
            self.report_until(end, output);
            self.release_kept(now);
        }
        true
    }

    /// Tells the user about the messages before `end`, except for skipped messages.
    fn report_until(&mut self, end: u64, output: fn(Range<u64>) -> ClientOutput) {
        while self.storage.reported_until < end {
            let start = self.storage.reported_until;
            let stop = self.entries.next_omitted(start).unwrap_or(end).min(end);
            if start < stop {
                self.emit(output(start..stop));
            }
            self.storage.reported_until = self.entries.skip_omitted(stop);
        }
    }

    /// Stops waiting for the reports on all delivered messages.
    pub(super) fn abandon_reports(&mut self) {
        self.report_until(self.storage.delivered_until, ClientOutput::NotStored); // V7.3
    }

    /// Whether so many messages await a report that the sender has to wait.
    pub(super) fn has_storage_backlog(&self) -> bool {
        self.queue.kept_bytes() > self.config.queue_bytes.max(BACKLOG_MIN)
    }

    /// Whether the client is finishing, and a server with reports has accepted the last message.
    pub(super) fn has_delivered_all(&self) -> bool {
        let queued = self.queue.first() + self.unconfirmed();
        self.finishing && queued > 0 && self.storage.delivered_until == queued
    }

    /// Whether the client is in a wait that [`REPORT_WAIT`] limits.
    fn waits_for_storage(&self) -> bool {
        let lacks_reports = !self.awaiting_storage().is_empty();
        match &self.state {
            State::Open(session) if !session.awaits_answer() => {
                lacks_reports && (self.has_delivered_all() || self.has_storage_backlog())
            }
            // A patient client waits for its server, which may have lost the messages.
            State::Open(_) | State::Dialing { .. } | State::AwaitRetry { .. } => {
                self.has_delivered_all() && !(lacks_reports && self.config.patient)
            }
            State::Ended => false,
        }
    }

    pub(super) fn storage_timeout(&self) -> Option<Instant> {
        self.storage.deadline.filter(|_| self.waits_for_storage())
    }

    /// Starts the wait for a report, or ends the wait if its time is over.
    pub(super) fn limit_storage_wait(&mut self, now: Instant) {
        if !self.waits_for_storage() {
            return;
        }
        let deadline = *self.storage.deadline.get_or_insert(now + REPORT_WAIT);
        if now < deadline {
            return;
        }
        self.abandon_reports();
        match &self.state {
            State::Open(session) if !session.awaits_answer() => return self.release_kept(now),
            State::Open(session) => self.emit(ClientOutput::Drop { conn: session.conn }),
            State::Dialing { conn, .. } => self.emit(ClientOutput::Drop { conn: *conn }),
            State::AwaitRetry { .. } | State::Ended => {}
        }
        self.end_finished();
    }
}

/// How long a client waits for the next report, if it is finishing or has a backlog.
const REPORT_WAIT: Duration = Duration::from_secs(5);

/// Bytes that may await a report even if the queue is smaller. Otherwise a client could send only
/// one full queue for each commit of the server.
const BACKLOG_MIN: usize = 4 << 20;
