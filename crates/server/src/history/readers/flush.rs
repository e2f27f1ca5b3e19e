//! Lets a read wait until the writer has stored the messages that are still in the queue.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use mles_common::io::thread::lock;
use mles_sansio::history::Progress;

use crate::history::queue::Queue;

/// How long a read waits for the messages that the archive does not have yet.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// A read that waits this long shows that the disk is slow.
const SLOW_COMMIT: Duration = Duration::from_millis(100);

/// Makes the archive store a channel's messages, and says how far it got in a short time, of which `waited` has
/// passed already. An empty name waits for the next commit of any channel.
pub(crate) fn flush(queue: &Queue, channel: &str, waited: Duration) -> Progress {
    if queue.has_saved(|name| channel.is_empty() || name == channel) {
        return Progress::End;
    }
    // A request can also have waited for memory, which says nothing about the disk.
    let is_slow = lock(&queue.slow_at).is_some_and(|at| at + waited >= queue.machine.now());
    let timeout = FLUSH_TIMEOUT.saturating_sub(if is_slow { waited } else { Duration::ZERO });
    // Each wait that is given up leaves a waiter in the queue.
    if timeout < SLOW_COMMIT && !queue.has_failed() {
        return Progress::Behind;
    }
    await_commit(queue, &queue.commit(Some(channel)), timeout)
}

/// The same for all channels of a feed. A feed gets the full time, because it cannot advance while the archive is behind.
#[cfg(feature = "history")]
pub(crate) fn flush_feed(queue: &Queue, fetch: &mles_sansio::history::Fetch) -> Progress {
    if queue.has_saved(|channel| fetch.reads(channel)) {
        return Progress::End;
    }
    let (commits, deadline) = (
        queue.commit_all(|channel| fetch.reads(channel)),
        queue.machine.now() + FLUSH_TIMEOUT,
    );
    let mut results = commits.iter().map(|commit| {
        await_commit(
            queue,
            commit,
            deadline.saturating_duration_since(queue.machine.now()),
        )
    });
    results
        .find(|progress| *progress != Progress::End)
        .unwrap_or(Progress::End)
}

fn await_commit(queue: &Queue, commit: &Receiver<()>, timeout: Duration) -> Progress {
    let start = queue.machine.now();
    let result = queue.machine.receive(commit, timeout);
    if result == Err(RecvTimeoutError::Timeout) || start + SLOW_COMMIT <= queue.machine.now() {
        *lock(&queue.slow_at) = Some(queue.machine.now());
    }
    match result {
        Ok(()) => Progress::End,
        Err(RecvTimeoutError::Timeout) => Progress::Behind,
        Err(RecvTimeoutError::Disconnected) => Progress::Failed,
    }
}
