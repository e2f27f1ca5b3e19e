//! The queue from the node's thread to the writer's.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Condvar, Mutex};
use std::time::{Duration, Instant};

use backlog::{Backlog, WriterState};
use mles_common::io::thread::lock;
use mles_connection::incoming::IncomingBudget;
use mles_sansio::{BATCH, Name, NodeId};
use state::State;
use waiter::Waiter;

use crate::Node;
use crate::base::budgets::Budgets;
use crate::base::inbox::Inbox;
use crate::history::base::changes::Stored;
use crate::history::base::platform::Machine;

pub(crate) mod backlog;
mod group;
mod items;
mod level;
mod state;
pub(crate) mod waiter;

pub(crate) use items::{Batch, Waiting};

/// Its mutex is held for moments only: the node never waits for the disk.
#[derive(Debug, Default)]
pub(crate) struct Queue {
    state: Mutex<State>,
    /// Signals something for the writer.
    filled: Condvar,
    /// Signals a new level of the backlog.
    level_changed: Condvar,
    /// Whether the writer is getting a list of all that the node holds.
    is_listing: AtomicBool,
    has_ended: AtomicBool,
    /// Whether the window's table contains messages that the archive will get later.
    has_deferred: AtomicBool,
    /// Whether the start could not read the whole file.
    pub(crate) is_partly_read: AtomicBool,
    /// The cost of the files that requests are about to store.
    pub(crate) arriving_files: AtomicU64,
    /// The node's stamps after its shutdown.
    pub(crate) last_stamps: Mutex<Option<String>>,
    /// When a read has last waited long for a commit.
    pub(crate) slow_at: Mutex<Option<Instant>>,
    pub(crate) inbox: Inbox,
    pub(crate) machine: Machine,
}

impl Queue {
    /// `inbox` gets the level of the backlog.
    pub(crate) fn new(inbox: Inbox, machine: Machine) -> Self {
        let mut state = State::default();
        state.backlog.scale = machine.scale();
        Self {
            state: Mutex::new(state),
            inbox,
            machine,
            ..Self::default()
        }
    }

    /// Applies `--memory`, and lets the backlog hold up arriving messages.
    pub(crate) fn limit_memory(&self, budgets: Option<Budgets>, incoming: IncomingBudget) {
        let backlog = &mut lock(&self.state).backlog;
        backlog.memory = budgets;
        backlog.incoming = Some(incoming);
    }

    /// Queues a batch for the writer. `own` is the node's id. Returns since when the oldest entry waits.
    pub(crate) fn put(&self, batch: &mut Batch, own: NodeId) -> Option<Instant> {
        let now = self.machine.now();
        let cost: u64 = batch.new.iter().map(|it| it.record.cost()).sum();
        let mut state = lock(&self.state);
        let was_idle = state.is_idle();
        state.cost += cost;
        if !batch.new.is_empty() {
            state.waiting.new.append(&mut batch.new);
            state.waiting.oldest.get_or_insert(now);
        }
        for stored in batch.kept.drain(..) {
            let is_local = stored.record.origin == own;
            state.backlog.push(now, stored, is_local);
        }
        if !batch.changes.is_empty() {
            state.apply(std::mem::take(&mut batch.changes));
        }
        let urgent = batch
            .publishers
            .iter()
            .filter(|(_, waiter)| waiter.is_urgent());
        let has_group = state.group.join(urgent.count());
        for (channel, waiter) in batch.publishers.drain(..) {
            state.add_waiter(now, Some(&channel), waiter);
        }
        // A writer that waits for a group has a deadline already.
        let is_full = state.group.is_empty() && (state.is_costly() || state.backlog.is_due());
        let wakes = was_idle || has_group || is_full || state.is_urgent;
        state.has_changed |= wakes;
        self.announce_level(now, &mut state);
        let oldest = state.waiting.oldest;
        // Otherwise the writer would wake up only to wait for the lock.
        drop(state);
        if wakes {
            self.filled.notify_one();
        }
        oldest
    }

