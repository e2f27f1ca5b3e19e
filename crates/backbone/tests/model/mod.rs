//! The engine as a pure model: what its script does with the keys of a channel, in one step each.

use std::collections::BTreeMap;

use mles_backbone::Snapshot;
use mles_sansio::{Entry, Name, NodeId};

mod history;

/// What limits the keys of a channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Limits {
    /// Messages, and as many announcements (M3.3, J3.7).
    pub(crate) entries: usize,
    /// Cost of all entries, in bytes (M3.5, M3.6).
    pub(crate) bytes: u64,
    /// Remembered origins (S2.2).
    pub(crate) origins: usize,
    /// Keeps twice as many messages, and those that arrived last instead of the newest. Tests show
    /// that this is not enough.
    pub(crate) by_arrival: bool,
}

/// The place of an entry: time stamp, origin and sequence number.
type Position = (u64, NodeId, u64);

/// All channels of one primary.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Engine {
    pub(crate) limits: Limits,
    pub(crate) channels: BTreeMap<Name, Channel>,
    deletions: history::DeletionLog,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Channel {
    /// The number of messages ever added.
    count: u64,
    /// The highest sequence number and time stamp of each origin.
    versions: BTreeMap<NodeId, (u64, u64)>,
    /// Messages of forgotten origins count as added up to this time stamp.
    floor: u64,
    /// In history order (M3.2).
    messages: BTreeMap<Position, Entry>,
    /// The latest of each uid.
    announcements: BTreeMap<Name, Entry>,
    lost: history::Lost,
}

impl Engine {
    pub(crate) fn new(limits: Limits) -> Self {
        Self {
            limits,
            channels: BTreeMap::new(),
            deletions: history::DeletionLog::default(),
        }
    }

    /// Adds a message unless it, or a later one of its origin, was added before. Returns the count
    /// to publish it with.
    pub(crate) fn add(&mut self, channel: &Name, entry: &Entry, announces: bool) -> Option<u64> {
        let limits = self.limits;
        let channel = self.channels.entry(channel.clone()).or_default();
        channel.record(entry, limits.origins).then(|| {
            channel.count += 1;
            channel.store(entry, announces, limits);
            channel.count
        })
    }

    pub(crate) fn read(&self, channel: &Name, have: &[(NodeId, u64)]) -> Snapshot {
        let Some(channel) = self.channels.get(channel) else {
            return Snapshot::default();
        };
        let has = |entry: &Entry| {
            let mut known = have.iter();
            known.any(|(origin, seq)| *origin == entry.origin && entry.seq <= *seq)
        };
        let all = channel
            .messages
            .values()
            .chain(channel.announcements.values());
        let mut entries: Vec<Entry> = all.filter(|entry| !has(entry)).cloned().collect();
        entries.sort_by_key(Entry::order);
        let versions = channel.versions.iter();
        Snapshot {
            have: versions.map(|(origin, (seq, _))| (*origin, *seq)).collect(),
            entries,
            sent: Default::default(),
            count: channel.count,
            dates: Default::default(),
        }
    }

    pub(crate) fn count(&self, channel: &Name) -> u64 {
        self.channels.get(channel).map_or(0, |it| it.count)
    }
}

impl Channel {
    /// Whether the message is new (S1.1, S2.2).
    fn is_new(&self, origin: NodeId, seq: u64, ts: u64) -> bool {
        match self.versions.get(&origin) {
            Some((last, _)) => seq > *last,
            None => ts > self.floor,
        }
    }

    /// Remembers the number of a message. Returns whether the message is new.
    fn record(&mut self, entry: &Entry, origins: usize) -> bool {
        if !self.is_new(entry.origin, entry.seq, entry.ts) {
            return false;
        }
        let latest = self.versions.entry(entry.origin).or_default();
        *latest = (entry.seq, entry.ts.max(latest.1));
        if self.versions.len() > origins {
            let quiet = self.versions.iter().map(|(origin, (_, ts))| (*ts, *origin));
            if let Some((ts, origin)) = quiet.min() {
                self.versions.remove(&origin);
                self.floor = self.floor.max(ts);
            }
        }
        true
    }

    /// Stores an entry and removes the oldest ones beyond the limits.
    fn store(&mut self, entry: &Entry, announces: bool, limits: Limits) {
        if entry.cost() > limits.bytes {
            if !announces {
                self.lose(entry.origin, (entry.seq, entry.ts), limits.origins);
            }
            return; // M3.8
        }
        let (mut order, mut most) = (entry.order(), limits.entries);
        if announces {
            let same = self.announcements.get(&entry.uid);
            if same.is_none_or(|same| same.order() < entry.order()) {
                self.announcements.insert(entry.uid.clone(), entry.clone()); // J3.6
            }
        } else {
            if limits.by_arrival {
                (order.0, most) = (self.count, 2 * most);
            }
            self.messages.insert(order, entry.clone());
        }
        if self.messages.len() > most
            && let Some((_, oldest)) = self.messages.pop_first()
        {
            self.lose(oldest.origin, (oldest.seq, oldest.ts), limits.origins);
        }
        if self.announcements.len() > limits.entries {
            self.remove_oldest_announcement();
        }
        let is_large = |entry: &Entry| entry.cost() * 2 * limits.entries as u64 > limits.bytes; // M3.12
        while self.cost() > limits.bytes {
            let large = self.messages.iter().find(|(_, entry)| is_large(entry));
            let leaves = large.or_else(|| self.messages.first_key_value());
            let leaves = leaves.map(|(order, _)| *order);
            match leaves.and_then(|order| self.messages.remove(&order)) {
                Some(it) => _ = self.lose(it.origin, (it.seq, it.ts), limits.origins),
                None => self.remove_oldest_announcement(),
            }
        }
    }

    fn remove_oldest_announcement(&mut self) {
        let all = self.announcements.values();
        let oldest = all.min_by_key(|it| it.order()).map(|it| it.uid.clone());
        oldest.map(|uid| self.announcements.remove(&uid));
    }

    fn cost(&self) -> u64 {
        let all = self.messages.values().chain(self.announcements.values());
        all.map(Entry::cost).sum()
    }
}
