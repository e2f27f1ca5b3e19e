//! Deletions and losses in the file.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::ops::RangeInclusive;

use mles_sansio::history::{Deletion, Loss};
use mles_sansio::{EntryId, Name, NodeId};
use rusqlite::types::ValueRef;
use rusqlite::{Connection, params};

use super::window::stored;
use crate::history::base::changes::{Changes, Stored};
use crate::history::file::checksum;
use crate::history::file::sql::number;
use crate::history::file::trouble::Trouble;

/// The table keeps this many records, which is more than the node does (V3.7).
const RECORDS_MAX: i64 = 60_000;

/// One search in the index `deletion_by_length` for each number of digits in the length of a range.
const FIND: &str = "WITH RECURSIVE size (digits, span) AS \
        (VALUES (1, 10) UNION ALL SELECT digits + 1, span * 10 FROM size WHERE digits < 18) \
    SELECT channel, server, low, high, record FROM size CROSS JOIN deletion \
    WHERE channel = ?1 AND server = ?2 AND length(high - low) = digits \
        AND low BETWEEN ?3 - span AND ?3 AND high >= ?3 \
    ORDER BY low";

/// `None` if the row is altered. The table has no checksum, but each record repeats the other columns.
pub(crate) fn parse([channel, server, low, high, record]: [ValueRef<'_>; 5]) -> Option<Deletion> {
    let deletion = Deletion::parse(record.as_str().ok()?)?;
    let range = deletion.range;
    let ids = [range.server, range.low, range.high].map(|number| ValueRef::Integer(number as i64));
    (channel == ValueRef::Text(deletion.channel.as_bytes()) && ids == [server, low, high])
        .then_some(deletion)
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
    let count = number(connection, "SELECT count(*) FROM deletion")?;
    if count > RECORDS_MAX {
        let prune =
            "DELETE FROM deletion WHERE rowid IN (SELECT rowid FROM deletion ORDER BY ts LIMIT ?)";
        connection.execute(prune, [count - RECORDS_MAX])?;
    }
    Ok(())
}

/// If the last messages of a loss are deleted, makes the loss end before them. Call it after [`record`], for a channel
/// that is not kept. An archive that adopts the channel later records no hole for a loss whose last message is deleted.
pub(crate) fn shorten_loss(connection: &Connection, deletion: &Deletion) -> Result<(), Trouble> {
    let (channel, server) = (&*deletion.channel, deletion.range.server);
    let select = "SELECT origin, seq FROM lost WHERE channel = ? AND substr(origin, 1, 6) = ?";
    let mut select = connection.prepare_cached(select)?;
    let values = params![channel, &server.to_be_bytes()[2..]];
    let losses = select.query_map(values, |row| <(Vec<u8>, i64)>::try_from(row))?;

    for (origin, seq) in losses.collect::<Result<Vec<_>, _>>()? {
        let mut number = seq as u64;
        // Another deleted range may end just before this one.
        while let Some(found) = find(connection, channel, EntryId { server, number })?
            && found.range.low > 1
        {
            number = found.range.low - 1;
        }
        let update = "UPDATE lost SET seq = ?3 WHERE channel = ?1 AND origin = ?2 AND seq > ?3";
        let values = params![channel, origin, number as i64];
        connection.prepare_cached(update)?.execute(values)?;
    }
    Ok(())
}

/// The deletion in the log that contains an id. If there are several, it is the one that begins first.
pub(crate) fn find(
    connection: &Connection,
    channel: &str,
    id: EntryId,
) -> Result<Option<Deletion>, Trouble> {
    let mut select = connection.prepare_cached(FIND)?;
    let values = params![channel, id.server as i64, id.number as i64];
    let mut rows = select.query(values)?;
    while let Some(row) = rows.next()? {
        if let Some(deletion) = parse(checksum::values(row)?) {
            return Ok(Some(deletion));
        }
    }
    Ok(None)
}

/// The highest number up to `number` that is in none of the deleted ranges. A loss that is guessed from skipped numbers
/// must end there, for the same reason as in [`shorten_loss`].
pub(crate) fn skip_deleted(mut number: u64, deleted: &mut [RangeInclusive<u64>]) -> Option<u64> {
    deleted.sort_unstable_by_key(|range| *range.start());
    for range in deleted.iter().rev() {
        if range.contains(&number) {
            number = range.start().saturating_sub(1);
        }
    }
    (number > 0).then_some(number)
}

/// Removes the entries before each channel's time from the window's table, and records their messages as lost.
/// The table has no index, so the channels share one scan.
pub(crate) fn remove_expired(
    connection: &Connection,
    cutoffs: &[(Name, u64)],
) -> Result<(), Trouble> {
    let mut by_id: HashMap<i64, (&Name, u64)> = HashMap::new();
    for (name, cutoff) in cutoffs {
        let mut select = connection.prepare_cached("SELECT id FROM channel WHERE name = ?")?;
        for id in select.query_map([&**name], |row| row.get(0))? {
            by_id.insert(id?, (name, *cutoff));
        }
    }
    if by_id.is_empty() {
        return Ok(());
    }
    let mut select = connection.prepare_cached("SELECT id, channel, ts FROM entry")?;
    let (mut rows, mut found) = (select.query([])?, Vec::<(i64, &Name)>::new());
    while let Some(row) = rows.next()? {
        if let Some((name, cutoff)) = row.get(1).ok().and_then(|channel: i64| by_id.get(&channel))
            && row.get::<_, i64>(2).is_ok_and(|ts| (ts as u64) < *cutoff)
        {
            found.push((row.get(0)?, name));
        }
    }
    let (mut changes, mut uids) = (Changes::default(), HashSet::new());
    let mut delete = connection.prepare_cached("DELETE FROM entry WHERE id = ?")?;
    for (id, name) in found {
        let entry = stored(connection, id, name, &mut uids)?;
        if let Some(Stored { record, .. }) = entry.filter(|entry| !entry.is_announcement()) {
            changes.add_loss(name.clone(), record.origin, (record.seq, record.ts));
        }
        delete.execute([id])?;
    }
    record_losses(connection, &changes.losses)
}

/// Stores the number and time of the newest lost message of each channel and origin.
pub(crate) fn record_losses(
    connection: &Connection,
    losses: &BTreeMap<(Name, NodeId), (u64, u64)>,
) -> Result<(), Trouble> {
    let upsert = "INSERT INTO lost VALUES (?, ?, ?, ?) \
                  ON CONFLICT DO UPDATE SET seq = max(seq, excluded.seq), ts = excluded.ts \
                  WHERE excluded.seq > seq OR excluded.ts > ts";
    for ((channel, origin), (seq, ts)) in losses {
        let values = params![&**channel, origin.0.to_be_bytes(), *seq as i64, *ts as i64];
        connection.prepare_cached(upsert)?.execute(values)?;
    }
    Ok(())
}

pub(crate) fn read_deletions(
    connection: &Connection,
    deletions: &mut Vec<Deletion>,
) -> Result<(), Trouble> {
    let mut select = connection
        .prepare("SELECT channel, server, low, high, record FROM deletion ORDER BY rowid")?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        deletions.extend(parse(checksum::values(row)?));
    }
    Ok(())
}

