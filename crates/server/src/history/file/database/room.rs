//! Keeps enough of the disk free to delete messages.
//!
//! A deletion passes through the write-ahead log. Before that log can be emptied, the database must grow by all new
//! pages that the log contains.

use std::time::Duration;

use super::Database;
use crate::history::file::sql::{PAGE_SIZE, number};
use crate::history::file::trouble::Trouble;

/// The bytes that stay free. A smaller file leaves only its own size.
const RESERVE: u64 = 8 << 20;

impl Database {
    /// Call it when a transaction has added messages.
    pub(super) fn require_room(&self) -> Result<(), Trouble> {
        let size = number(&self.connection, "PRAGMA page_count")? as u64 * u64::from(PAGE_SIZE);
        let growth = size.saturating_sub(self._lock.database.metadata()?.len());
        match growth > 0 && self.free_space() < growth + size.min(RESERVE) {
            true => Err(Trouble::Full),
            false => Ok(()),
        }
    }

    /// Even messages that fit into the free pages pass through the log, which must not use up the reserve.
    pub(super) fn keep_log_short(&mut self) {
        if self.free_space() < 2 * RESERVE && self.sizes()[1] > RESERVE / 8 {
            self.empty_log_at
                .get_or_insert((self.machine.now(), Duration::ZERO));
        }
    }

    /// Gives back the space that a refused transaction has taken in the log.
    pub(crate) fn release_log(&mut self) -> Result<(), Trouble> {
        self.flusher.wait()?;
        self.begin()?;
        let cut = self
            .flusher
            .frames()
            .and_then(|frames| self.flusher.log.cut(frames));
        self.connection.execute_batch("ROLLBACK")?;

        self.empty_log_at = Some((self.machine.now(), Duration::ZERO));
        cut.and_then(|()| self.tidy())
    }

    fn free_space(&self) -> u64 {
        self.machine.free_space(&self.path).unwrap_or(u64::MAX)
    }
}
