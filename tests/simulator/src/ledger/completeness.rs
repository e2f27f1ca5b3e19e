//! Promises 1, 4 and 5: nothing is missing without a notice, and no notice replaces a stored message.
//!
//! The promises and the exceptions have the numbers of the section "Properties" in `spec/history.md`.

use std::collections::BTreeSet;

use super::{Accepted, Ledger, Message, Reader, Violation};
use crate::coverage::{Coverage, Rare};
use crate::plan::{Key, Kind, SKEW_MAX, Time};

impl Ledger<'_> {
    pub(crate) fn has_everyone_caught_up(&self) -> bool {
        self.readers
            .iter()
            .all(|reader| reader.is_caught_up || !self.is_owed_anything(reader))
    }

    pub(super) fn is_owed_anything(&self, reader: &Reader) -> bool {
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
            let copies = message.copies.iter();
            let mut receipts = copies
                .filter(|copy| !self.is_stored_but_expired(copy, setup.server, message.channel))
                .flat_map(|copy| reader.receipts(copy));
            // A full archive refuses such messages, and never removes them.
            let is_permanent = self.setup.servers[setup.server].keep[message.channel] == "forever";
            if (is_archived || is_permanent)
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
            // V7.6: the first copy that a server has represents the message, for example by its date.
            let arrival = |copy| reader.receipts(copy).map(|receipt| receipt.order).min();
            let first_arrival = message.copies.iter().filter_map(arrival).min();
            let Some(copy) = message
                .copies
                .iter()
                .filter(|copy| arrival(copy) <= first_arrival)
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

    /// Pages must hide a message whose position has expired (V4.2), so only the file can show that it is stored.
    fn is_stored_but_expired(&self, copy: &Accepted, server: usize, channel: usize) -> bool {
        let channels = self.final_archives.get(server);
        let row = channels.and_then(|channels| channels.get(channel)?.rows.get(&copy.id));
        row.is_some_and(|row| row.has_payload) && self.is_born_expired(copy, server, channel)
    }

    /// When a message last arrived at the reader's server. A copy from repair has no receipt.
    pub(super) fn arrival(&self, reader: &Reader, message: usize) -> Option<Time> {
        let receipts = self.messages[message]
            .copies
            .iter()
            .flat_map(|copy| reader.receipts(copy));
        receipts.map(|receipt| receipt.at).max()
    }

    /// The places of a reader's messages from the same channel and origin, and whether each is later than this one.
    pub(super) fn places_of(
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
        let places = || self.places_of(reader, message, copy);
        let next = places()
            .find(|(_, is_later)| *is_later)
            .map_or(usize::MAX, |(place, _)| place);
        let allowed = match reader.setup.kind == Kind::Pages {
            true => {
                let previous = places().take_while(|(place, _)| *place < next).last();
                previous.map_or(0, |(place, _)| place + 1)..=usize::MAX
            }
            false => 0..=next,
        };
        reader.stubs.contains(&copy.id)
            || reader
                .gaps
                .iter()
                .any(|gap| gap.at >= copy.at() && allowed.contains(&gap.place))
    }
}
