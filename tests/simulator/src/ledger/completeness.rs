//! Promises 1, 4 and 5: nothing is missing without a notice, and no notice replaces a stored message.
//!
//! The promises and the exceptions have the numbers of the section "Properties" in `spec/history.md`.

use std::collections::BTreeSet;

use super::{Accepted, Delivery, Ledger, Message, Reader, Receipt, Violation};
use crate::coverage::{Coverage, Rare};
use crate::plan::{Action, EPOCH, GUEST_FROM, HOUR, Key, Kind, MILLISECOND, SKEW_MAX, Step, Time};

impl Reader {
    pub(super) fn got(&self) -> BTreeSet<usize> {
        self.deliveries
            .iter()
            .map(|delivery| delivery.message)
            .collect()
    }

    /// Whether a message is from before the first replay of a member that has not asked for all messages.
    pub(super) fn starts_after(&self, copy: &Accepted) -> bool {
        matches!(self.setup.kind, Kind::Usual | Kind::Newest)
            && self.first_caught_up.is_none_or(|at| copy.at() <= at)
    }

    pub(super) fn reads(&self, channel: usize) -> bool {
        channel == self.setup.channel || self.setup.kind.is_feed() && self.setup.key != Key::Guest
    }

    fn receipts<'a>(&self, copy: &'a Accepted) -> impl Iterator<Item = &'a Receipt> {
        copy.receipts
            .iter()
            .filter(|receipt| receipt.server == self.setup.server && !receipt.is_forgotten())
    }
}

