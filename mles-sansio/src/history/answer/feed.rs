//! Merges the archived messages of many channels for a feed (spec: Z3.4).

use alloc::boxed::Box;
use alloc::collections::BinaryHeap;
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::ops::ControlFlow;

use crate::Arc;
use crate::api::Name;
use crate::feed::{Cursor, Scope};
use crate::history::{
    Archived, Fetch, Fetched, HoleKind, Position, Progress, Retentions, Rows, Scan,
};

/// The place of a message among those of all channels.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct FeedKey {
    pub(crate) position: Position,
    pub(crate) channel: Name,
}

impl FeedKey {
    pub(crate) fn new(position: Position, channel: &Name) -> Self {
        Self {
            position,
            channel: channel.clone(),
        }
    }

    pub(crate) fn before_time(ts: u64) -> Self {
        Self::new(Position::before_time(ts), &Name::default())
    }

    pub(crate) fn cursor(&self) -> Cursor {
        Cursor::of(&self.channel, self.position.id, self.position.ts)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FeedFetch {
    pub(crate) scope: Scope,
    pub(crate) retentions: Arc<Retentions>,
    pub(crate) now: u64,
    /// The feed has the message of this cursor, and all messages up to `after`.
    pub(crate) cursor: Cursor,
    pub(crate) after: FeedKey,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FeedBatch {
    pub(crate) messages: Vec<(FeedKey, Archived)>,
    pub(crate) has_more: bool,
    /// The newest archived message of all channels.
    pub(crate) newest: Option<FeedKey>,
    /// The latest time at which a message that the feed lacks was lost.
    pub(crate) lost_at: Option<u64>,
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
            expired: keep.expired_before(self.now),
        })
    }

    fn lacks(&self, key: &FeedKey) -> bool {
        *key > self.after && key.cursor() != self.cursor
    }

    /// The latest time at which a channel has lost a message that the feed lacks.
    fn lost_at<R: Rows>(
        &self,
        channel: &Name,
        rows: &R,
        floors: &Floors,
    ) -> Result<Option<u64>, R::Error> {
        let is_wanted = |position: &Position| {
            position.ts >= floors.hidden && self.lacks(&FeedKey::new(*position, channel))
        };
        let expired = rows.position(
            Scan::from_position(Position::before_time(floors.expired)).backward(),
            0,
        )?;
        let holes = rows.holes()?.into_iter().filter(|hole| {
            let is_late = hole.kind == HoleKind::Missed
                && hole.found > self.cursor.ts()
                && hole.ts >= floors.hidden;
            is_late
                || hole
                    .id
                    .is_some_and(|id| is_wanted(&Position::new(hole.ts, id)))
        });
        Ok(holes
            .map(|hole| hole.found)
            .chain(expired.filter(is_wanted).map(|row| row.ts))
            .max())
    }
}

impl Fetch {
    /// Whether the request is for [`answer_feed`]. Its `channel` is then empty.
    #[must_use]
    pub fn is_for_feed(&self) -> bool {
        self.feed.is_some()
    }

    /// Whether the answer can contain messages of this channel.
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
    for (index, (channel, rows)) in channels.iter().enumerate() {
        let Some(floors) = feed.floors(channel) else {
            continue;
        };
        batch.lost_at = batch.lost_at.max(feed.lost_at(channel, rows, &floors)?);
        let from =
            Position::before_time(floors.hidden.max(floors.expired)).max(feed.after.position);
        if let Some(first) = rows.position(Scan::from_position(from), 0)? {
            heads.push(Reverse((FeedKey::new(first, channel), index)));
            let newest = rows.position(Scan::from_position(Position::END).backward(), 0)?;
            batch.newest = batch
                .newest
                .max(newest.map(|position| FeedKey::new(position, channel)));
        }
    }
    while !batch.has_more
        && let Some(Reverse((head, index))) = heads.pop()
    {
        let ((channel, rows), known) = (&channels[index], batch.messages.len());
        rows.scan(Scan::from_position(head.position), &mut |mut message| {
            let key = FeedKey::new(Position::of(&message.record), channel);
            let size = message.apply_stubs(None) + message.overhead() + channel.len() as u64;
            batch.has_more = cost > 0 && cost + size > fetch.bytes;
            if batch.has_more || heads.peek().is_some_and(|Reverse((other, _))| *other < key) {
                heads.push(Reverse((key, index)));
                return ControlFlow::Break(());
            }
            if key > feed.after {
                cost += size;
                batch.messages.push((key, message));
            }
            ControlFlow::Continue(())
        })?;
        batch.messages[known..]
            .iter_mut()
            .try_for_each(|(_, message)| rows.load(message))?;
    }
    Ok(Fetched {
        feed: Some(Box::new(batch)),
        ..Fetched::new(fetch, end)
    })
}
