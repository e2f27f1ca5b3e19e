//! The replay of a feed that resumes from the archive (spec: Z3.4).
//!
//! The feed takes turns with the other [catch-ups](super::catch_up). Each batch merges the archive's answer with the
//! windows in the order of time, so the cursor of any message is a valid place to resume.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::feed::Feed;
use super::feed_replay::{Source, past_unknown_loss};
use crate::api::{ConnId, EntryId, Frame, Name};
use crate::channel::Place;
use crate::context::Context;
use crate::feed::{self, Cursor};
use crate::history::{
    Archived, FeedBatch, FeedFetch, FeedKey, Fetch, Fetched, GAP_NOTICE, Position, Progress,
    Purpose,
};

/// How far a feed has got.
#[derive(Clone, Debug, Hash)]
pub(super) struct FeedProgress {
    cursor: Cursor,
    has_passed_cursor: bool,
    /// The place of the cursor's message, if a window contains it. The feed has every message that arrived earlier.
    cursor_place: Option<Place>,
    /// The feed has all messages up to this key, unless they have arrived after `seen`.
    after: FeedKey,
    pub(super) seen: Option<Place>,
    /// All messages from before the last request are older than this.
    asked_at: u64,
    /// The time of the oldest message that has arrived since the last batch, although it is older than that.
    late: Option<u64>,
    /// The newest message at the time of the confirmation. The mark follows that message.
    end: Option<FeedKey>,
    /// A gap that the next batch has to report.
    pub(super) has_gap: bool,
    /// The time of the archive's latest loss that the feed was told of.
    told_of_archive: Option<u64>,
    /// The windows' losses that the feed was told of. A further one can be older, because the clocks of peers differ.
    told_of_windows: BTreeSet<Position>,
}

impl FeedProgress {
    pub(super) fn new(cursor: Cursor, place: Option<Place>, has_gap: bool) -> Self {
        Self {
            cursor,
            has_passed_cursor: false,
            cursor_place: place,
            after: FeedKey::before_time(cursor.ts()),
            seen: place,
            asked_at: 0,
            late: None,
            end: None,
            has_gap,
            told_of_archive: None,
            told_of_windows: BTreeSet::new(),
        }
    }

    /// A message can be older than the feed's position, if it is late or if clocks differ.
    pub(super) fn note_arrival(&mut self, ts: u64, is_from_peer: bool) {
        if is_from_peer && ts < self.asked_at || ts <= self.after.position.ts {
            self.late = Some(self.late.map_or(ts, |late| late.min(ts)));
        }
    }

    /// The time of a late message, if a window may have evicted it already.
    fn take_evicted_late(&mut self, sources: &[Source<'_>]) -> Option<FeedKey> {
        let late = self.late.take()?;
        let has_lost = |(channel, _): &Source<'_>| {
            Some(channel.history.latest_loss()) > self.seen
                && channel.history.losses.own().any(|mark| mark.ts >= late)
        };
        sources
            .iter()
            .any(has_lost)
            .then(|| FeedKey::before_time(late))
    }

    pub(super) fn is_confirmed(&self) -> bool {
        self.end.is_some()
    }

    /// The next request, and the losses of the windows that its answer has to contain.
    pub(super) fn fetch(
        &mut self,
        cx: &Context,
        conn: ConnId,
        feed: &Feed,
    ) -> (Fetch, Vec<EntryId>) {
        self.asked_at = cx.now.unix.max(cx.channels.latest_date + 1);
        let mut fetch = Fetch::with_purpose(Purpose::CatchUp(conn), Name::default());
        fetch.feed = Some(Box::new(FeedFetch {
            scope: feed.scope.clone(),
            retentions: cx.retentions.clone().unwrap_or_default(),
            now: cx.now.unix,
            cursor: self.cursor,
            after: self.after.clone(),
        }));
        let losses = self.losses(cx, feed, &feed.sources(cx), true);
        (fetch, losses.iter().map(|loss| loss.id).collect())
    }

