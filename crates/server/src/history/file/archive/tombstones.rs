//! The deleted ids of kept channels. Unlike the log of deletions, this table is never pruned (spec: V9.7).

use std::ops::ControlFlow;

use mles_sansio::EntryId;
use mles_sansio::history::{Deletion, IdRange, Retentions};
use mles_sansio::unstable::Tombstone;
use rusqlite::types::ValueRef::{Integer, Text};
use rusqlite::{Connection, params};

use crate::history::base::changes::Stored;
use crate::history::file::checksum;
use crate::history::file::tables::deletions;
use crate::history::file::tables::kept::channel_id;
use crate::history::file::trouble::Trouble;

/// Adds the deletions of earlier programs, and those from before a channel was kept.
pub(super) fn adopt_log(connection: &Connection, retentions: &Retentions) -> Result<(), Trouble> {
    let mut select = connection.prepare(
        "SELECT channel, server, low, high, record FROM deletion AS log \
         WHERE NOT ifnull((SELECT low <= log.low FROM tombstone \
         WHERE channel = log.channel AND server = log.server AND high >= log.high ORDER BY high LIMIT 1), 0)",
    )?;
    let records = select.query_map([], |row| Ok(deletions::parse(checksum::values(row)?)))?;
    let deletions: Vec<Deletion> = records
        .filter_map(Result::transpose)
        .collect::<Result<_, _>>()?;
    add_all(connection, &deletions, retentions)
}

/// Adds the deletions of the channels that are kept, or were.
pub(crate) fn add_all(
    connection: &Connection,
    deletions: &[Deletion],
    retentions: &Retentions,
) -> Result<(), Trouble> {
    for Deletion {
        channel,
        range,
        newest,
        ..
    } in deletions
    {
        if retentions.kept(channel).is_some() || channel_id(connection, channel)?.is_some() {
            add(connection, channel, Tombstone::new(*range, *newest))?;
        }
    }
    Ok(())
}

/// Joins a tombstone with those that it touches.
fn add(connection: &Connection, channel: &str, new: Tombstone) -> Result<(), Trouble> {
    let (
        IdRange {
            server,
            mut low,
            mut high,
            ..
        },
        mut newest,
    ) = (new.range, new.newest);
    scan(
        connection,
        channel,
        EntryId {
            server,
            number: low.saturating_sub(1),
        },
        &mut |known| {
            if known.range.server != server || known.range.low > high + 1 {
                return ControlFlow::Break(());
            }
            (low, high, newest) = (
                low.min(known.range.low),
                high.max(known.range.high),
                newest.max(known.newest),
            );
            ControlFlow::Continue(())
        },
    )?;
    let [server, low, high, newest] = [server, low, high, newest].map(|number| number as i64);
    let delete = "DELETE FROM tombstone WHERE channel = ? AND server = ? AND high BETWEEN ? AND ?";
    connection
        .prepare_cached(delete)?
        .execute(params![channel, server, low, high])?;
    connection
        .prepare_cached("INSERT INTO tombstone VALUES (?, ?, ?, ?, ?, ?)")?
        .execute(params![
            channel,
            server,
            high,
            low,
            newest,
            checksum_of(channel, [server, low, high, newest])
        ])?;
    Ok(())
}

pub(super) fn checksum_of(channel: &str, numbers: [i64; 4]) -> i64 {
    let [server, low, high, newest] = numbers.map(Integer);
    checksum::of(&[Text(channel.as_bytes()), server, low, high, newest])
}

/// Visits the tombstones that end at or after an id.
pub(crate) fn scan(
    connection: &Connection,
    channel: &str,
    from: EntryId,
    visit: &mut dyn FnMut(Tombstone) -> ControlFlow<()>,
) -> Result<(), Trouble> {
    let select = "SELECT server, low, high, newest, checksum FROM tombstone WHERE channel = ? AND (server, high) >= (?, ?) ORDER BY server, high";
    let mut select = connection.prepare_cached(select)?;
    let mut rows = select.query(params![channel, from.server as i64, from.number as i64])?;
    while let Some(row) = rows.next()? {
        // A damaged range must not delete other messages, here or on a peer. The peer supplies the right one.
        let Ok((server, low, high, newest, checksum)) = <(i64, i64, i64, i64, i64)>::try_from(row)
        else {
            continue;
        };
        let tombstone = Tombstone::new(
            IdRange::new(server as u64, low as u64, high as u64),
            newest as u64,
        );
        if checksum == checksum_of(channel, [server, low, high, newest])
            && visit(tombstone).is_break()
        {
            break;
        }
    }
    Ok(())
}

/// The first tombstone of the same server that ends at or after an id.
fn next(connection: &Connection, channel: &str, id: EntryId) -> Result<Option<Tombstone>, Trouble> {
    let mut first = None;
    scan(connection, channel, id, &mut |tombstone| {
        first = Some(tombstone);
        ControlFlow::Break(())
    })?;
    Ok(first.filter(|tombstone| tombstone.range.server == id.server))
}

pub(crate) fn find(
    connection: &Connection,
    channel: &str,
    id: EntryId,
) -> Result<Option<Tombstone>, Trouble> {
    Ok(next(connection, channel, id)?.filter(|tombstone| tombstone.range.contains(id)))
}

/// Drops the deleted messages, and returns their tombstones as deletions.
pub(super) fn refuse(
    connection: &Connection,
    messages: &mut Vec<&Stored>,
) -> Result<Vec<Deletion>, Trouble> {
    let mut refusals = Vec::new();
    if messages.is_empty()
        || !connection
            .prepare_cached("SELECT 1 FROM tombstone")?
            .exists([])?
    {
        return Ok(refusals);
    }
    let is_run = |one: &&Stored, next: &&Stored| {
        one.channel == next.channel
            && one.record.origin == next.record.origin
            && one.record.seq < next.record.seq
    };
    for run in std::mem::take(messages).chunk_by(is_run) {
        // New messages follow all tombstones of their server.
        if next(connection, &run[0].channel, run[0].record.id())?.is_none() {
            messages.extend(run);
            continue;
        }
        for stored in run {
            match find(connection, &stored.channel, stored.record.id())? {
                Some(found) => refusals.push(Deletion::new(
                    stored.channel.clone(),
                    found.range,
                    found.newest,
                )),
                None => messages.push(stored),
            }
        }
    }
    refusals.dedup();
    Ok(refusals)
}
