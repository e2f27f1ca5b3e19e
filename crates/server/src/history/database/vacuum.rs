//! Overwrites what deletions leave behind in the file and in its log.

use std::path::Path;

use rusqlite::Connection;

use super::Trouble;
use crate::history::platform::Machine;

/// Rewrites the file, which removes copies of deleted text from the unused parts of its pages.
pub(crate) fn vacuum(
    connection: &Connection,
    path: &Path,
    machine: &Machine,
) -> Result<(), Trouble> {
    let path = path.canonicalize()?;
    let folder = path.parent().unwrap_or(Path::new("/"));
    let pages = super::number(connection, "PRAGMA page_count")?
        - super::number(connection, "PRAGMA freelist_count")?;
    // One copy is temporary, and one passes through the log.
    let needed = 2 * (pages * super::number(connection, "PRAGMA page_size")?) as u64;
    let free = machine.free_space(folder)?;
    if free < needed {
        let [needed, free] = [needed, free].map(|bytes| bytes.div_ceil(1 << 20));
        let why = format!("that needs {needed} MiB of free disk space, and there are {free} MiB");
        return Err(Trouble::Passing(why));
    }
    // The system's temporary folder may be in memory.
    connection.pragma_update(None, "temp_store_directory", folder.to_string_lossy())?;
    connection.execute_batch("PRAGMA temp_store = FILE")?;
    let vacuumed = connection.execute_batch("VACUUM");
    connection.execute_batch("PRAGMA temp_store = MEMORY; PRAGMA temp_store_directory = ''")?;
    vacuumed?;
    empty_log(connection)
}

/// Copies the write-ahead log into the file, and cuts it to nothing.
pub(crate) fn empty_log(connection: &Connection) -> Result<(), Trouble> {
    let is_busy = connection.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get(0))?;
    match is_busy {
        true => Err(Trouble::Passing("another program is reading it".to_owned())),
        false => Ok(()),
    }
}
