//! Turns the archived messages that could not be copied into holes.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};

use mles_sansio::{EntryId, NodeId};
use rusqlite::Connection;
use rusqlite::types::FromSql;
use rusqlite::types::ValueRef::Integer;

use super::copy::{ALL_ROWS, Damage, Source};
use crate::history::base::health::Salvaged;
use crate::history::file::tables::deletions;
use crate::history::file::trouble::Trouble;

/// Records the holes. `now` is in microseconds since 1970.
pub(super) fn record(
    source: &mut Source<'_>,
    target: &Connection,
    damage: &Damage,
    now: u64,
) -> Result<Salvaged, Trouble> {
    let found: i64 = target.query_row(
        "SELECT max(ifnull(max(ts), 0), ?) FROM archived",
        [now as i64],
        |row| row.get(0),
    )?;
    target.execute_batch("CREATE TABLE unreadable (channel, server, seq, ts, in_window, PRIMARY KEY (channel, server, seq)) WITHOUT ROWID")?;
    let rows = damage.get("archived");
    let by_time = list_unreadable(source, target, "archived_by_time", rows)?;
    let by_id = list_unreadable(source, target, "archived_by_id", rows)?;
    // The archive will adopt the messages that the window still has, even if their channel is no longer kept.
    // The plus signs keep SQLite from scanning the window once for each channel.
    let window = "entry JOIN channel ON channel.id = entry.channel JOIN kept USING (name) JOIN origin ON node = entry.origin";
    target.execute_batch(&format!(
        "UPDATE unreadable SET in_window = true WHERE (channel, server, seq) IN (SELECT kept.id, server, seq FROM {window}); \
         INSERT OR IGNORE INTO guard SELECT 'deferred row ' || entry.id, entry.id FROM {window} \
         WHERE (+kept.id, +server, +seq) IN (SELECT channel, server, seq FROM unreadable)"
    ))?;
    let lost: i64 = target.query_row(
        "SELECT count(*) FROM unreadable WHERE NOT in_window",
        [],
        |row| row.get(0),
    )?;
    // One hole stands for a run of messages, and has the id of the last one.
    let next = |column: &str, table: &str| {
        format!(
            "(SELECT {column} FROM {table} WHERE channel = this.channel AND server = this.server AND seq > this.seq ORDER BY seq LIMIT 1)"
        )
    };
    let insert = format!(
        "INSERT OR IGNORE INTO hole SELECT channel, 0, server, seq, coalesce(ts, {} - 1, ?1), max(ifnull(ts, 0), ?1) \
         FROM unreadable AS this WHERE NOT in_window AND ifnull({} OR {} > ifnull({}, 1 << 62), true)",
        next("ts", "archived"),
        next("in_window", "unreadable"),
        next("seq", "unreadable"),
        next("seq", "archived"),
    );
    target.execute(&insert, [found])?;
    // The node asks the archive only for what it knows that the window lacks.
    target.execute_batch(
        "INSERT INTO lost SELECT name, node, seq, hole.ts FROM hole JOIN unreadable USING (channel, server, seq) \
         JOIN kept ON kept.id = channel JOIN origin USING (server) WHERE kind = 0 \
         ON CONFLICT DO UPDATE SET seq = excluded.seq, ts = excluded.ts WHERE excluded.seq > seq",
    )?;
    target.execute_batch("DROP TABLE unreadable")?;
    let unlisted = match damage.contains_key("hole") || source.has_damaged_log() {
        true => Some(&ALL_ROWS),
        false => rows.filter(|_| !by_time && !by_id),
    };
    if let Some(rows) = unlisted {
        mark_skipped_numbers(target, rows, found)?;
    }
    Ok(Salvaged {
        lost: lost as u64,
        may_lack_more: unlisted.is_some(),
    })
}

/// Lists the messages that an index contains and the new file lacks. Returns whether the index is intact.
fn list_unreadable(
    source: &mut Source<'_>,
    target: &Connection,
    index: &str,
    rows: Option<&Range<i64>>,
) -> Result<bool, Trouble> {
    let mut insert = target.prepare(
        "INSERT OR IGNORE INTO unreadable SELECT id, ?2, ?3, ?4, false FROM kept WHERE id = ?1 \
         AND NOT EXISTS (SELECT 1 FROM archived WHERE channel = ?1 AND server = ?2 AND seq = ?3) \
         AND NOT EXISTS (SELECT 1 FROM archived WHERE id = ?5)",
    )?;
    let (mut is_intact, has_same_ids) = (true, !source.has_new_ids);
    source.walk(index, &mut |record| {
        let values = record
            .filter(|record| !record.is_doubtful)
            .map(|record| record.values);
        let (channel, ts, id) = match values.as_deref() {
            Some([Integer(channel), Integer(ts @ 0..), id @ ..]) if id.len() == 3 => {
                (*channel, Some(*ts), id)
            }
            Some([Integer(channel), id @ ..]) => (*channel, None, id),
            _ => (0, None, &[][..]),
        };
        match *id {
            // A table can look intact and still lack rows, if the disk has dropped a write.
            [
                Integer(server @ 0..),
                Integer(seq @ 1..),
                Integer(rowid @ 1..),
            ] => {
                if rows.is_none_or(|rows| rows.contains(&rowid)) {
                    insert.execute((channel, server, seq, ts, has_same_ids.then_some(rowid)))?;
                }
            }
            _ => is_intact = false,
        }
        Ok(())
    })?;
    Ok(is_intact)
}

