//! Waits for the disk on a thread, so that commits don't.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;

use mles_common::io::thread::lock;
use rusqlite::Connection;

use crate::history::database::{PAGE_SIZE, Trouble, checkpoint, connect};
use crate::history::location::log_of;
use crate::history::platform::Machine;

/// Syncs committed transactions to the disk, and copies a long write-ahead log into the database.
#[derive(Debug)]
pub(crate) struct Flusher {
    connection: Arc<Mutex<Connection>>,
    log: PathBuf,
    machine: Machine,
    thread: Option<JoinHandle<()>>,
    /// The error of the last request.
    trouble: Arc<Mutex<Option<Trouble>>>,
}

impl Flusher {
    /// For a database that is open.
    pub(crate) fn new(path: &Path, machine: &Machine) -> Result<Self, Trouble> {
        Ok(Self {
            connection: Arc::new(Mutex::new(connect(path)?)),
            log: log_of(path),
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
        let (connection, log) = (self.connection.clone(), self.log.clone());
        let (machine, trouble) = (self.machine.clone(), self.trouble.clone());
        let run = move || *lock(&trouble) = flush(&machine, &lock(&connection), &log, copies).err();
        self.thread = self.machine.in_background(Box::new(run))?;
        Ok(true)
    }

    /// Syncs what was committed until now, on the caller's thread.
    pub(crate) fn sync_log(&self) -> Result<(), Trouble> {
        Ok(self.machine.sync_log(&self.log)?)
    }

    /// Waits for the last request.
    pub(crate) fn wait(&mut self) -> Result<(), Trouble> {
        let _ = self.thread.take().map(JoinHandle::join);
        lock(&self.trouble).take().map_or(Ok(()), Err)
    }
}

impl Drop for Flusher {
    fn drop(&mut self) {
        let _ = self.wait();
    }
}

fn flush(
    machine: &Machine,
    connection: &Connection,
    log: &Path,
    copies: bool,
) -> Result<(), Trouble> {
    machine.sync_log(log)?;
    if copies
        || checkpoint(connection, "NOOP")? * i64::from(PAGE_SIZE)
            >= machine.scale().of(COPY_BYTES) as i64
    {
        checkpoint(connection, "PASSIVE")?;
    }
    Ok(())
}

/// Bytes in the log above which it is copied. Pages that change often are then copied only once.
const COPY_BYTES: u64 = 4 << 20;
