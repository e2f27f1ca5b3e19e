//! Helpers for SQL statements.

use bytes::Bytes;
use mles_sansio::{Frame, Kind};
use rusqlite::types::ValueRef;
use rusqlite::{Connection, Statement};

use super::trouble::Trouble;

/// Small pages: each transaction writes the last one of the table again. With pages of 4 KiB, a quiet server would write
/// half as much again.
pub(crate) const PAGE_SIZE: u32 = 1024;

/// The result of a query for one number.
pub(crate) fn number(connection: &Connection, query: &str) -> Result<i64, Trouble> {
    Ok(connection.query_row(query, [], |row| row.get(0))?)
}

/// Copies the write-ahead log into the database, as far as `mode` says. Returns the number of pages in the log.
pub(crate) fn checkpoint(connection: &Connection, mode: &str) -> rusqlite::Result<i64> {
    let pragma = format!("PRAGMA wal_checkpoint({mode})");
    connection.query_row(&pragma, [], |row| row.get(1))
}

/// Sets the values of one row, in a statement that inserts several.
pub(crate) fn bind_row(
    insert: &mut Statement<'_>,
    row: usize,
    values: &[ValueRef<'_>],
) -> Result<(), Trouble> {
    for (column, value) in values.iter().enumerate() {
        // A statement from the cache has no bindings, which means NULL.
        if !matches!(value, ValueRef::Null) {
            insert.raw_bind_parameter(row * values.len() + column + 1, *value)?;
        }
    }
    Ok(())
}

/// A payload as a value of SQLite, which tells text from binary data.
pub(crate) fn payload_value(kind: Kind, payload: &[u8]) -> ValueRef<'_> {
    match kind {
        Kind::Text => ValueRef::Text(payload),
        Kind::Binary => ValueRef::Blob(payload),
    }
}

/// The frame of a payload; `None` if no server writes such a value.
pub(crate) fn frame_of(payload: ValueRef<'_>) -> Option<Frame> {
    frame_with(payload, Bytes::copy_from_slice)
}

/// Like [`frame_of`], but `copy` provides the memory for the payload.
pub(crate) fn frame_with(
    payload: ValueRef<'_>,
    copy: impl FnOnce(&[u8]) -> Bytes,
) -> Option<Frame> {
    match payload {
        // What is not UTF-8 would break the connections of those who get it.
        ValueRef::Text(text) if std::str::from_utf8(text).is_ok() => Some(Frame::text(copy(text))),
        ValueRef::Blob(bytes) => Some(Frame::binary(copy(bytes))),
        ValueRef::Text(_) | ValueRef::Null | ValueRef::Integer(_) | ValueRef::Real(_) => None,
    }
}
