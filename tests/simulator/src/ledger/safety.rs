//! Nothing wrong arrives: nothing deleted, nothing forbidden, and no wrong date.

use super::{Deleted, Delivery, Ledger, Reader, Violation};
use crate::coverage::{Coverage, Rare};
use crate::plan::{HOUR, Key, Kind, SECOND, Time, seconds};

/// V8.2
const DATE_PRECISION: Time = 61 * SECOND;

impl Ledger<'_> {
    pub(crate) fn judge(&self, coverage: &mut Coverage) -> Result<(), Violation> {
        for reader in self
            .readers
            .iter()
            .filter(|reader| reader.setup.kind != Kind::SendOnly)
        {
            self.check_reader(reader, coverage)?;
        }
        let mut copies = self.messages.iter().flat_map(|message| &message.copies);
        if copies.any(|copy| copy.position > copy.date + HOUR) {
            coverage.count_state(Rare::PositionIsNoDate);
        }
        self.check_agreement()
    }

    pub(super) fn check_reader(
        &self,
        reader: &Reader,
        coverage: &mut Coverage,
    ) -> Result<(), Violation> {
        for delivery in &reader.deliveries {
            self.check_delivery(reader, delivery)?;
        }
        self.check_completeness(reader, coverage)?;
        self.check_sequence(reader)?;
        self.check_notices(reader)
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
        if delivery.position != copy.position || delivery.date.abs_diff(copy.date) > DATE_PRECISION
        {
            let (position, date) = (delivery.position, delivery.date);
            return reader.violates(
                "a message keeps its position, and has the date of its server's clock",
                format!(
                    "got m{number} at {position} with the date {date}, instead of {} and {}",
                    copy.position, copy.date
                ),
            );
        }
        let is_forbidden = match reader.setup.key {
            Key::Operator => false,
            Key::Guest => message.channel != 0 || self.is_hidden_from_guest(copy),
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
