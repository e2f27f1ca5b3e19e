//! The replay of a feed that resumes from the archive (spec: Z3.4).
//!
//! The feed takes turns with the other [catch-ups](super::catch_up). Each batch merges the archive's answer with the
//! windows in the order of stamps, so nothing can arrive behind the feed.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::feed::Feed;
use super::feed_position::confirmed;
use super::feed_replay::Source;
use crate::access::{Original, Sight};
use crate::context::Context;
use crate::ext::wire::replay::GAP_NOTICE;
use crate::feed::{self, Cursor, Start};
use crate::history::{Archived, FeedBatch, FeedFetch, FeedKey, Fetch, Fetched, Progress, Purpose};
use crate::types::{ConnId, EntryId, Frame, Name, Record};

/// How far a feed has got.
#[derive(Clone, Debug, Hash)]
pub(crate) struct FeedProgress {
    start: Start,
    /// The same for the archive. An archive without stamps can only select by date.
    archive_start: Start,
    /// `start` without the messages that the replay has skipped.
    remaining: Start,
    /// The feed has passed all messages up to this key.
    after: FeedKey,
    /// The stamp of the confirmation's cursor. The mark follows that stamp.
    end: Option<u64>,
    /// A gap that the next batch has to report.
    pub(super) has_gap: bool,
    /// The feed knows of all losses and of all changes up to these stamps.
    told_of_loss: Option<u64>,
    told_of_change: u64,
    /// The last number that the replay has had of each server and channel.
    numbers: BTreeMap<(u64, Name), u64>,
}

impl FeedProgress {
    pub(crate) fn new(cx: &Context, cursor: Cursor, start: Start, has_gap: bool) -> Self {
        let archive_start = if cx.ext.stamps.are_stored() {
            start.clone()
        } else {
            Start::at_date_of(cursor)
        };
        Self {
            after: FeedKey::before(archive_start.from),
            remaining: start.clone(),
            start,
            archive_start,
            end: None,
            has_gap,
            told_of_loss: None,
            told_of_change: cx.ext.stamps.head(),
            numbers: BTreeMap::new(),
        }
    }

    pub(super) fn is_confirmed(&self) -> bool {
        self.end.is_some()
    }

    pub(super) fn fetch(&self, cx: &Context, conn: ConnId, feed: &Feed) -> Fetch {
        let mut fetch = Fetch::with_purpose(Purpose::CatchUp(conn), Name::default());
        fetch.feed = Some(Box::new(FeedFetch {
            scope: feed.scope.clone(),
            retentions: cx.config.retentions().cloned().unwrap_or_default(),
            clock: cx.ext.clock.clone(),
            now: cx.now,
            head: cx.ext.stamps.head(),
            start: self.archive_start.clone(),
            after: self.after.clone(),
            evicted: match self.is_confirmed() {
                true => BTreeMap::new(),
                false => self.evicted(cx, feed),
            },
        }));
        fetch
    }

    fn evicted(&self, cx: &Context, feed: &Feed) -> BTreeMap<Name, Vec<EntryId>> {
        let held = feed.sources(cx).into_iter().flat_map(|(channel, _)| {
            let losses = channel.history.ext.losses.iter();
            losses.map(|mark| (&channel.name, mark))
        });
        let mut evicted = BTreeMap::<_, Vec<_>>::new();
        for (name, mark) in held.chain(cx.channels.forgotten_losses()) {
            if self.start.lacks(name, Some(mark.id()), mark.ts, mark.stamp) {
                evicted.entry(name.clone()).or_default().push(mark.id());
            }
        }
        evicted
    }

    /// Returns the frames for an answer, and whether another batch follows. The batch ends before it exceeds `room`
    /// bytes, but contains at least one message.
    pub(super) fn batch(
        &mut self,
        cx: &Context,
        feed: &Feed,
        fetched: Fetched,
        room: u64,
        mark: &mut Option<Frame>,
    ) -> (Vec<Frame>, bool) {
        let sources = feed.sources(cx);
        let is_ahead = |stamp: &u64| FeedKey::before(*stamp) >= self.after;
        let latest_loss = |is_archived: bool| {
            let counts = |name: &str| !name.is_empty() && cx.is_archived_for_feeds(name);
            let latest = feed.latest_loss(cx, &self.start, &sources, |name| {
                counts(name) == is_archived
            });
            latest.filter(is_ahead)
        };
        let evicted = latest_loss(true);
        if fetched.progress == Progress::Behind && evicted.is_some() {
            return (Vec::new(), true);
        }
        let has_failed = fetched.progress == Progress::Failed;
        let archive = fetched.feed.map(|batch| *batch).unwrap_or_default();
        let lost = latest_loss(false)
            .max(evicted.filter(|_| has_failed))
            .max(archive.lost.filter(is_ahead));
        let changed = feed.latest_change(cx, &self.start);
        // Z3.4
        self.has_gap |=
            fetched.has_hole || lost > self.told_of_loss || changed > self.told_of_change;
        self.told_of_loss = self.told_of_loss.max(lost);
        self.told_of_change = self.told_of_change.max(changed);
        let mut frames = Vec::from_iter(self.opening(cx, feed, &sources, &archive));
        // The answer may lack a message that was both accepted and evicted after the request.
        let is_outdated = !has_failed && evicted > Some(archive.head);
        let outdated_from = is_outdated.then(|| FeedKey::before(archive.head + 1));
        let horizon = archive.last.into_iter().chain(outdated_from).min();
        let mut bytes = 0;
        for (key, mut message) in self.merge(cx, &sources, archive.messages, horizon.as_ref()) {
            message.record.stamp = message.record.arrival();
            let (record, stamp) = (&message.record, message.record.stamp);
            if bytes > cx.config.history_channel_bytes || bytes > 0 && bytes + record.cost() > room
            {
                return (frames, true);
            }
            frames.extend(mark.take_if(|_| Some(stamp) > self.end));
            let is_deleted = cx.ext.deletions.find(&key.channel, record.id()).is_some(); // V3.1
            // An archive without stamps has made its own selection below the start.
            let is_new = self.remaining.takes(&key.channel, record)
                || stamp < self.start.from && record.date() >= self.start.earliest_date;
            let floor = feed.scope.floor(&key.channel).unwrap_or_default();
            let sight = floor.sight(message.original); // V11.3
            let is_hidden = !feed.scope.admits(&key.channel, record) || sight == Sight::Hidden; // V4.5
            if is_new && !is_deleted && !is_hidden && !message.is_repeat {
                if self.is_out_of_order(&key) {
                    frames.push(Frame::text(GAP_NOTICE));
                }
                let frame = match message.stub.is_some() || sight == Sight::Unknown {
                    true => Frame::text(GAP_NOTICE),
                    false => feed::entry(&cx.ext.stamps, &key.channel, record),
                };
                bytes += record.cost().max(frame.payload.len() as u64);
                frames.push(frame);
            }
            self.after = key;
        }
        let continues = horizon.is_some();
        if let Some(horizon) = horizon.filter(|horizon| *horizon > self.after) {
            self.after = horizon;
        }
        frames.extend(mark.take_if(|_| !continues));
        (frames, continues)
    }

