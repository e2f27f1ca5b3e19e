//! The connections on which other threads read the history file, while the writer has it locked.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use mles_common::io::thread::lock;
use rusqlite::Connection;

use super::archive::read::Channel;
use super::connection::{connect_to_locked, open_to_read};
use super::findings::Findings;
use super::payloads::Shortage;
use super::schema;
use super::trouble::Trouble;
use crate::history::base::location::{folder_of, identity};
use crate::history::base::unavailable::Unavailable;

/// Limit on the connections, and so on the queries that run at the same time.
pub(crate) const READERS: usize = 2;

/// Limit on the requests that wait for a connection, and on the time that they wait.
const WAITING_MAX: usize = 64;
const WAIT_MAX: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(crate) struct ReadPool {
    path: PathBuf,
    pub(crate) folder: PathBuf,
    state: Mutex<State>,
    returned: Condvar,
    pub(crate) shortage: Arc<Shortage>,
    pub(crate) findings: Findings,
}

#[derive(Debug, Default)]
struct State {
    is_open: bool,
    /// Whether the writer is opening the file again, so that a query should wait.
    is_paused: bool,
    /// Whether the writer has no connection.
    is_unwritten: bool,
    /// Device and inode number of the file that the writer has locked.
    file: Option<(u64, u64)>,
    idle: Vec<Connection>,
    busy: usize,
    waiting: usize,
}

/// Lets others read until it is dropped. No connection may outlive the lock on the file.
#[derive(Debug)]
pub(crate) struct Open(Arc<ReadPool>);

impl Drop for Open {
    fn drop(&mut self) {
        let mut state = lock(&self.0.state);
        state.is_open = false;
        let waited = self.0.returned.wait_while(state, |state| state.busy > 0);
        waited.unwrap_or_else(PoisonError::into_inner).idle.clear();
    }
}

/// Makes queries wait instead of failing while the pool is closed, until it is dropped.
pub(crate) struct Pause<'a>(&'a ReadPool);

impl Drop for Pause<'_> {
    fn drop(&mut self) {
        lock(&self.0.state).is_paused = false;
        self.0.returned.notify_all();
    }
}

impl ReadPool {
    pub(crate) fn new(path: &Path) -> Self {
        Self {
            path: path.to_owned(),
            folder: folder_of(path),
            state: Mutex::default(),
            returned: Condvar::new(),
            shortage: Arc::default(),
            findings: Findings::default(),
        }
    }

    pub(crate) fn open(self: &Arc<Self>, locked: &File, is_unwritten: bool) -> Open {
        let mut state = lock(&self.state);
        state.is_unwritten = is_unwritten;
        state.is_open = true;
        state.file = identity(locked.metadata());
        Open(self.clone())
    }

    pub(crate) fn pause(&self) -> Pause<'_> {
        lock(&self.state).is_paused = true;
        Pause(self)
    }

    /// Runs a query in a transaction. An open transaction keeps the log from being emptied, so `query` must not wait
    /// for a client.
    pub(crate) fn read<T>(
        &self,
        may_refuse: bool,
        query: impl FnOnce(&Connection) -> Result<T, Trouble>,
    ) -> Result<T, Unavailable> {
        let idle = self.borrow(may_refuse)?;
        let mut connection = None;
        let result = idle
            .map_or_else(|| self.connect(), Ok)
            .and_then(|opened| query(&*connection.insert(opened).transaction()?));
        self.findings.note(result.as_ref().err());
        let mut state = lock(&self.state);
        state.idle.extend(connection);
        state.busy -= 1;
        self.returned.notify_all();
        result.map_err(|trouble| Unavailable::Failed(trouble.to_string()))
    }

    fn connect(&self) -> Result<Connection, Trouble> {
        let (locked, is_unwritten) = {
            let state = lock(&self.state);
            (state.file, state.is_unwritten)
        };
        let mut connection = connect_to_locked(&self.path, locked)?;
        // An ordinary connection needs the file `-shm`, for which a full disk has no room.
        if is_unwritten && let Err(Trouble::Passing(_)) = schema::version(&connection) {
            drop(connection);
            connection = open_to_read(&self.path)?;
        } else if is_unwritten {
            schema::add_views(&connection)?;
        }
        connection.execute_batch("PRAGMA query_only = ON; PRAGMA cache_size = -512")?;
        Ok(connection)
    }

    /// Waits for a turn. Returns a connection if one is open already.
    fn borrow(&self, may_refuse: bool) -> Result<Option<Connection>, Unavailable> {
        let mut state = lock(&self.state);
        if may_refuse && state.waiting >= WAITING_MAX {
            return Err(Unavailable::Busy);
        }
        state.waiting += 1;
        let is_taken = |state: &mut State| match state.is_open {
            true => state.busy == READERS,
            false => state.is_paused,
        };
        let waited = self.returned.wait_timeout_while(state, WAIT_MAX, is_taken);
        let (mut state, waited) = waited.unwrap_or_else(PoisonError::into_inner);
        state.waiting -= 1;
        if !state.is_open {
            return Err(Unavailable::Failed(
                "the history file is not open".to_owned(),
            ));
        }
        if waited.timed_out() {
            return Err(Unavailable::Busy);
        }
        state.busy += 1;
        Ok(state.idle.pop())
    }

    pub(crate) fn channel<T>(
        &self,
        name: &str,
        query: impl FnOnce(&Channel<'_>) -> Result<T, Trouble>,
    ) -> Result<T, Unavailable> {
        self.read(true, |it| query(&self.rows(it, name)?))
    }

    pub(crate) fn rows<'a>(
        &'a self,
        connection: &'a Connection,
        name: &'a str,
    ) -> Result<Channel<'a>, Trouble> {
        Ok(Channel::open(connection, &self.folder, name)?.reporting_to(&self.findings))
    }
}
