//! All channels of a node, with the byte budget that they share (spec: M3, L3).

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::api::Config;
use crate::channel::eviction::{Choice, EvictionIndex, NameGroup, Weight};
use crate::channel::{Channel, ext};
use crate::types::{ConnId, GroupId, Instant, Name, NodeId, Record};

/// Version vectors of all channels may use a quarter of the byte budget, or 1 MiB if that is more
/// (S2.4).
const VERSIONS_PART: u64 = 4;
const VERSIONS_MIN: u64 = 1 << 20;

#[derive(Clone, Debug, Default)]
pub(crate) struct Channels {
    /// Boxed, because a third of the places in the nodes of the map is free.
    pub(super) by_id: BTreeMap<GroupId, Box<Channel>>,
    pub(super) by_name: BTreeMap<Name, GroupId>,
    pub(super) next_id: u64,
    /// Channels in `pinned` are not candidates in this index.
    evictable: EvictionIndex,
    /// Channels without members and links, by [`Channel::expires_from`].
    idle: BTreeSet<(u64, GroupId)>,
    /// Channels with replays that pin evicted entries, by the deadline of the first such replay.
    pinned: BTreeSet<(Instant, GroupId)>,
    /// Channels with members that wait for the upstream's history.
    pub(super) awaiting_history: BTreeSet<GroupId>,
    /// The cost of all channels, in bytes.
    cost: u64,
    /// The part of `cost` that version vectors use.
    pub(super) versions_cost: u64,
    /// The lower bound for the sequence numbers of new channels. Other nodes may remember those of
    /// deleted channels (S2.3).
    pub(super) seq_floor: u64,
    /// The highest time stamp that this node has assigned on a deleted channel.
    pub(super) ts_floor: u64,
    /// The logical clock of all histories.
    clock: u64,
    pub(crate) ext: ext::ChannelsState,
}

/// The result of one step towards the byte budget.
pub(crate) enum Eviction {
    /// An entry of a channel was evicted (M3.7). `None`: only the index was updated.
    Progress(Option<(GroupId, Name, Record)>),
    /// The replay of this connection pins evicted entries, and has to end (L3.9).
    PinnedBy(ConnId),
    /// Nothing is left to evict.
    NothingLeft,
}

impl Channels {
    /// `budget` is the limit on the cost of all channels, in bytes.
    pub(crate) fn new(budget: u64) -> Self {
        Self {
            evictable: EvictionIndex::new(budget),
            ..Self::default()
        }
    }

    /// The id of a channel, which is created if it does not exist.
    pub(crate) fn get_or_create(&mut self, name: &Name) -> GroupId {
        if let Some(&id) = self.by_name.get(name) {
            return id;
        }
        let id = GroupId(self.next_id);
        self.next_id += 1;
        let mut channel = Channel {
            name: name.clone(),

            seq: self.seq_floor,
            own_ts: self.ts_floor,
            seq_at_creation: self.seq_floor,
            name_group: NameGroup::of(name),

            ..Channel::default()
        };
        self.ext_prepare(&mut channel);

        self.cost += channel.cost();
        let weights = [Weight::default(), channel.weight()];
        self.evictable.reweigh(id, channel.name_group, weights);
        self.idle.insert((channel.expires_from(), id));
        self.by_name.insert(name.clone(), id);
        self.by_id.insert(id, Box::new(channel));
        id
    }

    pub(crate) fn id(&self, name: &str) -> Option<GroupId> {
        self.by_name.get(name).copied()
    }

    pub(crate) fn by_name(&self, name: &str) -> Option<&Channel> {
        self.get(self.id(name)?)
    }

    pub(crate) fn get(&self, id: GroupId) -> Option<&Channel> {
        self.by_id.get(&id).map(|channel| &**channel)
    }

    /// Changes a channel and updates the indexes and the budget. Deletes a channel that has become
    /// unused and has no history.
    pub(crate) fn update<R>(
        &mut self,
        id: GroupId,
        change: impl FnOnce(&mut Channel) -> R,
    ) -> Option<R> {
        let channel = self.by_id.get_mut(&id)?;
        let (weight, idle) = (channel.weight(), channel.is_idle());
        let versions_cost = channel.versions.cost();
        let (expires_from, pinned_until) = (channel.expires_from(), channel.history.pinned_until());
        let waited = !channel.waiting.is_empty();
        channel.history.changes = self.clock;
        let result = change(channel);
        self.clock = channel.history.changes;
        let waits = !channel.waiting.is_empty();
        if waits != waited {
            channel.history.ext_note_wait(waits);
            if waits {
                self.awaiting_history.insert(id);
            } else {
                self.awaiting_history.remove(&id);
            }
        }
        let weights = [weight, channel.weight()];
        if weights[0] != weights[1] {
            self.cost = self.cost - weights[0].cost + weights[1].cost;
            self.evictable.reweigh(id, channel.name_group, weights);
        }
        self.versions_cost = self.versions_cost - versions_cost + channel.versions.cost();
        if idle {
            self.idle.remove(&(expires_from, id));
        }
        let (idle, empty) = (channel.is_idle(), channel.history.is_empty());
        if idle && empty {
            self.forget(id);
            return Some(result);
        }
        if idle {
            self.idle.insert((channel.expires_from(), id));
        }
        let pinned_until_now = channel.history.pinned_until();
        if pinned_until_now != pinned_until {
            pinned_until.map(|until| self.pinned.remove(&(until, id)));
            pinned_until_now.map(|until| self.pinned.insert((until, id)));
        }
        match (
            channel.indexed_activity,
            !empty && pinned_until_now.is_none(),
        ) {
            (None, true) => self.evictable.insert(id, channel),
            (Some(_), false) => self.evictable.remove(id, channel),
            (None, false) | (Some(_), true) => {}
        }
        Some(result)
    }

