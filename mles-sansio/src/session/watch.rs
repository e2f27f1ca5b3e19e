//! Watchers: members that only read, are not announced and take no uid (spec: Q4).

use alloc::format;
use alloc::vec::Vec;

use super::{Joiner, Session};
use crate::api::{EntryId, Name, NodeId, Record};
use crate::channel::{Channel, Position};
use crate::context::Context;
use crate::wire::envelope::Since;
use crate::wire::header::announces;

impl Joiner {
    pub(crate) fn is_watcher(&self) -> bool {
        self.extensions.watch.is_some()
    }

    /// The uid of its session. That of a watcher is not a valid uid (H1.9), so nobody can claim it.
    pub(super) fn session_uid(&self) -> Name {
        match self.is_watcher() {
            true => format!("{}\0{}", self.uid, self.conn.0).into(), // Q4.1
            false => self.uid.clone(),
        }
    }
}

impl Session {
    /// The uid of its header.
    pub(super) fn name(&self) -> Name {
        match self.uid.split_once('\0').filter(|_| self.is_watcher) {
            Some((uid, _)) => uid.into(),
            None => self.uid.clone(),
        }
    }
}

/// The last entry that the replay of a watcher leaves out: it has at most `last` messages, and none
/// before an entry that `since` covers (Q4.2).
pub(super) fn replay_start(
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
    let evicted = channel.history.losses.own().filter(|mark| {
        since.is_some_and(|since| since.highest(mark.id().server) == Some(mark.seq))
    });
    let evicted = evicted.map(|mark| (mark.ts, mark.origin, mark.seq));
    let deleted = since.into_iter().flat_map(Since::iter).filter_map(|id| {
        let deletion = cx.deletions.find(&channel.name, id)?;
        // Only the last message of a range has a known date. One of this run is not older than the run.
        let date = match deletion.range.high == id.number {
            true => deletion.newest,
            false if id.server == EntryId::new(cx.node_id, 0).server => {
                deletion.newest.min(cx.wall_clock.earliest)
            }
            false => return None,
        };
        (!cx.is_in_future(date)).then_some((date, NodeId(0), 0))
    });
    covered
        .map(|it| it.order())
        .chain(evicted)
        .chain(deleted)
        .chain(too_old)
        .max() // Q4.2
}
