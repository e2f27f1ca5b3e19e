//! The replay of a feed, and its gaps (spec: Z2.3, Z3).

use alloc::vec::Vec;

use super::feed::Feed;
use super::feed_catch_up::FeedProgress;
use super::feed_position::{confirmed, locate};
use super::plan::{Outlook, Plan};
use crate::access::Sight;
use crate::api::{LagCause, Output};
use crate::channel::Channel;
use crate::context::{Context, Deadline};
use crate::ext::wire::extensions::Extensions;
use crate::feed::{self, Cursor, NamesState, REPLAY_MAX, Start};
use crate::session::{DeliveryState, Sessions};
use crate::types::{ConnId, Frame, Record};

/// A message of a matching channel.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    channel: &'a str,
    record: &'a Record,
    sight: Sight,
}

/// A matching channel, and the time before which its messages are hidden or expired (V4.2, V4.5).
pub(crate) type Source<'a> = (&'a Channel, u64);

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
            let expired_before = cx.expired_before(cx.retention(group));
            Some((cx.channels.get(group)?, from.position.max(expired_before)))
        });
        sources.collect()
    }

    /// Whether the archive may contain one of the feed's channels.
    fn may_read_archive(&self, cx: &Context) -> bool {
        let has_archive = cx
            .config
            .retentions()
            .is_some_and(|rules| !rules.keeps_nothing() && !rules.is_remote());
        cx.config.serves_feeds() && has_archive && self.scope.has_prefix()
            || self
                .scope
                .exact_names()
                .any(|name| cx.is_archived_for_feeds(name))
    }

    fn replay(&self, cx: &Context, cursor: Option<Cursor>, last: u64) -> Replay {
        let sources = self.sources(cx);
        let (start, is_unplaced) =
            cursor.map_or((None, false), |cursor| locate(cx, self, cursor, &sources));
        let mut remaining = start.clone().unwrap_or_default();
        let (mut selected, mut newest, mut work) = (Vec::new(), None::<Candidate<'_>>, 0);
        // Without stored stamps, messages from before this run resume by their date.
        let started = if cx.ext.stamps.are_stored() {
            0
        } else {
            cx.ext.clock.started
        };
        let rank = |message: &Candidate<'_>| (message.record.ts.min(started), message.record.stamp);
        for (channel, from) in &sources {
            let visible = channel.history.newest_messages();
            let visible = visible.take_while(|it| it.ts >= *from); // V4.5
            let floor = self.scope.floor(&channel.name).unwrap_or_default();
            let visible = visible.filter(|record| floor.admits(record));
            let originals = channel.originals();
            let visible = visible.map(|record| (record, originals.sight(floor, record)));
            let visible = visible.filter(|(_, sight)| *sight != Sight::Hidden); // V11.3
            for (count, (record, sight)) in (0..).zip(visible) {
                let is_repeat = channel.history.is_repeat(record); // V7.6
                let channel = &*channel.name;
                let it = Candidate {
                    channel,
                    record,
                    sight,
                };
                work += 1;
                newest = newest
                    .filter(|newest| rank(newest) > rank(&it))
                    .or(Some(it));
                // A message that has arrived while the feed waited is not part of the history.
                let is_wanted = count < last || record.ts > self.opened && self.has_waited; // Z2.3
                if is_wanted && !is_repeat && record.stamp >= remaining.from {
                    selected.push(it);
                }
            }
        }
        selected.reverse();
        selected.retain(|it| remaining.takes(it.channel, it.record));
        let is_unsure = selected.iter().any(|it| it.sight == Sight::Unknown);
        selected.retain(|it| it.sight == Sight::Visible);
        let passed = start
            .as_ref()
            .filter(|start| !start.is_date)
            .map_or(0, Start::passed);
        let is_cut = keep_newest(&mut selected, cx.config.history_channel_bytes);
        let mut has_gap = self.names != NamesState::Complete; // Z5.6
        if let Some((cursor, start)) = cursor.zip(start).filter(|_| last > 0) {
            // A feed that starts at a time has passed nothing yet.
            let changed = self.latest_change(cx, &start);
            has_gap |= is_unplaced || !cursor.is_time() && changed > start.passed(); // Z3.6
            let has_lost = self.latest_loss(cx, &start, &sources, |_| true).is_some(); // Z3.2
            // The windows know of all messages since the start of this run.
            let is_earlier = start.is_date || start.from < cx.ext.stamps.first().max(started);
            let needs_archive = is_cut || is_unsure || has_lost || is_earlier || has_gap;
            // Z3.4
            if needs_archive && last >= REPLAY_MAX as u64 && self.may_read_archive(cx) {
                return Replay {
                    frames: Vec::new(),
                    work,
                    catch_up: Some(FeedProgress::new(cx, cursor, start, has_gap)),
                };
            }
            has_gap |= has_lost;
        } else if last > 0 {
            has_gap |= is_unplaced || self.lacks_latest(cx, &sources); // Z3.2
        }
        has_gap |= is_cut || is_unsure; // Z3.2, V11.3
        let newest = newest.map(
            |Candidate {
                 channel, record, ..
             }| {
                let cursor = cx
                    .ext
                    .stamps
                    .cursor(channel, record.id(), record.ts, record.stamp);
                (record.stamp, cursor)
            },
        );
        let unchanged = cursor.filter(|_| newest.is_none() && !has_gap);
        let cursor = unchanged.unwrap_or_else(|| {
            confirmed(cx, newest, self.end_of_notices(cx, &sources).max(passed))
        });
        let messages = selected
            .iter()
            .map(|it| feed::entry(&cx.ext.stamps, it.channel, it.record));
        let frames = [feed::confirmation(cursor, has_gap)].into_iter();
        Replay {
            frames: frames.chain(messages).collect(),
            work,
            catch_up: None,
        }
    }

    /// Whether a channel has lost its latest message, which is all that matters to a feed without a cursor.
    fn lacks_latest(&self, cx: &Context, sources: &[Source<'_>]) -> bool {
        let forgotten = &cx.channels.ext.forgotten;
        let is_empty = |channel: &Channel| channel.history.messages().next().is_none();
        let has_lost = |(channel, from): &Source<'_>| {
            let newest = channel.history.newest_messages().next().map(|it| it.ts);
            let mut losses = channel.history.ext.losses.own();
            losses.any(|mark| mark.ts >= *from && Some(mark.ts) > newest)
        };
        let was_forgotten = forgotten.recent.iter().any(|channel| {
            let (name, lost) = (&channel.name, &channel.lost);
            let keep = cx.config.retentions().and_then(|rules| rules.kept(name));
            let is_kept = keep.is_some() && lost.ts >= cx.expired_before(keep);
            self.may_read(name, lost.ts)
                && (is_kept || !lost.has_expired)
                && cx.channels.by_name(name).is_none_or(is_empty)
        });
        // The node no longer knows the names of these channels.
        let may_match = self.scope.has_prefix() || sources.iter().any(|(it, _)| is_empty(it));
        sources.iter().any(has_lost)
            || was_forgotten
            || may_match && forgotten.earlier.is_some_and(|lost| !lost.has_expired)
    }
}

