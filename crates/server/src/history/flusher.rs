//! Waits for the disk on a thread, so that commits don't.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;

use mles_common::io::file::with_suffix;
use mles_common::io::thread::{SERVICE, lock, spawn};
use rusqlite::Connection;

use crate::history::database::{PAGE_SIZE, Trouble, checkpoint, connect};

/// Syncs committed transactions to the disk, and copies a long write-ahead log into the database.
#[derive(Debug)]
pub(crate) struct Flusher {
    connection: Arc<Mutex<Connection>>,
    log: PathBuf,
    thread: Option<JoinHandle<Result<(), Trouble>>>,
}

impl Flusher {
    /// For a database that is open.
    pub(crate) fn new(path: &Path) -> Result<Self, Trouble> {
        Ok(Self {
            connection: Arc::new(Mutex::new(connect(path)?)),
            log: with_suffix(path, "-wal"),
            thread: None,
        })
    }

    /// Syncs what was committed until now, and copies the log if it is long, or with `copies`. Returns false if the disk
    /// is still busy with the last request.
    ///
    /// # Errors
    /// The last request has failed.
    pub(crate) fn start(&mut self, copies: bool) -> Result<bool, Trouble> {
        if self.thread.as_ref().is_some_and(|it| !it.is_finished()) {
            return Ok(false);
        }
        self.wait()?;
        let (connection, log) = (self.connection.clone(), self.log.clone());
        let run = move || flush(&lock(&connection), &log, copies);
        self.thread = Some(spawn("disk", SERVICE, run)?);
        Ok(true)
    }

    /// Syncs what was committed until now, on the caller's thread.
    pub(crate) fn sync_log(&self) -> Result<(), Trouble> {
        Ok(File::open(&self.log)?.sync_data()?)
    }

    /// Waits for the last request.
    pub(crate) fn wait(&mut self) -> Result<(), Trouble> {
        let ended = self.thread.take().map(JoinHandle::join);
        ended.and_then(Result::ok).unwrap_or(Ok(()))
    }
}

impl Drop for Flusher {
    fn drop(&mut self) {
        let _ = self.wait();
    }
}

fn flush(connection: &Connection, log: &Path, copies: bool) -> Result<(), Trouble> {
    File::open(log)?.sync_data()?;
    if copies || checkpoint(connection, "NOOP")? * i64::from(PAGE_SIZE) >= COPY_BYTES {
        checkpoint(connection, "PASSIVE")?;
    }
    Ok(())
}

/// Bytes in the log above which it is copied. Pages that change often are then copied only once.
const COPY_BYTES: i64 = 4 << 20;
