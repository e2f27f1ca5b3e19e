//! The channels that `--expect` watches, and their raised alarms.

use std::collections::HashMap;

use mles_sansio::silence::Watch;
use mles_sansio::{EntryId, Name};
use rusqlite::{Connection, params};

use crate::history::file::trouble::Trouble;

pub(crate) fn record(
    connection: &Connection,
    watches: &HashMap<Name, Option<Watch>>,
) -> Result<(), Trouble> {
    if watches.is_empty() {
        return Ok(());
    }
    let mut insert = connection.prepare_cached("INSERT OR REPLACE INTO watch VALUES (?, ?, ?)")?;
    let mut delete = connection.prepare_cached("DELETE FROM watch WHERE channel = ?")?;
    for (channel, watch) in watches {
        match watch {
            Some(it) => insert.execute(params![
                &**channel,
                it.silent_since.map(|ts| ts as i64),
                it.alarm.map(|id| id.to_string())
            ])?,
            None => delete.execute([&**channel])?,
        };
    }
    Ok(())
}

pub(crate) fn read(connection: &Connection, watches: &mut Vec<Watch>) -> Result<(), Trouble> {
    let mut select = connection.prepare("SELECT channel, silent_since, alarm FROM watch")?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        // Rows that no server has written are left out.
        if let (Ok(channel), Ok(since)) = (row.get_ref(0)?.as_str(), row.get::<_, Option<i64>>(1)) {
            let mut watch = Watch::new(channel.into(), since.map(i64::unsigned_abs));
            watch.alarm = row.get_ref(2)?.as_str().ok().and_then(EntryId::parse);
            watches.push(watch);
        }
    }
    Ok(())
}
