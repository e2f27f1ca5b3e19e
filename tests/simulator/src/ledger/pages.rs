//! Promise 5: which messages the pages must show, or else mark as missing.

use super::{Accepted, Delivery, Ledger, Message, Reader, Receipt};
use crate::plan::{Action, HOUR, Key, Kind, SECOND, SKEW_MAX, Time};

/// No announcement costs more in a window, in bytes.
const ANNOUNCEMENT: usize = 120;

impl Ledger<'_> {
    /// Pages end where the retention does. They show all that the server has, but a hole only before a message.
    pub(super) fn is_on_pages(
        &self,
        pages: &Reader,
        message: &Message,
        copy: &Accepted,
        has_arrived: bool,
    ) -> bool {
        let is_stored = self.is_in_archive(pages, copy);
        let is_due = if self.retention(pages) == "latest" {
            is_stored
                && self.count_later(pages, copy) == 0
                && !self.may_fill_archive(pages.connection)
        } else {
            (is_stored || self.has_visible_place(pages, message, copy, has_arrived))
                && !self.may_have_expired(pages, copy)
        };
        is_due || self.is_in_window(pages, message, copy)
    }

    /// Whether a later reader proves that the server had a message when it served the pages. The same process has
    /// replayed the message, and cannot have got it back in between.
    pub(super) fn is_served_later(&self, pages: &Reader, copy: &Accepted) -> bool {
        let (server, read_at) = pages.connection;
        let Some(receipt) = copy
            .receipts
            .iter()
            .rfind(|receipt| receipt.server == server)
        else {
            return false;
        };
        let keep = self.retention(pages);
        let is_readable = self.is_healthy(server, read_at, read_at)
            || keep.is_empty() && self.has_kept_running(server, receipt.at, read_at);
        let is_retained = match keep {
            "latest" => pages
                .deliveries
                .iter()
                .all(|other| other.position < copy.position),
            _ => !self.may_have_expired(pages, copy),
        };
        let may_be_hidden = pages.setup.key == Key::Guest && !self.is_for_guest(copy);
        if receipt.at >= read_at || !is_readable || !is_retained || may_be_hidden {
            return false;
        }
        self.deliveries_beside(pages, copy).any(|later| {
            read_at <= later.connected_at
                && self.has_kept_running(server, read_at, later.at)
                && (keep.is_empty() || !self.has_copies(server, later.at))
        })
    }

    /// Whether another reader shows that a message has survived the faults before some pages.
    pub(super) fn has_survived(&self, pages: &Reader, copy: &Accepted) -> bool {
        use Action::{Crash, Damage, PowerCut, Restore, Wipe};
        let (server, read_at) = pages.connection;
        self.deliveries_beside(pages, copy).any(|other| {
            let span = other.connected_at.min(read_at)..=other.at.max(read_at);
            let has_fault = self.steps.iter().any(|step| {
                matches!(step.action, Crash | Damage | PowerCut | Restore | Wipe)
                    && step.target == server
                    && span.contains(&step.at)
            });
            !has_fault && (other.at < read_at || self.is_single())
        })
    }

    /// The deliveries of a message by the server of some pages. An export does not count, because it also shows rows
    /// that the window has evicted.
    fn deliveries_beside(
        &self,
        pages: &Reader,
        copy: &Accepted,
    ) -> impl Iterator<Item = &Delivery> {
        let others = self
            .readers
            .iter()
            .filter(|other| other.setup.kind != Kind::Export);
        others.flat_map(|other| &other.deliveries).filter(|other| {
            (other.id, other.server) == (copy.id, pages.setup.server)
                && self.channel_of(other.message) == pages.setup.channel
        })
    }

    fn retention(&self, pages: &Reader) -> &str {
        self.setup.servers[pages.setup.server].keep[pages.setup.channel]
    }

    fn may_have_expired(&self, pages: &Reader, copy: &Accepted) -> bool {
        !self.retention(pages).is_empty()
            && (self.may_have_been_displaced(pages, copy) || self.may_be_too_old(pages, copy))
    }

    /// Whether a message is older than its retention, or looks so under a wrong clock (exception 3).
    fn may_be_too_old(&self, pages: &Reader, copy: &Accepted) -> bool {
        let ((server, read_at), channel) = (pages.connection, pages.setup.channel);
        self.may_expire_early(server, channel, read_at..=read_at)
            || self.is_born_expired(copy, server, channel)
            || self.retention(pages) == "1h" && copy.at() + HOUR < pages.connection.1 + 2 * SKEW_MAX
    }

    /// Whether the pages contain a message after the hole that the loss of this one would leave.
    fn has_visible_place(
        &self,
        pages: &Reader,
        message: &Message,
        copy: &Accepted,
        has_arrived: bool,
    ) -> bool {
        let (server, read_at) = pages.connection;
        // A hole is shown at its end, which can be the origin's last message.
        let of_origin = self.accepted_until(read_at).filter(|(other, accepted)| {
            other.channel == message.channel && accepted.id.origin == copy.id.origin
        });
        let end = if self.is_auditor(pages) {
            copy.position
        } else {
            of_origin.fold(copy.position, |end, (_, other)| end.max(other.position))
        };
        let is_later = |last: &Delivery| last.position > end;
        // The loss of a failed disk ends only when the disk works again (V2.5).
        let has_end = has_arrived && self.is_healthy(server, copy.at(), read_at);
        self.places_of(pages, message, copy)
            .any(|(_, is_later)| is_later)
            || (has_end || self.is_auditor(pages)) && pages.deliveries.last().is_some_and(is_later)
    }

    /// Whether the server has archived a message, and can still read it.
    fn is_in_archive(&self, pages: &Reader, copy: &Accepted) -> bool {
        let (server, read_at) = pages.connection;
        copy.receipts.iter().any(|receipt| {
            let saved_at = read_at.min(receipt.at + 3 * SECOND);
            let is_saved = receipt.is_kept
                && !(self.retention(pages) == "forever" && self.may_refuse(server, saved_at))
                && self.bytes_until(saved_at) < self.backlog_limit()
                && self.is_healthy(server, receipt.at, saved_at);
            let is_readable = self.is_healthy(server, read_at, read_at)
                || self.has_kept_running(server, receipt.at, read_at);
            receipt.server == server
                && receipt.at < read_at
                && !receipt.is_forgotten_at(read_at)
                && !self.is_damaged_during(server, receipt.at, read_at)
                && (is_saved || receipt.is_promised && self.is_healthy(server, read_at, read_at))
                && is_readable
        })
    }

    /// Whether a message has reached the server's window, and nothing can have removed it.
    fn is_in_window(&self, pages: &Reader, message: &Message, copy: &Accepted) -> bool {
        let (server, read_at) = pages.connection;
        let is_there = |receipt: &Receipt| receipt.server == server && receipt.at < read_at;
        let Some(receipt) = copy.receipts.iter().rfind(|receipt| is_there(receipt)) else {
            return false;
        };
        let is_in_audit = self.audit_at.is_some_and(|at| at <= copy.at());
        let later = self.count_later(pages, copy);
        let (limits, keep) = (self.setup.limits, self.retention(pages));
        let places = if keep == "latest" { 1 } else { limits.window };
        let has_place = later == 0
            || later < places
                && self.fits_channel(message.channel, read_at)
                && (keep.is_empty() || !self.may_fill_archive(pages.connection));
        let is_safe = (self.is_healthy(server, receipt.at, read_at)
            || self.has_kept_running(server, receipt.at, read_at))
            && !receipt.is_forgotten_at(read_at)
            && !self.may_be_too_old(pages, copy)
            && (keep.is_empty() || !self.may_fill_archive(pages.connection))
            && (message.bytes < 1000 || limits.channel_bytes > 1 << 20);
        let has_room = self.fits_history(read_at)
            || is_in_audit && !keep.is_empty() && !self.may_fill_archive(pages.connection);
        (is_in_audit || is_safe) && has_place && has_room && read_at < receipt.at + HOUR / 4
    }

    /// The number of messages that may follow one on the server of some pages.
    fn count_later(&self, pages: &Reader, copy: &Accepted) -> usize {
        let (server, read_at) = pages.connection;
        let is_there = |receipt: &Receipt| receipt.server == server && receipt.at <= read_at;
        let later = self.accepted_until(read_at).filter(|(message, other)| {
            message.channel == pages.setup.channel
                && other.id != copy.id
                && (self.has_copies(server, read_at) || other.receipts.iter().any(is_there))
                && (other.at() > copy.at() || other.position >= copy.position)
        });
        later.count()
    }

    fn accepted_until(&self, time: Time) -> impl Iterator<Item = (&Message, &Accepted)> {
        let all = self
            .messages
            .iter()
            .flat_map(|message| message.copies.iter().map(move |copy| (message, copy)));
        all.filter(move |(_, copy)| copy.at() <= time)
    }

    fn bytes_until(&self, time: Time) -> usize {
        self.accepted_until(time)
            .map(|(message, _)| message.bytes)
            .sum()
    }

    /// The audit adds a member for each server and channel.
    fn announcement_bytes(&self) -> usize {
        (self.setup.members.len() + self.setup.servers.len()) * ANNOUNCEMENT
    }

    /// Whether all entries of a channel up to a time are within its limit on bytes (M3.6).
    fn fits_channel(&self, channel: usize, time: Time) -> bool {
        let own = self
            .accepted_until(time)
            .filter(|(message, _)| message.channel == channel);
        let bytes: usize = own.map(|(message, _)| message.bytes).sum();
        (bytes + self.announcement_bytes()) as u64 <= self.setup.limits.channel_bytes
    }

    /// Whether all windows together are within their limit (M3.7). Channels and links have a cost too, and replays
    /// hold evicted entries.
    fn fits_history(&self, time: Time) -> bool {
        let limits = self.setup.limits;
        let fixed = 1100 + 600 * self.setup.servers.len() + self.announcement_bytes();
        let cost = |channel| {
            let own = self
                .accepted_until(time)
                .filter(|(message, _)| message.channel == channel);
            let mut sizes = Vec::from_iter(own.map(|(message, _)| message.bytes));
            sizes.sort_unstable();
            fixed + 3 * sizes.iter().rev().take(limits.window).sum::<usize>()
        };
        (0..self.setup.channels).map(cost).sum::<usize>() as u64 <= limits.history_bytes
    }

    /// Whether the kept channels of a server may have exceeded their limit up to a time.
    pub(crate) fn may_fill_archive(&self, (server, time): (usize, Time)) -> bool {
        let keep = &self.setup.servers[server].keep;
        let kept = self
            .accepted_until(time)
            .filter(|(message, _)| !keep[message.channel].is_empty());
        let limit = self.setup.limits.archive_bytes;
        limit
            .is_some_and(|limit| kept.map(|(message, _)| message.bytes as u64).sum::<u64>() > limit)
    }

    /// Whether the channels that a server keeps forever may have reached the reserve, at 95 % of its limit (V4.8).
    pub(crate) fn may_refuse(&self, server: usize, time: Time) -> bool {
        let keep = &self.setup.servers[server].keep;
        let permanent = self
            .accepted_until(time)
            .filter(|(message, _)| keep[message.channel] == "forever");
        let bytes: u64 = permanent.map(|(message, _)| message.bytes as u64).sum();
        (self.setup.limits.archive_bytes).is_some_and(|limit| bytes > limit - limit / 20)
    }

    /// Whether a size limit may have removed a message that is older than all those of a reader.
    fn may_have_been_displaced(&self, reader: &Reader, copy: &Accepted) -> bool {
        self.may_fill_archive(reader.connection)
            && reader
                .deliveries
                .iter()
                .all(|other| other.position >= copy.position)
    }
}
