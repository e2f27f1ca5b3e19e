//! Compares the readers of the audit with each other.

use super::{Delivery, Ledger, Reader, Violation};
use crate::plan::{HOUR, Kind, SKEW_MAX, Time};

impl Ledger<'_> {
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
                    let mut copies = self.messages[row.message].copies.iter();
                    keep == "forever"
                        || copies.all(|copy| {
                            row.at + 2 * SKEW_MAX < copy.at() + HOUR
                                && !self.is_born_expired(copy, server, channel)
                        })
                };
                if other.setup.kind == Kind::Export
                    && !self.may_fill_archive((server, Time::MAX))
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
