//! The history of the model: byte budget and expiry.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use mles_sansio::Config;

use super::{Channel, Entry, Micros, Model, Replay, SECOND, State};

impl Model {
    /// Enforces the byte budget. `lags` are the sessions that the node marked as lagging for it, in
    /// order.
    pub(crate) fn enforce_budget(&mut self, lags: &mut VecDeque<u64>) {
        while self.total() > self.config.history_bytes {
            let mut holding = self.holding();
            let held: BTreeSet<String> = holding.values().map(|(_, name)| name.clone()).collect();
            let channels = self.channels.iter();
            let free = channels.filter(|(name, c)| !c.history.is_empty() && !held.contains(*name));
            let Some((idlest, _)) = free.min_by_key(|(_, c)| (c.last, c.born)) else {
                let is_new = self.begun.iter().any(|conn| holding.contains_key(conn));
                if holding.is_empty() || lags.is_empty() && is_new {
                    break; // J3.5
                }
                self.end_first_replay(&holding, lags);
                continue;
            };
            let mut loser = idlest.clone(); // M3.7, step 3
            if let Some(bulkiest) = self.bulkiest(&held) {
                holding.retain(|conn, (_, name)| *name == bulkiest && !self.begun.contains(conn));
                if !held.contains(&bulkiest) {
                    loser = bulkiest; // M3.7, step 1
                } else if !holding.is_empty() {
                    self.end_first_replay(&holding, lags);
                    continue;
                }
            }
            let channel = self.channels.get_mut(&loser).expect("a channel");
            lose(&mut channel.history, &self.entries, &self.config);
            self.forget_empty();
        }
        assert!(lags.is_empty(), "L3.9: no reason for {lags:?} to lag");
    }

    /// L3.9: the next session that lags is the one among `holding` whose replay began first.
    fn end_first_replay(
        &mut self,
        holding: &BTreeMap<u64, (Micros, String)>,
        lags: &mut VecDeque<u64>,
    ) {
        let first = holding.values().map(|(since, _)| *since).min();
        let conn = lags.pop_front().expect("L3.9: a replay has to end");
        let (since, _) = holding.get(&conn).expect("L3.9: its replay may continue");
        assert_eq!(Some(*since), first, "L3.9: not {conn}");
        self.lag(conn);
    }

    /// The channel of step 1 of M3.7, if that applies. It is held only if all with bulk are.
    fn bulkiest(&self, held: &BTreeSet<String>) -> Option<String> {
        let bulks = self.channels.iter().map(|(name, channel)| {
            let costs = channel.history.iter().map(|&n| self.entries[n].cost());
            let large: u64 = costs.filter(|cost| *cost > share(&self.config)).sum();
            let is_free = !held.contains(name);
            let bulk = large + if is_free { 0 } else { self.replay_cost(name) };
            (is_free, bulk, channel.born, name)
        });
        let mut bulks: Vec<_> = bulks.filter(|(_, bulk, ..)| *bulk > 0).collect();
        let sum: u64 = bulks.iter().map(|(_, bulk, ..)| bulk).sum();
        bulks.sort();
        let (_, most, _, mut name) = bulks.pop()?;
        if let Some((true, .., next)) = bulks.pop()
            && 8 * most <= self.config.history_bytes
            && self.channels[next].last < self.channels[name].last
        {
            name = next;
        }
        (4 * sum > self.config.history_bytes).then(|| name.clone())
    }

    /// What the unfinished replays of a channel count (L3.9).
    fn replay_cost(&self, name: &str) -> u64 {
        let (mut lists, mut pinned) = (0, BTreeSet::<usize>::new());
        for state in self.sessions.values() {
            if let State::Member {
                pair: (_, channel),
                replay: Some(replay),
                ..
            } = state
                && channel == name
            {
                // A server may count up to 64 bytes per entry of an unfinished replay.
                lists += 48 * replay.frames as u64;
                pinned.extend(&replay.held);
            }
        }
        pinned.retain(|n| !self.channels[name].history.contains(n));
        lists + pinned.iter().map(|&n| self.entries[n].cost()).sum::<u64>()
    }