pub(crate) fn read_losses(connection: &Connection) -> Result<Vec<Loss>, Trouble> {
    let mut select = connection.prepare("SELECT channel, origin, seq, ts FROM lost ORDER BY ts")?;
    let losses = select.query_map([], |row| {
        let parse = || {
            let (channel, origin): (String, _) = (row.get(0).ok()?, row.get(1).ok()?);
            let number = |column| u64::try_from(row.get::<_, i64>(column).ok()?).ok();
            let origin = NodeId(u128::from_be_bytes(origin));
            Some(Loss::new(channel.into(), origin, number(2)?, number(3)?))
        };
        Ok(parse())
    })?;
    losses
        .map(|loss| loss?.ok_or_else(|| Trouble::altered("lost")))
        .collect()
}

#[cfg(test)]
mod tests {
    use mles_sansio::history::IdRange;
    use rusqlite::StatementStatus;

    use super::*;

    const SERVER: u64 = 7;

    fn log_of(ranges: impl IntoIterator<Item = (u64, u64)>) -> Connection {
        let connection = Connection::open_in_memory().unwrap();
        crate::history::file::schema::migrate(&connection, 0).unwrap();
        let deletion =
            |(low, high)| Deletion::new("room".into(), IdRange::new(SERVER, low, high), 1);
        record(
            &connection,
            &Vec::from_iter(ranges.into_iter().map(deletion)),
        )
        .unwrap();
        connection
    }

    /// The first number of the range that is found.
    fn low_of(connection: &Connection, number: u64) -> Option<u64> {
        let server = SERVER;
        let found = find(connection, "room", EntryId { server, number });
        found.unwrap().map(|deletion| deletion.range.low)
    }

    #[test]
    fn the_first_of_overlapping_ranges_is_found() {
        let ranges = [
            (1, 1),
            (3, 12),
            (12, 22),
            (20, 119),
            (50, 50),
            (121, 221),
            (500, 1 << 52),
        ];
        let connection = log_of(ranges);

        for number in (1..600).chain([1 << 52, (1 << 52) + 1]) {
            let first = ranges
                .iter()
                .find(|(low, high)| (*low..=*high).contains(&number));
            assert_eq!(low_of(&connection, number), first.map(|(low, _)| *low));
        }
    }

    #[test]
    fn a_search_does_not_scan_the_log() {
        let steps = |count: u64| {
            let scattered = (0..count).map(|index| (1_000_000 + 2 * index, 1_000_000 + 2 * index));
            let connection = log_of(scattered.chain([(1, 900_000)]));
            assert_eq!(low_of(&connection, 1_000_000 + 2 * count - 3), None);
            let select = connection.prepare_cached(FIND).unwrap();
            select.get_status(StatementStatus::VmStep)
        };
        assert_eq!(steps(5000), steps(50));
    }
}
