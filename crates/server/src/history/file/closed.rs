//! The mark of a file whose messages were stored behind keys. A server that requires no key must not use the file.

use std::fs::File;
use std::path::Path;

use rusqlite::Connection;

use super::connection::{WITHOUT_LOG, connect, open_to_read, open_with};
use super::salvage;
use super::sql::number;
use super::trouble::Trouble;
use crate::history::config::ArchiveSettings;

/// The table has no rows. Its definition is the mark, which backups and salvages copy.
const TABLE: &str = "closed";

const REFUSAL: &str = "its messages were stored behind keys, but this server requires no key; start the server \
    with its settings (mles serve, or --config FILE), or choose another --history-file; to let everyone read these \
    messages, use --keys with the line 'public - read+write *'";

pub(crate) fn mark(connection: &Connection) -> Result<(), Trouble> {
    Ok(connection.execute_batch(&format!("CREATE TABLE IF NOT EXISTS {TABLE} (unused)"))?)
}

/// Sets or removes the mark of a file that no server is using.
pub fn set(path: &Path, is_closed: bool) -> Result<(), Trouble> {
    let connection = connect(path)?;
    match is_closed {
        true => mark(&connection),
        false => Ok(connection.execute_batch(&format!("DROP TABLE IF EXISTS {TABLE}"))?),
    }
}

/// Refuses a file with the mark, unless the server is closed too. This process must not have the file open, because
/// closing a descriptor releases SQLite's locks.
pub(crate) fn check(path: &Path, settings: &ArchiveSettings) -> Result<(), String> {
    if settings.is_closed {
        return Ok(());
    }
    let connection = match open_to_read(path) {
        Err(Trouble::Passing(_)) => open_with(path, WITHOUT_LOG),
        opened => opened,
    };
    let is_marked = match connection.and_then(|connection| is_marked(&connection)) {
        Ok(is_marked) => is_marked,
        Err(Trouble::Foreign(_)) => false,
        // A file that can't be read at all gives away nothing, and is checked again before each attempt.
        Err(_) => File::open(path).is_ok_and(|file| salvage::has_table(path, &file, TABLE)),
    };
    match is_marked {
        true => Err(REFUSAL.to_owned()),
        false => Ok(()),
    }
}

/// Version 0.5.0 set no mark, but it stored the labels of keys.
fn is_marked(connection: &Connection) -> Result<bool, Trouble> {
    let has_label = "SELECT EXISTS (SELECT 1 FROM entry WHERE who NOT NULL)";
    Ok(connection.table_exists(None, TABLE)? || number(connection, has_label)? > 0)
}
