//! What passes through the queue.

use std::sync::mpsc::SyncSender;
use std::time::Instant;

use mles_sansio::Name;
use mles_sansio::history::Deletion;

use super::waiter::Waiter;
use crate::history::base::changes::{Changes, Stored, Turn};

/// What waits for the writer.
#[derive(Debug, Default)]
pub(crate) struct Waiting {
    /// Accepted entries for the copy of the window.
    pub(crate) new: Vec<Stored>,
    /// When the first of them was queued.
    pub(crate) oldest: Option<Instant>,
    /// Whether thinning has removed a large entry from them.
    pub(crate) has_skipped_large: bool,
    pub(crate) changes: Changes,
    pub(crate) turn: Turn,
    /// Each gets a signal after the next commit.
    pub(crate) waiters: Vec<Waiter>,
    /// Each gets the result of rewriting the file.
    pub(crate) vacuums: Vec<SyncSender<Result<(), String>>>,
    /// A part of the list.
    pub(crate) listed: Vec<Stored>,
    /// Whether the list ends with it.
    pub(crate) ends_list: bool,
    /// The node's log of deletions, at the end of the list.
    pub(crate) listed_deletions: Vec<Deletion>,
    /// Whether the node has ended.
    pub(crate) is_closed: bool,
}

impl Waiting {
    pub(super) fn has_messages(&self) -> bool {
        !self.changes.losses.is_empty() || self.new.iter().any(|stored| !stored.is_announcement())
    }
}

/// What the node has emitted in one iteration of its loop.
#[derive(Debug, Default)]
pub(crate) struct Batch {
    /// For the copy of the window.
    pub(crate) new: Vec<Stored>,
    /// For the archive.
    pub(crate) kept: Vec<Stored>,
    pub(crate) changes: Changes,
    /// Each gets a signal when the file has the messages of its channel, as with `Queue::commit`.
    pub(crate) publishers: Vec<(Name, Waiter)>,
}

impl Batch {
    pub(crate) fn is_empty(&self) -> bool {
        let has_messages = !self.new.is_empty() || !self.kept.is_empty();
        !has_messages && self.changes.is_empty() && self.publishers.is_empty()
    }
}
