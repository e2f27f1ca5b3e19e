//! Those who wait for a commit. Dropping a waiter tells it that its messages are not stored.

use std::sync::mpsc::SyncSender;

use mles_sansio::history::{Commit, FetchId, Input};
use mles_sansio::unstable::{Copies, Merge};

use crate::base::inbox::Inbox;

#[derive(Debug)]
pub(crate) enum Waiter {
    /// A thread that is about to read the file.
    Thread(SyncSender<()>),
    /// A thread that is about to confirm a message.
    Publisher(SyncSender<()>),
    /// A thread that is about to confirm a deletion or another change, which needs no room for messages.
    Changes(SyncSender<()>),
    Session(Report),
    /// The writer stores these copies after the commit.
    Repair(Box<Copies>, CopyReport),
}

/// Answers the node when it is dropped.
#[derive(Debug)]
pub(crate) struct CopyReport {
    pub(crate) id: FetchId,
    pub(crate) inbox: Inbox,
    pub(crate) stored: Option<Box<Merge>>,
}

impl Drop for CopyReport {
    fn drop(&mut self) {
        self.inbox.send(Input::Copied(self.id, self.stored.take()));
    }
}

/// Answers the node when it is dropped.
#[derive(Debug)]
pub(crate) struct Report {
    pub(crate) commit: Commit,
    pub(crate) inbox: Inbox,
    pub(crate) last_stored: Option<u64>,
}

impl Waiter {
    /// For the others, it is enough that the file contains their messages.
    #[cfg(feature = "history")]
    pub(crate) fn reads_archive(&self) -> bool {
        matches!(self, Self::Thread(_) | Self::Repair(..))
    }

    /// Whether its answer promises that something is on the disk.
    #[cfg(feature = "history")]
    pub(crate) fn needs_sync(&self) -> bool {
        matches!(
            self,
            Self::Publisher(_) | Self::Changes(_) | Self::Session(_)
        )
    }

    pub(crate) fn is_urgent(&self) -> bool {
        match self {
            Self::Thread(_) | Self::Publisher(_) | Self::Changes(_) | Self::Repair(..) => true,
            Self::Session(report) => report.commit.is_urgent,
        }
    }
}

impl Drop for Report {
    fn drop(&mut self) {
        self.inbox.send(Input::Committed {
            conn: self.commit.conn,
            last: self.last_stored,
        });
    }
}
