//! Directly linked archives become equal, apart from what their own limits remove.

use std::collections::BTreeMap;
use std::ops::Range;

use super::{Id, Ledger, Violation};
use crate::plan::{CHANNELS, EPOCH, HOUR, SKEW_MAX, Time};

/// One channel in the file of a server.
#[derive(Clone, Default)]
pub(crate) struct Archive {
    pub(crate) server: usize,
    pub(crate) rows: BTreeMap<Id, Row>,
    /// The ends of the holes, with their dates: of missed messages, of expired messages, and of expired payloads.
    pub(crate) holes: [BTreeMap<Id, u64>; 3],
}

#[derive(Clone, Copy)]
pub(crate) struct Row {
    pub(crate) position: u64,
    pub(crate) has_payload: bool,
    /// It rises in the order in which the file has got its rows.
    pub(crate) arrival: u64,
}

impl Ledger<'_> {
    pub(crate) fn has_had_fault(&self, server: usize) -> bool {
        let mut steps = self.steps.iter();
        steps.any(|step| step.target == server && step.action.causes_doubt())
    }

    /// An archive that was complete when a peer was damaged must get no hole among the messages that it had then.
    pub(crate) fn check_still_intact(
        &self,
        channel: usize,
        own: &Archive,
    ) -> Result<(), Violation> {
        let Some(channels) = self.intact_archives.get(&own.server) else {
            return Ok(());
        };
        let before = &channels[channel];
        let was_complete = before.holes.iter().all(BTreeMap::is_empty);
        if !was_complete || self.has_had_fault(own.server) || !self.keeps_all(own.server, channel) {
            return Ok(());
        }
        // A loss of unknown messages has the origin 0. The last number that is skipped at its time is a hole (V9.15).
        let missed = &own.holes[0];
        let has_unknown_loss = |span: Range<u64>| {
            let mut losses = missed.iter();
            losses.any(|(id, date)| id.origin == 0 && span.contains(date))
        };
        // V9.6: an archive doubts the numbers after its last row, even if it has deleted later messages.
        let is_deleted = |id: &Id| {
            !own.rows.contains_key(id)
                && self.messages.iter().any(|message| {
                    message.channel == channel
                        && message.may_be_deleted()
                        && message.copies.iter().any(|copy| copy.id == *id)
                })
        };
        let has_later_row = |end: Id| {
            let mut later = before.rows.range(end..).chain(own.rows.range(end..));
            later.any(|(id, _)| id.origin == end.origin && !is_deleted(id))
        };
        for end in missed.keys() {
            let previous = before.rows.range(..end).next_back();
            let previous = previous.filter(|(id, _)| id.origin == end.origin);
            let skipped_from = previous.map_or(0, |(_, row)| row.position);
            if let Some((next, row)) = before.rows.range(end..).next()
                && next.origin == end.origin
                && has_later_row(*end)
                && !(next.number == end.number + 1 && has_unknown_loss(skipped_from..row.position))
            {
                let evidence = format!(
                    "In {}, server {} has a new hole up to {end}.",
                    CHANNELS[channel], own.server
                );
                return Err(Violation::new(
                    "damage does not spread to an intact archive",
                    evidence,
                ));
            }
        }
        Ok(())
    }

    /// `own` must contain what `peer` contains. `is_above`: the peer is below this server in the tree.
    pub(crate) fn compare_archives(
        &self,
        channel: usize,
        [own, peer]: [&Archive; 2],
        is_above: bool,
        now: Time,
    ) -> Result<(), Violation> {
        let keeps = [own, peer].map(|archive| self.setup.servers[archive.server].keep[channel]);
        let takes_channel =
            is_above || self.setup.servers[own.server].is_replica || !own.rows.is_empty();
        if keeps.contains(&"") || !takes_channel {
            return Ok(());
        }
        let floor = keeps.map(|keep| match keep {
            "1h" => EPOCH + now + SKEW_MAX - HOUR,
            "1y" => EPOCH + now + SKEW_MAX - 365 * 24 * HOUR,
            _ => 0,
        });
        // A message expires by its position or by its true age, whichever is first (V4.2).
        let is_current = |id: Id, row: &Row| {
            let mut copies = self
                .messages
                .iter()
                .filter(|it| it.channel == channel)
                .flat_map(|message| &message.copies);
            let accepted = copies
                .find(|copy| copy.id == id)
                .map_or(u64::MAX, |copy| EPOCH + copy.at());
            floor
                .iter()
                .all(|floor| row.position.min(accepted) >= *floor)
        };
        let newest = own
            .rows
            .values()
            .map(|row| row.position)
            .max()
            .filter(|_| keeps[0] == "latest");
        let is_evicted = |kind: usize, id: Id| {
            (self.setup.limits.archive_bytes.is_some() || keeps[0] == "latest" && kind == 1)
                && own.holes[kind]
                    .keys()
                    .any(|end| end.origin == id.origin && *end >= id)
        };
        let may_refuse = keeps[0] == "forever" && self.may_refuse(own.server, now);
        // A message that is deleted later has still replaced the earlier ones in an archive of latest messages.
        let of_channel = self.messages.iter().filter(|it| it.channel == channel);
        let copies = of_channel.flat_map(|message| &message.copies);
        let deleted = copies.filter(|copy| {
            copy.deleted.is_some() && copy.receipts.iter().any(|it| it.server == own.server)
        });
        let successors = deleted
            .map(|copy| (copy.position, copy.id))
            .chain(peer.rows.iter().map(|(id, row)| (row.position, *id)));
        let is_flawless = peer.holes.iter().all(BTreeMap::is_empty);
        let ends_hole = |id| own.holes[0].contains_key(&id);
        for (&id, row) in peer.rows.iter().filter(|(id, row)| is_current(**id, row)) {
            let is_replaced =
                keeps[0] == "latest" && successors.clone().any(|later| later > (row.position, id));
            let what = match own.rows.get(&id) {
                _ if may_refuse => continue,
                None if !is_evicted(1, id) && Some(row.position) > newest && !is_replaced => {
                    "lacks"
                }
                Some(copy) if row.has_payload && !copy.has_payload && !is_evicted(2, id) => {
                    "lacks the payload of"
                }
                Some(_) if is_flawless && ends_hole(id) && newest.is_none() => "has a hole up to",
                Some(_) | None => continue,
            };
            let evidence = format!(
                "In {}, server {} {what} {id}, unlike server {}.",
                CHANNELS[channel], own.server, peer.server
            );
            return Err(Violation::new("linked archives become equal", evidence));
        }
        Ok(())
    }
}
