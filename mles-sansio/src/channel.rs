//! Channels: members, history and version vector (spec: J1, M3, L1, L3).

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::Arc;
use crate::api::Config;
use crate::types::{ConnId, Entry, Frame, Instant, Name, NodeId, Position, Record};
use crate::wire::header;

pub(crate) mod accept;
pub(crate) mod channels;
mod eviction;
pub(crate) mod ext;
pub(crate) mod history;
mod invariants;
mod members;
mod version_vector;
mod waiting;

use eviction::{NameGroup, Weight};
use members::Members;
use waiting::Waiting;

pub(crate) use history::{Bounds, Dropped, History, ReplayContent};
pub(crate) use members::Member;
pub(crate) use version_vector::VersionVector;

/// Overhead of a channel, in bytes, besides its name and history (M3.5).
const CHANNEL_COST: u64 = 1024;

/// Additional overhead for each link on which it is joined, in bytes.
const LINK_COST: u64 = 512;

/// One channel. It exists while it has members, history or links.
#[derive(Clone, Debug, Default)]
pub(crate) struct Channel {
    pub(crate) name: Name,
    pub(crate) members: Members,
    pub(crate) history: History,
    /// The last sequence number that this node assigned on the channel.
    pub(crate) seq: u64,
    /// The highest time stamp assigned or received: the last activity.
    pub(crate) last_ts: u64,
    /// The highest time stamp that this node assigned.
    pub(crate) own_ts: u64,
    /// What other nodes accepted and this node has received (S1.1).
    pub(crate) versions: VersionVector,
    /// Links on which the channel is joined, or will be.
    pub(crate) links: Vec<ConnId>,

    /// Without members, the channel stays joined upstream until then (C1.2).
    pub(crate) wanted_until: Option<Instant>,
    pub(crate) waiting: Waiting,
    /// Uids whose announcements a replay has left out, and that were not announced since (J3.10).
    /// The history still has these announcements, which bounds their number.
    left_out: BTreeSet<Name>,
    /// The channel's key in the index of evictable channels. It is updated lazily.
    indexed_activity: Option<u64>,
    name_group: Option<NameGroup>,
    /// This node's numbers up to this one are from before the channel was last forgotten.
    pub(crate) seq_at_creation: u64,

    pub(crate) ext: ext::ChannelState,
}

/// The terms of one member's replay.
pub(crate) struct Replay {
    pub(crate) conn: ConnId,
    pub(crate) deadline: Instant,
    /// The limit on the messages of the history.
    pub(crate) limit: usize,
}

/// The announcements that a replay leaves out, by uid (J2.9).
pub(crate) struct Obsolete(BTreeMap<Name, Position>);

impl Obsolete {
    #[inline]
    pub(crate) fn contains(&self, entry: &Record) -> bool {
        !self.0.is_empty() && self.0.get(&entry.uid) == Some(&entry.order())
    }
}

impl Config {
    /// Whether the history admits this entry. It admits nothing with a limit of 0 (M3.4), and no
    /// entry that exceeds a byte limit by itself (M3.8).
    ///
    /// [`Output::Store`](crate::Output::Store) is emitted for every accepted message. A store that
    /// is a copy of the history must skip the entries for which this returns false.
    #[must_use]
    pub fn history_admits(&self, channel: &str, entry: &Entry) -> bool {
        self.bounds_of(channel).admits(entry)
    }

    fn bounds_of(&self, channel: &str) -> Bounds {
        ext::ext_bounds_of(channel, self.bounds(CHANNEL_COST + channel.len() as u64))
    }

    /// The limits on the history of a channel that costs `fixed_cost` bytes without its entries.
    fn bounds(&self, fixed_cost: u64) -> Bounds {
        let bytes = self.history_channel_bytes;
        Bounds {
            limit: self.history_limit,
            bytes,
            largest: bytes.min(self.history_bytes.saturating_sub(fixed_cost)),
        }
    }
}

impl Channel {
    /// The time from which the expiry of an unused channel is counted (L1.3).
    pub(crate) fn expires_from(&self) -> u64 {
        self.ext_expires_from(self.last_ts)
    }

    fn weight(&self) -> Weight {
        let (cost, bulk) = (self.cost(), self.history.bulk());
        Weight { cost, bulk }
    }

