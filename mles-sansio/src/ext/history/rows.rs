//! What an archive has to provide. All rules for reading it are built on [`Rows`].

use alloc::vec::Vec;
use core::convert::Infallible;
use core::ops::ControlFlow;

use super::view::{Visitor, Wanted};
use super::{Archived, Tombstone};
use crate::types::{EntryId, NodeId, Record};

/// The place of a message in the order of M3.2.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct Position {
    /// The message's time, in microseconds since 1970.
    pub ts: u64,
    /// The message's id.
    pub id: EntryId,
}

impl Position {
    /// After every message.
    ///
    /// [Unstable](crate::unstable).
    pub const END: Self = Self::before_time(i64::MAX as u64);

    /// The position of the message with this time and id.
    #[must_use]
    pub const fn new(ts: u64, id: EntryId) -> Self {
        Self { ts, id }
    }

    /// Before the first message of a time.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub const fn before_time(ts: u64) -> Self {
        Self::new(
            ts,
            EntryId {
                server: 0,
                number: 0,
            },
        )
    }

    /// The position of a message.
    #[must_use]
    pub fn of(record: &Record) -> Self {
        Self::new(record.ts, record.id())
    }
}

/// Messages that an archive lacks. Times are in microseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Hole {
    /// Why they are missing.
    pub kind: HoleKind,
    /// The newest missing message. `None` if messages of any server may be missing.
    pub id: Option<EntryId>,
    /// No missing message is later.
    pub ts: u64,
    /// When the archive recorded the hole.
    pub found: u64,
}

impl Hole {
    /// A hole with these fields.
    #[must_use]
    pub fn new(kind: HoleKind, id: Option<EntryId>, ts: u64, found: u64) -> Self {
        Self {
            kind,
            id,
            ts,
            found,
        }
    }

    /// Whether the hole ends with this message, or with a later one of its server.
    pub(super) fn reaches(&self, id: EntryId) -> bool {
        self.id
            .is_some_and(|end| end.server == id.server && end.number >= id.number)
    }
}

/// Why an archive lacks messages. The numbers are stable, so an archive may store them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum HoleKind {
    /// They never arrived, or could not be written.
    Missed = 0,
    /// They were too old, or the archive was full.
    Expired = 1,
    /// Only their stubs are left.
    PayloadExpired = 2,
}

/// Selects rows, and their order. An archive needs two indexes for it: by id, and by position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Scan {
    /// The scan starts here, or at the next row in its direction.
    pub from: Position,
    /// Whether rows are ordered by their ids alone. The time of `from` is then ignored.
    pub is_by_id: bool,
    /// Whether the order is descending.
    pub is_backward: bool,
}

impl Scan {
    /// In ascending order of ids.
    #[must_use]
    pub(crate) fn from_id(id: EntryId) -> Self {
        Self {
            is_by_id: true,
            ..Self::from_position(Position::new(0, id))
        }
    }

    /// In ascending order of positions.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn from_position(from: Position) -> Self {
        Self {
            from,
            is_by_id: false,
            is_backward: false,
        }
    }

    /// In descending order instead.
    #[must_use]
    pub(crate) fn backward(self) -> Self {
        Self {
            is_backward: true,
            ..self
        }
    }
}

/// One channel of an archive, which does not change during a query.
///
/// Implement this trait, and answer each [`Fetch`](super::Fetch) with [`answer`](super::answer()).
/// [`MemoryRows`] is a complete example.
pub trait Rows {
    /// Why the archive cannot be read.
    type Error;

    /// Passes rows to `visit` until it breaks. A large payload may be left out, with a stub in its place.
    ///
    /// # Errors
    /// The archive cannot be read. The same holds for the other methods.
    fn scan(
        &self,
        scan: Scan,
        visit: &mut dyn FnMut(Archived) -> ControlFlow<()>,
    ) -> Result<(), Self::Error>;

    /// The channel's holes, in any order.
    fn holes(&self) -> Result<Vec<Hole>, Self::Error>;

    /// The full id of a server that has, or had, an archived message.
    fn origin(&self, server: u64) -> Result<NodeId, Self::Error>;

    /// When this server began to keep an archive, in microseconds since 1970.
    fn created(&self) -> Result<u64, Self::Error>;

    /// The position of the row that a scan finds after `skipped` others. An index can answer that faster.
    fn position(&self, scan: Scan, mut skipped: u64) -> Result<Option<Position>, Self::Error> {
        let mut found = None;
        self.scan(scan, &mut |message| {
            if skipped == 0 {
                found = Some(Position::of(&message.record));
                return ControlFlow::Break(());
            }
            skipped -= 1;
            ControlFlow::Continue(())
        })?;
        Ok(found)
    }

