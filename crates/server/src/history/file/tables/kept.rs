//! Looks up kept channels and their rows. `archive` creates and changes their tables.

use mles_sansio::{EntryId, Name};
use rusqlite::{Connection, OptionalExtension};

use crate::history::file::trouble::Trouble;

/// The channel of a hole that concerns all channels.
pub(crate) const ALL_CHANNELS: i64 = 0;

/// Whether a server has ever kept an archive in the file.
pub(crate) fn has_archive(connection: &Connection) -> Result<bool, Trouble> {
    let select = "SELECT 1 FROM kept UNION ALL SELECT 1 FROM guard WHERE name = 'created'";
    Ok(connection.prepare_cached(select)?.exists([])?)
}

pub(crate) fn channel_id(connection: &Connection, name: &str) -> Result<Option<i64>, Trouble> {
    let mut select = connection.prepare_cached("SELECT id FROM kept WHERE name = ?")?;
    Ok(select.query_row([name], |row| row.get(0)).optional()?)
}

pub(crate) fn channel_names(connection: &Connection) -> Result<Vec<Name>, Trouble> {
    let mut select = connection.prepare_cached("SELECT name FROM kept")?;
    let names = select.query_map([], |row| row.get::<_, String>(0).map(Name::from))?;
    Ok(names.collect::<Result<_, _>>()?)
}

/// The values of the columns `channel`, `server` and `seq`.
pub(crate) fn key(channel: i64, id: EntryId) -> [i64; 3] {
    [channel, id.server as i64, id.number as i64]
}

/// The highest position of an archived message up to `limit`, or 0.
pub(crate) fn latest_archived(connection: &Connection, limit: i64) -> Result<u64, Trouble> {
    let select = "SELECT ifnull(max((SELECT max(ts) FROM archived WHERE channel = kept.id AND ts <= ?)), 0) FROM kept";
    Ok(connection.query_row(select, [limit], |row| row.get(0).map(i64::unsigned_abs))?)
}
