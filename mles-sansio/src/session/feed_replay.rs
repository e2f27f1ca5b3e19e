//! The replay of a feed, and its gaps (spec: Z2.3, Z3).

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::feed::Feed;
use super::feed_catch_up::FeedProgress;
use super::plan::{Outlook, Plan};
use super::{DeliveryState, Sessions};
use crate::api::{ConnId, Frame, LagCause, Output, Record, Timer};
use crate::channel::forgotten::LostMessages;
use crate::channel::{Channel, Place};
use crate::context::Context;
use crate::feed::{self, Cursor, NamesState, REPLAY_MAX};
use crate::wire::header::Extensions;

/// A message of a matching channel.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    place: Place,
    channel: &'a str,
    record: &'a Record,
}

/// A matching channel, and the time before which its messages are hidden or expired (V4.2, V4.5).
pub(super) type Source<'a> = (&'a Channel, u64);

/// Where a replay begins.
#[derive(Clone, Copy)]
enum Start {
    /// The feed has no cursor.
    Anywhere,
    /// After the message of this cursor.
    After(Cursor, Place),
    /// At the time of a cursor whose message the node lacks.
    AtTime(Cursor),
}

impl Start {
    /// `may_be_repeated` says whether a peer may have supplied a channel's message of a time again. Its place is then
    /// after messages that are newer.
    fn find(
        cursor: Option<Cursor>,
        sources: &[Source<'_>],
        may_be_repeated: impl Fn(&str, u64) -> bool,
    ) -> Self {
        let Some(cursor) = cursor else {
            return Self::Anywhere;
        };
        let place_in = |(channel, _): &Source<'_>| {
            let newest = channel.history.newest_messages();
            let mut later = newest.take_while(|(_, it)| it.ts >= cursor.ts());
            let found = later.find(|(_, it)| cursor.is_of(&channel.name, it.id(), it.ts));
            let (place, _) = found?;
            let is_restored = matches!(place, Place::Restored(..));
            (is_restored || !may_be_repeated(&channel.name, cursor.ts())).then_some(place)
        };
        // If two messages have the same cursor, the earlier one loses nothing.
        let place = sources.iter().filter_map(place_in).min();
        place.map_or(Self::AtTime(cursor), |place| Self::After(cursor, place))
    }

    /// A replay from the archive is in the order of time. It has sent messages up to the place `merged`, so such a cursor
    /// does not prove that the feed has every message that arrived earlier.
    fn or_by_time(self, sources: &[Source<'_>], merged: Option<Place>) -> Self {
        let Self::After(cursor, start) = self else {
            return self;
        };
        let is_overtaken = |(channel, _): &Source<'_>| {
            let mut later = channel
                .history
                .newest_messages()
                .take_while(|(_, record)| record.ts >= cursor.ts());
            later.any(|(place, _)| place < start)
                || channel
                    .history
                    .losses
                    .iter()
                    .any(|mark| mark.ts >= cursor.ts())
        };
        if Some(start) <= merged && sources.iter().any(is_overtaken) {
            Self::AtTime(cursor)
        } else {
            self
        }
    }

    fn includes(self, place: Place, ts: u64) -> bool {
        match self {
            Self::Anywhere => true,
            Self::After(_, start) => place > start,    // Z3.1
            Self::AtTime(cursor) => ts >= cursor.ts(), // Z3.1
        }
    }

    /// Whether a channel has lost a message that the replay would contain.
    fn has_lost(self, (channel, from): Source<'_>, hidden_before: u64) -> bool {
        let history = &channel.history;
        let mut losses = history
            .losses
            .iter()
            .filter(|mark| mark.ts >= hidden_before)
            .peekable();
        let mut expired = history
            .newest_messages()
            .filter(|(_, record)| (hidden_before..from).contains(&record.ts));
        match self {
            Self::After(..) | Self::AtTime(_)
                if hidden_before < from
                    && expired.any(|(place, record)| self.includes(place, record.ts)) =>
            {
                true
            }
            _ if losses.peek().is_none() => false,
            Self::Anywhere => {
                let newest = history.newest_messages().next().map(|(_, it)| it.ts);
                history
                    .losses
                    .own()
                    .any(|mark| mark.ts >= from && Some(mark.ts) > newest)
            }
            Self::After(_, place @ Place::Accepted(_)) => history.latest_loss() > place,
            Self::After(cursor, Place::Restored(..)) | Self::AtTime(cursor) => losses
                .any(|it| it.ts >= cursor.ts() && !cursor.is_of(&channel.name, it.id(), it.ts)),
        }
    }