    /// For a runtime that [stores stamps](super::StoredState::stamps): like [`scan`](Self::scan) by position, but only
    /// for the rows whose stamp is above their date, and with the stamp in place of the date. Rows that are dated before
    /// `floor` are left out.
    ///
    /// [Unstable](crate::unstable).
    fn scan_late(
        &self,
        _scan: Scan,
        _floor: u64,
        _visit: &mut dyn FnMut(Archived) -> ControlFlow<()>,
    ) -> Result<(), Self::Error> {
        Ok(())
    }

    /// The highest stamp of such a row that a retention or a size limit has removed, or 0.
    ///
    /// [Unstable](crate::unstable).
    fn removed_stamp(&self) -> Result<u64, Self::Error> {
        Ok(0)
    }

    /// Passes the wanted rows to `visit`, newest first.
    ///
    /// [Unstable](crate::unstable).
    fn scan_wanted(&self, _wanted: Wanted<'_>, _visit: Visitor<'_>) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Replaces a stub of [`scan`](Self::scan) by its payload, or marks the stub as expired.
    fn load(&self, _message: &mut Archived) -> Result<(), Self::Error> {
        Ok(())
    }

    /// If the archive remembers the deletion of a message: a time that is not before the message.
    fn deleted_at(&self, _id: EntryId) -> Result<Option<u64>, Self::Error> {
        Ok(None)
    }

    /// For repair: passes the tombstones that end at or after an id to `visit`, in ascending order, until it breaks. No
    /// two of them may overlap or touch.
    ///
    /// [Unstable](crate::unstable).
    fn tombstones(
        &self,
        _from: EntryId,
        _visit: &mut dyn FnMut(Tombstone) -> ControlFlow<()>,
    ) -> Result<(), Self::Error> {
        Ok(())
    }

    /// For repair: the time of the deleted message that followed a skipped number, if the archive had that message's row
    /// and no hole from that number on. `None` is always safe, but a peer's needless hole may then stay.
    ///
    /// [Unstable](crate::unstable).
    fn deleted_after(&self, _id: EntryId) -> Result<Option<u64>, Self::Error> {
        Ok(None)
    }

    /// For repair: whether the archive has removed anything to stay within its present size limit.
    ///
    /// [Unstable](crate::unstable).
    fn has_been_full(&self) -> Result<bool, Self::Error> {
        Ok(false)
    }
}

/// A channel's archive in memory. It has no index, so it suits tests and small archives.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct MemoryRows {
    /// The messages, in any order, and without announcements.
    pub messages: Vec<Record>,
    /// See [`Rows::holes`].
    pub holes: Vec<Hole>,
    /// See [`Rows::created`].
    pub created: u64,
    /// The records of deleted messages, sorted.
    pub tombstones: Vec<Tombstone>,
}

impl Rows for MemoryRows {
    type Error = Infallible;

    fn scan(
        &self,
        scan: Scan,
        visit: &mut dyn FnMut(Archived) -> ControlFlow<()>,
    ) -> Result<(), Infallible> {
        let key = |position: Position| (if scan.is_by_id { 0 } else { position.ts }, position.id);
        let order = |one: Position, other: Position| match scan.is_backward {
            true => key(other).cmp(&key(one)),
            false => key(one).cmp(&key(other)),
        };
        let mut rows = Vec::from_iter(&self.messages);
        rows.retain(|record| order(scan.from, Position::of(record)).is_le());
        rows.sort_by(|one, other| order(Position::of(one), Position::of(other)));
        _ = rows
            .into_iter()
            .try_for_each(|record| visit(record.clone().into()));
        Ok(())
    }

    fn holes(&self) -> Result<Vec<Hole>, Infallible> {
        Ok(self.holes.clone())
    }

    fn origin(&self, server: u64) -> Result<NodeId, Infallible> {
        let record = self
            .messages
            .iter()
            .find(|record| record.id().server == server);
        Ok(record.map_or(NodeId(u128::from(server) << 80), |record| record.origin))
    }

    fn created(&self) -> Result<u64, Infallible> {
        Ok(self.created)
    }

    fn tombstones(
        &self,
        from: EntryId,
        visit: &mut dyn FnMut(Tombstone) -> ControlFlow<()>,
    ) -> Result<(), Infallible> {
        _ = self
            .tombstones
            .iter()
            .copied()
            .filter(|tombstone| tombstone.range.last() >= from)
            .try_for_each(visit);
        Ok(())
    }
}
