//! What a peer's answer changes in the own archive (spec: V9.7, V9.16 to V9.19).

use alloc::vec::Vec;
use core::ops::ControlFlow;

use super::doubts::Doubts;
use super::inventory::{Evictions, covers, tombstones};
use super::{Copies, Span};
use crate::history::lookup::Lookup;
use crate::history::{Archived, HoleKind, Position, Rows, Scan};
use crate::types::{EntryId, Name, Record};

/// Changes to one channel of an archive, for one transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Merge {
    /// The channel.
    pub channel: Name,
    /// Add these messages. The payload of one with a stub is [lost](crate::history::Stub::is_lost).
    pub messages: Vec<Archived>,
    /// The archive has these messages as stubs. Add their payloads.
    pub payloads: Vec<Record>,
    /// Remove the holes that end at these ids, except those for payloads.
    pub filled: Vec<EntryId>,
    /// Add holes that end here.
    pub holes: Vec<(HoleKind, Position)>,
}

impl Merge {
    /// Whether it changes nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
            && self.payloads.is_empty()
            && self.filled.is_empty()
            && self.holes.is_empty()
    }
}

impl Copies {
    /// Compares the copies with the archive. Call it in the transaction that makes the changes.
    ///
    /// # Errors
    ///
    /// The archive cannot be read.
    pub fn merge<R: Rows>(self, rows: &R) -> Result<Merge, R::Error> {
        let (wanted, supply) = (self.wanted, self.supply);
        let mut span = Span {
            last: supply.last,
            ..wanted.span
        };
        let mut merge = Merge {
            channel: self.channel,
            ..Merge::default()
        };
        let deleted = Vec::from_iter(
            tombstones(rows, &mut span, usize::MAX)?
                .iter()
                .map(|tombstone| tombstone.range),
        );
        let (evictions, mut neighbours) = (Evictions::read(rows, &wanted)?, None::<Neighbours>);
        for mut message in supply.messages {
            let id = message.record.id();
            // V9.7, V9.17
            if covers(&deleted, id.into())
                || evictions.contains(id)
                || message.record.ts < wanted.start
            {
                continue;
            }
            let around = match &mut neighbours {
                Some(known) if id <= known.next.id => known,
                outdated => outdated.insert(Neighbours::of(rows, id)?),
            };
            if around.next.id != id {
                // The archives may have corrected a wrong clock differently. The times of a server must not fall.
                around.earliest = message.record.ts.max(around.earliest).min(around.next.ts);
                message.record.entry.ts = around.earliest;
                merge.messages.push(message);
            } else if message.stub.is_none() && wants_payload(rows, &evictions, &message.record)? {
                merge.payloads.push(message.record);
            }
        }
        let is_filled =
            |id: &EntryId| span.contains(*id) && supply.holes.iter().all(|end| end.id != *id); // V9.16
        merge.filled.extend(
            self.asked
                .iter()
                .map(|end| end.id)
                .filter(is_filled)
                .filter(|id| !evictions.contains(*id)),
        );
        // Two archives must not keep an empty channel alive with expired holes.
        let (doubts, start) = (
            Doubts::read(rows, span, wanted.start)?,
            if merge.is_empty() { wanted.start } else { 0 },
        );
        for mut end in supply.holes.into_iter().filter(|end| end.ts >= start) {
            // Another peer may have filled a hole since the question.
            let was_asked = self.asked.iter().any(|asked| asked.id == end.id);
            let is_known =
                was_asked || doubts.ends.contains_key(&end.id) || evictions.contains(end.id);
            // Beyond the span, the peer announces a message. If that is deleted, it will never come.
            let is_void = end.id > span.last && rows.tombstone_of(end.id)?.is_some();
            if is_known || is_void || !doubts.contains(end)? {
                continue;
            }
            // The peer may not know the time of a skipped number.
            end.ts = rows.date_of_hole(end)?;
            // A vague hole ends at a copied message. An archive of latest messages records it as expired, so that it
            // still doubts the earlier numbers.
            let follows = |message: &Archived| {
                let id = message.record.id();
                id.server == end.id.server && (id > end.id || id == end.id && wanted.only_latest)
            };
            // An expired message counts as accepted (V5.6), so the archive must get that message or a later one.
            if (wanted.only_latest || end.ts < wanted.start) && merge.messages.iter().any(follows) {
                merge.holes.push((HoleKind::Expired, end));
            } else if !wanted.only_latest {
                merge.holes.push((HoleKind::Missed, end)); // V9.16
            }
        }
        Ok(merge)
    }
}

/// The rows of a server around an id.
struct Neighbours {
    earliest: u64,
    /// The row with that id, or the next one, or a position after all rows of the server.
    next: Position,
}

impl Neighbours {
    fn of<R: Rows>(rows: &R, id: EntryId) -> Result<Self, R::Error> {
        let end = Position::new(
            u64::MAX,
            EntryId {
                number: u64::MAX,
                ..id
            },
        );
        Ok(Self {
            earliest: rows.at_or_before(id)?.map_or(0, |row| row.ts),
            next: rows.at_or_after(id)?.unwrap_or(end),
        })
    }
}

fn wants_payload<R: Rows>(
    rows: &R,
    evictions: &Evictions,
    copy: &Record,
) -> Result<bool, R::Error> {
    let mut is_wanted = false;
    rows.scan(Scan::from_id(copy.id()), &mut |own| {
        let fits = own
            .stub
            .is_some_and(|stub| stub.size == copy.frame.payload.len() as u64);
        is_wanted = own.record.id() == copy.id() && fits && evictions.wants_payload(&own);
        ControlFlow::Break(())
    })?;
    Ok(is_wanted)
}
