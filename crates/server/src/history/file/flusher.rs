//! Waits for the disk on a thread, so that commits don't.

use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use rusqlite::Connection;

use super::open_log::OpenLog;
use super::sql::{PAGE_SIZE, checkpoint};
use super::trouble::Trouble;
use crate::history::base::platform::Machine;

/// Syncs committed transactions to the disk, and copies a long write-ahead log into the database.
#[derive(Debug)]
pub(crate) struct Flusher {
    pub(crate) log: Arc<OpenLog>,
    connection: Arc<Mutex<Connection>>,
    machine: Machine,
    thread: Option<JoinHandle<()>>,
    copied_at: Instant,
    /// The error of the last request.
    trouble: Arc<Mutex<Option<Trouble>>>,
}

impl Flusher {
    /// For a database that is open. The flusher needs a connection of its own.
    pub(crate) fn new(log: OpenLog, connection: Connection, machine: &Machine) -> Self {
        Self {
            log: Arc::new(log),
            connection: Arc::new(Mutex::new(connection)),
            machine: machine.clone(),
            thread: None,
            copied_at: machine.now(),
            trouble: Arc::default(),
        }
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
        let copies = copies || self.copied_at + COPY_INTERVAL <= self.machine.now();
        if copies {
            self.copied_at = self.machine.now();
        }

        let (log, connection) = (self.log.clone(), self.connection.clone());
        let (machine, trouble) = (self.machine.clone(), self.trouble.clone());
        let run = move || *lock(&trouble) = flush(&log, &lock(&connection), &machine, copies).err();
        self.thread = self.machine.in_background(Box::new(run))?;
        Ok(true)
    }

    /// The number of committed frames. The writer's own connection can't tell that during a transaction.
    pub(super) fn frames(&self) -> Result<i64, Trouble> {
        Ok(checkpoint(&lock(&self.connection), "NOOP")?)
    }

    /// Syncs and copies the log, and waits for that.
    pub(crate) fn finish(&mut self) -> Result<(), Trouble> {
        self.wait()?;
        self.start(true)?;
        self.wait()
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
    log: &OpenLog,
    connection: &Connection,
    machine: &Machine,
    copies: bool,
) -> Result<(), Trouble> {
    log.sync(connection)?;

    let bytes = checkpoint(connection, "NOOP")? * i64::from(PAGE_SIZE);
    if copies || bytes >= machine.scale().of(COPY_BYTES) as i64 {
        log.guard(|| Ok(checkpoint(connection, "PASSIVE")?))?;
    }
    Ok(())
}

/// Bytes in the log above which it is copied. Pages that change often are then copied only once.
const COPY_BYTES: u64 = 4 << 20;

/// A trickle starts the log again this often. After each expiry, only a short log then has to be filled with zeros.
const COPY_INTERVAL: Duration = Duration::from_secs(10 * 60);
