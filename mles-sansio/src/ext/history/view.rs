//! What one caller may read of a channel: window and archive, without deleted, hidden and expired
//! messages (spec: V4.2, V4.5, V6).

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::ControlFlow;

use super::lookup::Lookup;
use super::{Archived, HoleKind, Position, Rows, Scan, Window};
use crate::access::Sight;
use crate::types::{EntryId, Record};

mod page;
mod related;

pub use page::{Page, PageRequest};
pub use related::{OtherVersions, Related, Wanted};

/// Limit on the messages that a watcher gets again because its last message is gone.
const REPEATED_MAX: usize = 1000;

/// The result of looking for one message.
#[derive(Debug, PartialEq, Eq)]
pub enum Found {
    /// It exists.
    Message(Box<Archived>),
    /// It was deleted or has expired.
    Gone {
        /// It was no newer than this.
        ts: u64,
    },
    /// There is no trace of it.
    Unknown,
}

impl Found {
    /// The time of the message, as far as it is known.
    #[must_use]
    pub fn ts(&self) -> Option<u64> {
        match self {
            Self::Message(message) => Some(message.record.ts),
            Self::Gone { ts } => Some(*ts),
            Self::Unknown => None,
        }
    }
}

/// Gets each message of a scan, until it breaks.
pub type Visitor<'a> = &'a mut dyn FnMut(Archived) -> ControlFlow<()>;

/// The queries of a [`View`]. [`Rows`] answer them, and so does the archive of another server.
pub trait Queries {
    /// Why the archive cannot be read.
    type Error;

    /// Visits the messages before a position and from a time on, newest first. Returns the times of all holes.
    fn scan_back(
        &self,
        before: Position,
        floor: u64,
        visit: Visitor<'_>,
    ) -> Result<Vec<u64>, Self::Error>;

    /// Looks for one message.
    fn find(&self, id: EntryId) -> Result<Found, Self::Error>;

    /// Visits the wanted messages, newest first.
    fn scan_related(&self, wanted: Wanted<'_>, visit: Visitor<'_>) -> Result<(), Self::Error>;

    /// Those ids that the archive has not reached: it has no such message, no later one, and no hole or deletion for it.
    fn unseen(&self, ids: &[EntryId]) -> Result<Vec<EntryId>, Self::Error>;
}

impl<R: Rows> Queries for R {
    type Error = R::Error;

    fn scan_back(
        &self,
        before: Position,
        floor: u64,
        visit: Visitor<'_>,
    ) -> Result<Vec<u64>, R::Error> {
        self.with_originals(visit, |visit| {
            let scan = Scan::from_position(before).backward();
            self.scan(scan, &mut |message| match Position::of(&message.record) {
                position if position.ts < floor => ControlFlow::Break(()),
                position if position == before => ControlFlow::Continue(()),
                _ => visit(message),
            })
        })?;
        // A peer can supply a message that is older than one which has expired.
        let oldest = self.oldest_from(floor)?.map_or(u64::MAX, |it| it.ts);
        let mut holes = self.holes()?;
        holes.retain(|hole| {
            hole.kind == HoleKind::Missed || hole.kind == HoleKind::Expired && oldest < hole.ts
        });
        self.place_holes(&mut holes)?;
        Ok(holes.iter().map(|hole| hole.ts).collect())
    }

    fn find(&self, id: EntryId) -> Result<Found, R::Error> {
        if let Some(ts) = self.deleted_at(id)? {
            return Ok(Found::Gone { ts });
        }
        let mut next = None;
        self.scan(Scan::from_id(id).backward(), &mut |message| {
            next = Some(message);
            ControlFlow::Break(())
        })?;
        if let Some(mut message) = next.filter(|message| message.record.id() == id) {
            self.find_original(&mut message)?;
            return Ok(Found::Message(Box::new(message)));
        }
        let expired = self
            .holes()?
            .into_iter()
            .find(|hole| hole.kind == HoleKind::Expired && hole.reaches(id));
        Ok(expired.map_or(Found::Unknown, |hole| Found::Gone { ts: hole.ts }))
    }

    fn scan_related(&self, wanted: Wanted<'_>, visit: Visitor<'_>) -> Result<(), R::Error> {
        self.with_originals(visit, |visit| self.scan_wanted(wanted, visit))
    }

    fn unseen(&self, ids: &[EntryId]) -> Result<Vec<EntryId>, R::Error> {
        let (holes, mut unseen) = (self.holes()?, Vec::new());
        for &id in ids {
            if self.is_unseen(id, &holes)? && self.deleted_at(id)?.is_none() {
                unseen.push(id);
            }
        }
        Ok(unseen)
    }
}

/// How far an archive has followed the window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Coverage {
    /// It contains every message of the window that a client may get, or a hole in its place.
    Complete,
    /// It may lack messages that the window contains or has lost.
    Behind,
    /// It is on another server, which has to be asked.
    Remote,
}

/// Where a watcher resumes.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Resumption {
    /// The `start` of its replay, if the archive knows its place.
    pub start: Option<u64>,
    /// Whether it may lack messages before `start`.
    pub has_gap: bool,
}

