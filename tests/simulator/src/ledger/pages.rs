//! Promise 5: which messages the pages must show, or else mark as missing.

use super::{Accepted, Delivery, Ledger, Message, Reader, Receipt};
use crate::plan::{Action, EPOCH, HOUR, SKEW_MAX, Step, Time};

impl Ledger<'_> {
    /// Pages end where the retention does, and show a hole only before a message.
    pub(super) fn is_on_pages(
        &self,
        pages: &Reader,
        message: &Message,
        copy: &Accepted,
        has_arrived: bool,
    ) -> bool {
        let (server, read_at) = pages.connection;
        let keep = self.setup.servers[server].keep[message.channel];
        let is_ahead = |step: &Step| {
            (step.action, step.target) == (Action::ClockAhead, server) && step.at <= read_at
        };
        // Exception 3
        let may_be_old = Some(copy.at()) < self.audit_at
            && (self.may_trust_wrong_clock && self.has_wrong_clock_before(read_at)
                || copy.is_misdated()
                || self.steps.iter().any(is_ahead));
        let may_have_expired = match keep {
            "" => false,
            "latest" => true,
            _ if self.may_have_been_displaced(pages, copy) => true,
            "1h" => may_be_old || copy.at() + HOUR < read_at + 2 * SKEW_MAX,
            _ => {
                may_be_old
                    && (self.may_trust_wrong_clock || !self.is_auditor(pages) && keep == "1y")
            }
        };
        // A hole is shown at its end, which can be the origin's last message.
        let of_channel = self
            .messages
            .iter()
            .filter(|other| other.channel == message.channel)
            .flat_map(|other| &other.copies);
        let of_origin =
            of_channel.filter(|other| other.id.origin == copy.id.origin && other.at() <= read_at);
        let end = if self.is_auditor(pages) {
            copy.date
        } else {
            of_origin.fold(copy.date, |end, other| end.max(other.date))
        };
        let is_later =
            |last: &Delivery| (end + 1..EPOCH + read_at + 2 * SKEW_MAX).contains(&last.date);
        // The loss of a failed disk ends only when the disk works again (V2.5).
        let has_end = has_arrived && self.is_healthy(server, copy.at(), read_at);
        let has_later = self
            .places_of(pages, message, copy)
            .any(|(_, is_later)| is_later)
            || (has_end || self.is_auditor(pages))
                && !copy.is_misdated()
                && pages.deliveries.last().is_some_and(is_later);
        let is_stored = copy.receipts.iter().any(|receipt| {
            receipt.server == server
                && receipt.at < read_at
                && !receipt.is_forgotten_at(read_at)
                && receipt.is_kept
                && self.bytes < self.backlog_limit()
                && self.is_healthy(server, receipt.at, read_at)
        });
        !may_have_expired && (has_later || is_stored) || self.is_newest(pages, message, copy)
    }

    /// Whether a message is the newest one that the server of some pages has, and nothing can have removed it.
    fn is_newest(&self, pages: &Reader, message: &Message, copy: &Accepted) -> bool {
        let (server, read_at) = pages.connection;
        let is_there = |receipt: &Receipt| receipt.server == server && receipt.at < read_at;
        let Some(receipt) = copy.receipts.iter().rfind(|receipt| is_there(receipt)) else {
            return false;
        };
        let mut others = self
            .messages
            .iter()
            .filter(|other| other.channel == message.channel)
            .flat_map(|other| &other.copies);
        let is_in_audit = self.audit_at.is_some_and(|at| at <= copy.at());
        let is_later = |other: &Accepted| {
            other.id != copy.id
                && other.at() <= read_at
                && (self.has_copies(server, read_at) || other.receipts.iter().any(is_there))
                && (other.at() > copy.at()
                    || other.date >= copy.date && !(is_in_audit && other.is_misdated()))
        };
        let limits = self.setup.limits;
        let keep = self.setup.servers[server].keep[message.channel];
        let is_safe = (self.is_healthy(server, receipt.at, read_at)
            || self.has_kept_running(server, receipt.at, read_at))
            && !receipt.is_forgotten_at(read_at)
            && (!matches!(keep, "1h" | "1y") || !self.has_wrong_clock_before(read_at))
            && (keep.is_empty() || !self.may_fill_archive(read_at))
            && (message.bytes < 1000 || limits.channel_bytes > 1 << 20);
        let has_room = limits.history_bytes > 1 << 20
            || is_in_audit && !keep.is_empty() && !self.may_fill_archive(read_at);
        (is_in_audit || is_safe)
            && has_room
            && read_at < receipt.at + HOUR / 4
            && !others.any(is_later)
    }

    pub(super) fn may_fill_archive(&self, time: Time) -> bool {
        let size = |message: &Message| {
            message.bytes
                * message
                    .copies
                    .iter()
                    .filter(|copy| copy.at() <= time)
                    .count()
        };
        let limit = self.setup.limits.archive_bytes;
        limit.is_some_and(|limit| self.messages.iter().map(size).sum::<usize>() as u64 > limit)
    }

    /// Whether a size limit may have removed a message that is older than all those of a reader.
    fn may_have_been_displaced(&self, reader: &Reader, copy: &Accepted) -> bool {
        self.may_fill_archive(reader.connection.1)
            && (copy.is_misdated() || reader.deliveries.iter().all(|it| it.date >= copy.date))
    }
}
