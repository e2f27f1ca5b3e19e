//! Nothing is missing without a notice, and no notice is without a reason.
//!
//! The exceptions have the numbers of the section "Properties" in `spec/history.md`.

use std::collections::BTreeSet;

use super::{Accepted, Gap, Ledger, Message, Reader, Receipt, Violation};
use crate::coverage::{Coverage, Rare};
use crate::plan::{Action, EPOCH, GUEST_FROM, HOUR, Key, Kind, SECOND, SKEW_MAX, Time};

impl Reader {
    fn got(&self) -> BTreeSet<usize> {
        self.deliveries
            .iter()
            .map(|delivery| delivery.message)
            .collect()
    }

    /// Exception 3: the id or cursor of a late message does not show that the reader has a newer, evicted one.
    fn follows_late_message(&self, gap: &Gap) -> bool {
        let before = &self.deliveries[..gap.place];
        self.setup.kind.resumes_by_date()
            && before.last().is_some_and(|last| {
                last.at < self.connection.1 && before.iter().any(|other| other.date > last.date)
            })
    }

    fn reads(&self, channel: usize) -> bool {
        channel == self.setup.channel || self.setup.kind.is_feed() && self.setup.key != Key::Guest
    }

    fn receipts<'a>(&self, copy: &'a Accepted) -> impl Iterator<Item = &'a Receipt> {
        copy.receipts
            .iter()
            .filter(|receipt| receipt.server == self.setup.server && !receipt.is_forgotten)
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
        // Exception 5: an export has no notices. It must agree with the pages instead.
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
            .filter(|other| other.channel == message.channel && !other.may_be_deleted)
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
        if !self.is_owed_anything(reader) {
            return Ok(());
        }
        if !reader.is_caught_up {
            return reader.violates("every replay ends", "still waits".to_owned());
        }
        let (got, is_calm) = (
            reader.got(),
            self.is_calm_until(Time::MAX) && !reader.has_moved,
        );
        let mut lacks_any = false;
        for (number, message) in self.messages.iter().enumerate() {
            // Exception 2: a server cannot know that a lost message was a second copy.
            lacks_any |= reader.reads(message.channel)
                && message.copies.len() > 1
                && !self.keeps_all(setup.server, message.channel);
            if got.contains(&number) || !reader.reads(message.channel) || message.copies.is_empty()
            {
                continue;
            }
            let is_archived = self.keeps_all(setup.server, message.channel);
            let is_own = message
                .sender
                .is_some_and(|(sender, _)| std::ptr::eq(&self.readers[sender], reader));
            lacks_any |= !is_archived || !self.is_single();
            if message.may_be_deleted || is_own {
                continue;
            }
            let mut receipts = message.copies.iter().flat_map(|copy| reader.receipts(copy));
            if is_archived
                && setup.kind == Kind::Pages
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
            if !message
                .copies
                .iter()
                .any(|copy| self.has_notice(reader, message, copy))
            {
                return reader.violates(
                    "a missing message causes a gap notice",
                    format!("lacks m{number} ({})", copy.id),
                );
            }
            coverage.count_state(Rare::LossIsReported);
            if is_calm
                && is_archived
                && (self.is_single() || self.is_replicated(reader, message, copy))
            {
                return reader.violates(
                    "readers get what the archive contains",
                    format!("lacks m{number} ({})", copy.id),
                );
            }
        }
        // Exception 8: with a prefix, a server without its peers cannot know all channels. After a peer has reported a
        // loss, the server cannot know whether all of those messages have arrived.
        let knows_all =
            self.is_single() || setup.kind != Kind::FeedOfPrefix && !self.has_loss_on_link;
        let is_needless =
            |gap: &Gap| self.is_calm_until(gap.at) && !self.may_be_unsure(reader, gap);
        if knows_all
            && !lacks_any
            && !reader.has_moved
            && reader.gaps.first().is_some_and(is_needless)
        {
            return reader.violates(
                "a server that lacks nothing reports no gap",
                "lacks nothing".to_owned(),
            );
        }
        Ok(())
    }

    /// Whether the limits of its window can keep a server from knowing that a reader's first gap is needless.
    fn may_be_unsure(&self, reader: &Reader, gap: &Gap) -> bool {
        let (limits, channel) = (self.setup.limits, reader.setup.channel);
        let may_forget_channel = limits.history_bytes < 1 << 20; // Exception 8
        let messages = self.messages.iter().filter(|it| it.channel == channel);
        let may_evict =
            messages.count() > limits.window || limits.channel_bytes < self.bytes as u64;
        may_forget_channel
            || may_evict
                && (self.knows_only_newest_loss(reader, gap)
                    || reader.follows_late_message(gap)
                    || self.resumes_after_deletion(reader, gap)
                    || self.follows_forgotten_run(reader, gap))
    }

    /// Exception 6: unless an archive has them, a server does not know whether messages preceded an evicted one.
    fn knows_only_newest_loss(&self, reader: &Reader, gap: &Gap) -> bool {
        // A joiner still gets a message that is evicted while it waits for a peer, or for the refill of the window.
        let has_waited = reader.deliveries.iter().any(|delivery| {
            let mut copies = self.messages[delivery.message].copies.iter();
            copies.any(|copy| (delivery.connected_at..gap.at).contains(&copy.at()))
        });
        let is_at_start = reader.gaps.iter().all(|gap| gap.place == 0);
        match self.setup.servers[reader.setup.server].keep[reader.setup.channel] {
            "" => is_at_start && !self.is_single(),
            "latest" => {
                self.setup.limits.channel_bytes < self.bytes as u64
                    || is_at_start && (!self.is_single() || has_waited)
            }
            _ => false,
        }
    }

    /// Exception 8: a deleted id does not show that a poller has the evicted messages of another origin (V2.2).
    fn resumes_after_deletion(&self, reader: &Reader, gap: &Gap) -> bool {
        let before = &reader.deliveries[..gap.place];
        reader.setup.kind == Kind::Poller
            && before.last().is_some_and(|last| {
                self.messages[last.message].may_be_deleted
                    && before.iter().any(|it| it.id.origin != last.id.origin)
            })
    }

    /// Exception 7: a member resumes with an announcement of an earlier run that has left no message on the channel.
    fn follows_forgotten_run(&self, reader: &Reader, gap: &Gap) -> bool {
        let is_left = |it: &&Message| it.channel == reader.setup.channel && !it.may_be_deleted;
        let mut left = self
            .messages
            .iter()
            .filter(is_left)
            .flat_map(|it| &it.copies);
        let mut copies = self
            .messages
            .iter()
            .filter(|it| it.channel == reader.setup.channel)
            .flat_map(|it| &it.copies);
        let mut earlier = self.steps.iter().filter(|step| step.at < gap.at);
        earlier.any(|step| step.action == Action::Restart && step.target == reader.setup.server)
            && gap.after.is_some_and(|id| {
                copies.all(|copy| copy.id != id) && left.all(|copy| copy.id.origin != id.origin)
            })
    }

    /// Whether a reader must get a message, or else a notice.
    fn is_owed(&self, reader: &Reader, message: &Message, copy: &Accepted) -> bool {
        let setup = reader.setup;
        // Exception 1
        if copy.receipts.iter().all(|receipt| receipt.is_forgotten) {
            return false;
        }
        if setup.key == Key::Guest && (copy.date < EPOCH + GUEST_FROM || copy.is_misdated()) {
            return false;
        }
        // Exception 4: by its date, the message had expired before it was sent.
        if self.may_trust_wrong_clock
            && self.setup.servers[setup.server].keep[message.channel] == "1h"
            && copy.date + HOUR < EPOCH + copy.at()
        {
            return false;
        }
        let began = reader.first_caught_up.unwrap_or_default();
        let clock_faults = self
            .steps
            .iter()
            .filter(|step| matches!(step.action, Action::ClockAhead | Action::ClockBehind));
        let has_second_fault = clock_faults.count() > 1;
        // Exception 4: a server that trusts a wrong clock corrects right dates when that error returns.
        let may_be_backdated = self.may_trust_wrong_clock && has_second_fault;
        if setup.key == Key::Guest && may_be_backdated && Some(copy.at()) < self.audit_at {
            return false;
        }
        let has_earlier_position = reader
            .deliveries
            .first()
            .is_some_and(|first| Some(first.at) < self.audit_at);
        let has_vague_position = (may_be_backdated
            || (has_second_fault || self.may_trust_wrong_clock) && reader.has_wrong_date)
            && (!self.is_auditor(reader)
                || has_earlier_position && Some(copy.at()) < self.audit_at);
        match setup.kind {
            Kind::Everything => true,
            // Exception 4: a position from one wrong clock looks right under the next.
            Kind::Usual | Kind::Newest | Kind::Poller | Kind::FeedOfNames | Kind::FeedOfPrefix
                if has_vague_position =>
            {
                false
            }
            // Exception 4
            Kind::Usual | Kind::Newest => {
                copy.at() > began + SKEW_MAX + SECOND && !copy.is_misdated()
            }
            Kind::Poller | Kind::FeedOfNames | Kind::FeedOfPrefix => {
                // Exception 3
                let arrival = reader.receipts(copy).map(|receipt| receipt.at).max();
                let resumed_after = reader
                    .deliveries
                    .iter()
                    .filter(|passed| passed.date >= copy.date && passed.at <= reader.connection.1);
                // A copy from repair has no receipt. Only another reader of the server shows that it has arrived.
                let is_copied = || {
                    let mut deliveries = self.readers.iter().flat_map(|other| &other.deliveries);
                    deliveries.any(|other| {
                        other.server == setup.server
                            && other.id == copy.id
                            && self.channel_of(other.message) == message.channel
                    })
                };
                let follows_copy = resumed_after.clone().any(|passed| {
                    passed.server == setup.server
                        && arrival.map_or_else(is_copied, |at| at >= passed.at)
                });
                let mut passed = resumed_after
                    .flat_map(|passed| &self.messages[passed.message].copies)
                    .flat_map(|passed| &passed.receipts);
                let is_late = passed.any(|passed| {
                    passed.server == setup.server
                        && (arrival.is_none_or(|at| at >= passed.at)
                            || self.has_step(|action| action == Action::Overlap))
                });
                // After a gap, a feed without messages gets the current time as its cursor.
                let is_late = is_late
                    || follows_copy
                    || setup.kind.is_feed() && self.follows_deleted_message(reader, copy)
                    || setup.kind.is_feed()
                        && reader.gaps.iter().any(|gap| {
                            copy.date <= EPOCH + gap.at + self.setup.servers[setup.server].skew
                                && gap.at <= copy.at()
                                && arrival.is_none_or(|at| at < reader.connection.1)
                        });
                (self.is_single() || !is_late) && !copy.is_misdated()
            }
            Kind::Pages => {
                // Pages end where the retention does, and show a hole only before a message.
                let may_have_expired = match self.setup.servers[setup.server].keep[message.channel]
                {
                    "" => false,
                    "latest" => true,
                    _ if self.may_have_been_displaced(reader, copy) => true,
                    "1h" => copy.at() + HOUR < began + 2 * SKEW_MAX || self.has_wrong_clock(),
                    _ => {
                        self.may_trust_wrong_clock
                            || self.has_wrong_clock() && !self.is_auditor(reader)
                    }
                };
                !may_have_expired
                    && (self.is_auditor(reader)
                        && reader
                            .deliveries
                            .last()
                            .is_some_and(|last| last.date > copy.date)
                        || self
                            .places_of(reader, message, copy)
                            .any(|(_, is_later)| is_later))
            }
            Kind::SendOnly | Kind::Export => false,
        }
    }

    /// Exception 3: a feed's cursor can be that of a newer message which was deleted before the feed got it.
    fn follows_deleted_message(&self, reader: &Reader, copy: &Accepted) -> bool {
        let arrival = reader.receipts(copy).map(|receipt| receipt.at).max();
        let deleted = self.messages.iter().filter(|it| it.may_be_deleted);
        let mut newer = deleted
            .filter(|it| reader.reads(it.channel))
            .flat_map(|it| &it.copies)
            .filter(|other| other.date >= copy.date)
            .flat_map(|other| reader.receipts(other));
        reader.first_caught_up < arrival
            && newer.any(|other| Some(other.at) < arrival && other.at < reader.connection.1)
    }

    /// Whether a size limit may have removed a message that is older than all those of a reader.
    fn may_have_been_displaced(&self, reader: &Reader, copy: &Accepted) -> bool {
        self.setup.limits.archive_bytes.is_some()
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
    fn has_notice(&self, reader: &Reader, message: &Message, copy: &Accepted) -> bool {
        let mut places = self.places_of(reader, message, copy);
        let allowed = match reader.setup.kind == Kind::Pages {
            // Exception 4: the loss of an earlier run has the date of the next start.
            is_pages
                if self.may_trust_wrong_clock
                    && (is_pages || reader.setup.kind.resumes_by_date()) =>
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
            if !self.keeps_all(server, channel) {
                continue;
            }
            for other in
                auditors().filter(|other| other.setup.server == server && other.reads(channel))
            {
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