/// A channel as one caller sees it.
#[derive(Debug)]
pub struct View<A> {
    /// From [`Node::window`](crate::Node::window).
    pub window: Window,
    /// Present if the channel is kept.
    pub archive: Option<A>,
    /// How far that archive is.
    pub coverage: Coverage,
}

impl<A: Queries> View<A> {
    /// Looks for one message. A hidden message is unknown, even if it is gone (V4.5).
    pub fn find(&self, id: EntryId) -> Result<Found, A::Error> {
        let in_window = self.window.messages.iter().find(|record| record.id() == id);
        let found = match (self.deleted_at(id), in_window, &self.archive) {
            (Some(ts), ..) => Found::Gone { ts },
            (None, Some(record), _) => Found::Message(Box::new(record.clone().into())),
            (None, None, Some(archive)) => archive.find(id)?,
            (None, None, None) => Found::Unknown,
        };
        if matches!(&found, Found::Message(message) if !self.window.floor.shows(message)) {
            return Ok(Found::Unknown);
        }
        Ok(match found.ts() {
            Some(ts) if ts < self.window.from => Found::Unknown,
            Some(ts) if ts < self.window.expired_before => Found::Gone { ts },
            Some(_) | None => found,
        })
    }

    /// If the node has deleted a message: a time that is not before the message.
    pub fn deleted_at(&self, id: EntryId) -> Option<u64> {
        let ranges = &self.window.deleted;
        let later =
            ranges.partition_point(|range| (range.server, range.low) <= (id.server, id.number));
        let index = later
            .checked_sub(1)
            .filter(|index| ranges[*index].contains(id))?;
        self.window.deleted_times.get(index).copied()
    }

    /// Where a watcher resumes after these ids. An unknown id selects the window (V6.3).
    pub fn resume_after(&self, since: &[EntryId]) -> Result<Resumption, A::Error> {
        let mut latest = Resumption::default();
        for &id in since {
            let place = match self.find(id)? {
                // The time is that of a later message in the same range.
                Found::Gone { ts }
                    if self
                        .find(EntryId {
                            number: id.number + 1,
                            ..id
                        })?
                        .ts()
                        .is_some_and(|next| next <= ts) =>
                {
                    self.resume_in_range(id, ts)?
                }
                found @ (Found::Message(_) | Found::Gone { .. } | Found::Unknown) => Resumption {
                    start: found.ts(),
                    has_gap: false,
                },
            };
            if place.start > latest.start {
                latest = place;
            }
        }
        Ok(latest)
    }

    /// Where a watcher resumes after a message that is gone, and whose date is `latest` or earlier.
    fn resume_in_range(&self, id: EntryId, latest: u64) -> Result<Resumption, A::Error> {
        // Without peers, the messages of other servers are from earlier runs, which the watcher has passed.
        let passed = match (self.window.has_peers, id.server == self.window.own_server) {
            (false, _) => latest,
            (true, true) => latest.min(self.window.run_start),
            (true, false) => 0,
        };
        // The exception is a later run that overlaps with the message's run. A file of 0.6.0 can contain such runs.
        let held = self.window.messages.iter().map(Position::of);
        let lost = self.window.losses.iter();
        let known = held.chain(lost.map(|loss| Position::new(loss.ts, loss.id())));
        let newer = known.clone().filter(|other| other.ts > latest);
        let mut later_runs = BTreeSet::from_iter(newer.map(|other| other.id.server));
        later_runs.insert(self.window.own_server);
        later_runs.remove(&id.server);
        let (mut time, mut examined, mut has_gap) = (passed, 0, false);
        self.scan_back(
            Position::before_time(latest),
            &mut |Archived { record, .. }| {
                let is_earlier = record.id().server == id.server && record.seq < id.number;
                // A wrong clock can have put `latest` after later messages of the same server.
                let is_later = record.id().server == id.server && record.seq > id.number;
                if self.window.has_peers && record.ts < passed && record.id().server != id.server {
                    time = time.min(passed);
                    return ControlFlow::Break(());
                }
                examined += usize::from(!is_later);
                let is_last = is_earlier || examined == REPEATED_MAX;
                let overlaps = !self.window.has_peers && later_runs.contains(&record.id().server);
                // The message may be older than all those that were examined.
                has_gap = is_last && !is_earlier && self.window.has_peers;
                if is_earlier || is_later || overlaps || has_gap {
                    time = record.ts;
                }
                match is_last {
                    true => ControlFlow::Break(()),
                    false => ControlFlow::Continue(()),
                }
            },
        )?;
        // The window can know of later messages that a size limit has removed from the archive.
        let later = known.filter(|other| other.id.server == id.server && other.id > id);
        let start = Some(later.map(|other| other.ts).fold(time, u64::min));
        Ok(Resumption { start, has_gap })
    }

