//! The order of arrival in the file (spec: Z3.5, Z3.6). The column `stamp` is NULL where the stamp equals the date.

use mles_sansio::history::StoredStamps;
use rusqlite::types::ValueRef::{self, Integer, Null};
use rusqlite::{Connection, OptionalExtension};

use super::kept::latest_archived;
use crate::history::base::changes::Stored;
use crate::history::file::checksum;
use crate::history::file::sql::number;
use crate::history::file::trouble::Trouble;

/// It has one row. `last_entry` is the highest id in `entry` at a clean stop, and otherwise NULL.
pub(super) const TABLE: &str = "CREATE TABLE IF NOT EXISTS arrival (id INTEGER PRIMARY KEY, last_entry INTEGER, checksum INTEGER, state BLOB)";

pub(crate) const INDEX: &str = "CREATE INDEX IF NOT EXISTS archived_by_stamp ON archived (channel, stamp, server, seq, ts) WHERE stamp NOT NULL";

/// No stamp is this high.
pub(crate) const LIMIT: i64 = 1 << 52;

pub(crate) fn add_column(connection: &Connection, table: &str) -> Result<(), Trouble> {
    if !connection.column_exists(None, table, "stamp")? {
        connection.execute_batch(&format!("ALTER TABLE {table} ADD COLUMN stamp INTEGER"))?;
    }
    Ok(())
}

/// What to select as the stamp of a table. Files of earlier versions lack the column.
pub(crate) fn column(connection: &Connection, table: &str) -> Result<&'static str, Trouble> {
    let exists = connection.column_exists(None, table, "stamp")?;
    Ok(if exists { "stamp" } else { "NULL" })
}

pub(crate) fn value(stored: &Stored) -> ValueRef<'static> {
    if stored.record.stamp > stored.record.ts {
        return Integer(stored.record.stamp as i64);
    }
    Null
}

/// The stamp of a row with this date. `None` if it is damaged: no checksum covers it, for the sake of earlier versions.
pub(crate) fn parse(value: ValueRef<'_>, ts: u64) -> Option<u64> {
    if let Integer(stamp @ 0..LIMIT) = value {
        return Some(stamp as u64).filter(|stamp| *stamp >= ts);
    }
    (value == Null).then_some(ts)
}

pub(crate) fn read(connection: &Connection) -> Result<StoredStamps, Trouble> {
    let mut stored = StoredStamps::default();
    // A damaged archive must not cost the window, and older files lack the column.
    let late = "SELECT max((SELECT max(stamp) FROM archived WHERE channel = kept.id AND stamp NOT NULL)) FROM kept";
    let late = number(connection, late).unwrap_or(0) as u64;
    stored.highest = late.max(latest_archived(connection, LIMIT).unwrap_or(0));
    if connection.table_exists(None, "arrival")? {
        // An earlier version leaves the row as it is when it adds entries.
        let select = "SELECT last_entry >= (SELECT ifnull(max(id), 0) FROM entry), checksum, state FROM arrival";
        let row = connection.query_row(select, [], |row| {
            let [is_current, sum, state] = checksum::values(row)?;
            let state = state
                .as_blob()
                .ok()
                .filter(|_| checksum::matches(sum, &[state]));
            stored.is_outdated = state.is_none() || is_current != Integer(1);
            stored.state = String::from_utf8_lossy(state.unwrap_or_default()).into_owned();
            Ok(())
        });
        row.optional()?;
    }
    Ok(stored)
}

/// Adds the node's state to the transaction. `is_clean`: the run has stored everything, and ends now.
pub(crate) fn record(connection: &Connection, state: &str, is_clean: bool) -> Result<(), Trouble> {
    let insert = "INSERT OR REPLACE INTO arrival \
                      VALUES (1, iif(?, (SELECT ifnull(max(id), 0) FROM entry), NULL), ?, ?)";
    let sum = checksum::of(&[ValueRef::Blob(state.as_bytes())]);
    connection.execute(insert, (is_clean, sum, state.as_bytes()))?;
    Ok(())
}
