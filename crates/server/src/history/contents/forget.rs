//! `mles history --forget`: selects, deletes and rewrites as `mles erase` does, but without a server.

use std::fs;
use std::path::Path;
use std::time::Duration;

use mles_sansio::history::{Deletion, IdRange};
use rusqlite::{Connection, TransactionBehavior, params};

use super::source::{check_log, find, with_path};
use crate::history::base::location::{folder_of, identity};
use crate::history::base::platform::Machine;
use crate::history::base::progress::{OnProgress, Progress, REMOVING, REWRITING, SEARCHING};
use crate::history::base::selection::{Filter, Selection};
use crate::history::file::archive::refused;
use crate::history::file::connection::connect;
use crate::history::file::lock::Lock;
use crate::history::file::payloads::{self, locate};
use crate::history::file::purge::{self, Purge};
use crate::history::file::schema;
use crate::history::file::select::select;
use crate::history::file::tables::kept;
use crate::history::file::trouble::Trouble;
use crate::history::file::{vacuum, wal};

/// What was deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Forgotten {
    /// Messages and announcements.
    pub messages: u64,
    /// Whether a server is using the file, and so has them in its memory.
    pub server_runs: bool,
}

/// How long a server may keep the file busy.
const BUSY_TIMEOUT: Duration = Duration::from_secs(30);

/// A waiting server tries to get the file at least this often, so it gets its turn between two steps.
const SERVER_TURN: Duration = Duration::from_millis(110);

/// See [`super::forget()`].
pub fn forget(path: &Path, channel: &str, progress: OnProgress<'_>) -> Result<Forgotten, String> {
    let server_runs = Lock::is_taken(path);
    let opened = identity(path.metadata());
    let connection = with_path(path, || open(path, server_runs))?;
    find(&connection, path, channel)?;
    let job = Job {
        connection,
        path,
        channel,
        server_runs,
        machine: Machine::default(),
    };
    progress(Progress::begin(SEARCHING));
    let (messages, purge) = with_path(path, || job.delete())?;
    job.overwrite(purge, progress).map_err(|trouble| {
        format!(
            "deleted {messages} messages, but has not rewritten '{}', so their text may remain in it: {trouble}; fix \
             that, and repeat the command",
            path.display()
        )
    })?;
    // Until now, a repeated command still finds the channel.
    with_path(path, || job.remove_channel())?;
    if identity(path.metadata()) != opened {
        return Err(format!(
            "the server has replaced '{}' meanwhile: repeat the command",
            path.display()
        ));
    }
    Ok(Forgotten {
        messages,
        server_runs,
    })
}

fn open(path: &Path, server_runs: bool) -> Result<Connection, Trouble> {
    check_log(path)?;
    // Only the server can tell whether the system has dropped a part of the log since.
    if server_runs && wal::has_failed_sync(path) {
        let why = "the server can't sync it; try again when the server stores messages again";
        return Err(Trouble::Passing(why.to_owned()));
    }
    let mut connection = connect(path)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    // A transaction that begins with a read fails at once if the server writes meanwhile.
    connection.set_transaction_behavior(TransactionBehavior::Immediate);
    if server_runs && !schema::is_current(&connection)? {
        let why = "a server of an earlier version uses it; restart that server";
        return Err(Trouble::Passing(why.to_owned()));
    }
    // The deletion has to be on the disk before the files of its payloads go.
    connection.execute_batch("PRAGMA synchronous = FULL; PRAGMA temp_store = MEMORY")?;
    schema::migrate(&connection, Machine::default().unix())?;
    Ok(connection)
}

struct Job<'a> {
    connection: Connection,
    path: &'a Path,
    channel: &'a str,
    server_runs: bool,
    machine: Machine,
}

