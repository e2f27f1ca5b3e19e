//! Channels: members, history and version vector (spec: J1, M3, L1, L3).

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;
use core::ops::Bound;

use crate::Arc;
use crate::access::ReservedName;
use crate::api::limits::AHEAD_MAX;
use crate::api::{
    Config, ConnId, Entry, EntryId, Frame, Instant, Name, NodeId, Now, Record, micros,
};
use crate::history::IdRange;
use crate::wire::header;

pub(crate) mod accept;
pub(crate) mod channels;
mod dates;
mod eviction;
pub(crate) mod ext;
mod history;
mod version_vector;
mod waiting;

pub use dates::DateCorrection;
use eviction::{NameGroup, Weight};
pub(crate) use ext::gaps::Comparison;
pub(crate) use ext::losses::{Losses, Mark, Noticed};
pub(crate) use ext::survey::SurveyState;
pub(crate) use history::{Arrival, Bounds, Dropped, ENTRY_COST, Form, History, Position};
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
    /// Whether it has the limits of a personal channel (Y3.4).
    is_personal: bool,
    /// The sessions on the channel, by uid. The keys of devices and watchers have a suffix.
    pub(crate) members: BTreeMap<Name, ConnId>,
    /// How many of them get envelopes (E1.1).
    pub(crate) members_with_token: usize,
    /// How many of those get live stubs (V1.6).
    pub(crate) members_with_stubs: u32,
    /// How many of them are devices (Y1.2).
    pub(crate) devices: u32,
    pub(crate) history: History,
    /// The last sequence number that this node assigned on the channel.
    pub(crate) seq: u64,
    /// The latest time stamp assigned or received: the last activity.
    pub(crate) last_ts: u64,
    /// The latest time stamp that this node assigned.
    pub(crate) own_ts: u64,
    /// What other nodes accepted and this node has received (S1.1).
    pub(crate) versions: VersionVector,
    /// Links on which the channel is joined, or will be.
    pub(crate) links: Vec<ConnId>,
    /// Number of bridges with this channel.
    pub(crate) bridges: u32,
    /// Whether a device gets notifications of it (N4.1).
    pub(crate) has_subscriptions: bool,
    /// The number of feed groups and silence alarms that need the channel, as a member would (Z2.5).
    pub(crate) holds: u32,
    /// The feed groups and silence alarms that get its messages.
    pub(crate) observers: Vec<ext::observers::Observer>,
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
    /// From this time on, each message is in the history, among its losses, or deleted.
    pub(crate) known_from: u64,
    /// The highest ids that the upstream had at the join, if it reports what it cannot supply (V2.3).
    pub(crate) upstream_numbers: Vec<EntryId>,
    /// Some member may not read older messages (V4.5).
    pub(crate) hidden_before: u64,
    pub(crate) refill: Refill,
    pub(crate) survey: SurveyState,
    /// The newest copies from repair that count as accepted only when the upstream's history is complete (V9.8).
    pub(crate) early_copies: Losses,
    /// The expiry of the history is not counted from an earlier time (V5.5).
    pub(crate) renewed_at: u64,
}

