//! The write-ahead log of the writer: its syncs, their failures, and its length.
//!
//! After a failed sync, Linux marks the pages as written. They stay readable, and the next sync succeeds without them.
//! One failure therefore makes all later syncs fail, even in the next run, until the whole log has been copied.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, OnceLock};

use mles_common::io::thread::lock;
use rusqlite::Connection;

use super::connection::sync_again;
use super::sql::{PAGE_SIZE, checkpoint};
use super::trouble::Trouble;
use super::wal::{AFTER_FAILURE, FRAME_HEADER, HEADER, Log, Synced, salt_of};
use crate::history::base::location::{lock_of, log_of};
use crate::history::base::platform::Machine;

/// The files stay open, so that a record never describes another log that has taken this one's place.
#[derive(Debug)]
pub(crate) struct OpenLog {
    pub(super) path: PathBuf,
    /// The system reports a failure to each descriptor, but only once.
    pub(super) file: File,
    /// Keeps one thread from succeeding while the other has not yet noted its failure.
    syncing: Mutex<()>,
    lock_file: File,
    /// The cause of the first failed sync.
    failure: OnceLock<String>,
    machine: Machine,
}

impl OpenLog {
    /// For a database that has just been opened. Empties the log if a sync of it has failed.
    pub(super) fn new(
        database: &Path,
        connection: &Connection,
        machine: &Machine,
    ) -> Result<Self, Trouble> {
        let log = Self {
            path: log_of(database),
            file: File::options()
                .read(true)
                .write(true)
                .open(log_of(database))?,
            syncing: Mutex::default(),
            lock_file: File::options().write(true).open(lock_of(database))?,
            failure: OnceLock::new(),
            machine: machine.clone(),
        };
        let length = log.lock_file.metadata()?.len();
        if length == AFTER_FAILURE
            && let Err(trouble) = sync_again(connection, &log.file, &log.path, machine)
                .and_then(|()| empty_log(connection, &log.path))
        {
            log.failure.get_or_init(|| trouble.to_string());
        } else if length <= AFTER_FAILURE {
            // A new record claims no frames.
            let _ = log.lock_file.set_len(AFTER_FAILURE + 1);
            let _ = log.lock_file.sync_data();
        }
        Ok(log)
    }

    /// Fails if a sync has failed.
    pub(super) fn check(&self) -> Result<(), Trouble> {
        let failure = self.failure.get().cloned();
        failure.map_or(Ok(()), |why| Err(Trouble::Unsynced(why)))
    }

    /// Runs work that syncs the log or the database.
    pub(super) fn guard<T>(&self, work: impl FnOnce() -> Result<T, Trouble>) -> Result<T, Trouble> {
        self.check()?;
        let result = work();
        if let Err(Trouble::Unsynced(why)) = &result {
            self.failure.get_or_init(|| why.clone());
            let _ = self.lock_file.set_len(AFTER_FAILURE); // The first error is reported.
        }
        result
    }

    /// Syncs what was committed until now. It costs one wait for the disk, because the system writes the record later.
    pub(crate) fn sync(&self, connection: &Connection) -> Result<(), Trouble> {
        let _syncing = lock(&self.syncing);
        let committed = self.committed(connection);
        self.guard(|| {
            self.machine
                .sync(&self.file, &self.path)
                .map_err(Trouble::unsynced)
        })?;
        if let Some(synced) = committed {
            self.record(synced);
        }
        Ok(())
    }

    pub(super) fn empty(&self, connection: &Connection) -> Result<(), Trouble> {
        self.guard(|| empty_log(connection, &self.path))
    }

    /// Fails if the system has dropped committed frames after a failed sync. SQLite would copy what it finds instead.
    pub(super) fn verify(&self, connection: &Connection) -> Result<(), Trouble> {
        match self.committed(connection) {
            Some(committed) if Log::read(&self.file, Some(committed)).is_damaged => {
                // The salvage and the next run must miss those frames too.
                self.record(committed);
                Err(Trouble::Damaged(
                    "a failed sync has lost a part of its write-ahead log".to_owned(),
                ))
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Appends zeros if the frames are near the end. A sync of a file that has grown also writes the file system's
    /// journal, which triples the cost of a small commit. The caller must have the write lock.
    pub(super) fn extend(&self, frames: i64) -> Result<(), Trouble> {
        let (length, step) = (self.file.metadata()?.len(), self.machine.scale().of(STEP));
        // An empty log stays empty, because zeros in place of its header look like damage.
        if length > 0
            && length < bytes_of(frames) + step / 8
            && self.machine.free_space(&self.path)? > 64 * STEP
        {
            self.file.write_all_at(&vec![0; step as usize], length)?;
        }
        Ok(())
    }

    /// Gives back the space after the committed frames. The caller must have the write lock.
    pub(super) fn cut(&self, frames: i64) -> Result<(), Trouble> {
        let length = self.file.metadata()?.len();
        Ok(self.file.set_len(length.min(bytes_of(frames)))?)
    }

    /// `None` if the log is empty, or starts again just now.
    fn committed(&self, connection: &Connection) -> Option<Synced> {
        let salt = salt_of(&self.file)?;
        let frames = checkpoint(connection, "NOOP").ok()?.try_into().ok()?;
        (salt_of(&self.file)? == salt).then_some(Synced { salt, frames })
    }

    fn record(&self, synced: Synced) {
        // The messages are safe without the record. An outdated one only claims too little.
        if let Err(error) = synced.write(&self.lock_file) {
            tracing::debug!("--history-file: can't write to the lock file: {error}");
        }
    }
}

/// Copies the write-ahead log into the file, and cuts it to nothing.
pub(crate) fn empty_log(connection: &Connection, log: &Path) -> Result<(), Trouble> {
    if connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get(0))? {
        return Err(Trouble::Passing("another program is reading it".to_owned()));
    }
    // A backup has no log.
    if log.exists() {
        // Otherwise a power cut brings deleted text back.
        File::open(log)?.sync_data().map_err(Trouble::unsynced)?;
    }
    Ok(())
}

fn bytes_of(frames: i64) -> u64 {
    HEADER as u64 + frames as u64 * (FRAME_HEADER as u64 + u64::from(PAGE_SIZE))
}

/// The zeros that the log gets at a time, in bytes.
const STEP: u64 = 256 << 10;
