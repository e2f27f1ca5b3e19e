//! Messages of kept channels that wait for the archive. The writer serves the channels in turn.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;
use std::time::{Duration, Instant};

use mles_connection::incoming::IncomingBudget;
use mles_sansio::history::{Backlog as Level, Loss};
use mles_sansio::{Name, NodeId};

use super::waiter::Waiter;
use crate::base::budgets::Budgets;
use crate::history::base::changes::{Missed, Stored, Turn};
use crate::history::base::platform::Scale;

/// The cost in bytes at which all senders are paused (V4.7).
const FULL: u64 = 32 << 20;

/// Above [`FULL`], there is a quarter more room for a channel with at most this many bytes in the backlog.
const QUIET: u64 = 64 << 10;

/// Above [`FULL`], there is also room for what paused senders had already sent.
const LOCAL_LIMIT: u64 = 64 << 20;

/// The cost that one transaction takes, unless there are more channels or a message is larger.
const TURN: u64 = 1 << 20;

/// The writer counts as failed when it has made no progress for this long.
const STALL: Duration = Duration::from_secs(10);

/// Limit on the channels and origins with missed messages that are recorded one by one.
pub(crate) const MISSED_MAX: usize = 65_536;

#[derive(Debug, Default)]
pub(crate) struct Backlog {
    pub(crate) scale: Scale,
    /// With `--memory`, these replace the limits above.
    pub(crate) memory: Option<Budgets>,
    pub(crate) incoming: Option<IncomingBudget>,
    lines: BTreeMap<Name, Line>,
    /// The channel that had the last turn.
    served: Option<Name>,
    /// The channels of the turn that the writer has not committed yet.
    writing: Vec<Name>,
    /// Includes the turn that the writer has not committed yet.
    cost: u64,
    /// The number of urgent waiters.
    waiters: usize,
    missed: BTreeMap<(Name, NodeId), Missed>,
    /// Earlier ranges, after which a message of the same channel and origin has found room.
    missed_before: Vec<Missed>,
    has_missed_more: bool,
    pub(crate) writer: WriterState,
    progress_at: Option<Instant>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum WriterState {
    #[default]
    Working,
    /// It rewrites the file, which may take minutes.
    Vacuuming,
    Failed,
}

#[derive(Debug, Default)]
struct Line {
    items: VecDeque<Item>,
    cost: u64,
}

#[derive(Debug)]
enum Item {
    Message(Stored),
    /// Gets a signal when the messages before it are committed.
    Waiter(Waiter),
}

impl Backlog {
    /// Queues a message, or records that it is missing. `is_local`: pausing can stop its sender.
    pub(crate) fn push(&mut self, now: Instant, stored: Stored, is_local: bool) {
        let cost = stored.record.cost();
        if self.cost >= self.full()
            && self.cost >= self.limit_for(now, &stored.channel, cost, is_local)
        {
            let (record, key) = (
                &stored.record,
                (stored.channel.clone(), stored.record.origin),
            );
            let first = self.missed.get(&key).map(|it| it.first);
            if first.is_some() || self.missed.len() < MISSED_MAX {
                let last = Loss::new(stored.channel, record.origin, record.seq, record.ts);
                let first = first.unwrap_or(record.seq);
                self.missed.insert(key, Missed { first, last });
            } else {
                self.has_missed_more = true;
            }
            return;
        }
        if !self.missed.is_empty()
            && self.missed_before.len() < MISSED_MAX
            && let Some(missed) = self
                .missed
                .get_mut(&(stored.channel.clone(), stored.record.origin))
            && missed.first <= missed.last.seq
        {
            self.missed_before.push(missed.clone());
            missed.first = stored.record.seq + 1;
        }
        self.progress_at.get_or_insert(now);
        let line = self.lines.entry(stored.channel.clone()).or_default();
        line.items.push_back(Item::Message(stored));
        line.cost += cost;
        self.cost += cost;
    }

    fn limit_for(&self, now: Instant, channel: &str, cost: u64, is_local: bool) -> u64 {
        let queued = self.lines.get(channel).map_or(0, |line| line.cost);
        let (is_working, is_quiet) = (!self.has_failed(now), queued + cost <= self.scale.of(QUIET));
        match &self.memory {
            // A link may send several MiB before it is paused, which would overflow a small backlog.
            Some(budgets) if is_working => {
                let under_way = self.full().max(budgets.incoming(0) as u64);
                self.full() + under_way * if is_local || is_quiet { 2 } else { 1 }
            }
            None if is_working && is_local => self.scale.of(LOCAL_LIMIT),
            Some(_) | None if is_quiet => self.full() + self.full() / 4,
            Some(_) | None => self.full(),
        }
    }

    /// The cost at which all senders are paused.
    pub(crate) fn full(&self) -> u64 {
        self.memory.map_or(self.scale.of(FULL), Budgets::backlog)
    }

    /// A pause takes effect only after a sender's message. A large message that would find no room here therefore waits
    /// while it arrives (M4.6).
    pub(crate) fn limit_arrivals(&self, now: Instant) {
        let Some(incoming) = &self.incoming else {
            return;
        };
        let waiting = if self.has_failed(now) { 0 } else { self.cost };
        let room = match self.memory {
            Some(budgets) => budgets.incoming(waiting),
            None if waiting < FULL / 4 => usize::MAX,
            None => LOCAL_LIMIT.saturating_sub(waiting) as usize,
        };
        incoming.set_limit(room);
    }