/// Whether the archive has to supply the window of a kept channel (V4.4).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Refill {
    #[default]
    Due,
    Requested,
    Done,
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
    /// The key of a device in `members`. It sorts directly after the uid, and before the keys of
    /// watchers, which have one NUL. No uid contains a NUL (H1.9).
    pub(crate) fn device_key(uid: &str, conn: ConnId) -> Name {
        format!("{uid}\0\0{}", conn.0).into()
    }

    /// The members with this uid, without watchers.
    pub(crate) fn sessions_of<'a>(&'a self, uid: &'a str) -> impl Iterator<Item = ConnId> + 'a {
        // A range costs more than a lookup, and most channels have no devices.
        let after_uid = (Bound::Excluded(uid), Bound::Unbounded);
        let later = (self.devices > 0).then(|| self.members.range::<str, _>(after_uid));
        let devices = later.into_iter().flatten().map_while(move |(key, conn)| {
            let is_device = key.strip_prefix(uid)?.starts_with("\0\0");
            is_device.then_some(*conn)
        });
        self.members.get(uid).copied().into_iter().chain(devices)
    }

    fn has_session_of(&self, uid: &str) -> bool {
        match self.devices {
            0 => self.members.contains_key(uid),
            _ => self.sessions_of(uid).next().is_some(),
        }
    }

    /// The time from which the expiry of an unused channel is counted (L1.3, Y3.4).
    pub(crate) fn expires_from(&self) -> u64 {
        match self.is_personal {
            true => self
                .last_ts
                .saturating_add(micros(ReservedName::PERSONAL_EXTRA_TIME)),
            false => self.last_ts.max(self.renewed_at),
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

    /// The lower bound for the next time stamp. It respects what this node assigned before it
    /// deleted the channel, unless the wall clock was set back so far that other nodes would reject
    /// the result (S2.3).
    pub(crate) fn last_timestamp(&self, now: Now) -> u64 {
        if self.own_ts <= now.unix.saturating_add(AHEAD_MAX) {
            self.last_ts.max(self.own_ts)
        } else {
            self.last_ts
        }
    }

    /// Whether the archive of a kept channel may have messages for the window (V4.4).
    pub(crate) fn needs_refill(&self, config: &Config) -> bool {
        match self.refill {
            Refill::Due => self.history.messages().count() < config.history_limit,
            Refill::Requested => true,
            Refill::Done => false,
        }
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

    /// Removes the entries of a range, and returns them (V3.1).
    pub(crate) fn delete(&mut self, range: IdRange) -> Vec<Record> {
        let removed = self.history.delete(range);
        let history = &self.history;
        self.left_out.retain(|uid| history.has_announcement(uid));
        self.waiting.delete(range);
        removed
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
    /// `limit` is that of the history. The replay starts with the frames of `prefix`.
    pub(crate) fn start_replay(
        &mut self,
        conn: ConnId,
        (deadline, limit): (Instant, usize),
        prefix: Vec<Frame>,
        has_token: bool,
        form: impl Fn(&Record) -> Form,
    ) -> Option<(u64, Arc<[Frame]>)> {
        let awaited = self.waiting.evicted_during(conn);
        // A refill may have put an evicted entry back.
        let awaited =
            Vec::from_iter(awaited.filter(|entry| self.history.get(entry.order()).is_none()))
                .into_iter();
        let may_be_member = |uid: &Name| self.bridges > 0 || self.has_session_of(uid);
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

    /// The history, and what was evicted while members wait.
    pub(crate) fn known_entries(&self) -> impl Iterator<Item = &Record> {
        self.history.iter().chain(self.waiting.evicted())
    }

    /// The same without announcements, in no particular order.
    pub(crate) fn known_messages(&self) -> impl Iterator<Item = &Record> {
        let is_message = |it: &&Record| !header::announces(&it.frame, &it.uid, &self.name);
        self.history
            .messages()
            .chain(self.waiting.evicted().filter(is_message))
    }

    /// The correction that moves dates that are too far ahead of the clock back to it (S2.5).
    pub(crate) fn date_correction(&self, now: Now) -> DateCorrection {
        let latest_right = now.unix.saturating_add(AHEAD_MAX);
        let dates = self.history.iter().map(|entry| entry.ts);
        let floor = dates.take_while(|ts| *ts <= latest_right).last();
        DateCorrection {
            channel: self.name.clone(),
            latest_right,
            ahead: self.last_ts.saturating_sub(now.unix),
            floor: floor.unwrap_or(0),
        }
    }

    fn correct_dates(&mut self, correction: &DateCorrection) {
        let correct = |ts: &mut u64| *ts = correction.apply(*ts);
        correct(&mut self.last_ts);
        correct(&mut self.own_ts);
        if self.known_from != u64::MAX {
            correct(&mut self.known_from);
        }
        self.versions.dates().for_each(correct);
        self.history.losses.dates().for_each(correct);
        self.early_copies.dates().for_each(correct);
        self.history.correct_dates(correction);
        // V8.3: corrected dates can precede right ones.
        let dates = self.history.iter().map(|record| record.ts);
        self.last_ts = dates.fold(self.last_ts.max(self.own_ts), u64::max);
        if let SurveyState::Done { created, first_use } = &mut self.survey {
            [created, first_use].into_iter().for_each(correct);
        }
        self.waiting.correct_dates(correction);
    }
}