    /// A server can accept a message although its archive has later ones of the same origin. That happens if the
    /// archive is unreadable, or if repair has overtaken a join.
    fn is_out_of_order(&mut self, key: &FeedKey) -> bool {
        let source = (key.id.server, key.channel.clone());
        self.numbers.insert(source, key.id.number) >= Some(key.id.number)
    }

    /// The confirmation before the first batch, or a gap notice before a later one.
    fn opening(
        &mut self,
        cx: &Context,
        feed: &Feed,
        sources: &[Source<'_>],
        archive: &FeedBatch,
    ) -> Option<Frame> {
        let has_gap = core::mem::take(&mut self.has_gap);
        if self.end.is_some() {
            return has_gap.then(|| Frame::text(GAP_NOTICE));
        }
        let held = held(sources).map(|(key, record, ..)| (key, record.ts));
        let newest = held.chain(archive.newest.clone()).max();
        let newest = newest.map(|(key, ts)| {
            let cursor = cx.ext.stamps.cursor(&key.channel, key.id, ts, key.stamp);
            (key.stamp, cursor)
        });
        let lost = self.told_of_loss.unwrap_or(0).min(cx.ext.stamps.head());
        let passed = feed.end_of_notices(cx, sources).max(lost);
        self.end = Some(newest.map_or(passed, |(stamp, _)| stamp.max(passed)));
        Some(feed::confirmation(confirmed(cx, newest, passed), has_gap))
    }

    /// The next messages of the answer and of the windows, up to the horizon.
    fn merge(
        &self,
        cx: &Context,
        sources: &[Source<'_>],
        archived: Vec<(FeedKey, Archived)>,
        horizon: Option<&FeedKey>,
    ) -> BTreeMap<FeedKey, Archived> {
        let is_due = |key: &FeedKey| *key > self.after && horizon.is_none_or(|last| key <= last);
        // Two runs that overlap give a message different stamps, so the id identifies it.
        let id_of = |key: &FeedKey| (key.id, key.channel.clone());
        let archived = archived.into_iter().filter(|(key, _)| is_due(key));
        let mut archived = BTreeMap::from_iter(archived.map(|row| (id_of(&row.0), row)));
        let mut merged = BTreeMap::new();
        for (key, record, mut is_repeat, mut original) in held(sources) {
            // An archive without stamps will not offer a late message again, and the window may evict it meanwhile.
            if cx.ext.stamps.are_stored() || horizon.is_none_or(|last| key <= *last) {
                // The archive also knows the first copies that have left the window. If the window has
                // both copies, it decides alone, because another run may have archived them in reverse.
                if let Some((_, row)) = archived.remove(&id_of(&key)) {
                    is_repeat = is_repeat.or(Some(row.is_repeat));
                    original = row.original;
                }
            }
            if is_due(&key) && key.stamp >= self.start.from {
                let mut message = Archived::from(record.clone());
                message.is_repeat = is_repeat == Some(true); // V7.6
                message.original = original;
                merged.insert(key, message);
            }
        }
        merged.extend(archived.into_values());
        merged
    }
}

/// The readable messages of the windows, with what each window knows: whether it is a repeat, and its original.
fn held<'a>(
    sources: &[Source<'a>],
) -> impl Iterator<Item = (FeedKey, &'a Record, Option<bool>, Option<Original>)> {
    sources.iter().flat_map(|&(channel, from)| {
        let messages = channel.history.newest_messages();
        let readable = messages.take_while(move |record| record.ts >= from);
        let originals = channel.originals();
        readable.map(move |record| {
            (
                FeedKey::new(record.stamp, record.id(), &channel.name),
                record,
                channel.history.is_later_copy(record),
                originals.of(record),
            )
        })
    })
}
