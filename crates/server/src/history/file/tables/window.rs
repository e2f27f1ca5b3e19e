//! Reads the window's table, `entry`.

use std::collections::{HashMap, HashSet};
use std::convert::identity;

use mles_sansio::{Entry, Input, Name, NodeId, Record, Sent};
use rusqlite::{Connection, OptionalExtension, Row};

use super::stamps;
use crate::history::base::changes::Stored;
use crate::history::file::checksum;
use crate::history::file::sql::frame_of;
use crate::history::file::trouble::Trouble;

/// Bytes of a row of the window's table, besides payload and uid.
pub(crate) const ROW_BYTES: u64 = 64;

/// The order in which entries are read.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Order {
    Written,
    Backwards,
    /// A writer that recovers from a failure can add entries after later ones.
    Dated,
}

/// Whether entries have a column. Files of earlier versions lack `sent` and `who`.
pub(crate) fn has_column(connection: &Connection, name: &str) -> Result<bool, Trouble> {
    let select = "SELECT 1 FROM pragma_table_info('entry') WHERE name = ?";
    Ok(connection.prepare_cached(select)?.exists([name])?)
}

/// The expression that selects `sent`, even in a file without that column.
pub(crate) fn sent_column(connection: &Connection) -> Result<&'static str, Trouble> {
    let exists = has_column(connection, "sent")?;
    Ok(if exists { "sent" } else { "NULL" })
}

pub(crate) fn read_entries(
    connection: &Connection,
    order: Order,
    restore: &mut dyn FnMut(Input),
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
    let sent = sent_column(connection)?;
    let checksum = checksum::column(connection, "entry")?;
    let stamp = stamps::column(connection, "entry")?;
    let mut result = Ok(());
    let mut visit = |row: &Row<'_>| -> rusqlite::Result<()> {
        let channel = row.get(0).ok().and_then(|id: i64| channels.get(&id));
        if let (Some(channel), Some(record)) = (channel, record(row, &mut uids))
            && is_intact(row)?
            && let Some(stamp) = stamps::parse(row.get_ref(8)?, record.ts)
        {
            let record = Record { stamp, ..record };
            let channel = channel.clone();
            restore(Input::Restore { channel, record });
        } else if result.is_ok() {
            result = Err(Trouble::altered("entry"));
        }
        Ok(())
    };
    let select = |clause: &str| {
        connection.prepare(&format!(
            "SELECT channel, origin, seq, ts, uid, payload, {sent}, {checksum}, {stamp} FROM entry {clause}"
        ))
    };
    match order {
        Order::Written => select("ORDER BY id")?
            .query_map([], visit)?
            .try_for_each(identity)?,
        Order::Backwards => select("ORDER BY id DESC")?
            .query_map([], visit)?
            .try_for_each(identity)?,
        Order::Dated => {
            // Only the ids are sorted, because SQLite sorts in memory.
            let mut ids = connection.prepare("SELECT id FROM entry ORDER BY ts, seq, id")?;
            let mut by_id = select("WHERE id = ?")?;
            for id in ids.query_map([], |row| row.get::<_, i64>(0))? {
                // A damaged table can fail to find its own row.
                by_id
                    .query_row([id?], &mut visit)
                    .optional()?
                    .ok_or_else(|| Trouble::altered("entry"))?;
            }
        }
    }
    result
}

fn is_intact(row: &Row<'_>) -> rusqlite::Result<bool> {
    let [channel, origin, seq, _, uid, payload, sent, sum] = checksum::values(row)?;
    Ok(checksum::matches(
        sum,
        &[channel, origin, seq, uid, sent, payload],
    ))
}

/// The row of the window's table with this id, in a file that a server has opened.
pub(crate) fn stored(
    connection: &Connection,
    id: i64,
    channel: &Name,
    uids: &mut HashSet<Name>,
) -> Result<Option<Stored>, Trouble> {
    let checksum = checksum::column(connection, "entry")?;
    let stamp = stamps::column(connection, "entry")?;
    let select = format!(
        "SELECT channel, origin, seq, ts, uid, payload, sent, {checksum}, who, {stamp} FROM entry WHERE id = ?"
    );
    let mut select = connection.prepare_cached(&select)?;
    let mut found = select.query_and_then([id], |row| {
        if !is_intact(row)? {
            return Err(Trouble::altered("entry"));
        }
        let who = row.get_ref(8)?.as_str().ok().map(Name::from);
        let stamp = row.get_ref(9)?;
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

/// The [`entry`] of a row, with the `sent` that follows its payload.
pub(crate) fn record(row: &Row<'_>, uids: &mut HashSet<Name>) -> Option<Record> {
    let sent = row.get_ref(6).ok()?.as_str().ok().and_then(Sent::parse);
    entry(row, uids).map(|entry| Record {
        entry,
        sent,
        stamp: 0,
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
