//! Overwrites what deletions leave behind in the file and in its log.

use std::path::Path;
use std::time::Duration;

use rusqlite::Connection;

use super::open_log::empty_log;
use super::sql::number;
use super::trouble::Trouble;
use crate::history::base::location::log_of;
use crate::history::base::platform::Machine;

/// How long one attempt to empty the log waits for readers. No other program can write meanwhile.
const ATTEMPT: Duration = Duration::from_millis(100);
const ATTEMPTS: usize = 25;

/// Rewrites the file, which removes copies of deleted text from the unused parts of its pages.
pub(crate) fn vacuum(
    connection: &Connection,
    path: &Path,
    machine: &Machine,
) -> Result<(), Trouble> {
    let path = path.canonicalize()?;
    let folder = path.parent().unwrap_or(Path::new("/"));
    wait_for_empty_log(connection, &path, machine)?;
    // One copy is temporary, and one passes through the log, which adds a header to each page.
    let needed = used_bytes(connection)? * 21 / 10;
    let free = machine.free_space(folder)?;
    if free < needed {
        let [needed, free] = [needed, free].map(|bytes| bytes.div_ceil(1 << 20));
        let why = format!("that needs {needed} MiB of free disk space, and there are {free} MiB");
        return Err(Trouble::Passing(why));
    }
    // The system's temporary folder may be in memory.
    connection.pragma_update(None, "temp_store_directory", folder.to_string_lossy())?;
    connection.execute_batch("PRAGMA temp_store = FILE")?;
    let vacuumed = connection.execute_batch("VACUUM").map_err(Trouble::from);
    connection.execute_batch("PRAGMA temp_store = MEMORY; PRAGMA temp_store_directory = ''")?;
    // A failed rewrite must give its space back too.
    let emptied = wait_for_empty_log(connection, &path, machine);
    vacuumed?;
    emptied
}

/// The size of the file without its free pages.
pub(crate) fn used_bytes(connection: &Connection) -> Result<u64, Trouble> {
    let pages =
        number(connection, "PRAGMA page_count")? - number(connection, "PRAGMA freelist_count")?;
    Ok((pages * number(connection, "PRAGMA page_size")?) as u64)
}

/// Tries [`empty_log`] for some seconds. SQLite itself does not wait for the checkpoint of another connection.
pub(crate) fn wait_for_empty_log(
    connection: &Connection,
    path: &Path,
    machine: &Machine,
) -> Result<(), Trouble> {
    let patience = number(connection, "PRAGMA busy_timeout")?;
    connection.busy_timeout(ATTEMPT)?;
    let mut emptied = empty_log(connection, &log_of(path));
    for _ in 1..ATTEMPTS {
        // A second sync would succeed without the pages of the first.
        if matches!(emptied, Ok(()) | Err(Trouble::Unsynced(_))) {
            break;
        }
        machine.sleep(ATTEMPT);
        emptied = empty_log(connection, &log_of(path));
    }
    connection.busy_timeout(Duration::from_millis(patience as u64))?;
    emptied
}