impl Ledger<'_> {
    pub(crate) fn has_everyone_caught_up(&self) -> bool {
        self.readers
            .iter()
            .all(|reader| reader.is_caught_up || !self.is_owed_anything(reader))
    }

    fn is_owed_anything(&self, reader: &Reader) -> bool {
        let (setup, (_, connected_at)) = (reader.setup, reader.connection);
        let is_revoked = setup.key == Key::Revocable && self.revoked_at.is_some();
        // Exception 4: an export has no notices. It must agree with the pages instead.
        connected_at > 0 && !is_revoked && !matches!(setup.kind, Kind::Export | Kind::SendOnly)
    }

    pub(super) fn is_auditor(&self, reader: &Reader) -> bool {
        reader.first_caught_up >= self.audit_at
    }

    /// Whether all servers were keeping the channel before a message, so that their archives fill each other (V5.7).
    fn is_replicated(&self, reader: &Reader, message: &Message, copy: &Accepted) -> bool {
        let earlier = self
            .messages
            .iter()
            .filter(|other| other.channel == message.channel && !other.may_be_deleted())
            .flat_map(|other| &other.copies);
        let receipts = earlier
            .flat_map(|other| &other.receipts)
            .filter(|receipt| receipt.at + 2 * SKEW_MAX < copy.at());
        let servers = BTreeSet::from_iter(receipts.map(|receipt| receipt.server));
        self.is_auditor(reader)
            && (0..self.setup.servers.len())
                .all(|server| servers.contains(&server) && self.keeps_all(server, message.channel))
    }

    pub(super) fn check_completeness(
        &self,
        reader: &Reader,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        let setup = reader.setup;
        if self.is_owed_anything(reader) && !reader.is_caught_up {
            return reader.violates("every replay ends", "still waits".to_owned());
        }
        let (got, is_calm) = (
            reader.got(),
            self.is_calm_until(Time::MAX) && !reader.has_moved,
        );
        for (number, message) in self.messages.iter().enumerate() {
            if got.contains(&number) || !reader.reads(message.channel) || message.copies.is_empty()
            {
                continue;
            }
            let is_archived = self.keeps_all(setup.server, message.channel);
            let is_own = message
                .sender
                .is_some_and(|(sender, _)| std::ptr::eq(&self.readers[sender], reader));
            if is_own || setup.kind == Kind::Export {
                continue;
            }
            let mut receipts = message.copies.iter().flat_map(|copy| reader.receipts(copy));
            if is_archived
                && setup.kind == Kind::Pages
                && !message.may_be_deleted()
                && self.is_auditor(reader)
                && receipts
                    .any(|receipt| receipt.is_promised && !self.may_be_destroyed(number, receipt))
            {
                return reader.violates(
                    "a message that is reported as stored is stored",
                    format!("lacks m{number}"),
                );
            }
            let Some(copy) = message
                .copies
                .iter()
                .find(|copy| self.is_owed(reader, message, copy))
            else {
                continue;
            };
            if !self.has_notice(reader, message) {
                return reader.violates(
                    "a missing message causes a gap notice",
                    format!("lacks m{number} ({})", copy.id),
                );
            }
            coverage.count_state(Rare::LossIsReported);
            if is_calm
                && is_archived
                && !message.may_be_deleted()
                && (self.is_single() || self.is_replicated(reader, message, copy))
            {
                return reader.violates(
                    "readers get what the archive contains",
                    format!("lacks m{number} ({})", copy.id),
                );
            }
        }
        Ok(())
    }

    /// When a message last arrived at the reader's server. A copy from repair has no receipt.
    pub(super) fn arrival(&self, reader: &Reader, message: usize) -> Option<Time> {
        let receipts = self.messages[message]
            .copies
            .iter()
            .flat_map(|copy| reader.receipts(copy));
        receipts.map(|receipt| receipt.at).max()
    }

    /// When the reader passed the place of a message. It got a later message of that origin then, or it had been
    /// up to date for a while with a server that had the message.
    fn passed_at(&self, reader: &Reader, message: &Message, copy: &Accepted) -> Option<Time> {
        let mut places = self.places_of(reader, message, copy);
        let next = places
            .find(|(_, is_later)| *is_later)
            .map(|(place, _)| reader.deliveries[place].at);
        let mut proofs = reader.up_to_date.iter();
        let proof = proofs.find(|proof| {
            copy.receipts.iter().any(|receipt| {
                receipt.server == proof.connection.0
                    && receipt.at < proof.until
                    && !receipt.is_forgotten_at(proof.at)
            }) && !self.has_step_at(proof.connection.0, Action::Overlap)
        });
        next.into_iter().chain(proof.map(|proof| proof.at)).min()
    }

    /// Whether a reader must get a message, or else a notice.
    fn is_owed(&self, reader: &Reader, message: &Message, copy: &Accepted) -> bool {
        let setup = reader.setup;
        let Some(passed_at) = self
            .passed_at(reader, message, copy)
            .or(self.is_owed_anything(reader).then_some(Time::MAX))
        else {
            return false;
        };
        // Exception 1
        let is_forgotten = copy
            .receipts
            .iter()
            .all(|receipt| receipt.is_forgotten_at(passed_at));
        if is_forgotten
            || reader.starts_after(copy)
            || message.deleted_at.is_some_and(|at| at <= passed_at)
        {
            return false;
        }
        // Exception 3: the start of such a member is a date, and clocks differ.
        let began = reader.first_caught_up.unwrap_or_default();
        let skew = self
            .setup
            .servers
            .iter()
            .map(|server| server.skew)
            .max()
            .unwrap_or(0);
        let is_after_start = !matches!(setup.kind, Kind::Usual | Kind::Newest)
            || copy.date > EPOCH + began + skew + MILLISECOND;
        if setup.key == Key::Guest && (copy.date < EPOCH + GUEST_FROM || copy.is_misdated()) {
            return false;
        }
        // Any other selection by date affects only a replay, and only its start.
        let is_replaced = setup.kind == Kind::Pages
            && self.setup.servers[setup.server].keep[message.channel] == "latest";
        if self.is_live(reader, copy)
            || is_after_start && !is_replaced && self.is_within_connection(reader, message, copy)
        {
            return true;
        }
        // Exception 3: by its date, the message had expired before it was sent.
        if self.may_trust_wrong_clock
            && self.setup.servers[setup.server].keep[message.channel] == "1h"
            && copy.date + HOUR < EPOCH + copy.at()
        {
            return false;
        }
        let clock_faults = self
            .steps
            .iter()
            .filter(|step| matches!(step.action, Action::ClockAhead | Action::ClockBehind));
        let has_second_fault = clock_faults.count() > 1;
        // Exception 3: a server that trusts a wrong clock corrects right dates when that error returns.
        let is_behind = |step: &Step| {
            step.action == Action::ClockBehind
                && copy.at() <= step.at + step.lasts
                && step.at <= passed_at
        };
        let may_be_backdated =
            self.may_trust_wrong_clock && has_second_fault && self.steps.iter().any(is_behind);
        if setup.key == Key::Guest && may_be_backdated && Some(copy.at()) < self.audit_at {
            return false;
        }
        let has_earlier_position = reader
            .deliveries
            .first()
            .is_some_and(|first| Some(first.at) < self.audit_at);
        // A member keeps the start of its first replay, and a poller's position follows its messages.
        let dated_at = if setup.kind == Kind::Poller {
            passed_at
        } else {
            began
        };
        let has_wrong_date = reader.has_wrong_date && self.has_wrong_clock_before(dated_at);
        let has_vague_position = (may_be_backdated
            || (has_second_fault || self.may_trust_wrong_clock) && has_wrong_date)
            && (!self.is_auditor(reader)
                || has_earlier_position && Some(copy.at()) < self.audit_at);
        match setup.kind {
            Kind::Everything | Kind::FeedOfNames | Kind::FeedOfPrefix => true,
            // Exception 3: a position from one wrong clock looks right under the next.
            Kind::Usual | Kind::Newest | Kind::Poller if has_vague_position => false,
            // Exception 3
            Kind::Usual | Kind::Newest => {
                is_after_start
                    && !(copy.is_misdated() && self.has_wrong_clock_before(began + SKEW_MAX))
            }
            Kind::Poller => !copy.is_misdated() && !self.follows_returned_id(reader, copy),
            Kind::Pages => self.is_on_pages(reader, message, copy, passed_at < Time::MAX),
            Kind::SendOnly | Kind::Export => false,
        }
    }

    /// Pages end where the retention does, and show a hole only before a message.
    fn is_on_pages(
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

    /// Whether a message has arrived at a server while a member without limits on its key was up to date there.
    fn is_live(&self, reader: &Reader, copy: &Accepted) -> bool {
        reader.setup.key != Key::Guest
            && reader.up_to_date.windows(2).any(|span| {
                let (server, _) = span[0].connection;
                let first = copy
                    .receipts
                    .iter()
                    .find(|receipt| receipt.server == server);
                span[0].connection == span[1].connection
                    && !self.has_step_at(server, Action::Overlap)
                    && first.is_some_and(|first| (span[0].at..span[1].until).contains(&first.at))
            })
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

    /// Whether one connection has brought the reader both an earlier and a later message of the same origin.
    fn is_within_connection(&self, reader: &Reader, message: &Message, copy: &Accepted) -> bool {
        let connections = |is_later| {
            let places = self
                .places_of(reader, message, copy)
                .filter(|(_, other)| *other == is_later);
            BTreeSet::from_iter(places.map(|(place, _)| reader.deliveries[place].connected_at))
        };
        !connections(false).is_disjoint(&connections(true))
    }

    /// Exception 2: a poller has resumed with the id of a newer message, which its server has lost and got back.
    fn follows_returned_id(&self, reader: &Reader, copy: &Accepted) -> bool {
        reader.deliveries.iter().any(|passed| {
            passed.date >= copy.date
                && passed.at < reader.connection.1
                && self
                    .arrival(reader, passed.message)
                    .is_none_or(|at| at > passed.at)
        })
    }

    fn may_fill_archive(&self, time: Time) -> bool {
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

    /// The places of a reader's messages from the same channel and origin, and whether each is later than this one.
    fn places_of(
        &self,
        reader: &Reader,
        message: &Message,
        copy: &Accepted,
    ) -> impl Iterator<Item = (usize, bool)> {
        let deliveries = reader.deliveries.iter().enumerate();
        deliveries
            .filter(|(_, other)| {
                other.id.origin == copy.id.origin
                    && self.channel_of(other.message) == message.channel
            })
            .map(|(place, other)| (place, other.id > copy.id))
    }

    /// Whether a notice came after the message was sent, and before the reader passed its place. Pages are read backwards.
    pub(super) fn has_notice(&self, reader: &Reader, message: &Message) -> bool {
        message
            .copies
            .iter()
            .any(|copy| self.has_notice_of(reader, message, copy))
    }

    fn has_notice_of(&self, reader: &Reader, message: &Message, copy: &Accepted) -> bool {
        let mut places = self.places_of(reader, message, copy);
        let allowed = match reader.setup.kind == Kind::Pages {
            // Exception 3: the loss of an earlier run has the date of the next start.
            is_pages
                if self.may_trust_wrong_clock
                    && (is_pages || reader.setup.kind == Kind::Poller) =>
            {
                0..=usize::MAX
            }
            true => {
                places
                    .filter(|(_, is_later)| !is_later)
                    .last()
                    .map_or(0, |(place, _)| place + 1)..=usize::MAX
            }
            false => {
                0..=places
                    .find(|(_, is_later)| *is_later)
                    .map_or(usize::MAX, |(place, _)| place)
            }
        };
        reader.stubs.contains(&copy.id)
            || reader
                .gaps
                .iter()
                .any(|gap| gap.at >= copy.at() && allowed.contains(&gap.place))
    }

    /// After the faults, every kind of reader gets at least what the pages of its server show.
    pub(super) fn check_agreement(&self) -> Result<(), Violation> {
        let planned = self.setup.members.len() + self.setup.watchers.len();
        let auditors = || {
            self.readers[planned..]
                .iter()
                .filter(|reader| self.is_auditor(reader))
        };
        for pages in auditors().filter(|reader| reader.setup.kind == Kind::Pages) {
            let (server, channel, shown) = (pages.setup.server, pages.setup.channel, pages.got());
            let keep = self.setup.servers[server].keep[channel];
            let is_archived = !matches!(keep, "" | "latest");
            let is_compared = |other: &&Reader| {
                other.setup.server == server
                    && other.reads(channel)
                    && (self.keeps_all(server, channel)
                        || is_archived && other.setup.kind == Kind::Export)
            };
            for other in auditors().filter(is_compared) {
                let is_current = |row: &&Delivery| {
                    keep == "forever" || EPOCH + row.at + 2 * SKEW_MAX < row.date + HOUR
                };
                if other.setup.kind == Kind::Export
                    && !self.may_fill_archive(Time::MAX)
                    && let Some(row) = other.deliveries.iter().filter(is_current).find(|row| {
                        !shown.contains(&row.message)
                            && !self.has_notice(pages, &self.messages[row.message])
                    })
                {
                    return pages.violates(
                        "all kinds of reader agree",
                        format!("lacks m{}, which the export shows", row.message),
                    );
                }
                // A message that a peer has supplied only during the replay may be covered by a notice instead.
                let was_there = |number: &&usize| {
                    other.gaps.is_empty()
                        || self.messages[**number]
                            .copies
                            .iter()
                            .filter(|copy| copy.deleted.is_none())
                            .flat_map(|copy| other.receipts(copy))
                            .any(|receipt| {
                                receipt.at < other.connection.1 && !self.may_be_repaired(receipt)
                            })
                };
                if let Some(number) = shown.difference(&other.got()).find(was_there) {
                    return other.violates(
                        "all kinds of reader agree",
                        format!("lacks m{number}, which the pages show"),
                    );
                }
            }
        }
        Ok(())
    }
}
