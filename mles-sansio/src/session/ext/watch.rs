//! Watchers: members that only read, are not announced and take no uid (spec: Q4).

use alloc::vec::Vec;

use crate::channel::Channel;
use crate::context::Context;
use crate::envelope::Since;
use crate::history::Overtaken;
use crate::session::{Joiner, Session};
use crate::types::{EntryId, Name, NodeId, Position, Record};
use crate::wire::header::announces;

impl Joiner {
    pub(crate) fn is_watcher(&self) -> bool {
        self.ext.extensions.watch.is_some()
    }
}

impl Session {
    /// A watcher takes no uid, so no entry is its own.
    #[inline]
    pub(super) fn has_uid(&self, uid: &Name) -> bool {
        !self.ext.is_watcher && self.uid == *uid
    }
}

/// The last entry that the replay of a watcher leaves out: it has at most `last` messages, and none
/// before an entry that `since` covers (Q4.2).
pub(crate) fn replay_start(
    cx: &Context,
    channel: &Channel,
    last: u64,
    since: Option<&Since>,
) -> Option<Position> {
    let is_covered = |it: &&Record| since.is_some_and(|since| since.covers(it.id()));
    let covered = channel.known_entries().filter(is_covered);
    let is_message = |it: &&Record| !announces(&it.frame, &it.uid, &channel.name);
    let messages = channel.known_entries().filter(is_message);
    let mut positions: Vec<_> = messages.map(|it| it.order()).collect();
    positions.sort_unstable();
    let too_old = positions
        .into_iter()
        .nth_back(usize::try_from(last).unwrap_or(usize::MAX));
    // A large message leaves the history before older ones (M3.12).
    let evicted = channel.history.ext.losses.own().filter(|mark| {
        since.is_some_and(|since| since.highest(mark.id().server) == Some(mark.seq))
    });
    let evicted = evicted.map(|mark| (mark.ts, mark.origin, mark.seq));
    let deleted = since.into_iter().flat_map(Since::iter).filter_map(|id| {
        let deletion = cx.ext.deletions.find(&channel.name, id)?;
        // Only the last message of a range has a known date. One of this run is not older than the run.
        let date = match deletion.range.high == id.number {
            true => deletion.newest,
            false if id.server == EntryId::new(cx.node_id, 0).server => {
                deletion.newest.min(cx.ext.clock.started)
            }
            false => return None,
        };
        (!cx.is_void(date)).then_some((date, NodeId(0), 0))
    });
    covered
        .map(|it| it.order())
        .chain(evicted)
        .chain(deleted)
        .chain(too_old)
        .max() // Q4.2
}

/// The date and the stamp of the message after which a watcher resumes. Both are too low if the window has no trace of
/// that message. `floor` is the start of the replay.
fn place_of(cx: &Context, channel: &Channel, since: &Since, floor: u64) -> (u64, u64) {
    let last = replay_start(cx, channel, u64::MAX, Some(since));
    let date = last.map_or(floor, |(ts, ..)| ts.max(floor));
    let covered = arrivals(channel).filter(|(id, ..)| since.covers(*id));
    (
        date,
        covered.fold(date, |latest, (.., stamp)| latest.max(stamp)),
    )
}

/// The id, the date and the stamp of each message and loss of a window.
fn arrivals(channel: &Channel) -> impl Iterator<Item = (EntryId, u64, u64)> {
    let held = channel
        .history
        .newest_messages()
        .map(|record| (record.id(), record.ts, record.stamp));
    held.chain(
        channel
            .history
            .ext
            .losses
            .iter()
            .map(|mark| (mark.id(), mark.ts, mark.stamp)),
    )
}

impl Overtaken {
    pub(super) fn of(
        cx: &Context,
        channel: &Channel,
        since: &Since,
        floor: u64,
        hidden_before: u64,
    ) -> Self {
        let (date, passed) = place_of(cx, channel, since, floor);
        let older = arrivals(channel)
            .filter(|(id, ts, _)| (hidden_before..=date).contains(ts) && !since.covers(*id));
        let change = cx
            .ext
            .stamps
            .changes
            .get(&channel.name)
            .filter(|change| change.ts >= hidden_before);
        let stamps = older
            .map(|(.., stamp)| stamp)
            .chain(change.map(|change| change.stamp));
        Self {
            passed,
            latest: stamps.fold(cx.ext.stamps.doubted, u64::max),
            hidden_before,
        }
    }
}
