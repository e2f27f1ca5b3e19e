//! Opens the file that a command names, and explains why that fails.

use std::path::Path;

use rusqlite::{Connection, OptionalExtension};

use crate::history::file::connection::open_to_read;
use crate::history::file::tables::kept;
use crate::history::file::trouble::Trouble;
use crate::history::file::wal;

/// SQLite would show only the messages before the damage, and a change would overwrite the later ones.
pub(super) fn check_log(path: &Path) -> Result<(), Trouble> {
    wal::check(path).map_err(|why| {
        Trouble::Damaged(format!(
            "{why}; start or restart the server, which salvages the messages"
        ))
    })
}

pub(super) fn open(path: &Path) -> Result<Connection, Trouble> {
    let connection = open_to_read(path)?;
    // A container may have no folder for temporary files.
    connection.execute_batch("PRAGMA temp_store = MEMORY")?;
    Ok(connection)
}

/// The id of a channel in the window's table; `None` if only the archive has it.
pub(super) fn find(
    connection: &Connection,
    path: &Path,
    channel: &str,
) -> Result<Option<i64>, String> {
    let select = "SELECT id FROM channel WHERE name = ?";
    let id = connection.query_row(select, [channel], |row| row.get(0));
    let id = with_path(path, || Ok(id.optional()?))?;
    if id.is_some() || with_path(path, || kept::channel_id(connection, channel))?.is_some() {
        return Ok(id);
    }
    let path = path.display();
    Err(format!(
        "'{path}' has no channel '{channel}': mles history '{path}' lists them"
    ))
}

/// Runs `work`, and names the file in its error.
pub(super) fn with_path<T>(
    path: &Path,
    work: impl FnOnce() -> Result<T, Trouble>,
) -> Result<T, String> {
    work().map_err(|trouble| format!("'{}': {trouble}", path.display()))
}
