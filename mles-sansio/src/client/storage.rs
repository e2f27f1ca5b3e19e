//! Waits for the server's storage reports, and passes them to the user (spec: V7).

use core::ops::Range;
use core::time::Duration;

use super::notices::StorageReport;
use super::{Client, ClientOutput, State};
use crate::types::{Frame, Instant};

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
    /// When the wait began. Only an answer or a report ends the wait, so a server whose disk hangs delays the client once.
    waiting_since: Option<Instant>,
    /// How often an answer has ended the wait since the last report.
    renewals: u8,
}

impl Client {
    /// The positions of the messages that were delivered, and await a storage report. The server
    /// has accepted all messages before the end of the range, even if the range is empty.
    #[must_use]
    pub fn awaiting_storage(&self) -> Range<u64> {
        let end = self.storage.delivered_until;
        self.storage.reported_until.min(end)..end
    }

    /// Notes whether the server of a new connection sends reports. Earlier connections have
    /// delivered the messages before the index `proved`.
    pub(super) fn expect_reports(&mut self, is_promised: bool, proved: u64) {
        if !is_promised {
            if self.storage.is_promised {
                self.storage.delivered_until = self.storage.delivered_until.max(proved);
            }
            self.abandon_reports();
        }
        self.storage = Storage {
            is_promised,
            delivered_until: self.storage.delivered_until,
            reported_until: self.storage.reported_until.max(self.queue.first()), // V7.2
            last_report: 0,
            waiting_since: self
                .storage
                .waiting_since
                .filter(|_| self.storage.renewals >= RENEWALS_MAX),
            renewals: self
                .storage
                .renewals
                .saturating_add(self.storage.waiting_since.is_some().into()),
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
            self.storage.last_report = number;
            (self.storage.waiting_since, self.storage.renewals) = (None, 0);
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

    /// If the client waits for a report: the limit on that wait.
    fn storage_wait(&self) -> Option<Duration> {
        let lacks_reports = !self.awaiting_storage().is_empty();
        match &self.state {
            State::Open(session) if !session.awaits_answer() => (lacks_reports
                && (self.has_delivered_all() || self.has_storage_backlog()))
            .then_some(REPORT_WAIT),
            // A patient client waits for its server, which may have lost the messages.
            State::Open(_) | State::Dialing { .. } | State::AwaitRetry { .. } => self
                .has_delivered_all()
                .then_some(if lacks_reports && self.config.patient {
                    SERVER_WAIT
                } else {
                    RECONNECT_WAIT
                }),
            State::Ended => None,
        }
    }

    pub(super) fn storage_timeout(&self) -> Option<Instant> {
        Some(self.storage.waiting_since? + self.storage_wait()?)
    }

    /// Starts the wait for a report, or ends the wait if its time is over.
    pub(super) fn limit_storage_wait(&mut self, now: Instant) {
        let Some(limit) = self.storage_wait() else {
            return;
        };
        let deadline = *self.storage.waiting_since.get_or_insert(now) + limit;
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

/// How long a client waits for the next report, if it is finishing or has a backlog. A slow disk is no failure.
const REPORT_WAIT: Duration = Duration::from_secs(30);
/// How long a client that has delivered everything waits for its server to return.
const RECONNECT_WAIT: Duration = Duration::from_secs(5);
/// The same for a patient client.
const SERVER_WAIT: Duration = Duration::from_secs(60);
/// A server that crashes after each receipt must not keep a client from ending.
const RENEWALS_MAX: u8 = 3;

/// Bytes that may await a report even if the queue is smaller. Otherwise a client could send only
/// one full queue for each commit of the server.
const BACKLOG_MIN: usize = 4 << 20;