    fn cost(&self) -> u64 {
        // An extension that holds empty channels has its own limit on their number.
        if self.history.is_empty() && self.ext_is_held() {
            return self.waiting.cost() + self.history.cost();
        }
        self.fixed_cost() + self.versions.cost() + self.waiting.cost() + self.history.cost()
    }

    /// Whether it has members on this node, or an extension needs it as a member would.
    pub(crate) fn is_used_here(&self) -> bool {
        !self.members.is_empty() || self.ext_is_held()
    }

    fn is_idle(&self) -> bool {
        !self.is_used_here() && self.links.is_empty() && !self.ext_is_bridged() // S2.1
    }

    /// The cost without history, in bytes (M3.5).
    fn fixed_cost(&self) -> u64 {
        CHANNEL_COST + self.name.len() as u64 + self.links.len() as u64 * LINK_COST
    }

    /// Whether the entry was accepted before, or counts as accepted (S1.1). `own` is this node.
    pub(crate) fn has_accepted(&self, own: NodeId, entry: &Entry) -> bool {
        match entry.origin == own || own.ext_has_alias(entry.origin) {
            true => entry.seq <= self.seq,
            false => self.versions.contains(entry.origin, entry.seq, entry.ts),
        }
    }

    /// Stores an entry within the limits of this channel, unless it exceeds the budget alone. The
    /// caller enforces the budget over all channels (M3.7). Returns evicted entries, and `entry`
    /// itself if it is not stored.
    pub(crate) fn store(
        &mut self,
        entry: Record,
        config: &Config,
        ext: ext::Arrival<'_>,
    ) -> Dropped {
        let bounds = self.ext_bounds(config.bounds(self.fixed_cost()));
        let announces = header::announces(&entry.frame, &entry.uid, &self.name);
        let dropped = self.history.insert(entry, announces, bounds, ext);
        self.handle_dropped(dropped.iter());
        dropped
    }

    /// The announcement to send to the members before a message of this uid (J3.10).
    pub(crate) fn take_left_out(&mut self, uid: &Name) -> Option<Frame> {
        let left_out = self.left_out.remove(uid);
        left_out.then(|| header::announcement(uid, &self.name))
    }

    /// Keeps evicted entries for the members that wait for history (W1.3).
    fn handle_dropped<'a>(&mut self, dropped: impl Iterator<Item = &'a Record>) {
        for entry in dropped {
            // A restored message may leave before the announcement.
            if self.left_out.contains(&entry.uid) && !self.history.has_announcement(&entry.uid) {
                self.left_out.remove(&entry.uid);
            }
            self.waiting.keep(entry);
        }
    }

    /// Whether the entries kept for waiting members exceed the limit on a channel's history.
    pub(crate) fn waiting_costs_too_much(&self, config: &Config) -> bool {
        self.waiting.cost() > config.history_channel_bytes
    }

    /// Starts a member's replay. Returns its id and its frames, or `None` if it is empty.
    pub(crate) fn start_replay(
        &mut self,
        replay: Replay,
        is_own: impl Fn(&Record) -> bool,
    ) -> Option<(u64, Arc<[Frame]>)> {
        self.start_replay_with(replay, |history, evicted, obsolete| {
            history.frames(evicted, |entry| obsolete.contains(entry) || is_own(entry))
        })
    }

    /// Ends the wait of a member, if it waited, and starts a replay of what `compose` returns. That
    /// function also gets the entries that were evicted during the wait (W1.3).
    pub(crate) fn start_replay_with(
        &mut self,
        replay: Replay,
        compose: impl FnOnce(&mut History, &[&Record], &Obsolete) -> ReplayContent,
    ) -> Option<(u64, Arc<[Frame]>)> {
        // An extension may have put an evicted entry back.
        let evicted = self.waiting.evicted_during(replay.conn);
        let evicted =
            Vec::from_iter(evicted.filter(|entry| self.history.get(entry.order()).is_none()));

        // J2.9: leave out old announcements of uids that have neither a session nor a stored message.
        let may_be_member = |uid: &Name| self.ext_is_bridged() || self.members.has_session_of(uid);
        let mut obsolete = Obsolete(
            self.history
                .obsolete_announcements(replay.limit, may_be_member),
        );
        for entry in &evicted {
            obsolete.0.remove(&entry.uid);
        }

        let content = compose(&mut self.history, &evicted, &obsolete);
        self.left_out.extend(obsolete.0.into_keys());
        self.waiting.stop(replay.conn);
        self.history
            .start_replay(replay.conn, replay.deadline, content)
    }
}