    /// Visits the readable messages before a position, newest first. Returns the times of the holes among all
    /// readable messages.
    fn scan_back(&self, before: Position, visit: Visitor<'_>) -> Result<Vec<u64>, A::Error> {
        let floor = self.window.from.max(self.window.expired_before);
        let held = self.perhaps_unarchived(floor)?;
        let mut in_window = held
            .iter()
            .rev()
            .filter(|record| Position::of(record) < before)
            .peekable();
        // This comes first, because the archive may grow meanwhile.
        let mut holes = self.unarchived_losses(!held.is_empty())?;
        let repeats = self.repeats_of_archived(held, floor)?;
        let from_window = |record: &Record| Archived {
            is_repeat: repeats.contains(&record.id()),
            ..record.clone().into()
        };
        let mut flow = ControlFlow::Continue(());
        let mut withheld = Vec::new();
        if let Some(archive) = &self.archive {
            let held = BTreeSet::from_iter(held.iter().map(|record| record.id()));
            let mut merge = |message: Archived| {
                let position = Position::of(&message.record);
                while let Some(record) = in_window.next_if(|record| Position::of(record) > position)
                {
                    visit(from_window(record))?;
                }
                if self.window.floor.sight(message.original) == Sight::Unknown {
                    withheld.push(position.ts); // V11.3
                }
                // The archive keeps a deleted message until the deletion is stored.
                let is_hidden = !self.window.floor.shows(&message);
                match is_hidden
                    || held.contains(&position.id)
                    || self.deleted_at(position.id).is_some()
                {
                    true => ControlFlow::Continue(()),
                    false => visit(message),
                }
            };
            holes.extend(archive.scan_back(before, floor, &mut |message| {
                flow = merge(message);
                flow
            })?);
        }
        if flow.is_continue() {
            _ = in_window.try_for_each(|record| visit(from_window(record)));
        }
        holes.append(&mut withheld);
        holes.retain(|ts| *ts >= floor);
        Ok(holes)
    }

    /// Those of the window's messages whose other copy only the archive has (V7.6).
    fn repeats_of_archived(&self, held: &[Record], floor: u64) -> Result<Vec<EntryId>, A::Error> {
        let by_sent = BTreeMap::from_iter(held.iter().filter_map(|it| Some((it.sent?, it))));
        let (mut repeats, mut examined) = (Vec::new(), 0);
        // A query of another server would delay every page.
        let is_needed =
            self.window.has_peers && self.coverage != Coverage::Remote && !by_sent.is_empty();
        if let Some(archive) = self.archive.as_ref().filter(|_| is_needed) {
            archive.scan_back(Position::END, floor, &mut |row| {
                let (id, record) = (row.record.id(), &row.record);
                if let Some(copy) = record.sent.and_then(|sent| by_sent.get(&sent))
                    && (&copy.uid, &copy.frame) == (&record.uid, &record.frame)
                    && !row.is_repeat
                    && self.deleted_at(id).is_none()
                    && copy.id() != id
                    && held.iter().all(|it| it.id() != id)
                {
                    repeats.push(copy.id());
                }
                examined += 1;
                match examined < held.len() + REPEATED_MAX {
                    true => ControlFlow::Continue(()),
                    false => ControlFlow::Break(()),
                }
            })?;
        }
        Ok(repeats)
    }

    /// The window's messages that the archive may lack. For a complete archive, only a hole after its newest message
    /// counts, because its size limit may have removed older messages.
    fn perhaps_unarchived(&self, floor: u64) -> Result<&[Record], A::Error> {
        let messages = &self.window.messages;
        let (Some(archive), Coverage::Complete) = (&self.archive, self.coverage) else {
            return Ok(messages);
        };
        let mut newest = Position::before_time(0);
        let holes = archive.scan_back(Position::END, floor, &mut |message| {
            newest = Position::of(&message.record);
            ControlFlow::Break(())
        })?;
        let last_hole = holes.into_iter().max();
        let newer = &messages[messages.partition_point(|record| Position::of(record) <= newest)..];
        let mut missed = &newer[..newer.partition_point(|record| Some(record.ts) <= last_hole)];
        while let [oldest, rest @ ..] = missed
            && matches!(archive.find(oldest.id())?, Found::Gone { .. })
        {
            missed = rest;
        }
        Ok(missed)
    }

    /// The times of the window's losses that may not be in the archive. A hole of a complete archive includes
    /// them, but does not show their places among the messages that the window supplies.
    fn unarchived_losses(&self, is_window_used: bool) -> Result<Vec<u64>, A::Error> {
        let mut losses = Vec::from_iter(
            self.window
                .losses
                .iter()
                .map(|loss| Position::new(loss.ts, loss.id())),
        );
        losses.extend(&self.window.skips);
        match (&self.archive, self.coverage) {
            (Some(archive), Coverage::Complete) => {
                for loss in core::mem::take(&mut losses)
                    .into_iter()
                    .filter(|_| is_window_used)
                {
                    losses.extend((archive.find(loss.id)? == Found::Unknown).then_some(loss));
                }
            }
            (Some(archive), Coverage::Remote) => {
                let unseen = archive.unseen(&Vec::from_iter(losses.iter().map(|loss| loss.id)))?;
                losses.retain(|loss| unseen.contains(&loss.id));
            }
            (Some(_), Coverage::Behind) | (None, _) => {}
        }
        Ok(losses.into_iter().map(|loss| loss.ts).collect())
    }
}
