//! Waits for the disk on a thread, so that commits don't.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;

use mles_common::io::thread::lock;
use rusqlite::Connection;

use super::sql::{PAGE_SIZE, checkpoint};
use super::trouble::Trouble;
use super::wal::{Synced, salt_of};
use crate::history::base::location::{lock_of, log_of};
use crate::history::base::platform::Machine;

/// Syncs committed transactions to the disk, and copies a long write-ahead log into the database.
#[derive(Debug)]
pub(crate) struct Flusher {
    log: Arc<OpenLog>,
    connection: Arc<Mutex<Connection>>,
    machine: Machine,
    thread: Option<JoinHandle<()>>,
    /// The error of the last request.
    trouble: Arc<Mutex<Option<Trouble>>>,
}

impl Flusher {
    /// For a database that is open. The flusher needs a connection of its own.
    pub(crate) fn new(
        path: &Path,
        connection: Connection,
        machine: &Machine,
    ) -> Result<Self, Trouble> {
        Ok(Self {
            log: Arc::new(OpenLog::new(path)?),
            connection: Arc::new(Mutex::new(connection)),
            machine: machine.clone(),
            thread: None,
            trouble: Arc::default(),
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
        let (log, connection) = (self.log.clone(), self.connection.clone());
        let (machine, trouble) = (self.machine.clone(), self.trouble.clone());
        let run = move || *lock(&trouble) = log.flush(&lock(&connection), &machine, copies).err();
        self.thread = self.machine.in_background(Box::new(run))?;
        Ok(true)
    }

    /// Syncs what was committed until now, on the caller's thread and with the caller's connection. It costs one wait
    /// for the disk, because the next request syncs the record in the lock file.
    pub(crate) fn sync_log(&self, connection: &Connection) -> Result<(), Trouble> {
        self.log.sync(connection, &self.machine)?;
        // The system reports a failed write only once, perhaps to the other thread.
        self.take_error()
    }

    /// Waits for the last request.
    pub(crate) fn wait(&mut self) -> Result<(), Trouble> {
        let _ = self.thread.take().map(JoinHandle::join);
        self.take_error()
    }

    fn take_error(&self) -> Result<(), Trouble> {
        lock(&self.trouble).take().map_or(Ok(()), Err)
    }
}

impl Drop for Flusher {
    fn drop(&mut self) {
        let _ = self.wait();
    }
}

/// The files stay open, so that a record never describes another log that has taken this one's place.
#[derive(Debug)]
struct OpenLog {
    path: PathBuf,
    file: Option<File>,
    lock_file: File,
}

impl OpenLog {
    fn new(database: &Path) -> Result<Self, Trouble> {
        let log = Self {
            path: log_of(database),
            file: File::open(log_of(database)).ok(),
            lock_file: File::options().write(true).open(lock_of(database))?,
        };
        if Synced::read(database).is_none() {
            log.record(Synced::default());
            log.sync_record();
        }
        Ok(log)
    }

    fn flush(
        &self,
        connection: &Connection,
        machine: &Machine,
        copies: bool,
    ) -> Result<(), Trouble> {
        self.sync(connection, machine)?;
        self.sync_record();
        if copies
            || checkpoint(connection, "NOOP")? * i64::from(PAGE_SIZE)
                >= machine.scale().of(COPY_BYTES) as i64
        {
            checkpoint(connection, "PASSIVE")?;
        }
        Ok(())
    }

    fn sync(&self, connection: &Connection, machine: &Machine) -> Result<(), Trouble> {
        let committed = self.committed(connection);
        machine.sync(&File::open(&self.path)?, &self.path)?;
        if let Some(synced) = committed {
            self.record(synced);
        }
        Ok(())
    }

    /// `None` if the log is empty, or starts again just now.
    fn committed(&self, connection: &Connection) -> Option<Synced> {
        let file = self.file.as_ref()?;
        let salt = salt_of(file)?;
        let frames = checkpoint(connection, "NOOP").ok()?.try_into().ok()?;
        (salt_of(file)? == salt).then_some(Synced { salt, frames })
    }

    fn record(&self, synced: Synced) {
        // The messages are safe without the record.
        if let Err(error) = synced.write(&self.lock_file) {
            tracing::debug!("--history-file: can't write to the lock file: {error}");
        }
    }

    fn sync_record(&self) {
        let _ = self.lock_file.sync_data(); // An outdated record only claims too little.
    }
}

/// Bytes in the log above which it is copied. Pages that change often are then copied only once.
const COPY_BYTES: u64 = 4 << 20;
