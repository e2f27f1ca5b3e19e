//! The history for other threads: HTTP requests and the control socket.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::File;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bytes::Bytes;
use mles_common::io::thread::lock;
use mles_sansio::EntryId;
pub(crate) use mles_sansio::history::Position;
use mles_sansio::history::{
    Archived, Deletion, Fetch, Fetched, Input, Progress, Retention, Retentions,
};
pub(crate) use mles_sansio::internal::Found;
use mles_sansio::internal::Visitor;

use crate::history::erase::{Candidate, Filter};
use crate::history::platform::Machine;
use crate::history::queue::Queue;
use crate::history::remote::RemoteArchive;
use crate::inbox::{Inbox, NodeThread};

/// How long a read waits for the messages that the archive does not have yet.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// A read that waits this long shows that the disk is slow.
const SLOW_COMMIT: Duration = Duration::from_millis(100);

/// A payload that is stored apart from its message.
#[derive(Debug)]
pub(crate) enum Payload {
    #[cfg_attr(
        not(feature = "history"),
        expect(dead_code, reason = "no local archive")
    )]
    File(File),
    Bytes(Bytes),
}

/// Why the file can't be read now.
#[derive(Debug)]
pub(crate) enum Unavailable {
    Busy,
    Failed(String),
}

impl Unavailable {
    /// Warns of a failure, at most once a minute.
    pub(crate) fn log(&self) {
        static WARNED_AT: Mutex<Option<Instant>> = Mutex::new(None);
        let mut warned_at = lock(&WARNED_AT);
        if warned_at.is_none_or(|at| at.elapsed() >= Duration::from_secs(60)) {
            *warned_at = Some(Instant::now());
            tracing::warn!("--keep: can't read the archive: {self}");
        }
    }
}

impl fmt::Display for Unavailable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Busy => f.write_str("too many requests are waiting for it"),
            Self::Failed(why) => f.write_str(why),
        }
    }
}

/// Reads the history file, or the archive of another server.
pub(crate) trait FileReader: fmt::Debug + Send + Sync {
    /// Passes the archived messages before a position and from a time on to `visit`, newest first, until it
    /// breaks. Large payloads are stubs. Returns the times of the channel's holes.
    fn scan_back(
        &self,
        channel: &str,
        before: Position,
        floor: u64,
        visit: Visitor<'_>,
    ) -> Result<Vec<u64>, Unavailable>;

    fn find(&self, channel: &str, id: EntryId) -> Result<Found, Unavailable>;

    /// Replaces stubs by their payloads, unless these have expired.
    fn load(&self, channel: &str, messages: &mut [&mut Archived]) -> Result<(), Unavailable>;

    /// The payload of a stub, if it still exists.
    fn open_payload(&self, channel: &str, id: EntryId) -> Result<Option<Payload>, Unavailable>;

    /// Answers a request for a client. `end` is the progress if no more messages follow.
    fn fetch(&self, fetch: &Fetch, end: Progress) -> Result<Fetched, Unavailable>;

    /// Those of the ids that the archive has not reached: it has no such message, no later one, and no hole or deletion for it.
    fn unseen(&self, channel: &str, ids: &[EntryId]) -> Result<Vec<EntryId>, Unavailable>;

