//! Reading the tables.

use std::collections::{HashMap, HashSet};
use std::convert::identity;
use std::fs::File;
use std::path::Path;

use bytes::Bytes;
use mles_common::io::file::with_suffix;
use mles_sansio::history::{self, Loss};
use mles_sansio::{Entry, Frame, Input, Name, NodeId, Record, Sent};
use rusqlite::config::DbConfig;
use rusqlite::types::ValueRef;
use rusqlite::{Connection, OpenFlags, OptionalExtension, Row};

use crate::history::archive::senders;
use crate::history::checksum;
use crate::history::database::{
    BUSY_TIMEOUT, Trouble, dates, deletions, has_column, has_tables, stamps, watches,
};
use crate::history::location::{log_of, target};
use crate::history::queue::Stored;

/// The order in which entries are read.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Order {
    Written,
    Backwards,
    /// A writer that recovers from a failure can add entries after later ones.
    Dated,
}

/// With this option, SQLite needs no other file, because it ignores the log.
const WITHOUT_LOG: &str = "?immutable=1";

/// With an exclusive lock, SQLite reads its log without the file `-shm`. A reader can't take that lock, so this option
/// turns locks off. It is unsafe while a server writes, but such a server has created `-shm`.
const WITHOUT_LOCKS: &str = "?vfs=unix-none";

/// Reads what can be read of a file that can't be written, or that is damaged.
pub(crate) fn read_only(path: &Path, restore: &mut dyn FnMut(Input)) -> Result<(), Trouble> {
    let connection = match open_to_read(path) {
        Err(Trouble::Passing(_)) => open_with(path, WITHOUT_LOG)?,
        opened => opened?,
    };
    // Backwards, a damaged file has the newest entries: the node takes each only once.
    read(&connection, Order::Written, restore)
        .or_else(|_| read(&connection, Order::Backwards, restore))
}

/// Whether [`read_only`] omits the latest messages, because it can read the file but not its log.
pub(super) fn omits_log(path: &Path) -> bool {
    matches!(open_to_read(path), Err(Trouble::Passing(_))) && open_with(path, WITHOUT_LOG).is_ok()
}

/// Opens a file and its write-ahead log without changing anything.
pub(crate) fn open_to_read(path: &Path) -> Result<Connection, Trouble> {
    // SQLite would not say why it can't open a file, and it would delete the log of an empty one.
    if File::open(path)?.metadata()?.len() == 0 {
        return Err(empty());
    }
    let log = log_of(path);
    let has_log = log.metadata().is_ok_and(|log| log.len() > 0);
    let without_shm = match has_log {
        true => (!with_suffix(&target(path), "-shm").exists()).then_some(WITHOUT_LOCKS),
        false => Some(WITHOUT_LOG),
    };
    let mut opened = open_with(path, "");
    // On a full disk, `readonly_shm` keeps the index of the log in memory.
    for options in ["?readonly_shm=1"].into_iter().chain(without_shm) {
        if let Err(Trouble::Passing(_)) = opened {
            opened = open_with(path, options);
        }
    }
    match opened {
        Err(Trouble::Passing(why)) if has_log => Err(Trouble::Passing(format!(
            "can't read the latest messages, which are in '{}' ({why}): run the command as the server's user, or copy \
             the files to a writable directory",
            log.display()
        ))),
        opened => opened,
    }
}

fn open_with(path: &Path, options: &str) -> Result<Connection, Trouble> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI;
    let written = path.to_string_lossy();
    let written = written
        .replace('%', "%25")
        .replace('?', "%3f")
        .replace('#', "%23");
    let connection = Connection::open_with_flags(format!("file:{written}{options}"), flags)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    if options == WITHOUT_LOCKS {
        // Otherwise SQLite deletes a damaged log when the connection closes.
        connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
        connection.execute_batch("PRAGMA locking_mode = EXCLUSIVE")?;
    }
    has_tables(&connection)?
        .then_some(connection)
        .ok_or_else(empty)
}

fn empty() -> Trouble {
    Trouble::Foreign("it is empty".to_owned())
}

/// Passes the deletions to `restore`, then all entries in this order, then the losses, the senders and the watches.
pub(crate) fn read(
    connection: &Connection,
    order: Order,
    restore: &mut dyn FnMut(Input),
) -> Result<(), Trouble> {
    // A damaged log must not cost the entries.
    let deletions = read_deletions(connection, restore);
    read_entries(connection, order, restore)?;
    restore_losses(connection, restore)?;
    senders::read(connection, restore)?;
    watches::read(connection, restore)?;
    restore(dates::read(connection)?);
    restore(history::Input::RestoreStamps(stamps::read(connection)?.into()).into());
    deletions
}

pub(crate) fn restore_losses(
    connection: &Connection,
    restore: &mut dyn FnMut(Input),
) -> Result<(), Trouble> {
    for loss in read_losses(connection)? {
        restore(history::Input::RestoreLoss(loss).into());
    }
    Ok(())
}

pub(crate) fn read_deletions(
    connection: &Connection,
    restore: &mut dyn FnMut(Input),
) -> Result<(), Trouble> {
    if !connection.table_exists(None, "deletion")? {
        return Ok(());
    }
    let mut select = connection
        .prepare("SELECT channel, server, low, high, record FROM deletion ORDER BY rowid")?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        if let Some(deletion) = deletions::parse(checksum::values(row)?) {
            restore(history::Input::RestoreDeletion(deletion).into());
        }
    }
    Ok(())
}

pub(crate) fn read_losses(connection: &Connection) -> Result<Vec<Loss>, Trouble> {
    if !connection.table_exists(None, "lost")? {
        return Ok(Vec::new());
    }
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

fn read_entries(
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
    let sent = if has_column(connection, "sent")? {
        "sent"
    } else {
        "NULL"
    };
    let checksum = checksum::column(connection, "entry")?;
    let stamp = stamps::column(connection, "entry")?;
    let mut result = Ok(());
    let mut visit = |row: &Row<'_>| -> rusqlite::Result<()> {
        let channel = row.get(0).ok().and_then(|id: i64| channels.get(&id));
        if let (Some(channel), Some(entry)) = (channel, entry(row, &mut uids))
            && is_intact(row)?
            && let Some(stamp) = stamps::parse(row.get_ref(8)?, entry.ts)
        {
            if stamp > entry.ts {
                restore(history::Input::Stamp(stamp).into());
            }
            let sent = row.get_ref(6)?.as_str().ok().and_then(Sent::parse);
            let (channel, record) = (channel.clone(), Record { entry, sent });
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
        let text = |column| row.get_ref(column).map(|value| value.as_str().ok());
        let (sent, who) = (text(6)?.and_then(Sent::parse), text(8)?.map(Name::from));
        let stamp = row.get_ref(9)?;
        Ok(entry(row, uids).map(|entry| Stored {
            stamp: stamps::parse(stamp, entry.ts).unwrap_or(entry.ts),
            channel: channel.clone(),
            record: Record { entry, sent },
            who,
        }))
    })?;
    found.next().unwrap_or(Ok(None))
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

/// The entry of a row: `None` if the row is not one that a server writes. `uids` has those of earlier rows, which share
/// their memory.
pub(crate) fn entry(row: &Row<'_>, uids: &mut HashSet<Name>) -> Option<Entry> {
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