    /// Drops the entries that the window has evicted meanwhile, if many are waiting. The queue therefore never holds
    /// much more than the window, and a flood on one channel causes few writes.
    pub(crate) fn thin(&self, node: &Node) {
        let state = &mut *lock(&self.state);
        let (least, most) = (state.backlog.scale.of(THIN_MIN), state.backlog.full() / 4);
        if state.cost < state.thinned_cost + state.thinned_cost.clamp(least, most) {
            return;
        }
        let Waiting {
            new,
            changes,
            has_skipped_large,
            ..
        } = &mut state.waiting;
        let config = node.config();
        // Most evicted messages have the same channel and origin as the next one.
        let mut newest: Option<Stored> = None;
        let mut note = |it: Stored| {
            changes.add_loss(it.channel, it.record.origin, (it.record.seq, it.record.ts));
        };
        for evicted in new.extract_if(.., |it| !node.internals().holds(&it.channel, &it.record)) {
            state.cost -= evicted.record.cost();
            *has_skipped_large |= config.history_evicts_early(&evicted.channel, &evicted.record);
            if evicted.is_announcement() {
                continue;
            }
            let source = (evicted.channel.clone(), evicted.record.origin);
            let former = newest.replace(evicted);
            let differs = |it: &Stored| (&it.channel, it.record.origin) != (&source.0, source.1);
            former.filter(differs).into_iter().for_each(&mut note);
        }
        newest.into_iter().for_each(note);
        state.thinned_cost = state.cost;
    }

    /// Makes the writer commit at once. The receiver gets a signal when the file has all entries so far, and the
    /// archive has those of `channel`. It is disconnected if the file can't take them now.
    pub(crate) fn commit(&self, channel: Option<&str>) -> Receiver<()> {
        self.wait_as(Waiter::Thread, channel)
    }

    /// Makes the writer commit at once. The receiver gets a signal when all changes so far are on the disk.
    pub(crate) fn save(&self) -> Receiver<()> {
        self.wait_as(Waiter::Changes, None)
    }

    fn wait_as(&self, kind: fn(SyncSender<()>) -> Waiter, channel: Option<&str>) -> Receiver<()> {
        let (waiter, signal) = sync_channel(1);
        let mut state = lock(&self.state);
        state.add_waiter(self.machine.now(), channel, kind(waiter));
        self.hurry(&mut state);
        signal
    }

    /// Like [`commit`](Self::commit), for every channel that `matches`.
    pub(crate) fn commit_all(&self, matches: impl Fn(&str) -> bool) -> Vec<Receiver<()>> {
        let channels: Vec<Name> = lock(&self.state).backlog.channels().cloned().collect();
        let channels = channels
            .iter()
            .map(|channel| &**channel)
            .filter(|channel| matches(channel))
            .map(Some);
        channels.chain([None]).map(|it| self.commit(it)).collect()
    }

    /// Lets the archive report that it is full, although the file has never reached it.
    pub(crate) fn note_refused_file(&self, cost: u64) {
        let mut state = lock(&self.state);
        state.waiting.changes.refused_file = Some(cost);
        self.hurry(&mut state);
    }

    /// Makes the writer rewrite the file after its next commit.
    pub(crate) fn vacuum(&self) -> Receiver<Result<(), String>> {
        let (reply, result) = sync_channel(1);
        let mut state = lock(&self.state);
        if !state.is_closed {
            state.waiting.vacuums.push(reply);
        }
        self.hurry(&mut state);
        result
    }

    /// Starts a list of all that the node holds. The writer has to request each part.
    pub(crate) fn begin_list(&self) {
        let mut state = lock(&self.state);
        // The last list may have been given up.
        state.waiting.listed.clear();
        (state.waiting.ends_list, state.last_listed) = (false, None);
        self.is_listing.store(true, Ordering::Relaxed);
    }