    /// The lost messages that the feed lacks, either of the archived channels or of the others.
    fn losses(
        &self,
        cx: &Context,
        feed: &Feed,
        sources: &[Source<'_>],
        are_archived: bool,
    ) -> Vec<Position> {
        let held = sources.iter().flat_map(|(channel, _)| {
            channel
                .history
                .losses
                .iter()
                .map(|mark| (&channel.name, mark))
        });
        let lacking = held
            .chain(cx.channels.forgotten_losses())
            .filter_map(|(name, mark)| {
                let key = FeedKey::new(Position::new(mark.ts, mark.id()), name);
                let is_wanted = key > self.after
                    && key.cursor() != self.cursor
                    && mark.ts >= feed.scope.hidden_before(name)?;
                (is_wanted && cx.is_archived_for_feeds(name) == are_archived)
                    .then_some(key.position)
            });
        lacking.collect()
    }

    /// The newest expired message of the windows that the feed lacks. An archive that is behind does not know of it.
    fn newest_expired(&self, feed: &Feed, sources: &[Source<'_>]) -> Option<Position> {
        let newest_of = |(channel, from): &Source<'_>| {
            let mut messages = channel.history.newest_messages();
            let (_, record) = messages.find(|(_, record)| record.ts < *from)?;
            let key = FeedKey::new(Position::of(record), &channel.name);
            let is_wanted = key > self.after
                && key.cursor() != self.cursor
                && record.ts >= feed.scope.hidden_before(&channel.name)?;
            is_wanted.then_some(key.position)
        };
        sources.iter().filter_map(newest_of).max()
    }

    /// Returns the frames for an answer, and whether another batch follows. `known_losses` is from [`fetch`](Self::fetch).
    /// The batch ends before it exceeds `room` bytes, but contains all late messages, and at least one message.
    pub(super) fn batch(
        &mut self,
        cx: &Context,
        feed: &Feed,
        fetched: Fetched,
        known_losses: &[EntryId],
        room: u64,
        mark: &mut Option<Frame>,
    ) -> (Vec<Frame>, bool) {
        let sources = feed.sources(cx);
        let evicted = self.losses(cx, feed, &sources, true);
        if fetched.progress == Progress::Behind && !evicted.is_empty() {
            return (Vec::new(), true);
        }
        let has_failed = fetched.progress == Progress::Failed;
        let is_behind = has_failed || fetched.progress == Progress::Behind;
        let mut archive = fetched.feed.map(|batch| *batch).unwrap_or_default();
        let last = archive
            .messages
            .last()
            .filter(|_| archive.has_more)
            .map(|(key, _)| key.clone());
        // After a timeout, this can be the answer to an earlier request.
        archive.messages.retain(|(key, _)| *key > self.after);
        let expired = is_behind.then(|| self.newest_expired(feed, &sources));
        let lost = self
            .losses(cx, feed, &sources, false)
            .into_iter()
            .chain(evicted.iter().copied().filter(|_| has_failed))
            .chain(expired.flatten());
        // A window also gains old messages from the store, which an earlier batch has sent from the archive.
        let arrived_from = if self.is_confirmed() {
            self.late
        } else {
            Some(0)
        };
        let late = self.take_evicted_late(&sources);
        self.has_gap |= fetched.has_hole || late.as_ref().is_some_and(|late| *late <= self.after);
        let lost = BTreeSet::from_iter(lost);
        // Z3.4
        self.has_gap |=
            archive.lost_at > self.told_of_archive || !lost.is_subset(&self.told_of_windows);
        self.told_of_archive = self.told_of_archive.max(archive.lost_at);
        self.told_of_windows = lost;
        let mut frames = Vec::from_iter(self.opening(cx, &sources, &archive));
        // The answer may lack a message that was both accepted and evicted after the request.
        let is_outdated = !has_failed && !evicted.iter().map(|loss| &loss.id).eq(known_losses);
        let horizon = last
            .into_iter()
            .chain(is_outdated.then(|| FeedKey::before_time(self.asked_at)))
            .chain(late.filter(|_| !has_failed))
            .min();
        let mut bytes = 0;
        for (key, message) in self.merge(&sources, archive, horizon.as_ref(), arrived_from) {
            if key > self.after && horizon.as_ref().is_some_and(|horizon| key > *horizon) {
                break;
            }
            let cost = message.as_ref().map_or(0, |message| message.record.cost());
            let is_full =
                bytes > cx.config.history_channel_bytes || bytes > 0 && bytes + cost > room;
            if key > self.after && is_full {
                return (frames, true);
            }
            frames.extend(mark.take_if(|_| Some(&key) > self.end.as_ref()));
            let is_cursor = self
                .cursor
                .is_of(&key.channel, key.position.id, key.position.ts)
                && !core::mem::replace(&mut self.has_passed_cursor, true);
            let is_deleted = cx.deletions.find(&key.channel, key.position.id).is_some(); // V3.1
            if let Some(message) = message.filter(|_| !is_cursor && !is_deleted) {
                let frame = match message.stub {
                    Some(_) => Frame::text(GAP_NOTICE),
                    None => feed::entry(&key.channel, &message.record),
                };
                bytes += cost.max(frame.payload.len() as u64);
                frames.push(frame);
            }
            if key > self.after {
                self.after = key;
            }
        }
        let continues = horizon.is_some();
        if let Some(horizon) = horizon.filter(|horizon| *horizon > self.after) {
            self.after = horizon;
        }
        frames.extend(mark.take_if(|_| !continues));
        (frames, continues)
    }

    /// The confirmation before the first batch, or a gap notice before a later one.
    fn opening(
        &mut self,
        cx: &Context,
        sources: &[Source<'_>],
        archive: &FeedBatch,
    ) -> Option<Frame> {
        let has_gap = core::mem::take(&mut self.has_gap);
        if self.end.is_some() {
            return has_gap.then(|| Frame::text(GAP_NOTICE));
        }
        let held = sources.iter().filter_map(|(channel, from)| {
            let (_, newest) = channel.history.newest_messages().next()?;
            (newest.ts >= *from).then(|| FeedKey::new(Position::of(newest), &channel.name))
        });
        let newest = held
            .chain(archive.newest.clone())
            .max()
            .filter(|newest| *newest > self.after);
        let unchanged = if has_gap {
            Cursor::at_time(self.asked_at.min(cx.now.unix))
        } else {
            self.cursor
        };
        let cursor = newest.as_ref().map_or(unchanged, FeedKey::cursor);
        self.end = Some(newest.unwrap_or_else(|| self.after.clone()));
        Some(feed::confirmation(
            past_unknown_loss(cx, cursor, has_gap),
            has_gap,
        ))
    }

    /// The messages of the answer and of the windows. `None` stands for a message that the feed has received before.
    /// No message that has arrived since the last batch is older than `arrived_from`.
    fn merge(
        &mut self,
        sources: &[Source<'_>],
        archive: FeedBatch,
        horizon: Option<&FeedKey>,
        arrived_from: Option<u64>,
    ) -> BTreeMap<FeedKey, Option<Archived>> {
        let (mut merged, seen) = (BTreeMap::new(), self.seen);
        // Two servers that overlap may have corrected a date differently, so the id identifies a message.
        let by_id = |(key, message): (FeedKey, Archived)| {
            ((key.position.id, key.channel.clone()), (key, Some(message)))
        };
        let mut archived = BTreeMap::from_iter(archive.messages.into_iter().map(by_id));
        for (channel, from) in sources {
            for (place, record) in channel
                .history
                .newest_messages()
                .take_while(|(_, record)| record.ts >= *from)
            {
                let key = FeedKey::new(Position::of(record), &channel.name);
                let is_due = match key > self.after {
                    true => horizon.is_none_or(|horizon| key <= *horizon),
                    false => {
                        seen.is_some_and(|seen| place > seen)
                            && arrived_from.is_some_and(|from| from <= record.ts)
                    }
                };
                if is_due {
                    // The place of a restored message says nothing about when a feed got it.
                    let is_new = Some(place) > self.cursor_place
                        || record.ts > self.cursor.ts() && matches!(place, Place::Restored(..));
                    merged.insert(key, is_new.then(|| record.clone().into()));
                }
                archived.remove(&(record.id(), channel.name.clone()));
                self.seen = self.seen.max(Some(place));
            }
        }
        self.seen = self.seen.max(Some(Place::Accepted(0)));
        merged.extend(archived.into_values());
        merged
    }
}