    /// Passes at least those messages of the whole file to `visit` that match the filter.
    fn select(
        &self,
        filter: &Filter,
        visit: &mut dyn FnMut(Candidate<'_>),
    ) -> Result<(), Unavailable>;

    /// The number of deleted ids whose rows the writer still has to remove.
    fn remaining_deleted(&self) -> Result<u64, Unavailable> {
        Ok(0)
    }

    /// The number of messages of each channel in this server's own archive.
    fn count_messages(&self) -> Result<BTreeMap<String, u64>, Unavailable> {
        Ok(BTreeMap::new())
    }

    /// The latest date up to `now` in this server's own archive, or 0.
    fn latest_date(&self, _now: u64) -> Result<u64, Unavailable> {
        Ok(0)
    }

    /// False if the archive leaves out a payload of this length, because the disk is nearly full.
    fn stores_payload_of(&self, length: usize) -> bool;

    /// Whether a message of this length has lost its payload in its own commit, for example to the size limit.
    fn has_dropped_payload(&self, _channel: &str, _: EntryId, _length: usize) -> bool {
        false
    }
}

/// If the server has a history file, the receiver gets a signal when a change is stored there.
pub(crate) type Commit = Option<Receiver<()>>;

/// A handle to the node's history and to its file.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    pub(crate) inbox: Inbox,
    pub(crate) machine: Machine,
    pub(crate) retentions: Arc<Retentions>,
    /// `None` without a usable history file.
    pub(crate) file: Option<(Arc<Queue>, Arc<dyn FileReader>)>,
    /// Present with `--archive-server`.
    pub(crate) remote: Option<Arc<RemoteArchive>>,
}

impl History {
    /// Waits for the node's answer. `None` if the node has ended.
    pub(crate) fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&mut dyn NodeThread) -> T + Send + 'static,
    ) -> Option<T> {
        self.machine
            .receive(&self.inbox.ask(question), Duration::MAX)
            .ok()
    }

    /// Makes the node apply deletions. `None` if the node has ended.
    pub(crate) fn erase(&self, deletions: Vec<Deletion>) -> Option<Commit> {
        self.ask(|thread| {
            for deletion in deletions {
                thread.step(Input::Erase(deletion).into());
            }
            thread.commit(None)
        })
    }

    /// The latest archived date that is not ahead of the clock. It is 0 without a readable archive.
    pub(crate) fn latest_past_date(&self) -> u64 {
        let reader = self.file.as_ref().map(|(_, reader)| reader);
        reader
            .and_then(|reader| reader.latest_date(self.machine.unix()).ok())
            .unwrap_or(0)
    }

    /// The retention and the archive of a channel, if it is kept.
    pub(crate) fn archive(&self, channel: &str) -> Option<(Retention, &dyn FileReader)> {
        let reader: &dyn FileReader = match &self.remote {
            Some(remote) => &**remote,
            None => &*self.file.as_ref()?.1,
        };
        Some((self.retentions.kept(channel)?, reader))
    }

    /// Waits a short time for the archive to store a channel's messages. Returns whether it has.
    pub(crate) fn flush(&self, channel: &str) -> bool {
        self.file
            .as_ref()
            .is_some_and(|(queue, _)| flush(queue, channel, Duration::ZERO) == Progress::End)
    }

    /// Waits until the file is so far that the rest would be written within a second.
    ///
    /// # Errors
    /// The file can't be written, or has not caught up at the deadline.
    pub(crate) fn catch_up(&self, deadline: Instant) -> Result<(), &'static str> {
        let Some((queue, _)) = &self.file else {
            return Ok(());
        };
        loop {
            let start = self.machine.now();
            for commit in queue.commit_all(|_| true) {
                match self.machine.receive(
                    &commit,
                    deadline.saturating_duration_since(self.machine.now()),
                ) {
                    Ok(()) => {}
                    Err(RecvTimeoutError::Timeout) => {
                        return Err("the disk is too slow, or busy with mles erase");
                    }
                    Err(RecvTimeoutError::Disconnected) => {
                        return Err("the server can't write to the history file");
                    }
                }
            }
            if self.machine.now() - start < Duration::from_secs(1) {
                return Ok(());
            }
        }
    }

    /// Blocks while the archive is too slow for a message of this length (V4.7).
    pub(crate) fn wait_for_room(&self, channel: &str, length: Option<u64>) {
        if let Some((queue, _)) = self
            .file
            .as_ref()
            .filter(|_| self.remote.is_none() && self.archive(channel).is_some())
        {
            queue.wait_for_room(length);
        }
    }
}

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
pub(crate) fn flush_feed(queue: &Queue, fetch: &Fetch) -> Progress {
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
