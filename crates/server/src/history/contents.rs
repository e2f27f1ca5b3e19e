//! What a file holds, for people. A server may be using it.

use std::collections::HashSet;
use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::Duration;

use mles_common::io::clock::Clock;
use mles_sansio::Entry;
use rusqlite::types::{ToSqlOutput, ValueRef};
use rusqlite::{Connection, OptionalExtension, params};

use crate::history::archive::{self, files};
use crate::history::database::{Trouble, checkpoint, connect, has_tables};
use crate::history::lock::Lock;
use crate::history::read::{entry, open_to_read};

mod archived;

/// A channel in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChannelSummary {
    /// Its name.
    pub name: String,
    /// Its messages, with the announcements of members.
    pub messages: u64,
    /// Bytes of all its payloads.
    pub bytes: u64,
    /// The time of the latest message, in microseconds since 1970.
    pub latest: u64,
}

/// What was deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Forgotten {
    /// Messages and announcements.
    pub messages: u64,
    /// Whether a server is using the file, and so has them in its memory.
    pub server_runs: bool,
}

/// All channels, by name.
///
/// # Errors
/// The file can't be read.
pub fn channels(path: &Path) -> Result<Vec<ChannelSummary>, String> {
    with_path(path, || {
        let connection = open_to_read(path)?;
        let mut select = connection.prepare(
            "SELECT name, count(*), sum(octet_length(payload)), max(ts) \
             FROM entry JOIN channel ON channel.id = entry.channel GROUP BY name ORDER BY name",
        )?;
        let number = |value: i64| u64::try_from(value).unwrap_or_default();
        let rows = select.query_map([], |row| {
            Ok(ChannelSummary {
                name: row.get(0)?,
                messages: number(row.get(1)?),
                bytes: number(row.get(2)?),
                latest: number(row.get(3)?),
            })
        })?;
        let window = rows.collect::<Result<_, _>>()?;
        archived::add_to_list(&connection, path, window)
    })
}

/// Passes the messages of a channel to `show`, in their order, until it returns false.
///
/// # Errors
/// The file can't be read, or does not have the channel.
pub fn export(
    path: &Path,
    channel: &str,
    mut show: impl FnMut(&Entry) -> bool,
) -> Result<(), String> {
    let connection = with_path(path, || open_to_read(path))?;
    let id = find(&connection, path, channel)?;
    with_path(path, || {
        // A peer can supply a message again after the window has forgotten it.
        let ids = "SELECT min(id) FROM entry WHERE channel = ? GROUP BY origin, seq ORDER BY ts, origin, seq";
        let mut select = connection.prepare(ids)?;
        let ids = select.query_map([id], |row| row.get(0))?;
        let ids: Vec<i64> = ids.collect::<Result<_, _>>()?;
        let entries = "SELECT channel, origin, seq, ts, uid, payload FROM entry WHERE id = ?";
        let mut select = connection.prepare(entries)?;
        let mut uids = HashSet::new();
        let mut older = archived::Export::new(&connection, path, channel)?;
        for id in ids {
            // It may have been deleted. Nothing is being read while it is shown: a pager may wait for hours, and the
            // write-ahead log of the server would grow.
            let found = select.query_row([id], |row| Ok(entry(row, &mut uids)));
            if let Some(entry) = found.optional()?.flatten()
                && !(older.show_before(Some(&entry), &mut show)? && show(&entry))
            {
                return Ok(());
            }
        }
        older.show_before(None, &mut show)?;
        older.finish()
    })
}

/// Copies all that the file has into a new one, which only this user can read. Payloads that the archive stores apart
/// are linked or copied into a folder beside it.
///
/// # Errors
/// The file can't be read, or the copy can't be written, for example because it exists.
pub fn back_up(path: &Path, copy: &Path) -> Result<(), String> {
    let connection = with_path(path, || open_to_read(path))?;
    let folder = archive::folder_of(copy);
    if folder.exists() {
        return Err(format!("'{}' exists: give another name", folder.display()));
    }
    let mut options = File::options();
    let file = options.write(true).create_new(true).mode(0o600).open(copy);
    let file = file.map_err(|error| match error.kind() == ErrorKind::AlreadyExists {
        true => format!("'{}' exists: give another name", copy.display()),
        false => format!("'{}': {error}", copy.display()),
    })?;
    let written = with_path(copy, || {
        // An absolute path is no URI.
        let to = std::fs::canonicalize(copy)?;
        let to = ToSqlOutput::Borrowed(ValueRef::Text(to.as_os_str().as_bytes()));
        connection.execute("VACUUM INTO ?", [to])?;
        file.sync_all()?;
        archived::copy_files(path, copy)
    });
    // After an error the copy is not complete.
    written.inspect_err(|_| _ = (std::fs::remove_file(copy), std::fs::remove_dir_all(&folder)))
}

/// Deletes a channel, and overwrites its messages in the file. Deletion records keep peers from restoring them.
///
/// # Errors
/// The file can't be written, or does not have the channel.
pub fn forget(path: &Path, channel: &str) -> Result<Forgotten, String> {
    let server_runs = Lock::is_taken(path);
    let mut connection = with_path(path, || {
        let connection = connect(path)?;
        connection.busy_timeout(BUSY_TIMEOUT)?;
        has_tables(&connection)?;
        Ok(connection)
    })?;
    let id = find(&connection, path, channel)?;
    with_path(path, || {
        let transaction = connection.transaction()?;
        let latest = "SELECT max(ts) FROM entry WHERE channel = ?";
        let latest: Option<i64> = transaction.query_row(latest, [id], |row| row.get(0))?;
        let now = i64::try_from(Clock::new().now().unix).unwrap_or(i64::MAX);
        let removed = archived::forget(&transaction, path, channel, now as u64)?;
        let messages = transaction.execute("DELETE FROM entry WHERE channel = ?", [id])?;
        transaction.execute("DELETE FROM channel WHERE id = ?", [id])?;
        if server_runs {
            // It must not write them again.
            transaction.execute(
                "INSERT OR REPLACE INTO forgotten (channel, ts) VALUES (?, ?)",
                params![channel, now.max(latest.unwrap_or_default())],
            )?;
        }
        transaction.commit()?;
        if let Some(kept) = removed.channel {
            files::remove_channel(&archive::folder_of(path), kept)?;
        }
        // Deleted rows stay in the file until their place is used again, and in its write-ahead log.
        connection.execute_batch("VACUUM")?;
        checkpoint(&connection, "TRUNCATE")?;
        Ok(Forgotten {
            messages: messages as u64 + removed.only_archived,
            server_runs,
        })
    })
}

/// The id of a channel in the window's table; `None` if only the archive has it.
fn find(connection: &Connection, path: &Path, channel: &str) -> Result<Option<i64>, String> {
    let select = "SELECT id FROM channel WHERE name = ?";
    let id = connection.query_row(select, [channel], |row| row.get(0));
    let id = with_path(path, || Ok(id.optional()?))?;
    if id.is_some() || with_path(path, || archived::channel_id(connection, channel))?.is_some() {
        return Ok(id);
    }
    let path = path.display();
    Err(format!(
        "'{path}' has no channel '{channel}': mles history '{path}' lists them"
    ))
}

/// Runs `work`, and names the file in its error.
fn with_path<T>(path: &Path, work: impl FnOnce() -> Result<T, Trouble>) -> Result<T, String> {
    work().map_err(|trouble| format!("'{}': {trouble}", path.display()))
}

/// How long a server may keep the file busy.
const BUSY_TIMEOUT: Duration = Duration::from_secs(30);
