//! Promise 2: a reader gets each message once and in order, unless it has had a notice since.

use std::collections::{BTreeMap, BTreeSet};

use super::{Delivery, Gap, Id, Ledger, Message, Reader, Violation};
use crate::plan::{Action, Kind};

impl Reader {
    /// The delivery whose id a poller has sent to open the connection of `delivery`.
    fn resumed_after(&self, delivery: &Delivery) -> Option<&Delivery> {
        let mut deliveries = self.deliveries.iter();
        deliveries.rfind(|other| other.connected_at < delivery.connected_at)
    }

    /// Whether a poller has resumed with an id that precedes both deliveries in their origin's
    /// order, so that the server must send both messages (Q4.2). This happens if a replay with
    /// repeats is cut off. The step back to that id is checked at its own delivery.
    fn resumes_before(&self, earlier: &Delivery, delivery: &Delivery) -> bool {
        self.resumed_after(delivery).is_some_and(|last| {
            let follows = |id: Id| id.origin == last.id.origin && id.number > last.id.number;
            follows(earlier.id) && follows(delivery.id)
        })
    }
}

impl Ledger<'_> {
    pub(super) fn check_sequence(&self, reader: &Reader) -> Result<(), Violation> {
        let kind = reader.setup.kind;
        let (mut places, mut messages, mut latest) =
            (BTreeMap::new(), BTreeSet::new(), BTreeMap::new());
        for (place, delivery) in reader.deliveries.iter().enumerate() {
            let (number, message) = (delivery.message, &self.messages[delivery.message]);
            let mut earlier_steps = self.steps.iter().filter(|step| step.at <= delivery.at);
            let is_certain =
                self.is_single() && !earlier_steps.any(|step| step.action.causes_doubt());
            let earlier = places.insert((number, delivery.id), place);
            if !messages.insert(number) {
                // A member's client drops every repeat, even after a notice.
                let is_excused = !kind.is_member()
                    && match earlier {
                        Some(earlier) => self.may_go_back(reader, earlier, place),
                        None => {
                            kind != Kind::Export && self.may_have_two_ids(message, kind, is_certain)
                        }
                    };
                if is_excused {
                    continue;
                }
                return reader
                    .violates("each message arrives once", format!("got m{number} twice"));
            }
            // Exception 4: a server can order only the messages that it knows.
            let first = &message.copies[0];
            let is_second_copy = first.id != delivery.id && !first.receipts[0].is_kept;
            if is_second_copy {
                continue;
            }
            let origin = (!is_certain).then_some(delivery.id.origin);
            if let Some(earlier) = latest.insert((message.channel, message.sender, origin), place)
                && let previous = reader.deliveries[earlier].message
                && previous > number
                && !self.may_go_back(reader, earlier, place)
                && (kind.is_snapshot() || !self.has_notice(reader, message))
            {
                let what = format!("got m{number} after m{previous}");
                return reader.violates("messages keep their sender's order", what);
            }
        }
        Ok(())
    }

    /// Whether the delivery at `place` may repeat the one at `earlier`, or be an older message.
    fn may_go_back(&self, reader: &Reader, earlier: usize, place: usize) -> bool {
        let is_between = |gap: &Gap| (earlier + 1..=place).contains(&gap.place);
        let delivery = &reader.deliveries[place];
        !reader.setup.kind.is_snapshot() && reader.gaps.iter().any(is_between)
            || reader.setup.kind == Kind::Poller
                && reader.deliveries[earlier].connected_at != delivery.connected_at
                && (self.has_uncertain_id(reader, delivery)
                    || reader.resumes_before(&reader.deliveries[earlier], delivery))
    }

    /// Whether the id with which a poller has resumed does not show that the poller has a message.
    fn has_uncertain_id(&self, reader: &Reader, delivery: &Delivery) -> bool {
        let Some(last) = reader.resumed_after(delivery) else {
            return false;
        };
        let copies = |delivery: &Delivery| self.messages[delivery.message].copies.iter();
        let mut receipts = copies(last).flat_map(|copy| &copy.receipts);
        // Exception 2: the id's message is late, or the server has lost or deleted it.
        let is_late = last.position <= delivery.position && last.id.origin != delivery.id.origin;
        let is_lost =
            receipts.any(|it| it.server == last.server && it.is_forgotten()) || self.is_gone(last);
        // Even a lost id covers the older messages of its origin, but only in the replay (Q4.2).
        let is_restored = self.is_restored_live(last, delivery);
        is_late || is_lost && last.id.origin != delivery.id.origin || is_restored
    }

    /// Whether the server had lost both messages when the poller resumed with the id of `last`,
    /// and has got the message of `delivery` back later, and has sent it after the replay.
    fn is_restored_live(&self, last: &Delivery, delivery: &Delivery) -> bool {
        let resumed_at = delivery.connected_at;
        let receipts = |of: &Delivery| {
            let copies = self.messages[of.message].copies.iter();
            let receipts = copies.flat_map(|copy| &copy.receipts);
            receipts.filter(|receipt| receipt.server == delivery.server)
        };
        let was_lost = |of| receipts(of).any(|receipt| receipt.is_forgotten_at(resumed_at));
        delivery.is_live
            && was_lost(last)
            && was_lost(delivery)
            && receipts(delivery).any(|receipt| receipt.at >= resumed_at)
    }

    /// Whether the final pages of a delivery's server lack its message.
    pub(super) fn is_gone(&self, delivery: &Delivery) -> bool {
        let pages = self.readers.iter().filter(|other| {
            (other.setup.kind, other.setup.server) == (Kind::Pages, delivery.server)
                && self.is_auditor(other)
        });
        let mut shown = pages.flat_map(|pages| &pages.deliveries);
        shown.all(|other| (other.message, other.id) != (delivery.message, delivery.id))
    }

    /// Exception 4: whether a server may have accepted a message again, because it did not know the first copy.
    fn may_have_two_ids(&self, message: &Message, kind: Kind, is_certain: bool) -> bool {
        let may_be_dropped =
            !message.copies[0].receipts[0].is_promised && self.backlog_limit() <= self.bytes;
        let may_be_unread =
            self.has_step(|action| matches!(action, Action::FullDisk | Action::Damage));
        // V7.6: a server that has both copies shows only one.
        let knows_first = is_certain || kind.is_snapshot() && !may_be_unread;
        may_be_dropped
            || !knows_first
            || message.copies.iter().any(|copy| !copy.receipts[0].is_kept)
    }
}
