//! Whether a window lacks messages that a client asks for (spec: V2.2, V2.3, V4.3).

use alloc::vec::Vec;

use crate::channel::Channel;
use crate::channel::ext::{Mark, Noticed};
use crate::envelope::Since;
use crate::history::log::DeletionLog;
use crate::history::stamps::Stamps;
use crate::types::{ConnId, EntryId, NodeId, Record};
use crate::wire::header::announces;

/// A client's request, compared with the window of its channel.
pub(crate) struct Comparison<'a> {
    pub(crate) channel: &'a Channel,
    pub(crate) deletions: &'a DeletionLog,
    pub(crate) stamps: &'a Stamps,
    /// This node.
    pub(crate) own: NodeId,
    pub(crate) since: Option<&'a Since>,
    /// The client wants no older message, or may not read one.
    pub(crate) floor: u64,
    /// Whether the client wants all messages from `floor` on. Otherwise it wants those that have
    /// arrived since its last connection.
    pub(crate) has_start: bool,
    /// Whether it wants a number of messages, which only a new client does (V1.5).
    pub(crate) has_last: bool,
    /// Older messages have expired.
    pub(crate) expired_before: u64,
    /// Whether the window has a previous announcement of the client.
    pub(crate) has_joined_before: bool,
    /// Whether this run of this node has accepted that announcement.
    pub(crate) has_joined_here: bool,
    /// Whether the node knows of every message that a forgotten channel has had.
    pub(crate) remembers_losses: bool,
}

