//! Nothing wrong arrives: nothing deleted, nothing forbidden, and no wrong date.

use super::{Accepted, Deleted, Delivery, Ledger, Reader, Violation};
use crate::coverage::{Coverage, Rare};
use crate::plan::{Action, EPOCH, GUEST_FROM, HOUR, Key, Kind, SECOND, SKEW_MAX, seconds};

impl Ledger<'_> {
    pub(crate) fn judge(&self, coverage: &mut Coverage) -> Result<(), Violation> {
        self.check_dates()?;
        for reader in self
            .readers
            .iter()
            .filter(|reader| reader.setup.kind != Kind::SendOnly)
        {
            self.check_reader(reader, coverage)?;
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

    /// Whether some clock was wrong when a server accepted a message.
    fn had_wrong_clock(&self, copy: &Accepted) -> bool {
        let needs_operator = self.may_trust_wrong_clock && Some(copy.at()) < self.audit_at;
        // Exception 3: after an idle time, the dates from a wrong clock may be less than an hour ahead.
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
            // V8.2: the trusted time lags by less than the smallest error of a clock.
            let is_behind =
                |copy: &Accepted| copy.date + 2 * HOUR <= EPOCH + copy.at() + SKEW_MAX + SECOND;
            if !self.may_trust_wrong_clock && message.copies.iter().any(is_behind) {
                let evidence = format!("m{number} got the date of a clock that was behind.");
                return Err(Violation::new("the trusted time dates messages", evidence));
            }
            let needs_operator =
                |copy: &Accepted| self.has_unshown_dates && Some(copy.at()) < self.audit_at;
            if let Some(copy) = message.copies.iter().find(|copy| {
                copy.is_misdated() && !self.had_wrong_clock(copy) && !needs_operator(copy)
            }) {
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
