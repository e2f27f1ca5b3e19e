//! Reads the window's table, `entry`.

use std::collections::{HashMap, HashSet};
use std::convert::identity;

use mles_sansio::{Entry, Name, NodeId, Record, Sent};
use rusqlite::{Connection, Row};

use super::stamps;
use crate::history::base::changes::Stored;
use crate::history::file::checksum;
use crate::history::file::sql::frame_of;
use crate::history::file::trouble::Trouble;

/// Bytes of a row of the window's table, besides payload and uid.
pub(crate) const ROW_BYTES: u64 = 64;

/// What [`record`] reads.
pub(crate) const COLUMNS: &str =
    "channel, origin, seq, ts, uid, payload, sent, checksum, stamp, date, who";

/// The order in which entries are read.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Order {
    Written,
    Backwards,
}

pub(crate) fn read_entries(
    connection: &Connection,
    order: Order,
    add: &mut dyn FnMut(Name, Record),
) -> Result<(), Trouble> {
    let mut channels: HashMap<i64, Name> = HashMap::new();
    let mut select = connection.prepare("SELECT id, name FROM channel")?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        if let (Ok(id), Ok(name)) = (row.get(0), row.get_ref(1)?.as_str()) {
            channels.insert(id, name.into());
        }
    }
    let mut uids = HashSet::new();
    let mut result = Ok(());
    let visit = |row: &Row<'_>| -> rusqlite::Result<()> {
        let channel = row.get(0).ok().and_then(|id: i64| channels.get(&id));
        if let (Some(channel), Some(record)) = (channel, record(row, &mut uids))
            && is_intact(row)?
            && let Some(stamp) = stamps::parse(row.get_ref(8)?, record.ts)
        {
            add(channel.clone(), Record { stamp, ..record });
        } else if result.is_ok() {
            result = Err(Trouble::altered("entry"));
        }
        Ok(())
    };
    let direction = match order {
        Order::Written => "ASC",
        Order::Backwards => "DESC",
    };
    let mut select = connection.prepare(&format!(
        "SELECT {COLUMNS} FROM entry ORDER BY id {direction}"
    ))?;
    select.query_map([], visit)?.try_for_each(identity)?;
    result
}

fn is_intact(row: &Row<'_>) -> rusqlite::Result<bool> {
    let [channel, origin, seq, _, uid, payload, sent, sum] = checksum::values(row)?;
    Ok(checksum::matches(
        sum,
        &[channel, origin, seq, uid, sent, payload],
    ))
}

/// The row of the window's table with this id.
pub(crate) fn stored(
    connection: &Connection,
    id: i64,
    channel: &Name,
    uids: &mut HashSet<Name>,
) -> Result<Option<Stored>, Trouble> {
    let select = format!("SELECT {COLUMNS} FROM entry WHERE id = ?");
    let mut select = connection.prepare_cached(&select)?;
    let mut found = select.query_and_then([id], |row| {
        if !is_intact(row)? {
            return Err(Trouble::altered("entry"));
        }
        let who = row.get_ref(10)?.as_str().ok().map(Name::from);
        let stamp = row.get_ref(8)?;
        Ok(record(row, uids).map(|record| Stored {
            channel: channel.clone(),
            record: Record {
                stamp: stamps::parse(stamp, record.ts).unwrap_or(0),
                ..record
            },
            who,
        }))
    })?;
    found.next().unwrap_or(Ok(None))
}

/// The [`entry`] of a row, with its `sent` and its date.
pub(crate) fn record(row: &Row<'_>, uids: &mut HashSet<Name>) -> Option<Record> {
    let entry = entry(row, uids)?;
    Some(Record {
        sent: row.get_ref(6).ok()?.as_str().ok().and_then(Sent::parse),
        stamp: 0,
        other_date: stamps::parse_date(row.get_ref(9).ok()?, entry.ts),
        entry,
    })
}

/// The entry of a row: `None` if the row is not one that a server writes. `uids` has those of earlier rows, which share
/// their memory.
fn entry(row: &Row<'_>, uids: &mut HashSet<Name>) -> Option<Entry> {
    let origin: [u8; 16] = row.get(1).ok()?;
    let uid = row.get_ref(4).ok()?.as_str().ok()?;
    let uid = uids.get(uid).cloned().unwrap_or_else(|| {
        let uid = Name::from(uid);
        uids.insert(uid.clone());
        uid
    });
    let frame = frame_of(row.get_ref(5).ok()?)?;
    Some(Entry {
        origin: NodeId(u128::from_be_bytes(origin)),
        seq: u64::try_from(row.get::<_, i64>(2).ok()?).ok()?,
        ts: u64::try_from(row.get::<_, i64>(3).ok()?).ok()?,
        uid,
        frame,
    })
}