    pub(crate) fn cost(&self) -> u64 {
        self.cost
    }

    /// Channels in the order of their ids, from `id` on.
    pub(crate) fn iter_from(&self, id: GroupId) -> impl Iterator<Item = (GroupId, &Channel)> {
        self.by_id
            .range(id..)
            .map(|(id, channel)| (*id, &**channel))
    }

    /// Limit on the origins that a channel remembers. Once the part of the budget for version
    /// vectors is exhausted, no channel gets more origins, so that nobody can fill the budget with
    /// them (S2.4).
    pub(crate) fn origin_limit(&self, id: GroupId, config: &Config) -> usize {
        let part = (config.history_bytes / VERSIONS_PART).max(VERSIONS_MIN);
        let most = config.peering.origins;
        // S2.2: below the budget, only the configured limit applies.
        if self.versions_cost < part {
            return most;
        }
        let now = self.get(id).map_or(0, |channel| channel.versions.len());
        most.min(now.max(1))
    }

    /// Whether the budget is exhausted and nothing can be evicted (C1.2, C1.8).
    pub(crate) fn is_full(&self, config: &Config) -> bool {
        self.cost >= config.history_bytes && self.evictable.is_empty()
    }

    /// Up to `most` channels with members that wait for history.
    pub(crate) fn awaiting_history(&self, most: usize) -> Vec<GroupId> {
        self.awaiting_history.iter().copied().take(most).collect()
    }

    pub(crate) fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Makes one step towards the budget (M3.7, L3.9). A replay for which `is_new` holds ends only
    /// if nothing else is left.
    pub(crate) fn evict_one(&mut self, is_new: impl Fn(ConnId) -> bool) -> Eviction {
        let holder = |id: GroupId| self.get(id)?.history.pinned_by();
        let mut holders = self.pinned.iter().map(|(_, id)| *id);
        // L3.9: if every channel is held, the replay that began first ends first.
        if self.evictable.is_empty() {
            let pinned_by = holders.next().and_then(holder);
            return pinned_by.map_or(Eviction::NothingLeft, Eviction::PinnedBy);
        }
        let mut victim = None;
        let is_held = |id| holder(id).is_some();
        let activity = |id| self.get(id).map_or(0, |channel| channel.last_ts);
        for choice in self.evictable.choices(is_held, activity) {
            let held = match choice {
                Choice::Bulk(id) if holder(id).is_some() => Some(id),
                Choice::HeldGroup(group) => holders
                    .clone()
                    .find(|id| self.by_id[id].name_group == Some(group)),
                Choice::Bulk(id) => {
                    victim = Some((id, None));
                    break;
                }
                Choice::Idlest(activity, id) => {
                    victim = Some((id, Some(activity)));
                    break;
                }
            };
            // L3.9
            if let Some(conn) = held.and_then(holder).filter(|conn| !is_new(*conn)) {
                return Eviction::PinnedBy(conn);
            }
        }
        let Some((id, activity)) = victim else {
            return Eviction::NothingLeft;
        };
        let name = self.by_id[&id].name.clone();
        Eviction::Progress(
            self.evict_from(id, activity)
                .map(|dropped| (id, name, dropped)),
        )
    }

    /// Evicts an entry, unless the channel was chosen for an activity that is not its last one.
    fn evict_from(&mut self, id: GroupId, activity: Option<u64>) -> Option<Record> {
        let channel = self.by_id.get_mut(&id)?;
        if activity.is_some_and(|activity| activity != channel.last_ts) {
            self.evictable.remove(id, channel);
            self.evictable.insert(id, channel);
            return None;
        }
        self.update(id, |channel| {
            let dropped = channel.history.evict(channel.ext_eviction())?;
            channel.handle_dropped([&dropped].into_iter());
            channel.ext_note_eviction();
            Some(dropped)
        })?
    }

    /// The unused channel that expires first, with the time from which its expiry is counted.
    pub(crate) fn oldest_idle(&self) -> Option<(u64, GroupId)> {
        self.idle.first().copied()
    }

    /// The node gets a new id. What it accepted so far counts as accepted by the former one (S1.4).
    pub(crate) fn start_new_origin(&mut self, former: NodeId, origins: usize) {
        let channels: Vec<GroupId> = self.by_id.keys().copied().collect();
        for id in channels {
            self.update(id, |channel| {
                if channel.seq > 0 {
                    let (seq, ts) = (channel.seq, channel.own_ts);
                    let first = seq.min(channel.seq_at_creation + 1);
                    channel.versions.record(former, first, ts, origins);
                    channel.versions.record(former, seq, ts, origins);
                }
                (channel.seq, channel.seq_at_creation) = (0, 0);
            });
        }
        self.seq_floor = 0;
    }

    pub(crate) fn forget(&mut self, id: GroupId) -> Option<Name> {
        let mut channel = self.by_id.remove(&id)?;
        self.by_name.remove(&channel.name);
        self.idle.remove(&(channel.expires_from(), id));
        self.evictable.remove(id, &mut channel);
        let weights = [channel.weight(), Weight::default()];
        self.evictable.reweigh(id, channel.name_group, weights);
        if let Some(until) = channel.history.pinned_until() {
            self.pinned.remove(&(until, id));
        }
        self.cost -= channel.cost();
        self.versions_cost -= channel.versions.cost();
        self.ext_note_forgotten(&channel);
        self.seq_floor = self.seq_floor.max(channel.seq); // S2.3
        self.ts_floor = self.ts_floor.max(channel.own_ts); // S2.3
        Some(channel.name)
    }
}