    /// Queues the next part of the list if the writer is getting one, and has taken the last part.
    pub(crate) fn list(&self, node: &Node) {
        if !self.is_listing.load(Ordering::Relaxed) {
            return;
        }
        let mut guard = lock(&self.state);
        let State {
            waiting,
            last_listed,
            ..
        } = &mut *guard;
        if !waiting.listed.is_empty() {
            return;
        }
        for (at, channel, record) in node.records_after(*last_listed).take(BATCH) {
            waiting.listed.push(Stored {
                channel: channel.clone(),
                record: record.clone(),
                who: node.internals().who(at).cloned(),
            });
            *last_listed = Some(at);
        }
        waiting.ends_list = waiting.listed.len() < BATCH;
        if waiting.ends_list {
            // The file is about to drop the rows from which a restart would learn these losses.
            for it in node.losses() {
                waiting
                    .changes
                    .add_loss(it.channel, it.origin, (it.seq, it.ts));
            }
            waiting.listed_deletions = node.deletions().cloned().collect();
        }
        self.is_listing.store(!waiting.ends_list, Ordering::Relaxed);
        self.hurry(&mut guard);
    }

    /// The node has ended: the writer completes the file if it can, and ends.
    pub(crate) fn close(&self) {
        let mut state = lock(&self.state);
        state.is_closed = true;
        self.hurry(&mut state);
        self.level_changed.notify_all();
    }

    fn hurry(&self, state: &mut State) {
        (state.is_urgent, state.has_changed) = (true, true);
        self.filled.notify_one();
    }

    /// Takes everything that waits: new entries not before `not_before`, unless they are many, and at `until` in any
    /// case. With `with_turn`, it also takes a turn of the backlog.
    ///
    /// # Errors
    /// Nothing is due. Call it again when the queue has changed, or at the returned time.
    pub(crate) fn take(
        &self,
        now: Instant,
        not_before: Instant,
        until: Option<Instant>,
        with_turn: bool,
    ) -> Result<Waiting, Option<Instant>> {
        let mut state = lock(&self.state);
        state.has_changed = false;
        let has_backlog = with_turn && !state.backlog.is_empty();
        let not_before = (has_backlog || !state.is_idle_but_for_backlog()).then_some(not_before);
        let wake_at = not_before.into_iter().chain(until).min();
        // After the end of the node, only a list can still come.
        let is_over = state.is_closed && !self.is_listing.load(Ordering::Relaxed);
        let is_full = state.is_costly() || has_backlog && state.backlog.is_due();
        let is_due = is_full || wake_at.is_some_and(|at| at <= now) || !state.group.is_empty();
        let delay = state.group.delay(now);
        if !state.is_urgent && !is_over && (!is_due || delay.is_some()) {
            return Err(delay.map(|delay| now + delay).or(wake_at));
        }
        state.group.begin_transaction();
        let mut taken = std::mem::take(&mut state.waiting);
        (state.cost, state.thinned_cost, state.is_urgent) = (0, 0, false);
        state.is_writer_behind |= taken.has_messages();
        taken.is_closed = state.is_closed;
        if with_turn {
            taken.turn = state.backlog.take_turn(&mut taken.waiters);
            // A hole has no cost, so the backlog does not wait for its commit.
            state.has_archive_changes |= taken.turn.has_hole();
        }
        Ok(taken)
    }

    /// Whether the writer should try to [`take`](Self::take) again.
    pub(crate) fn has_changed(&self) -> bool {
        lock(&self.state).has_changed
    }

    /// Blocks until the queue [has changed](Self::has_changed), or until a time.
    pub(crate) fn wait_for_work(&self, until: Option<Instant>) {
        let left = until.map_or(HOUR, |at| at.saturating_duration_since(self.machine.now()));
        drop(
            self.filled
                .wait_timeout_while(lock(&self.state), left, |state| !state.has_changed),
        );
    }

    /// Blocks until the node has handled the messages sent so far, or has ended.
    pub(crate) fn wait_for_node(&self) {
        let _ = self.machine.receive(&self.inbox.barrier(), Duration::MAX);
    }

