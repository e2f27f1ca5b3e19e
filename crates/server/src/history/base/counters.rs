//! The state of the file with the history (`--history-file`).

use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;

use super::health::{Health, Report};
use super::platform::Machine;

/// Set by the thread that writes the file: the state, and since when a message waits to be written.
#[derive(Debug, Default)]
pub(crate) struct HistoryFile(Mutex<(HistoryFileState, Option<Instant>)>, Mutex<Health>);

/// The values at one moment.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct HistoryFileState {
    /// Size on the disk.
    pub(crate) bytes: u64,
    /// Messages that could not be written at first.
    pub(crate) missed: u64,
    /// The age of the oldest message that is not in the file.
    pub(crate) delay: Duration,
    /// Whether the thread that writes the file is still running.
    pub(crate) is_open: bool,
}

impl HistoryFile {
    /// The size of the file, and the number of messages so far that could not be written at first.
    #[cfg(feature = "history")]
    pub(crate) fn set(&self, bytes: u64, missed: u64) {
        let (state, _) = &mut *lock(&self.0);
        (state.bytes, state.missed) = (bytes, missed);
    }

    /// Since when a message waits to be written, if one does. A wait that goes on keeps its start.
    #[cfg(feature = "history")]
    pub(crate) fn set_waiting(&self, since: Option<Instant>) {
        let (_, waiting) = &mut *lock(&self.0);
        *waiting = since.map(|since| waiting.unwrap_or(since));
    }

    /// Records whether the thread that writes the file is running.
    #[cfg(feature = "history")]
    pub(crate) fn set_open(&self, is_open: bool) {
        lock(&self.0).0.is_open = is_open;
    }

    pub(crate) fn health(&self) -> MutexGuard<'_, Health> {
        lock(&self.1)
    }

    /// Looks at the file's folder, so the node's thread must not call it.
    pub(crate) fn report(&self, machine: &Machine) -> Report {
        let health = self.health().clone();
        Report::new(health, machine)
    }

    pub(crate) fn state(&self) -> HistoryFileState {
        let (state, waiting) = *lock(&self.0);
        let delay = waiting.map_or(Duration::ZERO, |since| since.elapsed());
        HistoryFileState { delay, ..state }
    }
}