/// Sorts messages by arrival, and drops the oldest ones beyond the limits. Returns whether it has
/// dropped any.
fn keep_newest(messages: &mut Vec<Candidate<'_>>, most_bytes: u64) -> bool {
    let count = messages.len();
    if let Some(excess) = count.checked_sub(REPLAY_MAX).filter(|it| *it > 0) {
        messages.select_nth_unstable_by_key(excess, |it| (it.record.stamp, it.record.order()));
        messages.drain(..excess);
    }
    messages.sort_unstable_by_key(|it| (it.record.stamp, it.record.order()));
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
        } = feed.replay(cx, cursor, last);
        if catch_up.is_some() {
            let (plan, token) = Plan::new(cx, session, 0, asked);
            if let Some(token) = token {
                cx.out.emit(Output::Send {
                    conn,
                    frames: Frame::text(token).into(),
                });
            }
            self.ext.feeds.catching_up.insert(conn);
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
            cx.out.timers.arm(deadline, Deadline::Replay(conn));
            let frames = frames.into();
            cx.out.emit(Output::Replay { conn, frames }); // Z2.1
        }
        cx.out.emit(Output::Join { conn, group }); // Z2.1
        self.ext.feeds.catching_up.remove(&conn);
        self.limit_feed_replays(cx, conn, bytes);
    }

    /// A replay is a copy of its messages. If all copies together are larger than the history may be,
    /// the feeds that have been reading for the longest time count as lagging.
    fn limit_feed_replays(&mut self, cx: &mut Context, new: ConnId, bytes: u64) {
        let mut replays = core::mem::take(&mut self.ext.feeds.replays);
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
        self.ext.feeds.replays = replays;
    }
}

/// The replays of feeds may have this many bytes, even if the history is smaller.
const REPLAYS_MIN: u64 = 1 << 20;
