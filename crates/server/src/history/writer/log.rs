//! Syncs the write-ahead log, and limits its size.

use std::time::Instant;

use super::{Writer, opened};
use crate::history::file::database::LOG_KEPT;
use crate::history::file::trouble::Trouble;

/// Bytes of the write-ahead log above which a writer without an archive waits for the disk.
pub(super) const LOG_MAX: u64 = 32 << 20;

impl Writer {
    pub(super) fn sync(&mut self, now: Instant, copies: bool) -> Result<(), Trouble> {
        if let Some(database) = &mut self.database {
            let started = database.flusher.start(copies);
            self.policy
                .tried_sync(now, copies, matches!(started, Ok(true)));
            started?;
        }
        Ok(())
    }

    /// `log` is the size of the log in bytes.
    pub(super) fn limit_log(&mut self, log: u64) -> Result<(), Trouble> {
        let database = opened(&mut self.database)?;
        // The archive counts as failed if one wait for the disk is long, so it waits in small steps.
        let is_keeping = !self.settings.retentions.keeps_nothing();
        let log_max = if is_keeping { LOG_KEPT } else { LOG_MAX };
        if is_keeping && log > self.log_limit {
            database.flusher.wait()?;
            self.queue.finish_turn(0);
            database.sync()?;
            self.queue.finish_turn(0);
        }
        if log > LOG_KEPT {
            database.flusher.start(false)?;
        }
        if log <= log_max {
            self.log_limit = log_max;
        } else if log > self.log_limit {
            if self.log_limit > LOG_MAX {
                tracing::warn!(
                    "--history-file: '{}-wal' has {} MiB, and grows until other programs, such as a database browser, \
                     close the file",
                    self.path.display(),
                    log >> 20
                );
            }
            database.flusher.finish()?;
            self.queue.finish_turn(0);
            self.log_limit = 2 * log;
        }
        Ok(())
    }
}
