//! Channels: members, history and version vector (spec: J1, M3, L1, L3).

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use crate::Arc;
use crate::access::ReservedName;
use crate::api::{Config, ConnId, Entry, Frame, Instant, Name, NodeId, Record, micros};
use crate::wire::header;

pub(crate) mod accept;
pub(crate) mod channels;
mod eviction;
pub(crate) mod ext;
mod history;
mod members;
mod version_vector;
mod waiting;

use eviction::{NameGroup, Weight};
use ext::archive::ArchiveState;
pub(crate) use ext::archive::Refill;
pub(crate) use ext::gaps::Comparison;
pub(crate) use ext::losses::{Losses, Mark, Noticed};
pub(crate) use ext::originals::Originals;
pub(crate) use ext::readers::Readers;
pub(crate) use ext::survey::SurveyState;
pub(crate) use history::{Arrival, Bounds, Dropped, ENTRY_COST, Form, History, Position};
use members::Members;
pub(crate) use members::{Member, MemberKind};
pub(crate) use version_vector::VersionVector;
use waiting::Waiting;

/// Overhead of a channel, in bytes, besides its name and history (M3.5).
const CHANNEL_COST: u64 = 1024;

/// Additional overhead for each link on which it is joined, in bytes.
const LINK_COST: u64 = 512;

/// One channel. It exists while it has members, history, links, bridges, subscriptions or holds.
#[derive(Clone, Debug, Default)]
pub(crate) struct Channel {
    pub(crate) name: Name,
    pub(crate) members: Members,
    pub(crate) history: History,
    /// The last sequence number that this node assigned on the channel.
    pub(crate) seq: u64,
    /// The highest position assigned or received: the last activity.
    pub(crate) last_ts: u64,
    /// The highest position that this node assigned.
    pub(crate) own_ts: u64,
    /// What other nodes accepted and this node has received (S1.1).
    pub(crate) versions: VersionVector,
    /// Links on which the channel is joined, or will be.
    pub(crate) links: Vec<ConnId>,
    /// Number of bridges with this channel.
    pub(crate) bridges: u32,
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

    // Extensions
    /// Whether it has the limits of a personal channel (Y3.4).
    is_personal: bool,
    /// Whether a device gets notifications of it (N4.1).
    pub(crate) has_subscriptions: bool,
    /// The number of feed groups and silence alarms that need the channel, as a member would (Z2.5).
    pub(crate) holds: u32,
    /// The feed groups and silence alarms that get its messages.
    pub(crate) observers: Vec<ext::observers::Observer>,
    pub(crate) archive: ArchiveState,
}

/// The terms of one member's replay.
pub(crate) struct Replay {
    pub(crate) conn: ConnId,
    pub(crate) deadline: Instant,
    /// The limit on the messages of the history.
    pub(crate) limit: usize,
    /// Frames that precede the history.
    pub(crate) prefix: Vec<Frame>,
    /// Whether the member gets envelopes (E1.1).
    pub(crate) has_token: bool,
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

    /// Whether the history evicts this entry before older ones, because the entry is large (M3.12).
    #[must_use]
    #[doc(hidden)]
    pub fn history_evicts_early(&self, channel: &str, entry: &Entry) -> bool {
        let bounds = self.bounds_of(channel);
        bounds.admits(entry) && entry.cost() > bounds.share()
    }

    fn bounds_of(&self, channel: &str) -> Bounds {
        let is_personal = ReservedName::of(channel) == Some(ReservedName::Personal);
        self.bounds(CHANNEL_COST + channel.len() as u64, is_personal)
    }

    /// The limits on the history of a channel that costs `fixed_cost` bytes without its entries.
    fn bounds(&self, fixed_cost: u64, is_personal: bool) -> Bounds {
        let (mut limit, mut bytes) = (self.history_limit, self.history_channel_bytes);
        if is_personal {
            limit = limit.min(ReservedName::PERSONAL_MESSAGES); // Y3.4
            bytes = bytes.min(ReservedName::PERSONAL_BYTES);
        }
        Bounds {
            limit,
            bytes,
            largest: bytes.min(self.history_bytes.saturating_sub(fixed_cost)),
        }
    }
}