    /// The same for a channel that the node has forgotten.
    fn misses(self, lost: &LostMessages) -> bool {
        match self {
            Self::Anywhere => false,
            Self::After(_, place @ Place::Accepted(_)) => lost.place > place,
            Self::After(cursor, Place::Restored(..)) | Self::AtTime(cursor) => {
                lost.ts > cursor.ts()
            }
        }
    }
}

struct Replay {
    /// The confirmation and the messages.
    frames: Vec<Frame>,
    /// The number of messages that were examined.
    work: usize,
    /// Replaces the frames if the archive may contain more than the windows.
    catch_up: Option<FeedProgress>,
}

impl Feed {
    pub(super) fn sources<'a>(&self, cx: &'a Context) -> Vec<Source<'a>> {
        let matching = cx.channels.matching(&self.scope).into_iter();
        let sources = matching.filter_map(|(group, from)| {
            let expired_before = cx.retention(group).map(|it| it.expired_before(cx.now.unix));
            Some((
                cx.channels.get(group)?,
                from.max(expired_before.unwrap_or(0)),
            ))
        });
        sources.collect()
    }

    /// Whether the archive may contain one of the feed's channels.
    fn may_read_archive(&self, cx: &Context) -> bool {
        let has_archive = cx
            .retentions
            .as_ref()
            .is_some_and(|rules| !rules.keeps_nothing() && !rules.is_remote());
        cx.serves_feeds && has_archive && self.scope.has_prefix()
            || self
                .scope
                .exact_names()
                .any(|name| cx.is_archived_for_feeds(name))
    }

    fn replay(
        &self,
        cx: &Context,
        cursor: Option<Cursor>,
        last: u64,
        merged: Option<Place>,
    ) -> Replay {
        let sources = self.sources(cx);
        // V8.5: the date of the cursor's message has been corrected.
        let is_misdated = cursor.is_some_and(|cursor| cx.is_in_future(cursor.ts()));
        let is_usable = |cursor: &Cursor| !is_misdated || *cursor == Cursor::at_time(cursor.ts());
        let may_be_repeated = |name: &str, ts| {
            ts < cx.wall_clock.started + cx.peer_lead || cx.channels.forgotten.may_contain(name, ts)
        };
        let start = Start::find(cursor.filter(is_usable), &sources, may_be_repeated)
            .or_by_time(&sources, merged);
        let (mut selected, mut newest, mut work) = (Vec::new(), None::<Candidate<'_>>, 0);
        // Messages from before this run resume by their time, so the confirmation names the latest of them.
        let rank =
            |message: &Candidate<'_>| (message.record.ts.min(cx.wall_clock.started), message.place);
        for (channel, from) in &sources {
            let first = selected.len();
            let visible = channel.history.newest_messages();
            let visible = visible.take_while(|(_, it)| it.ts >= *from); // V4.5
            for (count, (place, record)) in (0..).zip(visible) {
                let channel = &*channel.name;
                let it = Candidate {
                    place,
                    channel,
                    record,
                };
                work += 1;
                newest = newest
                    .filter(|newest| rank(newest) > rank(&it))
                    .or(Some(it));
                // A message that has arrived while the feed waited is not part of the history.
                let is_wanted = count < last || record.ts > self.opened && self.has_waited; // Z2.3
                let is_known = cursor
                    .is_some_and(|cursor| cursor.is_of(channel, record.id(), record.ts))
                    && matches!(start, Start::AtTime(_));
                if is_wanted && !is_known && start.includes(place, record.ts) {
                    selected.push(it);
                }
            }
            place_refilled(&mut selected[first..]);
        }
        let is_cut = keep_newest(&mut selected, cx.config.history_channel_bytes);
        let has_lost = last > 0 && self.has_lost(cx, start, &sources, |_| true);
        let is_incomplete = self.names != NamesState::Complete || is_misdated; // Z5.6
        let has_gap = is_cut || is_incomplete || has_lost; // Z3.2
        let resumed = match start {
            Start::AtTime(cursor) => (!is_misdated).then_some((cursor, None)),
            Start::After(cursor, place) => (is_cut || has_lost || may_have_expired(cx, cursor))
                .then_some((cursor, Some(place))),
            Start::Anywhere => None,
        };
        // Z3.4
        if let Some((cursor, place)) =
            resumed.filter(|_| last >= REPLAY_MAX as u64 && self.may_read_archive(cx))
        {
            let has_gap = is_incomplete
                || self.has_lost(cx, start, &sources, |name| !cx.is_archived_for_feeds(name));
            return Replay {
                frames: Vec::new(),
                work,
                catch_up: Some(FeedProgress::new(cursor, place, has_gap)),
            };
        }
        let cursor_of = |it: Candidate<'_>| Cursor::of(it.channel, it.record.id(), it.record.ts);
        let cursor = newest
            .map(cursor_of)
            .or(cursor.filter(|_| !has_gap))
            .unwrap_or(Cursor::at_time(cx.now.unix));
        let messages = selected.iter().map(|it| feed::entry(it.channel, it.record));
        let frames = [feed::confirmation(
            past_unknown_loss(cx, cursor, has_gap),
            has_gap,
        )]
        .into_iter();
        let frames = frames.chain(messages).collect();
        Replay {
            frames,
            work,
            catch_up: None,
        }
    }

    /// Whether one of the channels that `counts` has lost a message that the replay would contain.
    fn has_lost(
        &self,
        cx: &Context,
        start: Start,
        sources: &[Source<'_>],
        counts: impl Fn(&str) -> bool,
    ) -> bool {
        let forgotten = &cx.channels.forgotten;
        let lacks_latest = |name: &str, lost: &LostMessages| {
            let is_kept = cx
                .retentions
                .as_ref()
                .and_then(|retentions| retentions.kept(name))
                .is_some_and(|keep| lost.ts >= keep.expired_before(cx.now.unix));
            let channel = cx.channels.by_name(name);
            let has_message = channel.is_some_and(|it| it.history.messages().next().is_some());
            matches!(start, Start::Anywhere) && !has_message && (is_kept || !lost.has_expired)
        };
        let mut recent = forgotten
            .recent
            .iter()
            .map(|channel| (&channel.name, &channel.lost))
            .filter(|(name, lost)| {
                let from = self.scope.hidden_before(name);
                from.is_some_and(|from| from <= lost.ts) && counts(name)
            });
        // The node no longer knows the names of these channels.
        let may_lack_earlier = |lost: &LostMessages| {
            let is_empty = |(it, _): &Source<'_>| it.history.messages().next().is_none();
            let may_match = self.scope.has_prefix() || sources.iter().any(is_empty);
            start.misses(lost) || matches!(start, Start::Anywhere) && !lost.has_expired && may_match
        };
        // Without a store, an earlier run has taken its messages with it.
        let is_of_earlier_run = matches!(start, Start::AtTime(it) if it.ts() < cx.wall_clock.started && matches!(Start::find(Some(it), sources, |_, _| false), Start::AtTime(_)));
        let is_before = |cursor: Cursor| {
            forgotten
                .of_all_channels
                .is_some_and(|mark| cursor.ts() < mark.ts)
        };
        is_of_earlier_run && !cx.config.store_history
            || matches!(start, Start::AtTime(cursor) | Start::After(cursor, _) if is_before(cursor))
            || sources.iter().any(|source| {
                counts(&source.0.name)
                    && start.has_lost(
                        *source,
                        self.scope.hidden_before(&source.0.name).unwrap_or(0),
                    )
            })
            || recent.any(|(name, lost)| start.misses(lost) || lacks_latest(name, lost))
            || forgotten.earlier.as_ref().is_some_and(may_lack_earlier)
    }
}

/// Whether an earlier run may have removed expired messages after a cursor. Earlier versions have recorded those only in the archive.
fn may_have_expired(cx: &Context, cursor: Cursor) -> bool {
    let mut rules = cx.retentions.iter().flat_map(|rules| rules.iter());
    cursor.ts() < cx.wall_clock.started
        && rules.any(|(_, keep)| cursor.ts() < keep.expired_before(cx.now.unix))
}

/// A feed without a message after the loss of V2.5 would otherwise be told of that loss again at each reconnect.
pub(super) fn past_unknown_loss(cx: &Context, cursor: Cursor, has_gap: bool) -> Cursor {
    match has_gap
        && cx
            .channels
            .forgotten
            .of_all_channels
            .is_some_and(|mark| cursor.ts() < mark.ts)
    {
        true => Cursor::at_time(cx.now.unix),
        false => cursor,
    }
}

/// A refill (V4.4) can restore a message that is newer than others of its origin. It must still follow them.
fn place_refilled(newest_first: &mut [Candidate<'_>]) {
    let mut accepted = BTreeMap::new();
    for Candidate { place, record, .. } in newest_first.iter_mut().rev() {
        match *place {
            Place::Accepted(_) => _ = accepted.insert(record.origin, *place),
            Place::Restored(..) => *place = *accepted.get(&record.origin).unwrap_or(place),
        }
    }
}

/// Sorts messages by arrival, and drops the oldest ones beyond the limits. Returns whether it has
/// dropped any.
fn keep_newest(messages: &mut Vec<Candidate<'_>>, most_bytes: u64) -> bool {
    let count = messages.len();
    if let Some(excess) = count.checked_sub(REPLAY_MAX).filter(|it| *it > 0) {
        messages.select_nth_unstable_by_key(excess, |it| (it.place, it.record.order()));
        messages.drain(..excess);
    }
    messages.sort_unstable_by_key(|it| (it.place, it.record.order()));
    let mut bytes = 0;
    let too_much = messages.iter().rposition(|it| {
        bytes += it.record.cost() + it.channel.len() as u64;
        bytes > most_bytes
    });
    // The newest message fits into its channel, so it is never left out.
    messages.drain(..too_much.map_or(0, |at| (at + 1).min(messages.len() - 1)));
    messages.len() < count
}

impl Sessions {
    /// Sends a feed its confirmation and its replay. From then on it also gets live messages.
    pub(super) fn start_feed_replay(&mut self, cx: &mut Context, conn: ConnId, asked: Extensions) {
        let cursor = asked.feed.as_ref().and_then(|it| it.cursor);
        let last = asked.watch.unwrap_or_default();
        let Some((session, feed)) = self.session(conn).zip(self.feed(conn)) else {
            return;
        };
        let Replay {
            frames,
            work,
            catch_up,
        } = feed.replay(cx, cursor, last, self.feeds.merged);
        if catch_up.is_some() {
            let (plan, token) = Plan::new(cx, session, 0, asked);
            if let Some(token) = token {
                cx.out.emit(Output::Send {
                    conn,
                    frames: Frame::text(token).into(),
                });
            }
            self.feeds.catching_up.insert(conn);
            self.begin_catch_up(cx, conn, plan, Outlook::default(), catch_up);
        } else {
            let token = asked.entries.map(|entries| Frame::text(entries.token));
            self.finish_feed_replay(
                cx,
                conn,
                token.into_iter().chain(frames).chain(asked.mark).collect(),
            );
        }
        self.frames_replayed += work;
    }

    /// Sends the last frames of a replay, and makes the feed receive live messages.
    pub(super) fn finish_feed_replay(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        frames: Vec<Frame>,
    ) {
        let Some(session) = self.session_mut(conn) else {
            return;
        };
        let (group, deadline) = (session.group, cx.now.mono + cx.config.replay_timeout);
        let bytes = frames.iter().map(|frame| frame.payload.len() as u64).sum();
        if !frames.is_empty() {
            session.delivery = DeliveryState::Replaying { id: 0, deadline };
            cx.out.timers.arm(deadline, Timer::Replay(conn));
            let frames = frames.into();
            cx.out.emit(Output::Replay { conn, frames }); // Z2.1
        }
        cx.out.emit(Output::Join { conn, group }); // Z2.1
        self.feeds.catching_up.remove(&conn);
        self.feeds.told_of_restore.remove(&group);
        self.limit_feed_replays(cx, conn, bytes);
    }

    /// A replay is a copy of its messages. If all copies together are larger than the history may be,
    /// the feeds that have been reading for the longest time count as lagging.
    fn limit_feed_replays(&mut self, cx: &mut Context, new: ConnId, bytes: u64) {
        let mut replays = core::mem::take(&mut self.feeds.replays);
        replays.retain(|(conn, _)| {
            let delivery = self.session(*conn).map(|it| &it.delivery);
            matches!(delivery, Some(DeliveryState::Replaying { .. }))
        });
        let mut total = bytes + replays.iter().map(|(_, bytes)| bytes).sum::<u64>();
        while total > cx.config.history_bytes.max(REPLAYS_MIN)
            && let Some((oldest, bytes)) = replays.pop_front()
        {
            total -= bytes;
            self.mark_lagging(cx, oldest, LagCause::HistoryBudget);
        }
        replays.push_back((new, bytes));
        self.feeds.replays = replays;
    }
}

/// The replays of feeds may have this many bytes, even if the history is smaller.
const REPLAYS_MIN: u64 = 1 << 20;
