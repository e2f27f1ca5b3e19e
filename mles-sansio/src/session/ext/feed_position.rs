//! Finds the place of a feed's cursor, and the losses after that place (spec: Z3.1, Z3.2, Z3.5, Z3.6).

use alloc::vec::Vec;

use super::feed::Feed;
use super::feed_replay::Source;
use crate::context::Context;
use crate::ext::clock::EARLIEST;
use crate::feed::{Cursor, Start};
use crate::history::stamps::SKEW_MAX;
use crate::types::{EntryId, Record};

/// Where a feed resumes, and whether that place is so uncertain that the feed needs a notice. A cursor above the
/// counter or from another product has no place (V8.4).
pub(super) fn locate(
    cx: &Context,
    feed: &Feed,
    cursor: Cursor,
    sources: &[Source<'_>],
) -> (Option<Start>, bool) {
    let (stamps, from) = (&cx.ext.stamps, cursor.ts());
    let is_plausible = !cx.is_void(from) && (cursor.run().is_none() || from >= EARLIEST);
    let by_date = (is_plausible || cursor.is_time()).then(|| Start {
        // A later time comes from a clock that was ahead, and only names a position.
        earliest_date: if cursor.is_time() && from <= cx.now.unix {
            from
        } else {
            0
        },
        ..Start::at_date_of(cursor)
    });
    if let Some(run) = stamps.run_of(cursor) {
        return (
            Some(Start::after_stamp(from.min(run.last))),
            from > run.last,
        ); // Z3.6
    }
    if cursor.run().is_some() {
        let earlier = Cursor::at_time(from.saturating_sub(SKEW_MAX));
        return (by_date.map(|_| Start::at_date_of(earlier)), true); // Z3.6
    }
    let found = find(cursor, sources);
    if !stamps.are_stored() || cursor.is_time() {
        // Without a store, an earlier run has taken its messages with it. Peers supply them in another order.
        let is_gone = found.is_none() && from < cx.ext.clock.started && !cx.config.store_history;
        let is_of_run = from >= cx.ext.clock.started + cx.ext.archive.peer_lead;
        let exact =
            found.filter(|start| is_of_run || start.from == from && cx.config.store_history);
        return (exact.or(by_date), is_gone || !is_plausible);
    }
    if found.is_none()
        && let Some(place) = locate_late(cx, feed, cursor, sources)
    {
        return place;
    }
    let is_known = stamps.run_at(from).is_some();
    match found {
        Some(start) if start.from == from => (Some(start), !is_known),
        None if is_known => {
            let mut start = Start::at_date_of(cursor);
            start.is_date = false;
            // While its counter is ahead, this server gives only cursors that name its run.
            let ahead = stamps.ahead.as_ref();
            (
                Some(start),
                ahead.is_some_and(|ahead| ahead.contains(&from)),
            )
        }
        // This server would have given the message another cursor.
        Some(_) | None => (by_date, !is_known), // Z3.6
    }
}

/// Places a cursor that can be the dated one of a late message (Z3.7).
fn locate_late(
    cx: &Context,
    feed: &Feed,
    cursor: Cursor,
    sources: &[Source<'_>],
) -> Option<(Option<Start>, bool)> {
    let date = cursor.ts();
    let place_after = |name: &str, id, stamp| {
        (cursor == Cursor::of_late(name, id, date, stamp)).then(|| {
            let start = Start {
                from: stamp,
                known: Vec::from([Cursor::of(name, id, stamp)]),
                ..Start::default()
            };
            (Some(start), cx.ext.stamps.run_at(stamp).is_none())
        })
    };

    let mut candidates = Vec::new();
    for (channel, _) in sources {
        for (_, record) in channel.history.messages_at(date) {
            if let Some(place) = place_after(&channel.name, record.id(), record.stamp) {
                return Some(place);
            }
            candidates.push(Cursor::of(&channel.name, record.id(), date));
        }

        // A window evicts by date, so the last arrival can be gone. A poller would end at it again and again.
        let mut losses = channel
            .history
            .ext
            .losses
            .iter()
            .filter(|mark| mark.ts == date);
        if let Some(place) =
            losses.find_map(|mark| place_after(&channel.name, mark.id(), mark.stamp))
        {
            return Some(place);
        }
    }

    // A run that has failed can have given a date that this run's stamps have reached only later.
    let doubted = cx.ext.stamps.doubted;
    if doubted > 0 && (doubted..=doubted + SKEW_MAX).contains(&date) {
        return Some((Some(Start::after_stamp(doubted)), true));
    }
    match candidates[..] {
        [portable] if !may_have_removed(cx, feed, sources, date) => {
            Some(locate(cx, feed, portable, sources))
        }
        _ => None,
    }
}

/// Whether a message of the feed with this time may have left a window. A cursor can then belong to that message.
fn may_have_removed(cx: &Context, feed: &Feed, sources: &[Source<'_>], date: u64) -> bool {
    let counts = |channel: &str, ts| ts >= date && feed.may_read(channel, ts);
    let mut held = sources
        .iter()
        .flat_map(|(channel, _)| channel.history.ext.losses.iter());
    let mut forgotten = cx.channels.forgotten_losses();
    // The deletion of its last message ends a channel, which is then not among the sources.
    let mut deletions = cx.ext.deletions.since(0);

    let is_lost =
        held.any(|mark| mark.ts >= date) || forgotten.any(|(name, mark)| counts(name, mark.ts));
    let is_deleted = deletions.any(|(_, deletion, _)| counts(&deletion.channel, deletion.newest));
    is_lost || is_deleted // Z3.7
}

/// The place after the message that has this cursor by its date, if a window contains that message.
fn find(cursor: Cursor, sources: &[Source<'_>]) -> Option<Start> {
    let of_date = sources.iter().flat_map(|(channel, _)| {
        let messages = channel.history.messages_at(cursor.ts());
        messages.map(|(arrival, record)| (arrival, &*channel.name, record))
    });
    let mut of_date: Vec<(u64, &str, &Record)> = of_date.collect();
    of_date.sort_unstable_by_key(|(arrival, ..)| *arrival);
    let mut known = Vec::new();
    for (_, channel, record) in of_date {
        known.push(Cursor::of(channel, record.id(), record.stamp));
        if cursor.is_of(channel, record.id(), record.ts) {
            return Some(Start {
                from: record.stamp,
                known,
                ..Start::default()
            });
        }
    }
    None
}

impl Feed {
    /// The highest stamp among the messages that the feed lacks, and that no window can supply. `counts` selects the
    /// channels, and gets the empty name for unknown ones.
    pub(super) fn latest_loss(
        &self,
        cx: &Context,
        start: &Start,
        sources: &[Source<'_>],
        counts: impl Fn(&str) -> bool,
    ) -> Option<u64> {
        let mut latest = None;
        let mut add = |channel: &str, id, ts, stamp| {
            let is_visible = || self.may_read(channel, ts);
            if start.lacks(channel, id, ts, stamp) && is_visible() && counts(channel) {
                latest = latest.max(Some(stamp.min(cx.ext.stamps.head())));
            }
        };
        for (channel, from) in sources {
            for mark in channel.history.ext.losses.iter() {
                add(&channel.name, Some(mark.id()), mark.ts, mark.stamp);
            }
            for expired in channel.history.messages_before(*from) {
                add(&channel.name, Some(expired.id()), expired.ts, expired.stamp);
            }
        }
        for (channel, ts, stamp) in cx.channels.ext.forgotten.latest() {
            add(channel, None, ts, stamp);
        }
        latest
    }

    /// The latest stamp at which the feed's channels have changed behind their readers (Z3.6).
    pub(super) fn latest_change(&self, cx: &Context, start: &Start) -> u64 {
        let changes = cx.ext.stamps.changes.iter().filter(|(channel, change)| {
            start.lacks(channel, None, change.ts, change.stamp) && self.may_read(channel, change.ts)
        });
        changes.fold(cx.ext.stamps.doubted, |latest, (_, change)| {
            latest.max(change.stamp)
        })
    }

    /// The stamp that a feed has to pass, so that it hears of no loss and no change again.
    pub(super) fn end_of_notices(&self, cx: &Context, sources: &[Source<'_>]) -> u64 {
        let everything = Start::default();
        let lost = self.latest_loss(cx, &everything, sources, |_| true);
        lost.unwrap_or(0).max(self.latest_change(cx, &everything))
    }

    /// V4.5
    pub(super) fn may_read(&self, channel: &str, ts: u64) -> bool {
        channel.is_empty()
            || self
                .scope
                .hidden_before(channel)
                .is_some_and(|from| from <= ts)
    }
}

/// The cursor of a confirmation. `newest` is the stamp and the cursor of the feed's last message, and `passed` is a
/// stamp that the cursor must cover too. The head would reveal the traffic of other channels.
pub(super) fn confirmed(cx: &Context, newest: Option<(u64, Cursor)>, passed: u64) -> Cursor {
    let stamps = &cx.ext.stamps;
    let local = stamps.local_cursor(passed.max(stamps.first()));
    match (newest, local) {
        (Some((stamp, cursor)), Some(_)) if stamp >= passed && stamps.run_at(stamp).is_some() => {
            cursor
        }
        (Some((stamp, cursor)), None) if stamp >= stamps.doubted => cursor,
        (_, Some(local)) => local,
        // A cursor that is only a time would select by date.
        (_, None) => Cursor::of("", EntryId::new(cx.node_id, 0), cx.ext.clock.counter()),
    }
}
