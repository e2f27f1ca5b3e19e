//! Where an archive may lack messages (spec: V9.6).
//!
//! Joins take numbers too, so a number without a row is no loss if a later row follows without a hole.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::Span;
use crate::history::lookup::Lookup;
use crate::history::{HoleKind, Position, Rows, UNKNOWN};
use crate::types::EntryId;

pub(super) struct Doubts<'a, R> {
    rows: &'a R,
    /// Earlier messages have expired, or are not wanted.
    start: u64,
    /// The end of each hole, and its time.
    pub(super) ends: BTreeMap<EntryId, u64>,
    /// The ends that have arrived after all. The rest of such a hole can be anywhere before its end. If expired
    /// messages have returned, the same holds for the number before the first of them.
    arrived: BTreeSet<EntryId>,
}

impl<'a, R: Rows> Doubts<'a, R> {
    pub(super) fn read(rows: &'a R, span: Span, start: u64) -> Result<Self, R::Error> {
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
            start,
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
        if self.is_settled_by_deleted(id)? {
            return Ok(false);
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

    /// Whether a deleted message still shows that a skipped number was no message.
    fn is_settled_by_deleted(&self, id: EntryId) -> Result<bool, R::Error> {
        let Some(next) = self.rows.deleted_after(id)? else {
            return Ok(false);
        };
        let previous = self.rows.at_or_before(id)?.map_or(0, |row| row.ts);
        let next_end = self.ends.range(id..).next();
        let may_be_lost = next_end.is_some_and(|(end, _)| end.server == id.server)
            || self
                .unknown_losses()
                .any(|ts| (previous..next).contains(&ts));
        let may_have_expired = next < self.start || self.rows.has_been_full()?;
        Ok(!may_be_lost && !may_have_expired)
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

#[cfg(test)]
mod tests {
    use core::convert::Infallible;
    use core::ops::ControlFlow;

    use super::*;
    use crate::history::{Archived, Hole, Scan};
    use crate::types::NodeId;

    fn position(number: u64) -> Position {
        Position::new(100 + number, EntryId { server: 1, number })
    }

    /// An archive with these holes, whose only message had the number 3 and is deleted.
    struct Emptied(Vec<Hole>);

    impl Rows for Emptied {
        type Error = Infallible;

        fn scan(
            &self,
            _: Scan,
            _: &mut dyn FnMut(Archived) -> ControlFlow<()>,
        ) -> Result<(), Infallible> {
            Ok(())
        }

        fn holes(&self) -> Result<Vec<Hole>, Infallible> {
            Ok(self.0.clone())
        }

        fn origin(&self, _: u64) -> Result<NodeId, Infallible> {
            Ok(NodeId(1 << 80))
        }

        fn created(&self) -> Result<u64, Infallible> {
            Ok(0)
        }

        fn deleted_after(&self, id: EntryId) -> Result<Option<u64>, Infallible> {
            Ok((id.number < 3).then_some(103))
        }
    }

    /// V9.6
    #[test]
    fn a_deleted_message_proves_no_more_than_its_row_would() {
        let hole = |id, ts| Some(Hole::new(HoleKind::Missed, id, ts, ts));
        for (hole, start, number, is_doubted) in [
            (None, 103, 1, false),
            (None, 104, 1, true),
            (None, 0, 4, true),
            (hole(Some(position(2).id), 102), 0, 1, true),
            (hole(Some(position(9).id), 109), 0, 1, true),
            (hole(None, 50), 0, 1, true),
            (hole(None, 103), 0, 1, false),
        ] {
            let rows = Emptied(Vec::from_iter(hole));
            let Ok(doubts) = Doubts::read(&rows, Span::ALL, start);
            assert_eq!(
                doubts.contains(position(number)),
                Ok(is_doubted),
                "{:?} {start} {number}",
                rows.0
            );
        }
    }
}