    /// Puts a waiter behind the messages of a channel. Returns it if the channel has none. It is dropped if the
    /// archive lacks a message that it would wait for.
    pub(crate) fn wait(&mut self, now: Instant, channel: &str, waiter: Waiter) -> Option<Waiter> {
        if self.has_missed_more || self.missed.keys().any(|(name, _)| **name == *channel) {
            return None;
        }
        let has_failed = self.has_failed(now);
        let Some(line) = self.lines.get_mut(channel) else {
            return Some(waiter);
        };
        if !has_failed {
            self.waiters += usize::from(waiter.is_urgent());
            line.items.push_back(Item::Waiter(waiter));
        }
        None
    }

    pub(crate) fn channels(&self) -> impl Iterator<Item = &Name> {
        self.lines.keys()
    }

    pub(crate) fn messages(&self) -> impl Iterator<Item = &Stored> {
        let items = self.lines.values().flat_map(|line| &line.items);
        items.filter_map(|item| match item {
            Item::Message(stored) => Some(stored),
            Item::Waiter(_) => None,
        })
    }

    /// Takes an equal share from each channel, and the waiters that have reached the front.
    pub(crate) fn take_turn(&mut self, waiters: &mut Vec<Waiter>) -> Turn {
        let latest = std::mem::take(&mut self.missed).into_values();
        let mut turn = Turn {
            missed: self
                .missed_before
                .drain(..)
                .chain(latest.filter(|missed| missed.first <= missed.last.seq))
                .collect(),
            has_unknown_hole: std::mem::take(&mut self.has_missed_more),
            ..Turn::default()
        };
        let share = self.scale.of(TURN) / self.lines.len().max(1) as u64;
        for _ in 0..self.lines.len() {
            let after = self.served.take().map_or(Bound::Unbounded, Bound::Excluded);
            let later = self.lines.range((after, Bound::Unbounded));
            let Some((name, _)) = later.chain(&self.lines).next() else {
                break;
            };
            let name = self.served.insert(name.clone());
            let Some(line) = self.lines.get_mut(name) else {
                break;
            };
            let known = waiters.len();
            let cost = line.take(share, &mut turn.messages, waiters);
            if cost > 0 {
                turn.cost += cost;
                self.writing.push(name.clone());
            }
            self.waiters -= waiters[known..]
                .iter()
                .filter(|waiter| waiter.is_urgent())
                .count();
            if line.items.is_empty() {
                self.lines.remove(name);
            }
            if turn.cost >= 2 * self.scale.of(TURN) {
                break;
            }
        }
        turn
    }

    /// The writer has committed a turn of this cost.
    pub(crate) fn finish_turn(&mut self, now: Instant, cost: u64) {
        if cost > 0 {
            self.cost -= cost;
            self.writing.clear();
        }
        self.progress_at = (self.cost > 0).then_some(now);
    }

    pub(crate) fn set_writer(&mut self, now: Instant, state: WriterState) {
        self.writer = state;
        self.progress_at = (self.cost > 0).then_some(now);
        if state == WriterState::Failed {
            for line in self.lines.values_mut() {
                line.items.retain(|item| matches!(item, Item::Message(_)));
            }
            self.lines.retain(|_, line| !line.items.is_empty());
            self.waiters = 0;
        }
    }

    /// Changes the messages of a channel, and drops those for which `keep` returns false.
    pub(crate) fn retain(&mut self, channel: &str, mut keep: impl FnMut(&mut Stored) -> bool) {
        let Some(line) = self.lines.get_mut(channel) else {
            return;
        };
        let mut freed = 0;
        line.items.retain_mut(|item| {
            let Item::Message(stored) = item else {
                return true;
            };
            let stays = keep(stored);
            freed += if stays { 0 } else { stored.record.cost() };
            stays
        });
        line.cost -= freed;
        self.cost -= freed;
    }

    /// Whether a turn would contain nothing.
    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty() && self.missed.is_empty() && !self.has_missed_more
    }

    /// Whether messages have found no room since the last turn.
    pub(crate) fn is_overflowing(&self) -> bool {
        !self.missed.is_empty() || self.has_missed_more
    }

    /// Whether the next turn should not wait for the interval between commits.
    pub(crate) fn is_due(&self) -> bool {
        !self.is_empty() && (self.cost >= self.scale.of(TURN) || self.waiters > 0)
    }

    /// Whether the archive has all messages so far.
    pub(crate) fn is_saved(&self) -> bool {
        self.cost == 0 && self.is_empty()
    }

    /// The same for the channels that match. After a failure or an overflow, all channels count.
    pub(crate) fn has_saved(&self, now: Instant, matches: impl Fn(&str) -> bool) -> bool {
        if self.has_failed(now) || self.is_overflowing() {
            return self.is_saved();
        }
        !self
            .channels()
            .chain(&self.writing)
            .any(|name| matches(name))
    }

    pub(crate) fn has_failed(&self, now: Instant) -> bool {
        match self.writer {
            WriterState::Working => self.progress_at.is_some_and(|at| at + STALL <= now),
            WriterState::Vacuuming => false,
            WriterState::Failed => true,
        }
    }

    pub(crate) fn level(&self, now: Instant) -> Level {
        Level::of(self.cost, self.full(), self.has_failed(now))
    }
}

impl Line {
    /// Takes messages up to this cost, and at least one. Returns their cost.
    fn take(&mut self, share: u64, to: &mut Vec<Stored>, waiters: &mut Vec<Waiter>) -> u64 {
        let mut cost = 0;
        while let Some(item) = self.items.pop_front() {
            match item {
                Item::Waiter(waiter) => waiters.push(waiter),
                Item::Message(_) if cost > share => {
                    self.items.push_front(item);
                    break;
                }
                Item::Message(stored) => {
                    cost += stored.record.cost();
                    to.push(stored);
                }
            }
        }
        self.cost -= cost;
        cost
    }
}

#[cfg(test)]
mod tests;
