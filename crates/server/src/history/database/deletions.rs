//! Deletions and losses in the file.

use std::collections::{BTreeMap, HashMap};

use mles_sansio::history::{Deletion, IdRange};
use mles_sansio::{EntryId, Name, NodeId};
use rusqlite::{Connection, params};

use super::Trouble;

/// The table keeps this many records, which is more than the node does (V3.7).
const RECORDS_MAX: i64 = 60_000;

/// Creates the tables, unless the file has them.
pub(crate) fn add_tables(connection: &Connection) -> Result<(), Trouble> {
    Ok(connection.execute_batch(include_str!("deletions.sql"))?)
}

/// Adds records to the log, unless it has them.
pub(crate) fn record(connection: &Connection, deletions: &[Deletion]) -> Result<(), Trouble> {
    if deletions.is_empty() {
        return Ok(());
    }
    let insert = "INSERT OR IGNORE INTO deletion VALUES (?, ?, ?, ?, ?, ?)";
    let mut insert = connection.prepare_cached(insert)?;
    for it in deletions {
        let [server, low, high, ts] =
            [it.range.server, it.range.low, it.range.high, it.ts].map(|number| number as i64);
        insert.execute(params![&*it.channel, server, low, high, ts, it.to_string()])?;
    }
    let count = super::number(connection, "SELECT count(*) FROM deletion")?;
    if count > RECORDS_MAX {
        let prune =
            "DELETE FROM deletion WHERE rowid IN (SELECT rowid FROM deletion ORDER BY ts LIMIT ?)";
        connection.execute(prune, [count - RECORDS_MAX])?;
    }
    Ok(())
}

/// Removes the deleted messages from the window's table.
pub(crate) fn remove_deleted(
    connection: &Connection,
    deletions: &[Deletion],
) -> Result<(), Trouble> {
    // For each channel, the highest end of the ranges that start at or before each start.
    let mut channels: HashMap<&str, BTreeMap<EntryId, u64>> = HashMap::new();
    let mut sorted: Vec<&Deletion> = deletions.iter().collect();
    sorted.sort_unstable_by_key(|it| it.range);
    for deletion in sorted {
        let IdRange {
            server, low, high, ..
        } = deletion.range;
        let ranges = channels.entry(&deletion.channel).or_default();
        let earlier = ranges
            .last_key_value()
            .filter(|(start, _)| start.server == server);
        let end = earlier.map_or(high, |(_, end)| high.max(*end));
        ranges.insert(
            EntryId {
                server,
                number: low,
            },
            end,
        );
    }
    remove_entries(connection, &channels, |ranges, id, _| {
        let range = ranges.range(..=id).next_back();
        range.is_some_and(|(start, end)| start.server == id.server && id.number <= *end)
    })
}

/// Removes the entries before each channel's time from the window's table.
pub(crate) fn remove_expired(
    connection: &Connection,
    cutoffs: &[(Name, u64)],
) -> Result<(), Trouble> {
    let channels = cutoffs.iter().map(|(name, ts)| (&**name, *ts)).collect();
    remove_entries(connection, &channels, |cutoff, _, ts| ts < *cutoff)
}

/// The table has no index, so all channels share one scan. `matches` gets the id and the time of an entry.
fn remove_entries<T>(
    connection: &Connection,
    by_name: &HashMap<&str, T>,
    matches: impl Fn(&T, EntryId, u64) -> bool,
) -> Result<(), Trouble> {
    let mut by_id: HashMap<i64, &T> = HashMap::new();
    let mut select = connection.prepare_cached("SELECT id FROM channel WHERE name = ?")?;
    for (name, value) in by_name {
        for id in select.query_map([name], |row| row.get(0))? {
            by_id.insert(id?, value);
        }
    }
    if by_id.is_empty() {
        return Ok(());
    }
    let mut select = connection.prepare_cached("SELECT id, channel, origin, seq, ts FROM entry")?;
    let (mut rows, mut found) = (select.query([])?, Vec::<i64>::new());
    while let Some(row) = rows.next()? {
        if let Some(value) = row.get(1).ok().and_then(|channel: i64| by_id.get(&channel))
            && let (Ok(origin), Ok(seq), Ok(ts)) =
                (row.get(2), row.get::<_, i64>(3), row.get::<_, i64>(4))
            && matches(
                value,
                EntryId::new(NodeId(u128::from_be_bytes(origin)), seq as u64),
                ts as u64,
            )
        {
            found.push(row.get(0)?);
        }
    }
    let mut delete = connection.prepare_cached("DELETE FROM entry WHERE id = ?")?;
    found
        .into_iter()
        .try_for_each(|id| delete.execute([id]).map(drop))?;
    Ok(())
}

/// Stores the number and time of the newest lost message of each channel and origin.
pub(crate) fn record_losses(
    connection: &Connection,
    losses: &BTreeMap<(Name, NodeId), (u64, u64)>,
) -> Result<(), Trouble> {
    let upsert = "INSERT INTO lost VALUES (?, ?, ?, ?) \
                  ON CONFLICT DO UPDATE SET seq = excluded.seq, ts = excluded.ts WHERE excluded.seq > seq";
    for ((channel, origin), (seq, ts)) in losses {
        let values = params![&**channel, origin.0.to_be_bytes(), *seq as i64, *ts as i64];
        connection.prepare_cached(upsert)?.execute(values)?;
    }
    Ok(())
}