    /// The writer has ended.
    pub(crate) fn end(&self) {
        self.accept_deletions(None);
        self.set_writer(WriterState::Failed);
        self.close();
        self.has_ended.store(true, Ordering::Release);
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Acquire)
    }

    /// The writer has committed a turn of this cost.
    pub(crate) fn finish_turn(&self, cost: u64) {
        let mut state = lock(&self.state);
        let now = self.machine.now();
        state.backlog.finish_turn(now, cost);
        state.has_archive_changes = state.waiting.changes.concerns_archive();
        state.is_writer_behind = false;
        self.announce_level(now, &mut state);
    }

    /// The publishers of the last transaction are about to get their answers.
    pub(crate) fn finish_group(&self) {
        lock(&self.state).group.end_transaction(self.machine.now());
    }

    pub(crate) fn set_writer(&self, writer: WriterState) {
        let mut state = lock(&self.state);
        let now = self.machine.now();
        state.backlog.set_writer(now, writer);
        self.announce_level(now, &mut state);
    }

    /// With a turn: the failed writer has no room for these messages, but still deletes.
    pub(crate) fn accept_deletions(&self, turn: Option<Vec<Stored>>) {
        lock(&self.state).refused_turn = turn;
    }

    pub(crate) fn accepts_deletions(&self) -> bool {
        lock(&self.state).refused_turn.is_some()
    }

    /// While the writer only deletes: all messages that wait for the archive.
    pub(crate) fn refused(&self) -> Option<Vec<Stored>> {
        let state = lock(&self.state);
        let messages = state
            .refused_turn
            .as_ref()?
            .iter()
            .chain(state.backlog.messages());
        Some(messages.cloned().collect())
    }

    /// The writer has found a hole by itself. Readers wait for its commit.
    pub(crate) fn expect_hole(&self) {
        lock(&self.state).has_archive_changes = true;
    }

    /// Whether the archive has all messages and holes so far.
    pub(crate) fn is_saved(&self) -> bool {
        self.is_stored() && !self.has_deferred()
    }

    /// The same for the channels that match.
    pub(crate) fn has_saved(&self, matches: impl Fn(&str) -> bool) -> bool {
        self.is_stored_if(|backlog| backlog.has_saved(self.machine.now(), matches))
            && !self.has_deferred()
    }

    pub(crate) fn has_deferred(&self) -> bool {
        self.has_deferred.load(Ordering::Acquire)
    }

    /// Call it before [`finish_turn`](Self::finish_turn).
    pub(crate) fn set_deferred(&self, has_deferred: bool) {
        self.has_deferred.store(has_deferred, Ordering::Release);
    }

    /// Whether the archive would have all messages and holes after a restart.
    pub(crate) fn is_stored(&self) -> bool {
        self.is_stored_if(Backlog::is_saved)
    }

    fn is_stored_if(&self, has_messages: impl FnOnce(&Backlog) -> bool) -> bool {
        let state = lock(&self.state);
        has_messages(&state.backlog) && !state.has_archive_changes
    }

    /// Whether the end of the process would lose messages.
    pub(crate) fn has_unsaved(&self) -> bool {
        let state = lock(&self.state);
        state.is_writer_behind || state.waiting.has_messages() || !state.backlog.is_saved()
    }

    /// Whether the writer can't write, or hangs.
    pub(crate) fn has_failed(&self) -> bool {
        lock(&self.state).backlog.has_failed(self.machine.now())
    }

    pub(crate) fn is_overflowing(&self) -> bool {
        lock(&self.state).backlog.is_overflowing()
    }
}

/// With entries of this cost in bytes, the writer does not wait for the interval between commits.
pub(crate) const COST_HIGH: u64 = 4 << 20;

/// The queue is thinned when its cost has doubled, or has grown by a quarter of a full backlog. It must have grown by
/// at least this many bytes.
const THIN_MIN: u64 = 256 << 10;

const HOUR: Duration = Duration::from_secs(60 * 60);

#[cfg(test)]
mod tests;
