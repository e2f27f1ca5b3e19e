//! Removes the rows of deleted messages from the archive.

use mles_sansio::history::IdRange;
use rusqlite::Connection;

use super::step::{Discard, Step};
use crate::history::file::archive::write::select_rows;
use crate::history::file::payloads::FileId;
use crate::history::file::tables::kept::channel_id;
use crate::history::file::trouble::Trouble;

/// Removing a file takes about as long as overwriting this many bytes.
const FILE_COST: u64 = 20 << 10;

/// Removes the first row of a range, and as many more as the step allows. Returns the lowest number that is left.
pub(crate) fn remove_some(
    connection: &Connection,
    channel: &str,
    range: IdRange,
    step: &mut Step,
    discard: Discard<'_>,
) -> Result<Option<u64>, Trouble> {
    let Some(channel) = channel_id(connection, channel)? else {
        return Ok(None);
    };
    let values = [
        channel,
        range.server as i64,
        range.low as i64,
        range.high as i64,
    ];
    let mut delete = connection.prepare_cached("DELETE FROM archived WHERE id = ?")?;
    let mut freed = 0;
    let left = 'removing: loop {
        let rows = select_rows(
            connection,
            "AND server = ? AND seq BETWEEN ? AND ? ORDER BY seq LIMIT 100",
            values,
        )?;
        if rows.is_empty() {
            break None;
        }
        for row in rows {
            if freed > 0 && step.is_exhausted() {
                break 'removing Some(row.id.number);
            }
            if row.may_have_file {
                discard(FileId(channel, row.id))?;
                step.spend(FILE_COST);
            }
            delete.execute([row.rowid])?;
            step.spend(row.bytes as u64);
            step.archive_rows += 1;
            freed += row.bytes + row.file_bytes;
        }
    };
    connection
        .prepare_cached("UPDATE kept SET bytes = bytes - ? WHERE id = ?")?
        .execute([freed, channel])?;
    step.archive_bytes += freed;
    Ok(left)
}
