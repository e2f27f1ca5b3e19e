//! Opens the file for the writer, and begins and ends its transactions.

use std::collections::HashMap;
use std::hash::RandomState;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use mles_common::io::file::with_suffix;
use mles_sansio::Name;
use rusqlite::Connection;

use super::archive::Archive;
use super::connection::{connect_to_locked, keep_log, sync_again};
use super::flusher::Flusher;
use super::lock::Lock;
use super::open_log::{OpenLog, empty_log};
use super::pool::Open;
use super::purge::{self, Purge};
use super::scrub::Scrub;
use super::sql::{PAGE_SIZE, checkpoint, number};
use super::tables::running::Running;
use super::tables::stamps;
use super::trouble::Trouble;
use super::{schema, wal};
use crate::history::base::changes::Stored;
use crate::history::base::location::{PENDING, directory_of, folder_of, identity, log_of, target};
use crate::history::base::platform::Machine;

mod care;
mod changes;
mod copies;
mod insert;
mod room;
mod trim;

/// An open file. Only one server has it open at a time; other programs may read it, and write to it for moments.
#[derive(Debug)]
pub(crate) struct Database {
    /// Dropped before the connection.
    readers: Option<Open>,
    pub(crate) has_opened_archive: bool,
    /// Whether the file had no tables before it was opened.
    pub(crate) was_empty: bool,
    pub(crate) flusher: Flusher,
    archive: Option<Archive>,
    purge: purge::Purge,
    scrub: Scrub,
    running: Running,
    /// If the log may contain deleted messages: when to empty it, and how long to wait for readers then.
    empty_log_at: Option<(Instant, Duration)>,
    connection: Connection,
    /// Dropped after the connection.
    _lock: Lock,
    path: PathBuf,
    /// Where the path led when the file was opened.
    target: PathBuf,
    log_path: PathBuf,
    /// Device and number of the file, and of the write-ahead log.
    file: Option<(u64, u64)>,
    log: Option<(u64, u64)>,
    /// Ids of channels that the transaction uses.
    channels: HashMap<Name, i64>,
    /// Channels that users have deleted while the server runs, each with the time up to which nothing of it is written.
    forgotten: HashMap<String, i64>,
    /// SQLite's `data_version`, which changes when another program writes to the file.
    data_version: i64,
    /// The highest number of an entry so far. SQLite would use that of a deleted one again.
    last_id: i64,
    /// Numbers of entries that the node has dropped, the lowest last.
    pub(crate) dropped: Vec<i64>,
    /// Bytes in use above which the file has too many entries.
    pub(crate) limit: u64,
    /// The approximate size of the window's table, if the file has an archive.
    window_bytes: u64,
    /// The node's stamps at its start, until the first commit has stored them.
    pub(crate) unstored_stamps: Option<String>,
    /// Whether all commits are known to be on the disk.
    is_synced: bool,
    hasher: RandomState,
    machine: Machine,
}

impl Database {
    /// Opens a file, or creates it.
    pub(crate) fn open(path: &Path, mut lock: Lock, machine: &Machine) -> Result<Self, Trouble> {
        if super::salvage::resume(path)? {
            // The lock was for the former file.
            let claim = lock.claim.clone();
            drop(lock);
            lock = Lock::take(path, claim)?;
        }

        let unsupported = lock.claim.unsupported;
        let opened = Self::open_locked(path, lock, machine);
        match (unsupported, &opened) {
            (None, _) => {}
            (Some(error), Ok(_)) => tracing::warn!(
                "--history-file: the disk of '{}' has no locks ({error}): let no other server use the file",
                path.display()
            ),
            (Some(error), Err(trouble)) => {
                let why = format!("{trouble}; its disk has no locks ({error}): use a local one");
                return Err(Trouble::Passing(why));
            }
        }
        opened
    }

