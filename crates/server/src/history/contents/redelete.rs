//! Repeats the deletions of a history file in an older copy of that file.

use std::fs;
use std::ops::ControlFlow;
use std::path::Path;

use mles_sansio::EntryId;
use mles_sansio::history::{Deletion, Retentions};
use rusqlite::Connection;

use super::source::open;
use crate::history::base::location::folder_of;
use crate::history::base::platform::Machine;
use crate::history::file::archive::tombstones;
use crate::history::file::connection::connect;
use crate::history::file::payloads::{locate, sync_removals};
use crate::history::file::purge::Purge;
use crate::history::file::salvage::check::check_tombstones;
use crate::history::file::schema;
use crate::history::file::tables::deletions::read_deletions;
use crate::history::file::trouble::Trouble;
use crate::history::file::wal;

/// Adds the deletions of a file to `found`. After an error, it has added those that are readable.
pub fn read(path: &Path, found: &mut Vec<Deletion>) -> Result<(), Trouble> {
    let log = wal::check(path);
    let connection = open(path)?;
    let records = read_deletions(&connection, found);
    log.and(records).and(read_tombstones(&connection, found))
}

/// Tombstones outlast the records of deletions.
fn read_tombstones(connection: &Connection, found: &mut Vec<Deletion>) -> Result<(), Trouble> {
    let mut select = connection.prepare("SELECT DISTINCT channel FROM tombstone")?;
    for channel in select.query_map([], |row| row.get(0))? {
        let channel: String = channel?;
        let first = EntryId {
            server: 0,
            number: 0,
        };
        tombstones::scan(connection, &channel, first, &mut |tombstone| {
            found.push(Deletion::new(
                (&*channel).into(),
                tombstone.range,
                tombstone.newest,
            ));
            ControlFlow::Continue(())
        })?;
    }
    check_tombstones(connection)
}

/// Deletes messages in a file that no server uses. Returns the number of deletions that were new to the file.
pub fn apply(path: &Path, deletions: &[Deletion], retentions: &Retentions) -> Result<u64, Trouble> {
    let connection = connect(path)?;
    connection.execute_batch("PRAGMA synchronous = FULL; PRAGMA temp_store = MEMORY")?;
    schema::migrate(&connection, Machine::default().unix())?;
    let transaction = connection.unchecked_transaction()?;
    let mut purge = Purge::open(&connection, path, &Machine::default())?;
    let mut count = 0;
    for deletion in deletions {
        if !contains(&connection, deletion)? {
            purge.begin(&connection, std::slice::from_ref(deletion), retentions)?;
            count += 1;
        }
    }
    let folder = folder_of(path);
    let mut discard = |file| locate(&folder, file, |path| fs::remove_file(path)).map(drop);
    while purge.has_work() {
        purge.step(&connection, &mut discard)?;
    }
    sync_removals(&folder)?;
    transaction.commit()?;
    Ok(count)
}

fn contains(
    connection: &Connection,
    Deletion { channel, range, .. }: &Deletion,
) -> Result<bool, Trouble> {
    let first = EntryId {
        server: range.server,
        number: range.low,
    };
    if let Some(tombstone) = tombstones::find(connection, channel, first)? {
        return Ok(tombstone.range.high >= range.high);
    }
    let select = "SELECT 1 FROM deletion WHERE channel = ? AND server = ? AND low = ? AND high = ?";
    let values = (
        &**channel,
        range.server as i64,
        range.low as i64,
        range.high as i64,
    );
    Ok(connection.prepare_cached(select)?.exists(values)?)
}
