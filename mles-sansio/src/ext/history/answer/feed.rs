//! Merges the archived messages of many channels for a feed (spec: Z3.4).

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BinaryHeap};
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::ops::ControlFlow;

use crate::Arc;
use crate::ext::clock::Clock;
use crate::feed::{Scope, Start};
use crate::history::lookup::Lookup;
use crate::history::{
    Archived, Fetch, Fetched, HoleKind, Position, Progress, Retentions, Rows, Scan,
};
use crate::types::{EntryId, Name, Now};

/// The place of a message among those of all channels.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct FeedKey {
    pub(crate) stamp: u64,
    pub(crate) id: EntryId,
    pub(crate) channel: Name,
}

impl FeedKey {
    pub(crate) fn new(stamp: u64, id: EntryId, channel: &Name) -> Self {
        let channel = channel.clone();
        Self { stamp, id, channel }
    }

    pub(crate) fn before(stamp: u64) -> Self {
        Self::new(stamp, Position::END.id, &Name::default())
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FeedFetch {
    pub(crate) scope: Scope,
    pub(crate) retentions: Arc<Retentions>,
    pub(crate) clock: Clock,
    pub(crate) now: Now,
    /// The highest stamp at the time of the request.
    pub(crate) head: u64,
    pub(crate) start: Start,
    /// The feed has passed all messages up to this key.
    pub(crate) after: FeedKey,
    /// The newest evicted message of each origin, if the feed lacks it. It is empty after the
    /// confirmation.
    pub(crate) evicted: BTreeMap<Name, Vec<EntryId>>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FeedBatch {
    /// That of the request.
    pub(crate) head: u64,
    pub(crate) messages: Vec<(FeedKey, Archived)>,
    /// Where the batch ends, if more messages follow.
    pub(crate) last: Option<FeedKey>,
    /// The archived message of all channels that has arrived last, with its date.
    pub(crate) newest: Option<(FeedKey, u64)>,
    /// The highest stamp of a lost message that the feed lacks.
    pub(crate) lost: Option<u64>,
}

/// The times before which a channel's messages are hidden, and before which they have expired.
struct Floors {
    hidden: u64,
    expired: u64,
}

impl FeedFetch {
    fn floors(&self, channel: &str) -> Option<Floors> {
        let hidden = self.scope.hidden_before(channel)?; // V4.5
        let keep = self
            .retentions
            .kept(channel)
            .filter(|keep| keep.keeps_older())?;
        Some(Floors {
            hidden,
            expired: self.clock.expired_before(keep, self.now),
        })
    }

    /// The highest stamp of a message that the feed lacks, and that a channel has lost or will soon remove.
    fn lost<R: Rows>(
        &self,
        channel: &str,
        rows: &R,
        floors: &Floors,
    ) -> Result<Option<u64>, R::Error> {
        let removed = rows.removed_stamp()?;
        let holes = rows.holes()?.into_iter().map(|hole| {
            let is_late = hole.kind == HoleKind::Expired && removed > hole.ts;
            let id = hole.id.filter(|_| !is_late);
            (id, hole.ts, if is_late { removed } else { hole.ts })
        });
        let before_expiry = Scan::from_position(Position::before_time(floors.expired)).backward();
        let expired = rows.position(before_expiry, 0)?;
        let lost = holes
            .chain(expired.map(|row| (Some(row.id), row.ts, row.ts)))
            .filter(|&(id, ts, stamp)| {
                ts >= floors.hidden && self.start.lacks(channel, id, ts, stamp)
            });
        Ok(lost.map(|(.., stamp)| stamp).max())
    }
}

/// The rows of a channel form two sequences in the order of stamps.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Sequence {
    /// All rows by their dates. The late ones have to be skipped.
    Dated,
    /// The late rows from a date on.
    Late { floor: u64 },
}

impl Sequence {
    /// Passes each row to `visit`, with its place in this sequence.
    fn scan<R: Rows>(
        self,
        (channel, rows): &(Name, R),
        scan: Scan,
        mut visit: impl FnMut(FeedKey, Archived) -> ControlFlow<()>,
    ) -> Result<(), R::Error> {
        let mut visit_at =
            |stamp, row: Archived| visit(FeedKey::new(stamp, row.record.id(), channel), row);
        match self {
            Self::Dated => rows.scan(scan, &mut |row| visit_at(row.record.ts, row)),
            Self::Late { floor } => {
                rows.scan_late(scan, floor, &mut |row| visit_at(row.record.arrival(), row))
            }
        }
    }

    /// The place and the date of the first row of a scan.
    fn first<R: Rows>(
        self,
        source: &(Name, R),
        scan: Scan,
    ) -> Result<Option<(FeedKey, u64)>, R::Error> {
        let mut first = None;
        self.scan(source, scan, |key, row| {
            first = Some((key, row.record.ts));
            ControlFlow::Break(())
        })?;
        Ok(first)
    }
}

/// The stamp of a message that the archive has, but that its sequence lacks. A damaged index can
/// hide rows without any error.
fn unindexed_stamp<R: Rows>(source: &(Name, R), id: EntryId) -> Result<Option<u64>, R::Error> {
    let (_, rows) = source;
    let mut place = None;
    if rows.has_row(id)? {
        rows.scan(Scan::from_id(id).backward(), &mut |row| {
            place = Some((row.record.arrival(), row.record.ts));
            ControlFlow::Break(())
        })?;
    }
    let Some((stamp, ts)) = place else {
        return Ok(None);
    };

    let sequence = match stamp > ts {
        true => Sequence::Late { floor: 0 },
        false => Sequence::Dated,
    };
    let first = sequence.first(source, Scan::from_position(Position::new(stamp, id)))?;
    Ok(first.is_none_or(|(key, _)| key.id != id).then_some(stamp))
}

impl Fetch {
    /// Whether the request is for [`answer_feed`]. Its `channel` is then empty.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_for_feed(&self) -> bool {
        self.feed.is_some()
    }

    /// Whether the answer can contain messages of this channel.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn reads(&self, channel: &str) -> bool {
        match &self.feed {
            Some(feed) => feed.floors(channel).is_some(),
            None if self.is_for_names() => *self.channel < *channel,
            None => *self.channel == *channel,
        }
    }
}