    fn open_locked(path: &Path, lock: Lock, machine: &Machine) -> Result<Self, Trouble> {
        // The folder shows that there was an archive.
        if lock.database.metadata()?.len() == 0 && folder_of(path).join(PENDING).exists() {
            return Err(Trouble::emptied());
        }
        let file = identity(lock.database.metadata());
        // Both are opened before the first statement, so that a refusal leaves no log behind.
        let connection = connect_to_locked(path, file)?;
        let for_flusher = connect_to_locked(path, file)?;
        let was_empty = 0
            == match schema::version(&connection) {
                // The file of another program must not be changed.
                Err(foreign @ Trouble::Foreign(_)) => return Err(foreign),
                version => wal::check(path).and(version)?,
            };
        connection.execute_batch(&format!(
            "PRAGMA page_size = {PAGE_SIZE}; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; \
             PRAGMA temp_store = MEMORY; PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = {LOG_KEPT};"
        ))?;
        schema::migrate_at_start(&connection, machine.unix())?;
        let log = OpenLog::new(path, &connection, machine)?;
        // The file may be new, or a salvage may have failed to sync its name.
        machine.sync_folder(&directory_of(path))?;
        let last_id = number(&connection, "SELECT ifnull(max(id), 0) FROM entry")?;
        Ok(Self {
            readers: None,
            has_opened_archive: false,
            was_empty,
            flusher: Flusher::new(log, for_flusher, machine),
            machine: machine.clone(),
            archive: None,
            purge: Purge::open(&connection, path, machine)?,
            scrub: Scrub::new(machine.now()),
            running: Running::open(&connection, machine)?,
            empty_log_at: None,
            connection,
            file,
            _lock: lock,
            path: path.to_owned(),
            target: target(path),
            log_path: log_of(path),
            log: identity(log_of(path).metadata()),
            channels: HashMap::new(),
            forgotten: HashMap::new(),
            data_version: 0,
            last_id,
            dropped: Vec::new(),
            limit: u64::MAX,
            window_bytes: 0,
            unstored_stamps: None,
            is_synced: false,
            hasher: RandomState::new(),
        })
    }

    /// Whether it has never had an entry.
    pub(crate) fn is_new(&self) -> bool {
        self.last_id == 0
    }

    /// Whether the path still leads to this file and its write-ahead log: people may have deleted one of them.
    pub(crate) fn is_in_place(&self) -> bool {
        identity(self.path.metadata()) == self.file
            && identity(self.log_path.metadata()) == self.log
    }

    /// Closes a file that was moved, after emptying its write-ahead log: SQLite would take that for the log of the file
    /// that is in its place now. A log that can't be copied safely gets another name instead. Returns whether the
    /// file has got everything from its log.
    pub(crate) fn leave(mut self) -> bool {
        let _ = self.flusher.wait(); // The log records a failed sync.
        let (log, connection) = (&self.flusher.log, &self.connection);
        if self.has_failed_sync() {
            let _ = sync_again(connection, &log.file, &log.path, &self.machine);
        }
        let is_left_behind = || {
            identity(self.log_path.metadata()) == self.log
                && identity(self.target.metadata()) != self.file
        };
        // After a failed sync, a copy can omit pages, so it is the last resort.
        let may_copy = !self.has_failed_sync() || !is_left_behind() && self.verify_log().is_ok();
        let is_copied = may_copy && empty_log(connection, &log.path).is_ok();
        if !is_copied && is_left_behind() {
            // The index describes this log.
            let _ = std::fs::remove_file(with_suffix(&self.target, "-shm"));
            let aside = with_suffix(&self.log_path, &format!(".{}", self.machine.unix()));
            let place = match std::fs::rename(&self.log_path, &aside) {
                Ok(()) => &aside,
                Err(_) => &self.log_path,
            };
            tracing::warn!(
                "--history-file: the latest messages of the former file are in '{}': give it that file's name with \
                 '-wal' at the end, or delete it",
                place.display()
            );
        }
        is_copied
    }

    /// Bytes of the file, and of its write-ahead log.
    pub(crate) fn sizes(&self) -> [u64; 2] {
        [&self.path, &self.log_path].map(|path| path.metadata().map_or(0, |file| file.len()))
    }

