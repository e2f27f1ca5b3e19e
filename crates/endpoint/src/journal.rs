//! Decides what the host has to store next.

use std::fs::OpenOptions;
use std::io::{self, Write};
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fmt, mem};

use mles_common::io::file;
use mles_sansio::history;
use mles_sansio::{Notice, Output};

use crate::saved::Items;

/// Appended bytes that never cause a replacement.
const GROWTH_MIN: usize = 1 << 20;

/// The time until a deleted message leaves the stored bytes. One replacement serves all deletions of that time.
const PURGE_DELETED: Duration = Duration::from_secs(60);

/// The same for the messages of an expired channel.
const PURGE_EXPIRED: Duration = Duration::from_secs(60 * 60);

/// What your program has to store. See [`Endpoint::keep_history`](crate::Endpoint::keep_history).
#[derive(Clone, PartialEq, Eq)]
pub enum Change {
    /// Add these bytes after all earlier ones, for example as a new row. They contain the messages and
    /// deletions since the last change.
    Append(Vec<u8>),
    /// Replace all earlier bytes with these, in one transaction. They contain the whole history.
    Replace(Vec<u8>),
}

impl Change {
    /// Applies the change to a file, and syncs the file. Only its owner can read a new file. A replacement
    /// is first written under the same name with `.new` at its end.
    ///
    /// This function blocks, so call it on another thread, such as that of tokio's `spawn_blocking`.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write_to(&self, path: impl AsRef<Path>) -> io::Result<()> {
        let path = path.as_ref();
        match self {
            Self::Replace(bytes) => {
                file::replace_through(&file::with_suffix(path, ".new"), path, bytes)
            }
            Self::Append(bytes) => {
                let mut file = OpenOptions::new().append(true).open(path)?;
                file.write_all(bytes)?;
                file.sync_data()
            }
        }
    }
}

impl fmt::Debug for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Append(bytes) => write!(f, "Append({} bytes)", bytes.len()),
            Self::Replace(bytes) => write!(f, "Replace({} bytes)", bytes.len()),
        }
    }
}

/// How the stored history differs from that of the node.
#[derive(Default)]
pub(crate) struct Journal {
    /// What has happened since the last change.
    items: Items,
    /// How many more bytes may be appended. Without room, the next change is a replacement.
    room: usize,
    /// When the stored bytes must no longer contain the messages that were removed.
    pub(crate) purge_at: Option<Instant>,
    /// Whether the stored bytes say that no message follows them.
    is_closed: bool,
}

impl Journal {
    /// Continues `stored` bytes that end with a shutdown, and of which `needed` bytes are still in use.
    pub(crate) fn after_shutdown(stored: usize, needed: usize) -> Self {
        Self {
            room: (2 * needed + GROWTH_MIN).saturating_sub(stored),
            is_closed: true,
            ..Self::default()
        }
    }

    /// Notes an output that changes the history. Returns the output, unless it is only for a store.
    pub(crate) fn take(&mut self, output: Output) -> Option<Output> {
        if let Output::Store {
            channel, record, ..
        } = &output
        {
            self.items.record(channel, record);
        } else if let Output::History(history::Output::Deleted(deletion)) = &output {
            self.items.deletion(deletion);
            self.purge_within(PURGE_DELETED);
        } else if let Output::Notice(Notice::Expired { channel }) = &output {
            self.items.expiry(channel);
            self.purge_within(PURGE_EXPIRED);
        }

        // This also bounds the memory while the host's store is slow or away.
        if self.items.len() > self.room {
            self.replace_next();
        }
        (!matches!(output, Output::Store { .. })).then_some(output)
    }

    fn purge_within(&mut self, delay: Duration) {
        let at = Instant::now() + delay;
        self.purge_at = Some(self.purge_at.map_or(at, |earlier| earlier.min(at)));
    }

    pub(crate) fn replace_next(&mut self) {
        (self.items, self.room, self.purge_at) = (Items::default(), 0, None);
    }

    pub(crate) fn has_change(&self, has_stopped: bool) -> bool {
        self.room == 0 || self.items.len() > 0 || self.is_closed != has_stopped
    }

    /// Takes the next change. `save` returns the whole history, and `close` adds the end of a run.
    pub(crate) fn take_change(
        &mut self,
        has_stopped: bool,
        save: impl FnOnce() -> Vec<u8>,
        close: impl FnOnce(&mut Items),
    ) -> Change {
        self.is_closed = has_stopped;
        if self.room == 0 || has_stopped && self.purge_at.is_some() {
            let bytes = save();
            self.replace_next();
            self.room = bytes.len() + GROWTH_MIN;
            return Change::Replace(bytes);
        }

        let mut items = mem::take(&mut self.items);
        if has_stopped {
            close(&mut items);
        }
        let block = items.into_block();
        self.room = self.room.saturating_sub(block.len());
        Change::Append(block)
    }
}