    /// Sessions whose replays pin evicted entries: since when, and on which channel.
    fn holding(&self) -> BTreeMap<u64, (Micros, String)> {
        let pinned = self.pinned();
        let holding = self.sessions.iter().filter_map(|(&conn, state)| {
            let State::Member {
                pair: (_, name),
                replay: Some(Replay { since, held, .. }),
                ..
            } = state
            else {
                return None;
            };
            let holds = held.iter().any(|n| pinned.contains(n));
            holds.then(|| (conn, (*since, name.clone())))
        });
        holding.collect()
    }

    /// Evicted entries that replays pin.
    fn pinned(&self) -> BTreeSet<usize> {
        let kept = |n: &usize| self.channels.values().any(|c| c.history.contains(n));
        let held = self.replays().flat_map(|it| it.held.iter().copied());
        held.filter(|n| !kept(n)).collect()
    }

    fn replays(&self) -> impl Iterator<Item = &Replay> {
        self.sessions.values().filter_map(|state| match state {
            State::Member { replay, .. } => replay.as_ref(),
            State::AwaitHeader { .. } | State::AwaitIncumbent { .. } => None,
        })
    }

    /// The cost in the byte budget (M3.5, M3.7, L3.9).
    pub(crate) fn total(&self) -> u64 {
        let names = self.channels.iter().map(|(name, channel)| {
            channel_cost(name) + 64 * u64::from(channel.is_restored) // M3.5: for its origin.
        });
        let kept = self.channels.values().flat_map(|c| c.history.clone());
        let entries = kept.map(|n| self.entries[n].cost());
        let replays = self.channels.keys().map(|name| self.replay_cost(name));
        names.chain(entries).chain(replays).sum()
    }

    /// M3.9: deletes unused channels without history.
    pub(crate) fn forget_empty(&mut self) {
        let members = self.members();
        let used = |name: &String| members.values().any(|(_, channel)| channel == name);
        let floor = &mut self.floor;
        self.channels.retain(|name, channel| {
            let kept = used(name) || !channel.history.is_empty();
            if !kept {
                *floor = channel.assigned.max(*floor);
            }
            kept
        });
    }

    /// Called before each event. L1.3: the node counts running time, so nothing has to expire for 30
    /// days after the wall clock has jumped forward.
    pub(crate) fn look(&mut self) {
        let Some((mono, unix)) = self.seen.replace((self.mono, self.unix)) else {
            return;
        };
        let right = unix + (self.mono - mono);
        if self.unix > right {
            self.held_until = self.mono + 2_592_000 * SECOND;
        }
    }

    fn is_old(&self, channel: &Channel) -> bool {
        channel.last + 2_592_000 * SECOND <= self.unix
    }

    /// The node reports that a channel expired: checks that it was due (L1.3, L1.5).
    pub(crate) fn expire(&mut self, name: &str) {
        assert!(!self.members().values().any(|(_, channel)| channel == name));
        let channel = self.channels.remove(name).expect("a channel to expire");
        assert!(self.is_old(&channel), "L1.3");
        self.floor = channel.assigned.max(self.floor);
    }

    /// Unused channels whose 30 days are over.
    pub(crate) fn overdue(&self) -> Vec<String> {
        let members = self.members();
        let channels = self.channels.iter().filter(|(name, channel)| {
            self.is_old(channel)
                && self.held_until <= self.mono
                && !members.values().any(|(_, channel)| channel == *name)
        });
        channels.map(|(name, _)| name.clone()).collect()
    }

    pub(crate) fn history(&self, name: &str) -> Vec<&Entry> {
        let channel = self.channels.get(name);
        let history = channel.map(|c| c.history.iter().map(|&n| &self.entries[n]));
        history.into_iter().flatten().collect()
    }
}

/// M3.12: the oldest entry that costs more than its share leaves, or the oldest of all.
pub(super) fn lose(history: &mut Vec<usize>, entries: &[Entry], config: &Config) {
    let large = history
        .iter()
        .position(|&n| entries[n].cost() > share(config));
    history.remove(large.unwrap_or(0));
}

fn share(config: &Config) -> u64 {
    config.history_channel_bytes / (2 * config.history_limit as u64) // M3.12
}

pub(super) fn channel_cost(name: &str) -> u64 {
    1024 + name.len() as u64 // M3.5
}