impl Channel {
    /// The position from which the expiry of an unused channel is counted (L1.3, Y3.4).
    pub(crate) fn expires_from(&self) -> u64 {
        let own = self.last_ts.saturating_add(self.extra_time());
        own.max(self.archive.renewed_at)
    }

    /// How much longer than other channels it lasts, in microseconds.
    pub(crate) fn extra_time(&self) -> u64 {
        match self.is_personal {
            true => micros(ReservedName::PERSONAL_EXTRA_TIME),
            false => 0,
        }
    }

    fn weight(&self) -> Weight {
        let (cost, bulk) = (self.cost(), self.history.bulk());
        Weight { cost, bulk }
    }

    fn cost(&self) -> u64 {
        // M3.5: the limits on subscriptions, feeds and silence alarms bound such channels.
        if self.history.is_empty() && self.is_held() {
            return self.waiting.cost() + self.history.cost();
        }
        self.fixed_cost() + self.versions.cost() + self.waiting.cost() + self.history.cost()
    }

    /// Whether it has members, subscriptions or holds on this node.
    pub(crate) fn is_used_here(&self) -> bool {
        !self.members.is_empty() || self.is_held() // N4.1
    }

    fn is_held(&self) -> bool {
        self.has_subscriptions || self.holds > 0
    }

    fn is_idle(&self) -> bool {
        !self.is_used_here() && self.links.is_empty() && self.bridges == 0 // S2.1
    }

    /// The cost without history, in bytes (M3.5).
    fn fixed_cost(&self) -> u64 {
        CHANNEL_COST + self.name.len() as u64 + self.links.len() as u64 * LINK_COST
    }

    /// Whether the entry was accepted before, or counts as accepted (S1.1). `own` is this node.
    pub(crate) fn has_accepted(&self, own: NodeId, entry: &Entry) -> bool {
        match entry.origin == own || own.padded() == Some(entry.origin) {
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
        arrival: Arrival<'_>,
        config: &Config,
    ) -> Dropped {
        let bounds = config.bounds(self.fixed_cost(), self.is_personal);
        let announces = header::announces(&entry.frame, &entry.uid, &self.name);
        let dropped = self.history.insert(entry, arrival, announces, bounds);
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

    /// Ends the wait of a member, if it waited, and starts its replay. `form` says how an entry
    /// appears in it. Announcements of those of whom nothing else is left are omitted (J2.9).
    pub(crate) fn start_replay(
        &mut self,
        replay: Replay,
        form: impl Fn(&Record) -> Form,
    ) -> Option<(u64, Arc<[Frame]>)> {
        let Replay {
            conn,
            deadline,
            limit,
            prefix,
            has_token,
        } = replay;
        let awaited = self.waiting.evicted_during(conn);
        // A refill may have put an evicted entry back.
        let awaited =
            Vec::from_iter(awaited.filter(|entry| self.history.get(entry.order()).is_none()))
                .into_iter();
        let may_be_member = |uid: &Name| self.bridges > 0 || self.members.has_session_of(uid);
        let mut obsolete = self.history.obsolete_announcements(limit, may_be_member);
        for entry in awaited.clone() {
            obsolete.remove(&entry.uid);
        }
        let is_obsolete = |it: &Record| obsolete.get(&it.uid) == Some(&it.order());
        let form = |it: &Record| match !obsolete.is_empty() && is_obsolete(it) {
            true => Form::Omitted,
            false => form(it),
        };
        let is_omitted = |it: &Record| matches!(form(it), Form::Omitted);
        let content = match has_token {
            true => self.history.enveloped_frames(awaited, form),
            false => self.history.bare_frames(awaited, is_omitted),
        };
        self.left_out.extend(obsolete.into_keys());
        self.waiting.stop(conn);
        self.history
            .start_replay(conn, deadline, content.after(prefix))
    }
}
