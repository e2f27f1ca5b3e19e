//! Finds single rows of an archive. No lookup reads more than a few rows for each server or hole.

use alloc::vec::Vec;
use core::ops::ControlFlow;

use super::view::Visitor;
use super::{Archived, Hole, HoleKind, Position, Rows, Scan, Tombstone};
use crate::access::Original;
use crate::alert::relation::Role;
use crate::types::EntryId;

/// The highest number that an archive is asked for.
const HIGHEST: u64 = i64::MAX as u64;

pub(super) trait Lookup: Rows {
    /// The first message of the same server from this id on.
    fn at_or_after(&self, id: EntryId) -> Result<Option<Position>, Self::Error> {
        let found = self.position(Scan::from_id(id), 0)?;
        Ok(found.filter(|row| row.id.server == id.server))
    }

    /// The last message of the same server up to this id.
    fn at_or_before(&self, id: EntryId) -> Result<Option<Position>, Self::Error> {
        let found = self.position(Scan::from_id(id).backward(), 0)?;
        Ok(found.filter(|row| row.id.server == id.server))
    }

    /// Notes the place of an edit's original (V11.3).
    fn find_original(&self, message: &mut Archived) -> Result<(), Self::Error> {
        let Some(edit) = message.reference.filter(|edit| edit.role == Role::Edit) else {
            return Ok(());
        };
        let mut next = None;
        self.scan(Scan::from_id(edit.target), &mut |row| {
            next = Some(row.record);
            ControlFlow::Break(())
        })?;
        message.original = Original::of(&message.record.uid, edit.target, next.as_ref());
        Ok(())
    }

    /// Runs a scan whose visitor gets the edits with the places of their originals.
    fn with_originals(
        &self,
        visit: Visitor<'_>,
        scan: impl FnOnce(Visitor<'_>) -> Result<(), Self::Error>,
    ) -> Result<(), Self::Error> {
        let mut result = Ok(());
        scan(&mut |mut message| {
            if let Err(error) = self.find_original(&mut message) {
                result = Err(error);
                return ControlFlow::Break(());
            }
            visit(message)
        })?;
        result
    }

    fn has_row(&self, id: EntryId) -> Result<bool, Self::Error> {
        Ok(self.at_or_after(id)?.is_some_and(|row| row.id == id))
    }

    /// The id directly before a row, unless that is a row too.
    fn skipped_before(&self, row: EntryId) -> Result<Option<EntryId>, Self::Error> {
        let number = row.number.saturating_sub(1);
        let id = EntryId { number, ..row };
        Ok((number > 0 && !self.has_row(id)?).then_some(id))
    }

    /// The date of a hole, or an earlier one if the next message of its server is older. A hole
    /// that ends at a row keeps its date.
    fn date_of_hole(&self, end: Position) -> Result<u64, Self::Error> {
        let next = self.at_or_after(end.id)?;
        let earlier = next.filter(|next| next.id > end.id && next.ts < end.ts);
        Ok(earlier.map_or(end.ts, |next| next.ts.saturating_sub(1)))
    }

    /// Gives each hole the date at which readers must be told of it. A wrong clock can have dated
    /// a hole after messages that follow it.
    fn place_holes(&self, holes: &mut [Hole]) -> Result<(), Self::Error> {
        for hole in holes {
            if let (HoleKind::Missed, Some(end)) = (hole.kind, hole.id) {
                hole.ts = self.date_of_hole(Position::new(hole.ts, end))?;
            }
        }
        Ok(())
    }

    fn tombstone_of(&self, id: EntryId) -> Result<Option<Tombstone>, Self::Error> {
        let mut first = None;
        self.tombstones(id, &mut |tombstone| {
            first = Some(tombstone);
            ControlFlow::Break(())
        })?;
        Ok(first.filter(|tombstone| tombstone.range.contains(id)))
    }

    fn oldest_from(&self, ts: u64) -> Result<Option<Position>, Self::Error> {
        self.position(Scan::from_position(Position::before_time(ts)), 0)
    }

    fn last_of_each_server(&self) -> Result<Vec<Position>, Self::Error> {
        let (mut all, mut server) = (Vec::new(), HIGHEST);
        // No message has the number 0.
        while let Some(last) =
            self.position(Scan::from_id(EntryId { server, number: 0 }).backward(), 0)?
            && last.id.server < server
        {
            server = last.id.server;
            all.push(last);
        }
        Ok(all)
    }

    /// The first message above the number `after` and from a time on, of the server whose last message is `last`.
    /// A server's times rise with its numbers, so bisection finds it.
    fn first_from(
        &self,
        last: Position,
        after: u64,
        ts: u64,
    ) -> Result<Option<Position>, Self::Error> {
        if last.ts < ts || last.id.number <= after {
            return Ok(None);
        }
        let next_after = |number: u64| {
            self.at_or_after(EntryId {
                number: number + 1,
                ..last.id
            })
        };
        let first = next_after(after)?;
        if first.is_none_or(|first| first.ts >= ts) {
            return Ok(first);
        }
        let (mut low, mut high) = (after, last.id.number - 1);
        while low < high {
            let middle = low + (high - low) / 2;
            match next_after(middle)?.is_none_or(|row| row.ts >= ts) {
                true => high = middle,
                false => low = middle + 1,
            }
        }
        next_after(low)
    }

    /// Whether the archive has neither this message, nor a later one of its server, nor a hole for it.
    fn is_unseen(&self, id: EntryId, holes: &[Hole]) -> Result<bool, Self::Error> {
        Ok(self.at_or_after(id)?.is_none() && !holes.iter().any(|hole| hole.reaches(id)))
    }
}

impl<R: Rows> Lookup for R {}