impl Comparison<'_> {
    /// Whether the client must be told that messages may be missing.
    /// `waiter` is its connection, if its replay includes what was evicted during its wait (W1.3).
    pub(crate) fn has_gap(&self, waiter: Option<ConnId>) -> bool {
        if self.since.is_none() && !self.has_start {
            return false;
        }
        let left_at = self.left_at();
        let named = |server| self.since.and_then(|since| since.highest(server));
        let latest_own = named(EntryId::new(self.own, 0).server);
        let counts = |mark: &Mark| {
            let is_recent = mark.ts >= left_at;
            let is_wanted = self.has_start || is_recent || named(mark.id().server).is_some(); // V2.2
            let is_news = match mark.noticed {
                Noticed::After(seq) => latest_own.is_none_or(|latest| latest <= seq),
                Noticed::Earlier => is_recent || latest_own.is_none(),
            };
            is_wanted && is_news && !self.is_deleted(mark)
        };
        let is_lost = |mark: &&Mark| waiter.is_none_or(|conn| self.outlasts_wait(mark, conn));
        let has_loss = self.losses().filter(is_lost).any(counts);
        has_loss || self.lacks_expired(left_at) || self.is_unplaced() // V2.2, V2.3
    }

    /// Whether the client lacks more of a loss than the messages that were evicted during its wait.
    fn outlasts_wait(&self, mark: &Mark, conn: ConnId) -> bool {
        let Channel {
            history,
            waiting,
            name,
            ..
        } = self.channel;
        let lacks = |id: EntryId, ts| id.server == mark.id().server && self.lacks(id, ts);
        let mut lost = history.ext.losses.despite_wait();
        // An eviction can have advanced the date of a later loss.
        lost.any(|loss| loss.id() == mark.id() || lacks(loss.id(), loss.ts))
            || waiting.evicted_before(conn).any(|entry| {
                lacks(entry.id(), entry.ts) && !announces(&entry.frame, &entry.uid, name)
            })
    }

    /// Whether all messages of a loss are deleted (V2.1).
    /// Only this node's losses qualify, because a peer's loss can include messages of other origins.
    fn is_deleted(&self, mark: &Mark) -> bool {
        let deletion = self.deletions.find(&self.channel.name, mark.id());
        mark.origin == self.own && deletion.is_some_and(|it| it.range.low <= 1)
    }

    /// Whether the replay omits an expired message, and the client cannot have been told of that (V4.2).
    pub(crate) fn lacks_expired(&self, left_at: u64) -> bool {
        let is_omitted =
            |record: &Record| record.ts < self.expired_before && self.lacks(record.id(), record.ts);
        let mut omitted = self
            .channel
            .known_messages()
            .filter(|record| is_omitted(record))
            .peekable();
        if omitted.peek().is_none() {
            return false;
        }
        // A peer's message can arrive after newer ones. The client may have those from another server.
        let mut late = self
            .channel
            .history
            .arrived_after(|record| record.origin == self.own && self.covers(record.id()));
        omitted.any(|record| record.ts >= left_at) || self.has_start && late.any(is_omitted)
    }

    /// Whether the archive may have messages for the client that the window lacks.
    pub(crate) fn needs_archive(&self) -> bool {
        let is_before_window = self.floor.max(self.left_at()) < self.channel.ext.archive.known_from;
        is_before_window || self.losses().next().is_some() || self.is_unplaced() // V4.3
    }

    /// Those of the client's losses that this run has noticed after the client's last entry from it. A client that
    /// may come from a peer has not heard of earlier runs' losses either.
    pub(crate) fn untold(&self, has_peers: bool) -> impl Iterator<Item = EntryId> {
        let latest_own = self
            .since
            .and_then(|since| since.highest(EntryId::new(self.own, 0).server));
        self.losses()
            .filter(move |mark| match mark.noticed {
                Noticed::After(seq) => latest_own <= Some(seq),
                Noticed::Earlier => has_peers && latest_own.is_none(),
            })
            .map(Mark::id)
    }

    /// The losses that the client lacks.
    pub(crate) fn losses(&self) -> impl Iterator<Item = &Mark> {
        let marks = self.channel.history.ext.losses.iter();
        marks.filter(|mark| self.lacks(mark.id(), mark.ts))
    }

    /// The time after the losses that a new client's `since` will not cover, because no entry of their origin follows.
    /// With an earlier `start`, the client's next join would get these messages after later ones.
    pub(crate) fn after_uncovered_losses(&self) -> u64 {
        let history = &self.channel.history;
        let is_uncovered = |mark: &&Mark| {
            self.since.is_none()
                && !history
                    .iter()
                    .any(|entry| entry.origin == mark.origin && entry.seq >= mark.seq)
        };
        history
            .ext
            .losses
            .own()
            .filter(is_uncovered)
            .map(|mark| mark.ts + 1)
            .max()
            .unwrap_or(0)
    }

    fn lacks(&self, id: EntryId, ts: u64) -> bool {
        ts >= self.floor && !self.covers(id)
    }

    fn covers(&self, id: EntryId) -> bool {
        self.since.is_some_and(|since| since.covers(id))
    }

    /// A time at which the client was still up to date, as far as the window shows; 0 if it does not.
    /// Its previous announcement proves nothing, because that connection may have delivered nothing.
    pub(crate) fn left_at(&self) -> u64 {
        let entries = self.channel.known_entries().map(|it| (it.id(), it.ts));
        let losses = self
            .channel
            .history
            .ext
            .losses
            .iter()
            .map(|it| (it.id(), it.ts));
        let covered = entries.chain(losses).filter(|(id, _)| self.covers(*id));
        covered.map(|(_, ts)| ts).max().unwrap_or(0)
    }

    /// The first id of `since`, if the window has never seen it.
    fn unseen_id(&self) -> Option<EntryId> {
        let (channel, id) = (self.channel, self.since?.first()?);
        let seen = channel.numbers_seen(self.own, id.server);
        let is_seen = seen.is_some_and(|(low, high)| (low..=high).contains(&id.number))
            || channel
                .history
                .ext
                .losses
                .iter()
                .any(|mark| mark.id() == id)
            || self.accounts_for_run(id.server);
        let deletion = self.deletions.find(&channel.name, id);
        let is_deleted = deletion
            .is_some_and(|it| it.newest >= channel.ext.archive.known_from || self.remembers_losses);
        (!is_seen && !is_deleted).then_some(id) // V2.3
    }

    /// Whether the channel has each message of an earlier run of this server, or its loss. A store drops old losses,
    /// so the channel must still reach back to the client.
    fn accounts_for_run(&self, server: u64) -> bool {
        self.remembers_losses && self.stamps.is_intact_run(server) && self.left_at() > 0
    }

    /// The unseen id, unless something shows that the client has missed nothing. The id is often that of
    /// an announcement which was replaced before this node had the channel.
    pub(crate) fn unknown_id(&self) -> Option<EntryId> {
        let (channel, id) = (self.channel, self.unseen_id()?);
        let seen = channel.numbers_seen(self.own, id.server);
        let is_earlier = seen.is_some_and(|(low, _)| id.number < low) && self.has_a_message();
        let covers = |it: &EntryId| it.server == id.server && it.number >= id.number;
        let is_known_above = channel.ext.archive.upstream_numbers.iter().any(covers);
        // The answer to its previous join has reported the gap, and nothing has happened since.
        let was_told = self.has_joined_here && channel.known_messages().next().is_none();
        (!is_earlier && !is_known_above && !was_told).then_some(id)
    }

    /// Whether the client has a message of the window, which therefore reaches back to the client.
    fn has_a_message(&self) -> bool {
        self.channel.known_messages().any(|it| self.covers(it.id()))
    }

    /// Whether the window cannot tell what the client has missed.
    fn is_unplaced(&self) -> bool {
        let Some(since) = self.since else {
            return false;
        };
        let starts_earlier = self.floor < self.channel.ext.archive.known_from;
        let is_stranger = !self.has_joined_before && starts_earlier; // V2.3
        if since.first().is_none() {
            return is_stranger && !self.has_last;
        }
        let skips = |id: EntryId| {
            let seen = self.channel.numbers_seen(self.own, id.server);
            seen.is_some_and(|(low, _)| id.number + 1 < low)
        };
        // An upstream with the extension would have reported the skipped messages as lost.
        let trusts_losses =
            !self.channel.ext.archive.upstream_numbers.is_empty() && self.has_a_message();
        let has_skips = !trusts_losses && since.iter().any(skips);
        self.unknown_id().is_some() || starts_earlier && has_skips // V2.3
    }

    /// The times of the window's messages from `floor` on, oldest first.
    pub(crate) fn message_times(&self) -> Vec<u64> {
        let floor = self.floor.max(self.expired_before);
        let times = self.channel.known_messages().map(|it| it.ts);
        let mut times: Vec<u64> = times.filter(|ts| *ts >= floor).collect();
        times.sort_unstable();
        times
    }
}

