//! Where an archive may lack messages (spec: V9.6).
//!
//! Joins take numbers too, so a number without a row is no loss if a later row follows without a hole.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::Span;
use crate::api::EntryId;
use crate::history::lookup::Lookup;
use crate::history::{HoleKind, Position, Rows, UNKNOWN};

pub(super) struct Doubts<'a, R> {
    rows: &'a R,
    /// The end of each hole, and its time.
    pub(super) ends: BTreeMap<EntryId, u64>,
    /// The ends that have arrived after all. The rest of such a hole can be anywhere before its end. If expired
    /// messages have returned, the same holds for the number before the first of them.
    arrived: BTreeSet<EntryId>,
}

impl<'a, R: Rows> Doubts<'a, R> {
    pub(super) fn read(rows: &'a R, span: Span) -> Result<Self, R::Error> {
        let (mut ends, mut arrived) = (BTreeMap::new(), BTreeSet::new());
        for hole in rows
            .holes()?
            .iter()
            .filter(|hole| hole.kind != HoleKind::PayloadExpired)
        {
            let id = hole.id.unwrap_or(EntryId {
                server: UNKNOWN,
                number: hole.ts,
            });
            ends.insert(id, hole.ts);
            if id <= span.after || id.server > span.last.server {
                continue;
            }
            if rows.has_row(id)? {
                arrived.insert(id);
            } else if hole.kind == HoleKind::Expired
                && let Some(first) = rows.at_or_after(EntryId { number: 1, ..id })?
                && first.id < id
            {
                let number = first.id.number - 1;
                arrived.insert(EntryId { number, ..id });
            }
        }
        Ok(Self {
            rows,
            ends,
            arrived,
        })
    }

    fn unknown_losses(&self) -> impl Iterator<Item = u64> {
        self.ends
            .iter()
            .map_while(|(id, ts)| (id.server == UNKNOWN).then_some(*ts))
    }

    /// Whether the archive may lack the messages that end here.
    pub(super) fn contains(&self, end: Position) -> Result<bool, R::Error> {
        let mut id = end.id;
        if id.server == UNKNOWN {
            return Ok(self.rows.created()? > end.ts);
        }
        if let Some(tombstone) = self.rows.tombstone_of(id)? {
            id.number = tombstone.range.low.saturating_sub(1);
        }
        let Some(next) = self.rows.at_or_after(id)?.filter(|_| id.number > 0) else {
            return Ok(id.number > 0);
        };
        Ok(self.ends.range(id..next.id.max(id)).next().is_some()
            || self
                .arrived
                .range(id..)
                .next()
                .is_some_and(|last| last.server == id.server)
            || next.id != id
                && self
                    .unknown_losses()
                    .any(|ts| (end.ts..next.ts).contains(&ts)))
    }

    /// The numbers up to `last` that a server's rows skip at the times of unknown losses.
    pub(super) fn skips_before(&self, last: Position) -> Result<Vec<Position>, R::Error> {
        let mut skips = Vec::new();
        for ts in self.unknown_losses() {
            if let Some(next) = self.rows.first_from(last, 0, ts + 1)?
                && let Some(id) = self.rows.skipped_before(next.id)?
                && self.rows.at_or_before(id)?.is_some()
            {
                skips.push(Position::new(next.ts - 1, id));
            }
        }
        Ok(skips)
    }
}