/// Only the first and the last possible loss of each origin become holes, because joins skip numbers too. Readers in
/// both directions then get a notice in time.
fn mark_skipped_numbers(
    target: &Connection,
    damaged: &Range<i64>,
    found: i64,
) -> Result<(), Trouble> {
    let select = "SELECT channel, server, seq, ts, id FROM archived ORDER BY channel, server, seq";
    let mut insert = target.prepare("INSERT OR IGNORE INTO hole VALUES (?, 0, ?, ?, ?, ?)")?;
    let mut places = BTreeMap::new();
    visit_skipped(target, select, damaged, |source, place| {
        places.entry(source).or_insert([place; 2])[1] = place;
    })?;
    for ((channel, server), ends) in places {
        let [first, mut last] = ends;
        // A hole that ends at a stored message stands for all earlier places, so repair vouches for none of them (V9.6).
        last.seq += i64::from(last.seq != first.seq);
        for Skipped { seq, ts, .. } in [first, last] {
            insert.execute([channel, server, seq, ts, found])?;
        }
    }
    Ok(())
}

/// Records where the window's table may have lost rows. The archive learns of them when it adopts that table.
pub(super) fn record_in_window(target: &Connection, damage: &Damage) -> Result<(), Trouble> {
    let Some(damaged) = damage
        .get("lost")
        .map(|_| &ALL_ROWS)
        .or(damage.get("entry"))
    else {
        return Ok(());
    };
    let select = "SELECT name, origin, seq, ts, entry.id FROM entry JOIN channel ON channel.id = entry.channel ORDER BY entry.id";
    let mut sources: BTreeMap<(String, _), Vec<Skipped>> = BTreeMap::new();
    visit_skipped(target, select, damaged, |source, place| {
        sources.entry(source).or_default().push(place);
    })?;
    let mut losses = BTreeMap::new();
    for ((name, origin), places) in sources {
        let origin = NodeId(u128::from_be_bytes(origin));
        let mut deleted = deleted_numbers(target, &name, EntryId::new(origin, 0).server)?;
        let last = places.iter().rev().find_map(|place| {
            let end = deletions::skip_deleted(place.seq as u64, &mut deleted)?;
            (end > place.after as u64).then_some((end, place.ts as u64))
        });
        if let Some(last) = last {
            losses.insert((name.into(), origin), last);
        }
    }
    deletions::record_losses(target, &losses)
}

/// Reads both tables of deletions, because either may have been damaged.
fn deleted_numbers(
    target: &Connection,
    channel: &str,
    server: u64,
) -> Result<Vec<RangeInclusive<u64>>, Trouble> {
    let mut select = target.prepare_cached(
        "SELECT low, high FROM deletion WHERE channel = ?1 AND server = ?2 \
         UNION ALL SELECT low, high FROM tombstone WHERE channel = ?1 AND server = ?2",
    )?;
    let ranges = select.query_map((channel, server as i64), |row| {
        let (low, high): (i64, i64) = row.try_into()?;
        Ok(low as u64..=high as u64)
    })?;
    Ok(ranges.collect::<Result<_, _>>()?)
}

/// The numbers above `after`, up to and including `seq`.
#[derive(Clone, Copy)]
struct Skipped {
    after: i64,
    seq: i64,
    ts: i64,
}

/// Without a list of the lost messages, any number that is skipped around the damaged rows may be a loss. Visits each
/// such place with its channel and origin.
fn visit_skipped<C: FromSql + Ord + Clone, O: FromSql + Ord + Clone>(
    target: &Connection,
    select: &str,
    damaged: &Range<i64>,
    mut visit: impl FnMut((C, O), Skipped),
) -> Result<(), Trouble> {
    let mut previous = BTreeMap::new();
    for row in target
        .prepare(select)?
        .query_map([], |row| <(C, O, i64, i64, i64)>::try_from(row))?
    {
        let (channel, origin, seq, ts, rowid) = row?;
        let source = (channel, origin);
        let (previous_seq, previous_rowid) = previous
            .insert(source.clone(), (seq, rowid))
            .unwrap_or_default();
        if seq - 1 > previous_seq && previous_rowid < damaged.end && rowid >= damaged.start {
            let place = Skipped {
                after: previous_seq,
                seq: seq - 1,
                ts: (ts - 1).max(0),
            };
            visit(source, place);
        }
    }
    Ok(())
}
