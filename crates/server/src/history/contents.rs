//! What a file holds, for people. A server may be using it.

use std::collections::HashSet;
use std::path::Path;

use mles_sansio::Entry;
use rusqlite::OptionalExtension;

use crate::history::file::purge;
use crate::history::file::tables::window::entry;
use source::{check_log, find, open, with_path};

mod archived;
pub(crate) mod backup;
pub(crate) mod check;
pub(crate) mod forget;
pub(crate) mod redelete;
pub(crate) mod revive;
pub(crate) mod snapshot;
mod source;

pub use archived::ChannelSummary;
pub use forget::Forgotten;

/// All channels, by name.
///
/// # Errors
/// The file can't be read.
pub fn channels(path: &Path) -> Result<Vec<ChannelSummary>, String> {
    with_path(path, || check_log(path))?;
    with_path(path, || archived::list(&open(path)?, path))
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
    with_path(path, || check_log(path))?;
    let connection = with_path(path, || open(path))?;
    let id = find(&connection, path, channel)?;
    with_path(path, || {
        let deleted = purge::ranges(&connection, channel)?;
        // After a wrong clock, the window's table and the archive can have different dates for a message.
        let in_window = archived::window_ids(&connection, channel)?;
        let mut shown = HashSet::new();
        let mut show = |entry: &Entry| {
            let is_repeated = in_window.contains(&entry.id()) && !shown.insert(entry.id());
            match is_repeated || deleted.iter().any(|range| range.contains(entry.id())) {
                true => true,
                false => show(entry),
            }
        };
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
/// are copied into a folder beside it. The copy gets its name when it is complete and verified. Payloads that
/// the original has lost are logged as a warning.
///
/// # Errors
/// The file can't be read, or the copy can't be written, for example because it exists.
pub fn back_up(path: &Path, copy: &Path) -> Result<(), String> {
    for warning in backup::back_up(path, copy, &drop)? {
        tracing::warn!("{warning}");
    }
    Ok(())
}

/// Deletes a channel, and overwrites its messages in the file. Deletion records keep peers from restoring them.
///
/// # Errors
/// The file can't be written, or does not have the channel.
pub fn forget(path: &Path, channel: &str) -> Result<Forgotten, String> {
    forget::forget(path, channel, &drop)
}
