//! Nothing wrong arrives: no duplicate, no disorder, nothing deleted, nothing forbidden, and no wrong date.

use std::collections::{BTreeMap, BTreeSet};

use super::{Accepted, Amnesia, Deleted, Delivery, Ledger, Message, Reader, Violation};
use crate::coverage::{Coverage, Rare};
use crate::plan::{
    Action, EPOCH, GUEST_FROM, HOUR, Key, Kind, SECOND, SKEW_MAX, Step, Time, seconds,
};

impl Reader {
    /// Whether a gap notice has preceded a delivery on the same connection.
    fn has_gap_before(&self, delivery: &Delivery) -> bool {
        let mut gaps = self.gaps.iter();
        gaps.any(|gap| (delivery.connected_at..=delivery.at).contains(&gap.at))
    }
}

impl Ledger<'_> {
    pub(crate) fn judge(&self, coverage: &mut Coverage) -> Result<(), Violation> {
        self.check_dates()?;
        for reader in self
            .readers
            .iter()
            .filter(|reader| reader.setup.kind != Kind::SendOnly)
        {
            self.check_sequence(reader)?;
            reader
                .deliveries
                .iter()
                .try_for_each(|delivery| self.check_delivery(reader, delivery))?;
            self.check_completeness(reader, coverage)?;
        }
        let is_corrected = |delivery: &Delivery| {
            self.messages[delivery.message]
                .copies
                .iter()
                .all(|copy| copy.date > delivery.date)
        };
        if self
            .readers
            .iter()
            .flat_map(|reader| &reader.deliveries)
            .any(is_corrected)
        {
            coverage.count_state(Rare::DatesAreCorrected);
        }
        self.check_agreement()
    }

    /// Whether some clock was wrong when a server accepted a message.
    fn had_wrong_clock(&self, copy: &Accepted) -> bool {
        let needs_operator = self.may_trust_wrong_clock && Some(copy.at()) < self.audit_at;
        // Exception 4: after an idle time, the dates from a wrong clock may be less than an hour ahead.
        let is_tolerated = (EPOCH + copy.at()..=EPOCH + copy.at() + HOUR + SKEW_MAX)
            .contains(&copy.date)
            && self
                .steps
                .iter()
                .any(|step| step.action == Action::ClockAhead && step.at + HOUR < copy.at());
        needs_operator || is_tolerated || self.has_wrong_clock_at(copy.at())
    }

    fn check_dates(&self) -> Result<(), Violation> {
        for (number, message) in self.messages.iter().enumerate() {
            if let Some(copy) = message
                .copies
                .iter()
                .find(|copy| copy.is_misdated() && !self.had_wrong_clock(copy))
            {
                let evidence = format!(
                    "m{number} got the date {} at {}, when all clocks were right.",
                    copy.date,
                    seconds(copy.at())
                );
                return Err(Violation::new("dates recover", evidence));
            }
        }
        Ok(())
    }

    fn check_sequence(&self, reader: &Reader) -> Result<(), Violation> {
        let kind = reader.setup.kind;
        let is_member = !kind.is_snapshot() && !kind.resumes_by_date();
        let (mut ids, mut messages, mut latest) =
            (BTreeMap::new(), BTreeSet::new(), BTreeMap::new());
        for delivery in &reader.deliveries {
            let is_certain = self.is_single()
                && !self
                    .steps
                    .iter()
                    .any(|step| step.at <= delivery.at && step.action.causes_doubt());
            let (number, message) = (delivery.message, &self.messages[delivery.message]);
            let earlier = ids.insert((number, delivery.id), delivery.connected_at);
            if !messages.insert(number) {
                let is_excused = match earlier {
                    _ if is_member => false,
                    // Exception 6
                    Some(connected_at)
                        if connected_at != delivery.connected_at
                            && self.may_lack_date_of_id(reader, delivery) =>
                    {
                        true
                    }
                    // Exception 6
                    Some(connected_at)
                        if connected_at != delivery.connected_at
                            && self.follows_erased_message(reader, delivery) =>
                    {
                        true
                    }
                    Some(connected_at) => {
                        connected_at != delivery.connected_at
                            && !is_certain
                            && self.has_weak_position(reader, delivery)
                    }
                    // Exception 2: a full backlog has lost the first copy, so its sender has sent it again.
                    None if !message.copies[0].receipts[0].is_promised
                        && self.backlog_limit() <= self.bytes =>
                    {
                        true
                    }
                    // Exception 2
                    None => {
                        !(is_certain
                            || self.is_single()
                                && kind.is_snapshot()
                                && !self.has_step(|action| {
                                    matches!(action, Action::FullDisk | Action::Damage)
                                }))
                            || !message.copies.iter().all(|copy| copy.receipts[0].is_kept)
                    }
                };
                match is_excused {
                    true => continue,
                    false => {
                        return reader
                            .violates("each message arrives once", format!("got m{number} twice"));
                    }
                }
            }
            // Exception 4: a file that is damaged, unwritable or shared by two servers has other dates than the window.
            if !is_member
                && message.copies.iter().any(Accepted::is_misdated)
                && (self.may_trust_wrong_clock
                    && (kind == Kind::Export || self.has_step_at(delivery.server, Action::Damage))
                    || self.has_step(|action| {
                        matches!(
                            action,
                            Action::FullDisk
                                | Action::SlowDisk
                                | Action::StalledDisk
                                | Action::Overlap
                        )
                    }))
            {
                continue;
            }
            // Exception 2: a server can order only the messages that it knows.
            if message
                .copies
                .first()
                .is_some_and(|first| first.id != delivery.id && !first.receipts[0].is_kept)
            {
                continue;
            }
            let source = (
                message.channel,
                message.sender,
                (!is_certain).then_some(delivery.id.origin),
            );
            let previous = latest
                .insert(source, delivery)
                .filter(|previous| previous.message > number);
            if let Some(previous) = previous.filter(|previous| {
                is_member || is_certain || previous.connected_at == delivery.connected_at
            }) {
                return reader.violates(
                    "messages keep their sender's order",
                    format!("got m{number} after m{}", previous.message),
                );
            }
        }
        Ok(())
    }

    /// Whether the id or cursor with which a reader has resumed does not show that the reader has a message.
    fn has_weak_position(&self, reader: &Reader, delivery: &Delivery) -> bool {
        let count = reader
            .deliveries
            .partition_point(|other| other.connected_at < delivery.connected_at);
        let earlier = &reader.deliveries[..count];
        let Some(last) = earlier.last() else {
            return false;
        };
        let copies = |delivery: &Delivery| self.messages[delivery.message].copies.iter();
        let mut receipts = copies(last).flat_map(|copy| &copy.receipts);
        let arrival = |it: &Delivery| self.arrival(it.message, delivery.server);
        // Exception 1
        let is_forgotten = receipts.any(|it| it.server == last.server && it.is_forgotten);
        // Exception 2
        let is_supplied_again = arrival(delivery) > last.at;
        // Exception 3: one of the two messages has arrived after a newer one.
        let is_overlap =
            |step: &&Step| (step.action, step.target) == (Action::Overlap, last.server);
        let mut overlaps = self.steps.iter().filter(is_overlap);
        let is_late = last.date <= delivery.date
            || arrival(last) <= arrival(delivery)
            || overlaps.any(|step| step.at <= delivery.at);
        // Exception 3: the cursor of a feed's confirmation can be that of any earlier delivery.
        let has_other_cursor = reader.setup.kind.is_feed()
            && earlier.iter().any(|it| {
                it.date != delivery.date
                    && arrival(it).cmp(&arrival(delivery)) == delivery.date.cmp(&it.date)
            });
        // Exception 4
        let is_misdated = reader.has_wrong_date
            || copies(last)
                .chain(copies(delivery))
                .any(Accepted::is_misdated);
        is_forgotten
            || is_supplied_again
            || is_late
            || has_other_cursor
            || is_misdated
            || self.may_lack_position(reader, last, delivery)
    }

    /// Exception 6: whether a server may lack the message `last`, with whose id a reader has resumed.
    fn may_lack_position(&self, reader: &Reader, last: &Delivery, delivery: &Delivery) -> bool {
        let server = last.server;
        let is_audit = |other: &&Reader| {
            (other.setup.kind, other.setup.server) == (Kind::Pages, server)
                && self.is_auditor(other)
        };
        let pages = self.readers.iter().filter(is_audit);
        let mut shown = pages.flat_map(|pages| &pages.deliveries);
        let is_gone = shown.all(|other| (other.message, other.id) != (last.message, last.id));
        // The window has evicted the message, and the archive is turned off or does not have it yet.
        let unsaved_since =
            self.unsaved_since(server, delivery.connected_at, 2 * SECOND, Amnesia::Disk);
        let is_unarchived = self.has_step_at(server, Action::ToggleKeep)
            || unsaved_since <= self.arrival(last.message, server);
        is_gone || is_unarchived && reader.has_gap_before(delivery)
    }

    /// When a server last got a message. A copy from repair has no receipt, and can arrive at any time.
    fn arrival(&self, message: usize, server: usize) -> Time {
        let copies = self.messages[message].copies.iter();
        let receipts = copies.flat_map(|copy| &copy.receipts);
        let kept = receipts.filter(|it| it.server == server && !it.is_forgotten);
        kept.map(|it| it.at).max().unwrap_or(Time::MAX)
    }

    /// Whether a poller has resumed with a gap notice, from a window that evicts large messages before older ones.
    fn may_lack_date_of_id(&self, reader: &Reader, delivery: &Delivery) -> bool {
        let keep = self.setup.servers[delivery.server].keep[self.channel_of(delivery.message)];
        let limits = self.setup.limits;
        let is_large = |message: &Message| {
            message.channel == reader.setup.channel
                && 2 * (message.bytes * limits.window) as u64 > limits.channel_bytes
        };
        reader.setup.kind == Kind::Poller
            && matches!(keep, "" | "latest")
            && limits.channel_bytes < self.bytes as u64
            && self.messages.iter().any(is_large)
            && reader.has_gap_before(delivery)
    }

    /// Whether a poller has resumed after a restart with the id of an erased message, on a channel without an archive.
    fn follows_erased_message(&self, reader: &Reader, delivery: &Delivery) -> bool {
        let keep = self.setup.servers[delivery.server].keep[self.channel_of(delivery.message)];
        let mut earlier = reader.deliveries.iter();
        let last = earlier.rfind(|other| other.connected_at < delivery.connected_at);
        reader.setup.kind == Kind::Poller
            && matches!(keep, "" | "latest")
            && last.is_some_and(|last| {
                let mut steps = self.steps.iter();
                self.messages[last.message].may_be_deleted
                    && steps.any(|step| {
                        step.action == Action::Restart
                            && (last.at..delivery.connected_at).contains(&step.at)
                    })
            })
    }

    fn check_delivery(&self, reader: &Reader, delivery: &Delivery) -> Result<(), Violation> {
        let (number, message) = (delivery.message, &self.messages[delivery.message]);
        let is_asked_for = reader.setup.kind.is_feed() || message.channel == reader.setup.channel;
        let Some(copy) = message
            .copies
            .iter()
            .find(|copy| copy.id == delivery.id && is_asked_for)
        else {
            return reader.violates(
                "a message keeps its channel and id",
                format!("got m{number} as {}", delivery.id),
            );
        };
        let is_forbidden = match reader.setup.key {
            Key::Operator => false,
            Key::Guest => {
                message.channel != 0
                    || copy.at() + SKEW_MAX + SECOND < GUEST_FROM && !self.had_wrong_clock(copy)
            }
            Key::Revocable => self
                .revoked_at
                .is_some_and(|at| at < copy.at().max(delivery.connected_at)),
        };
        if is_forbidden {
            return reader.violates(
                "no key reads beyond its permissions",
                format!("got m{number}"),
            );
        }
        let is_deleted = |deleted: Deleted| match Some(delivery.connected_at) >= self.audit_at {
            true => !deleted.is_forgotten || self.has_spread(deleted), // Exception 1
            false => {
                !deleted.is_forgotten
                    && deleted.server == delivery.server
                    && deleted.at < delivery.connected_at
            }
        };
        match copy.deleted.is_some_and(is_deleted) {
            true => reader.violates(
                "deleted messages stay deleted",
                format!("got m{number} at {}", seconds(delivery.at)),
            ),
            false => Ok(()),
        }
    }
}