impl Job<'_> {
    /// Records the deletion. Returns the number of messages, and the work that remains.
    fn delete(&self) -> Result<(u64, Purge), Trouble> {
        let connection = &self.connection;
        let transaction = connection.unchecked_transaction()?;
        let until = self
            .server_runs
            .then(|| self.stop_server_writes())
            .transpose()?;
        transaction.commit()?;

        let filter = Filter {
            channel: Some(self.channel.to_owned()),
            until,
            includes_joins: true,
            ..Filter::default()
        };
        let mut selection = Selection::default();
        select(connection, &filter, &mut |message| {
            selection.add(&filter, &message)
        })?;
        let messages = selection.count().messages;
        refused::select(connection, &filter, &mut |message| {
            selection.add(&filter, &message)
        })?;
        let mut deletions = selection.into_deletions(&filter);
        deletions.extend(self.expired()?);
        for deletion in &mut deletions {
            deletion.ts = self.machine.unix();
        }

        let transaction = connection.unchecked_transaction()?;
        let mut purge = Purge::open(connection, self.path, &self.machine)?;
        purge.begin(connection, &deletions, &Default::default())?;
        connection.execute("DELETE FROM lost WHERE channel = ?", [self.channel])?;
        if let Some(kept) = kept::channel_id(connection, self.channel)? {
            connection.execute("DELETE FROM hole WHERE channel = ?", [kept])?;
        }
        transaction.commit()?;
        Ok((messages, purge))
    }

    /// The channel loses its holes, so only tombstones can keep a peer from supplying its expired messages again.
    fn expired(&self) -> Result<Vec<Deletion>, Trouble> {
        let Some(kept) = kept::channel_id(&self.connection, self.channel)? else {
            return Ok(Vec::new());
        };
        let mut select = self
            .connection
            .prepare("SELECT server, seq, ts FROM hole WHERE channel = ? AND kind = 1")?;
        let deletions = select.query_map([kept], |row| {
            let number = |column| row.get(column).map(i64::cast_unsigned);
            Ok(Deletion::new(
                self.channel.into(),
                IdRange::new(number(0)?, 1, number(1)?),
                number(2)?,
            ))
        })?;
        Ok(deletions.collect::<Result<_, _>>()?)
    }

    /// Keeps the running server from writing the messages in its memory again. Returns the time up to which that holds.
    fn stop_server_writes(&self) -> Result<u64, Trouble> {
        let connection = &self.connection;
        let select = "SELECT ifnull(max(ts), 0) FROM entry WHERE channel = (SELECT id FROM channel WHERE name = ?)";
        let in_window = connection.query_row(select, [self.channel], |row| row.get(0))?;
        let mut until = (self.machine.unix() as i64).max(in_window);
        if let Some(kept) = kept::channel_id(connection, self.channel)? {
            let select = "SELECT ifnull(max(ts), 0) FROM archived WHERE channel = ?";
            until = until.max(connection.query_row(select, [kept], |row| row.get(0))?);
        }
        connection.execute(
            "INSERT OR REPLACE INTO forgotten (channel, ts) VALUES (?, ?)",
            params![self.channel, until],
        )?;
        Ok(until as u64)
    }

    fn overwrite(&self, mut purge: Purge, progress: OnProgress<'_>) -> Result<(), Trouble> {
        let (connection, folder) = (&self.connection, folder_of(self.path));
        // The folder `pending` belongs to the server.
        let mut discard = |file| locate(&folder, file, |path| fs::remove_file(path)).map(drop);
        let total = purge::remaining(connection)?;
        while purge.has_work() {
            let done = total.saturating_sub(purge::remaining(connection)?);
            progress(Progress::part(REMOVING, done, total));
            if !purge.may_grow_log() {
                vacuum::wait_for_empty_log(connection, self.path, &self.machine)?;
            }
            let transaction = connection.unchecked_transaction()?;
            purge.step(connection, &mut discard)?;
            payloads::sync_removals(&folder)?;
            transaction.commit()?;
            if self.server_runs {
                self.machine.sleep(SERVER_TURN);
            }
        }
        if !self.server_runs {
            // Only invalid rows are left, which no selection finds.
            connection.execute(
                "DELETE FROM entry WHERE channel = (SELECT id FROM channel WHERE name = ?)",
                [self.channel],
            )?;
        }
        progress(Progress::begin(REWRITING));
        vacuum::vacuum(connection, self.path, &self.machine)
    }

    /// A running server may have stored new messages meanwhile. The channel stays then.
    fn remove_channel(&self) -> Result<(), Trouble> {
        let connection = &self.connection;
        let delete = "DELETE FROM channel WHERE name = ? AND NOT EXISTS (SELECT 1 FROM entry WHERE channel = channel.id)";
        connection.execute(delete, [self.channel])?;
        if let Some(kept) = kept::channel_id(connection, self.channel)? {
            let delete = "DELETE FROM kept WHERE id = ?1 AND NOT EXISTS (SELECT 1 FROM archived WHERE channel = ?1) \
                          AND NOT EXISTS (SELECT 1 FROM hole WHERE channel = ?1)";
            if connection.execute(delete, [kept])? > 0 {
                // A crash may have left files without rows.
                payloads::remove_channel(&folder_of(self.path), kept)?;
            }
        }
        Ok(())
    }
}
