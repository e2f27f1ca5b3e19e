//! The history for other threads: HTTP requests and the control socket.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use mles_sansio::history::{Deletion, Input, Progress, Retention, Retentions};

use crate::base::inbox::{Inbox, NodeThread};
use crate::history::base::platform::Machine;
use crate::history::queue::Queue;
use crate::history::readers::FileReader;
use crate::history::readers::flush::flush;
use crate::history::readers::remote::RemoteArchive;

pub(crate) mod erase;
pub(crate) mod latest;
pub(crate) mod reading;
pub(crate) mod service;
pub(crate) mod submission;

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

    /// Whether the counter is above every stored position. The unread part of a file can contain higher ones.
    pub(crate) fn knows_all_positions(&self) -> bool {
        let file = self.file.as_ref();
        file.is_none_or(|(queue, _)| !queue.is_partly_read.load(Ordering::Relaxed))
    }

    /// Makes the node apply deletions. `None` if the node has ended.
    pub(crate) fn erase(&self, deletions: Vec<Deletion>) -> Option<Commit> {
        self.ask(|thread| {
            for deletion in deletions {
                thread.step(Input::Erase(deletion).into());
            }
            thread.commit()
        })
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