/// Answers a request [for a feed](Fetch::is_for_feed). `channels` contains each archived channel that the request
/// [reads](Fetch::reads). `end` says whether the archive is up to date with all of them.
///
/// # Errors
///
/// The archive cannot be read.
pub fn answer_feed<R: Rows>(
    channels: &[(Name, R)],
    fetch: &Fetch,
    end: Progress,
) -> Result<Fetched, R::Error> {
    let Some(feed) = &fetch.feed else {
        return Ok(Fetched::failed(fetch.id));
    };
    let (mut batch, mut heads, mut cost) = (FeedBatch::default(), BinaryHeap::new(), 0);
    batch.head = feed.head;
    for (index, source @ (channel, rows)) in channels.iter().enumerate() {
        let Some(floors) = feed.floors(channel) else {
            continue;
        };
        batch.lost = batch.lost.max(feed.lost(channel, rows, &floors)?);
        for &id in feed.evicted.get(channel).into_iter().flatten() {
            batch.lost = batch.lost.max(unindexed_stamp(source, id)?);
        }
        let readable = floors.hidden.max(floors.expired);
        let floor = floors.hidden.max(feed.start.floor());
        let after = Position::new(feed.after.stamp, feed.after.id);
        for (sequence, from) in [
            (Sequence::Dated, after.max(Position::before_time(readable))),
            (Sequence::Late { floor }, after),
        ] {
            if let Some((first, _)) = sequence.first(source, Scan::from_position(from))? {
                heads.push(Reverse((first, index, sequence, readable)));
                let newest =
                    sequence.first(source, Scan::from_position(Position::END).backward())?;
                batch.newest = batch.newest.max(newest);
            }
        }
    }
    let mut last = None;
    while batch.last.is_none()
        && let Some(Reverse((head, index, sequence, readable))) = heads.pop()
    {
        let (source @ (channel, rows), known) = (&channels[index], batch.messages.len());
        let scan = Scan::from_position(Position::new(head.stamp, head.id));
        sequence.scan(source, scan, |key, mut row| {
            if heads
                .peek()
                .is_some_and(|Reverse((other, ..))| *other < key)
            {
                heads.push(Reverse((key, index, sequence, readable)));
                return ControlFlow::Break(());
            }
            if key <= feed.after {
                return ControlFlow::Continue(());
            }
            let is_in_place = key.stamp == row.record.arrival();
            let payload = if is_in_place {
                row.apply_stubs(None)
            } else {
                0
            };
            cost += payload + row.overhead() + channel.len() as u64;
            if cost > fetch.bytes && last.is_some() {
                batch.last = last.take();
                return ControlFlow::Break(());
            }
            last = Some(key.clone());
            if row.record.ts < readable {
                batch.lost = batch.lost.max(Some(key.stamp)); // V4.2
            } else if is_in_place {
                batch.messages.push((key, row));
            }
            ControlFlow::Continue(())
        })?;
        for (_, message) in &mut batch.messages[known..] {
            rows.load(message)?;
            rows.find_original(message)?;
        }
    }
    Ok(Fetched {
        feed: Some(Box::new(batch)),
        ..Fetched::new(fetch, end)
    })
}
