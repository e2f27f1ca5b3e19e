//! Pauses senders while the backlog is high.

use std::sync::{Condvar, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use mles_sansio::history::{Backlog as Level, Input};

use super::{HOUR, Queue, State};

/// A request with a body of at most this many bytes waits only for a full backlog.
const SMALL_BODY: u64 = 64 << 10;

const WATCH_INTERVAL: Duration = Duration::from_secs(1);

impl Queue {
    /// For how long senders have been paused.
    pub(crate) fn paused_for(&self) -> Option<Duration> {
        lock(&self.state)
            .raised_at
            .map(|at| self.machine.now() - at)
    }

    /// Blocks while a sender of this many bytes has to be paused. `None` is an unknown length.
    pub(crate) fn wait_for_room(&self, bytes: Option<u64>) {
        let is_small = bytes.is_some_and(|bytes| bytes <= SMALL_BODY);
        let mut state = lock(&self.state);
        while !state.is_closed
            && (state.level == Level::Full || state.level == Level::High && !is_small)
        {
            state = wait(&self.level_changed, state, HOUR);
        }
    }

    /// Ends the pause of senders if the writer hangs. It runs on a thread of its own until the queue is closed.
    pub(crate) fn watch(&self) {
        let mut state = lock(&self.state);
        while !state.is_closed {
            let is_low = state.level == Level::Low;
            let interval = if is_low { HOUR } else { WATCH_INTERVAL };
            state = wait(&self.level_changed, state, interval);
            self.announce_level(self.machine.now(), &mut state);
        }
    }

    /// One round of [`watch`](Self::watch). Returns when the next round is due.
    pub(crate) fn watch_once(&self, now: Instant) -> Option<Instant> {
        let mut state = lock(&self.state);
        self.announce_level(now, &mut state);
        (state.level != Level::Low).then(|| now + WATCH_INTERVAL)
    }

    /// The lock keeps the messages to the node in order.
    pub(super) fn announce_level(&self, now: Instant, state: &mut State) {
        state.backlog.limit_arrivals(now);
        let level = state.backlog.level(now);
        if std::mem::replace(&mut state.level, level) != level {
            let since = state.raised_at.unwrap_or(now);
            state.raised_at = (level != Level::Low).then_some(since);
            self.inbox.send(Input::Backlog(level));
            self.level_changed.notify_all();
        }
    }
}

fn wait<'a>(on: &Condvar, state: MutexGuard<'a, State>, most: Duration) -> MutexGuard<'a, State> {
    let waited = on.wait_timeout(state, most);
    waited.unwrap_or_else(PoisonError::into_inner).0
}