    /// Drops the list of deleted channels. It is for a server that still has them in memory.
    pub(crate) fn drop_forgotten(&self) -> Result<(), Trouble> {
        self.connection.execute("DELETE FROM forgotten", [])?;
        Ok(())
    }

    pub(crate) fn connection(&self) -> &Connection {
        &self.connection
    }

    pub(crate) fn begin(&mut self) -> Result<(), Trouble> {
        if !self.is_in_place() {
            let gone = "it was deleted, or its disk is gone";
            return Err(Trouble::Passing(gone.to_owned()));
        }
        if self._lock.database.metadata()?.len() == 0 {
            return Err(Trouble::emptied());
        }
        self.flusher.log.check()?;

        let frames = checkpoint(&self.connection, "NOOP")?;
        self.connection
            .prepare_cached("BEGIN IMMEDIATE")?
            .execute([])?;
        let _ = self.flusher.log.extend(frames); // The transaction may fit all the same.

        self.channels.clear();
        let version = number(&self.connection, "PRAGMA data_version")?;
        if std::mem::replace(&mut self.data_version, version) != version
            && let Some(archive) = &self.archive
        {
            archive.forget_permanent_bytes();
        }

        let select = "SELECT channel, ts FROM forgotten";
        let mut select = self.connection.prepare_cached(select)?;
        let rows = select.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
        self.forgotten = rows.collect::<Result<_, _>>()?;
        Ok(())
    }

    /// Whether users have deleted the channel after this entry.
    pub(crate) fn is_forgotten(&self, stored: &Stored) -> bool {
        is_forgotten(&self.forgotten, stored)
    }

    /// The last [`Running::note`] of a run. The node has just seen the clock, which the next start may lack.
    pub(crate) fn note_running_time(&mut self) -> Result<(), Trouble> {
        self.running.highest = self.running.highest.max(self.machine.unix());
        self.running.note(&self.connection, &self.machine)
    }

    /// See [`stamps::record`].
    pub(crate) fn record_stamps(&self, state: &str, is_clean: bool) -> Result<(), Trouble> {
        stamps::record(&self.connection, state, is_clean)
    }

    pub(crate) fn commit(&mut self) -> Result<(), Trouble> {
        if let Some(state) = &self.unstored_stamps {
            self.record_stamps(state, false)?;
        }
        self.connection.prepare_cached("COMMIT")?.execute([])?;
        (self.unstored_stamps, self.is_synced) = (None, false);
        Ok(())
    }

    /// Waits until all commits are on the disk.
    pub(crate) fn sync(&mut self) -> Result<(), Trouble> {
        if !self.is_synced {
            self.flusher.log.sync(&self.connection)?;
            self.is_synced = true;
        }
        Ok(())
    }

    /// If so, the file takes no transaction until it is opened again.
    pub(crate) fn has_failed_sync(&self) -> bool {
        self.flusher.log.check().is_err()
    }

    /// See [`OpenLog::verify`].
    pub(crate) fn verify_log(&self) -> Result<(), Trouble> {
        self.flusher.log.verify(&self.connection)
    }

    /// Ends a transaction without its changes, if there is one.
    pub(crate) fn roll_back(&mut self) {
        // It fails if there is none, or if SQLite has done it already.
        let _ = self.connection.execute_batch("ROLLBACK");
        self.purge.forget_transaction();
        if let Some(archive) = &mut self.archive {
            archive.forget_transaction(&self.connection);
        }
    }
}

impl Drop for Database {
    /// After a failed sync, the log is the only complete copy of its pages, so SQLite must not delete it.
    fn drop(&mut self) {
        let _ = self.flusher.wait();
        let _ = keep_log(&self.connection, self.has_failed_sync());
    }
}

fn is_forgotten(forgotten: &HashMap<String, i64>, stored: &Stored) -> bool {
    let until = forgotten.get(&*stored.channel);
    until.is_some_and(|until| stored.record.ts as i64 <= *until)
}

/// Bytes that the write-ahead log keeps when it begins again.
pub(crate) const LOG_KEPT: u64 = 8 << 20;

#[cfg(test)]
mod tests;
