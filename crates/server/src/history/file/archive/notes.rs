//! The values in the table `guard` that remember losses across restarts.

use rusqlite::{Connection, OptionalExtension};

use crate::history::base::health::Salvaged;
use crate::history::file::trouble::Trouble;

/// When the size limit last deleted something, and that limit.
pub(super) const FULL_AT: &str = "full_at";
pub(super) const FULL_BYTES: &str = "full_bytes";

/// When the size limit last refused a message, and the bytes that were free then.
pub(super) const REFUSED_AT: &str = "refused_at";
pub(super) const REFUSED_ROOM: &str = "refused_room";

/// When a payload file was last found missing.
pub(super) const PAYLOAD_LOST_AT: &str = "payload_lost_at";

/// Present if the table `repeat` covers the whole archive.
pub(super) const HAS_REPEATS: &str = "has_repeats";

/// Present if all archived rows have their references.
pub(crate) const HAS_REFERENCES: &str = "has_references";

/// The result of the last salvage.
pub(super) const SALVAGE_LOST: &str = "salvage_lost";
pub(super) const SALVAGE_UNSURE: &str = "salvage_unsure";

pub(super) fn note(connection: &Connection, name: &str, value: u64) -> Result<(), Trouble> {
    let mut insert = connection.prepare_cached("INSERT OR REPLACE INTO guard VALUES (?, ?)")?;
    insert.execute((name, value as i64))?;
    Ok(())
}

pub(super) fn noted(connection: &Connection, name: &str) -> Result<Option<u64>, Trouble> {
    let mut select = connection.prepare_cached("SELECT value FROM guard WHERE name = ?")?;
    Ok(select
        .query_row([name], |row| row.get(0))
        .optional()?
        .map(i64::cast_unsigned))
}

pub(crate) fn note_salvage(connection: &Connection, result: Salvaged) -> Result<(), Trouble> {
    connection.execute(
        "DELETE FROM guard WHERE name IN (?, ?)",
        [HAS_REPEATS, HAS_REFERENCES],
    )?;
    note(connection, SALVAGE_LOST, result.lost)?;
    note(connection, SALVAGE_UNSURE, result.may_lack_more.into())
}
