//! Reading the tables.

use std::collections::{HashMap, HashSet};
use std::fs::File;
use std::path::Path;

use mles_sansio::{Entry, Frame, Name, NodeId, Record, Sent};
use rusqlite::types::ValueRef;
use rusqlite::{Connection, OpenFlags, Row};

use crate::history::database::{BUSY_TIMEOUT, Trouble, has_sent, has_tables};

/// Reads what can be read of a file that can't be written, or that is damaged.
pub(crate) fn read_only(path: &Path, restore: &mut dyn FnMut(Name, Record)) -> Result<(), Trouble> {
    let connection = open_to_read(path)?;
    // Backwards, a damaged file has the newest entries: the node takes each only once.
    read(&connection, "id", restore).or_else(|_| read(&connection, "id DESC", restore))
}

/// Opens a file without changing anything.
pub(crate) fn open_to_read(path: &Path) -> Result<Connection, Trouble> {
    File::open(path)?; // SQLite's own message would not say why.
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI;
    let written = path.to_string_lossy();
    let written = written
        .replace('%', "%25")
        .replace('?', "%3f")
        .replace('#', "%23");
    let open = |options| {
        let connection = Connection::open_with_flags(format!("file:{written}{options}"), flags)?;
        connection.busy_timeout(BUSY_TIMEOUT)?;
        match has_tables(&connection)? {
            true => Ok(connection),
            false => Err(Trouble::Foreign("it is empty".to_owned())),
        }
    };
    // Where SQLite can't create the files beside it, it reads only what it is told not to change.
    open("").or_else(|trouble| match trouble {
        Trouble::Passing(_) => open("?immutable=1"),
        Trouble::Damaged(_) | Trouble::Foreign(_) | Trouble::InUse => Err(trouble),
    })
}

/// Passes all entries to `restore`, in this order.
pub(crate) fn read(
    connection: &Connection,
    order: &str,
    restore: &mut dyn FnMut(Name, Record),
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
    let sent = if has_sent(connection)? {
        "sent"
    } else {
        "NULL"
    };
    let select = format!(
        "SELECT channel, origin, seq, ts, uid, payload, {sent} FROM entry ORDER BY {order}"
    );
    let mut select = connection.prepare(&select)?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let channel = row.get(0).ok().and_then(|id: i64| channels.get(&id));
        // Rows that no server has written are left out.
        if let (Some(channel), Some(entry)) = (channel, entry(row, &mut uids)) {
            let sent = row.get_ref(6)?.as_str().ok().and_then(Sent::parse);
            restore(channel.clone(), Record { entry, sent });
        }
    }
    Ok(())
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
    let frame = match row.get_ref(5).ok()? {
        // What is not UTF-8 would break the connections of those who get it.
        ValueRef::Text(text) if std::str::from_utf8(text).is_ok() => Frame::text(text.to_vec()),
        ValueRef::Blob(bytes) => Frame::binary(bytes.to_vec()),
        ValueRef::Text(_) | ValueRef::Null | ValueRef::Integer(_) | ValueRef::Real(_) => {
            return None;
        }
    };
    Some(Entry {
        origin: NodeId(u128::from_be_bytes(origin)),
        seq: u64::try_from(row.get::<_, i64>(2).ok()?).ok()?,
        ts: u64::try_from(row.get::<_, i64>(3).ok()?).ok()?,
        uid,
        frame,
    })
}
