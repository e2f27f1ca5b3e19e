//! The numbers that the rows skipped before a message that is now deleted (spec: V9.6).
//!
//! A row shows that the numbers which it skips were only joins. A tombstone does not, because it can come from a peer.
//! Without an entry here the archive doubts those numbers, so it is always safe to drop an entry.

use mles_sansio::EntryId;
use mles_sansio::history::Deletion;
use rusqlite::{Connection, OptionalExtension, params};

use super::tombstones::{self, checksum_of};
use crate::history::file::trouble::Trouble;

/// The first number that a range's first row skips, and that row's time. Any later hole might reach back that far.
const BEFORE_RANGE: &str = "SELECT low, ts FROM (SELECT channel, ts, \
    (SELECT ifnull(max(seq), 0) + 1 FROM archived WHERE channel = head.channel AND server = ?2 AND seq < ?3) AS low \
    FROM archived AS head WHERE channel = (SELECT id FROM kept WHERE name = ?1) AND server = ?2 \
    AND seq BETWEEN ?3 AND ?4 ORDER BY seq LIMIT 1) AS found \
    WHERE NOT EXISTS (SELECT 1 FROM hole WHERE channel = found.channel AND kind IN (0, 1) AND server = ?2 AND seq >= low)";

/// Call it when the deletion has its tombstone, and its rows still exist.
pub(crate) fn record(connection: &Connection, deletion: &Deletion) -> Result<(), Trouble> {
    let (channel, range) = (&*deletion.channel, deletion.range);
    let (server, number) = (range.server, range.low);
    let Some(tombstone) = tombstones::find(connection, channel, EntryId { server, number })? else {
        return Ok(());
    };
    let (server, high) = (server as i64, tombstone.range.low as i64 - 1);
    let values = params![channel, server, range.low as i64, range.high as i64];
    let found = connection
        .prepare_cached(BEFORE_RANGE)?
        .query_row(values, |row| <(i64, i64)>::try_from(row))
        .optional()?;
    if let Some((low, ts)) = found.filter(|(low, _)| *low <= high) {
        let sum = checksum_of(channel, [server, low, high, ts]);
        connection
            .prepare_cached("INSERT OR IGNORE INTO skipped VALUES (?, ?, ?, ?, ?, ?)")?
            .execute(params![channel, server, high, low, ts, sum])?;
    }
    Ok(())
}

/// The time of the deleted message that followed an id, if the rows skipped that id.
pub(crate) fn find(
    connection: &Connection,
    channel: &str,
    id: EntryId,
) -> Result<Option<u64>, Trouble> {
    let select = "SELECT low, high, ts, checksum FROM skipped WHERE channel = ? AND server = ? AND high >= ? \
        ORDER BY high LIMIT 1";
    let (server, number) = (id.server as i64, id.number as i64);
    let found = connection
        .prepare_cached(select)?
        .query_row(params![channel, server, number], |row| {
            Ok(<(i64, i64, i64, i64)>::try_from(row).ok())
        })
        .optional()?;
    Ok(found.flatten().and_then(|(low, high, ts, sum)| {
        let is_intact = sum == checksum_of(channel, [server, low, high, ts]);
        (is_intact && (low..=high).contains(&number)).then_some(ts as u64)
    }))
}
