//! The queue from the node's thread to the writer's.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::SyncSender;
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::Node;
use mles_common::io::thread::lock;
use mles_sansio::{BATCH, DateCorrection, Name, Record, StoredAt};

/// An entry and its channel.
pub(crate) type Stored = (Name, Record);

/// Its mutex is held for moments only: the node never waits for the disk.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    waiting: Mutex<Waiting>,
    /// Signals something for the writer.
    filled: Condvar,
    /// Whether the writer is getting a list of all that the node holds.
    is_listing: AtomicBool,
}

/// What waits for the writer.
#[derive(Debug, Default)]
pub(crate) struct Waiting {
    /// Accepted entries.
    pub(crate) new: Vec<Stored>,
    /// When the first of them was queued.
    pub(crate) oldest: Option<Instant>,
    /// Their cost in bytes.
    cost: u64,
    /// Accepted entries that came later and had no room.
    pub(crate) lost: u64,
    /// Each gets a signal when the file has all entries so far.
    pub(crate) waiters: Vec<SyncSender<()>>,
    /// New dates for entries that the writer has taken before.
    pub(crate) corrections: Vec<DateCorrection>,
    /// A part of the list.
    pub(crate) listed: Vec<Stored>,
    /// Whether the list ends with it.
    pub(crate) ends_list: bool,
    last_listed: Option<StoredAt>,
    /// Whether there is something that the writer should not wait with.
    is_urgent: bool,
    /// Whether the node has ended.
    pub(crate) is_closed: bool,
}

impl Queue {
    /// Queues new entries for `run` in [`writer`](super::writer), if there is room for all of them. Returns since
    /// when the oldest waits.
    pub(crate) fn put(&self, entries: &mut Vec<Stored>) -> Option<Instant> {
        let cost: u64 = entries.iter().map(|(_, entry)| entry.cost()).sum();
        let mut waiting = lock(&self.waiting);
        let was_idle = waiting.new.is_empty();
        if waiting.lost > 0 || !was_idle && waiting.cost + cost > COST_MAX {
            waiting.lost += entries.len() as u64;
            entries.clear();
        } else {
            waiting.cost += cost;
            waiting.new.append(entries);
            waiting.oldest.get_or_insert_with(Instant::now);
        }
        if was_idle || waiting.is_full() {
            self.filled.notify_one();
        }
        waiting.oldest
    }

    /// Makes `run` in [`writer`](super::writer) commit at once, and signal that.
    pub(crate) fn commit(&self, waiter: SyncSender<()>) {
        let mut waiting = lock(&self.waiting);
        // A writer that hangs takes none. Those that are dropped learn it at once.
        if waiting.waiters.len() < WAITERS_MAX {
            waiting.waiters.push(waiter);
        }
        self.hurry(&mut waiting);
    }

    /// Queues corrections of dates.
    pub(crate) fn correct(&self, corrections: &[DateCorrection]) {
        let mut waiting = lock(&self.waiting);
        let Waiting { new, listed, .. } = &mut *waiting;
        for (channel, Record { entry, .. }) in new.iter_mut().chain(listed) {
            let own = corrections.iter().filter(|it| it.channel == *channel);
            own.for_each(|correction| entry.ts = correction.apply(entry.ts));
        }
        waiting.corrections.extend_from_slice(corrections);
        waiting.last_listed = None; // The order of the history has changed.
        self.hurry(&mut waiting);
    }

    /// Starts a list of all that the node holds. The writer has to request each part.
    pub(crate) fn begin_list(&self) {
        let mut waiting = lock(&self.waiting);
        // The last list may have been given up.
        waiting.listed.clear();
        (waiting.ends_list, waiting.last_listed) = (false, None);
        self.is_listing.store(true, Ordering::Relaxed);
    }

    /// Queues the next part of the list if the writer is getting one, and has taken the last part.
    pub(crate) fn list(&self, node: &Node) {
        if !self.is_listing.load(Ordering::Relaxed) {
            return;
        }
        let mut waiting = lock(&self.waiting);
        if !waiting.listed.is_empty() {
            return;
        }
        for (at, channel, entry) in node.records_after(waiting.last_listed).take(BATCH) {
            waiting.listed.push((channel.clone(), entry.clone()));
            waiting.last_listed = Some(at);
        }
        waiting.ends_list = waiting.listed.len() < BATCH;
        self.is_listing.store(!waiting.ends_list, Ordering::Relaxed);
        self.hurry(&mut waiting);
    }

    /// The node has ended: the writer completes the file if it can, and ends.
    pub(crate) fn close(&self) {
        let mut waiting = lock(&self.waiting);
        waiting.is_closed = true;
        self.hurry(&mut waiting);
    }

    fn hurry(&self, waiting: &mut Waiting) {
        waiting.is_urgent = true;
        self.filled.notify_one();
    }

    /// Waits for something and takes it all: new entries not before `not_before`, unless they are many. At `until` it
    /// returns what there is, if anything.
    pub(crate) fn take(&self, not_before: Instant, until: Option<Instant>) -> Waiting {
        let mut waiting = lock(&self.waiting);
        loop {
            let not_before = (!waiting.new.is_empty()).then_some(not_before);
            let wakes = [not_before, until].into_iter().flatten().min();
            // Without a time to wake at, any long time will do.
            let left = wakes.map_or(HOUR, |at| at.saturating_duration_since(Instant::now()));
            // After the end of the node, only a list can still come.
            let is_over = waiting.is_closed && !self.is_listing.load(Ordering::Relaxed);
            if waiting.is_urgent || is_over || waiting.is_full() || left.is_zero() {
                break;
            }
            let waited = self.filled.wait_timeout(waiting, left);
            waiting = waited.unwrap_or_else(PoisonError::into_inner).0;
        }
        let rest = Waiting {
            last_listed: waiting.last_listed,
            is_closed: waiting.is_closed,
            ..Waiting::default()
        };
        std::mem::replace(&mut *waiting, rest)
    }
}

impl Waiting {
    fn is_full(&self) -> bool {
        self.lost > 0 || self.cost >= COST_MAX / 2
    }
}

/// The most that waits for the writer, in bytes as the history counts them. A single batch may have more.
pub(crate) const COST_MAX: u64 = 8 << 20;

const WAITERS_MAX: usize = 4096;

const HOUR: Duration = Duration::from_secs(60 * 60);

#[cfg(test)]
mod tests;
