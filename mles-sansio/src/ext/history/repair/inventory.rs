//! What a span of an archive contains (spec: V9.4).

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::ops::ControlFlow;

use super::{LIST_MAX, SPAN_ROWS, Span, Tombstone, Wanted};
use crate::ext::wire::repair_frame::digest_of;
use crate::history::{Archived, Hole, HoleKind, IdRange, Position, Rows, Scan, UNKNOWN};
use crate::types::EntryId;

/// Each list is in the order of ids, and its ranges do not touch each other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Inventory {
    /// Messages of which the archive wants nothing more.
    pub(crate) have: Vec<IdRange>,
    /// Messages of which it wants only the payload.
    pub(crate) stubs: Vec<IdRange>,
    pub(crate) deleted: Vec<IdRange>,
    pub(crate) holes: Vec<Position>,
}

impl Inventory {
    /// Reads the span of `wanted`, and shortens the span if it contains too much.
    pub(super) fn read<R: Rows>(
        rows: &R,
        wanted: &mut Wanted,
        is_listed: bool,
    ) -> Result<Self, R::Error> {
        let (holes, evictions) = (rows.holes()?, Evictions::read(rows, wanted)?);
        let (span, most) = (
            &mut wanted.span,
            if is_listed { LIST_MAX } else { SPAN_ROWS },
        );
        let (mut inventory, mut count) = (Self::default(), 0);
        rows.scan(Scan::from_id(span.first()), &mut |message| {
            let id = message.record.id();
            if count == SPAN_ROWS || id > span.last || inventory.have.len() > most {
                span.end_before(id);
                return ControlFlow::Break(());
            }
            count += 1;
            match evictions.wants_payload(&message) {
                true => append(&mut inventory.stubs, id.into()),
                false => append(&mut inventory.have, id.into()),
            }
            ControlFlow::Continue(())
        })?;
        inventory.have.extend(evictions.messages());
        inventory.deleted.extend(
            tombstones(rows, span, most)?
                .iter()
                .map(|tombstone| tombstone.range),
        );
        let is_open =
            |hole: &&Hole| hole.kind != HoleKind::PayloadExpired && hole.ts >= wanted.start;
        let ends = holes
            .iter()
            .filter(is_open)
            .filter_map(|hole| Some(Position::new(hole.ts, hole.id?)));
        inventory
            .holes
            .extend(ends.filter(|end| end.id.server != UNKNOWN && !evictions.contains(end.id)));
        fit_holes(&mut inventory.holes, span, most);
        for ranges in inventory.ranges() {
            clip(ranges, *span);
            if let Some(excess) = ranges.get(most) {
                span.end_before(excess.first());
            }
        }
        inventory
            .ranges()
            .into_iter()
            .for_each(|ranges| clip(ranges, *span));
        inventory.holes.retain(|end| span.contains(end.id));
        Ok(inventory)
    }

    fn ranges(&mut self) -> [&mut Vec<IdRange>; 3] {
        [&mut self.have, &mut self.stubs, &mut self.deleted]
    }

    pub(crate) fn digest(&self) -> u128 {
        digest_of(self)
    }
}

/// The ends of what an archive has removed for its present size limit, or for `latest`. It must not copy that again.
#[derive(Default)]
pub(super) struct Evictions {
    messages: BTreeSet<EntryId>,
    payloads: BTreeSet<EntryId>,
}

impl Evictions {
    pub(super) fn read<R: Rows>(rows: &R, wanted: &Wanted) -> Result<Self, R::Error> {
        let mut evictions = Self::default();
        // V9.17
        if wanted.only_latest || rows.has_been_full()? {
            for hole in rows.holes()? {
                match hole.kind {
                    HoleKind::Expired => evictions.messages.extend(hole.id),
                    HoleKind::PayloadExpired => evictions.payloads.extend(hole.id),
                    HoleKind::Missed => {}
                }
            }
        }
        Ok(evictions)
    }

    fn messages(&self) -> impl Iterator<Item = IdRange> {
        self.messages
            .iter()
            .map(|end| IdRange::new(end.server, 1, end.number))
    }

    pub(super) fn contains(&self, id: EntryId) -> bool {
        reaches(&self.messages, id)
    }

    pub(super) fn wants_payload(&self, message: &Archived) -> bool {
        message.stub.is_some_and(|stub| {
            stub.is_expired && (stub.is_lost || !reaches(&self.payloads, message.record.id()))
        })
    }
}

fn reaches(ends: &BTreeSet<EntryId>, id: EntryId) -> bool {
    ends.range(id..)
        .next()
        .is_some_and(|end| end.server == id.server)
}

/// The tombstones that reach into a span. The span is shortened if they are more than `most`.
pub(super) fn tombstones<R: Rows>(
    rows: &R,
    span: &mut Span,
    most: usize,
) -> Result<Vec<Tombstone>, R::Error> {
    let mut found = Vec::new();
    rows.tombstones(span.first(), &mut |tombstone| {
        if found.len() == most || tombstone.range.first() > span.last {
            span.end_before(tombstone.range.first());
            return ControlFlow::Break(());
        }
        found.push(tombstone);
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

/// Sorts the holes of a span, and drops the others. The span is shortened if they are more than `most`.
pub(super) fn fit_holes(holes: &mut Vec<Position>, span: &mut Span, most: usize) {
    holes.retain(|end| span.contains(end.id));
    holes.sort_unstable_by_key(|end| (end.id, end.ts));
    holes.dedup_by_key(|end| end.id);
    if let Some(excess) = holes.get(most) {
        span.end_before(excess.id);
    }
    holes.truncate(most);
}

/// Whether one of these sorted ranges contains all of `part`.
pub(super) fn covers(ranges: &[IdRange], part: IdRange) -> bool {
    let later = ranges.partition_point(|range| range.first() <= part.first());
    ranges[..later]
        .last()
        .is_some_and(|range| range.contains(part.last()))
}

/// The part of a range that is within a span.
pub(super) fn within(range: IdRange, span: Span) -> Option<IdRange> {
    let (first, last) = (range.first().max(span.first()), range.last().min(span.last));
    (first <= last).then(|| IdRange::new(range.server, first.number, last.number))
}

/// Reduces ranges to a span, sorts them, and joins those that touch.
pub(super) fn clip(ranges: &mut Vec<IdRange>, span: Span) {
    ranges.sort_unstable();
    let parts = core::mem::take(ranges)
        .into_iter()
        .filter_map(|range| within(range, span));
    parts.for_each(|part| append(ranges, part));
}

fn append(ranges: &mut Vec<IdRange>, next: IdRange) {
    match ranges.last_mut() {
        Some(last) if last.server == next.server && last.high + 1 >= next.low => {
            last.high = last.high.max(next.high)
        }
        Some(_) | None => ranges.push(next),
    }
}