impl Channel {
    /// The lowest and the highest number of a server that the channel accounts for.
    pub(crate) fn numbers_seen(&self, own: NodeId, server: u64) -> Option<(u64, u64)> {
        let accepted = match server == EntryId::new(own, 0).server {
            true => Some((self.seq_at_creation + 1, self.seq)),
            false => self.versions.numbers_of(server),
        };
        let mut losses = self.history.ext.losses.own();
        match losses.find(|mark| mark.id().server == server) {
            // A loss stands for all earlier messages too.
            Some(lost) => Some((1, accepted.map_or(0, |(_, high)| high).max(lost.seq))),
            None => accepted,
        }
    }

    /// What a link must be told if its other end lacks it: the losses, and the numbers before the
    /// first one that the channel has seen of an origin. The flag marks the second kind (V5.3).
    pub(crate) fn losses_for_link(
        &self,
        own: NodeId,
        unix: u64,
    ) -> impl Iterator<Item = (Mark, bool)> {
        // A channel that has had no entry yet knows nothing before now.
        let ts = self.ext.archive.known_from.min(unix).max(1);
        let firsts = self
            .versions
            .firsts()
            .chain([(own, self.seq_at_creation + 1)]);
        let unknown = firsts
            .filter(|(_, first)| *first > 1)
            .map(move |(origin, first)| Mark {
                origin,
                seq: first - 1,
                ts,
                noticed: Noticed::Earlier,
                stamp: ts,
            });
        let losses = self.history.ext.losses.iter().map(|mark| (*mark, false));
        unknown.map(|mark| (mark, true)).chain(losses)
    }
}
