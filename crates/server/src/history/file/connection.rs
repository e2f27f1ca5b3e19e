//! Opens connections to a file, and recognises its format.

use std::fs::File;
use std::path::Path;
use std::time::Duration;

use mles_common::io::file::with_suffix;
use rusqlite::config::DbConfig;
use rusqlite::{Connection, OpenFlags, Transaction, TransactionBehavior};

use super::schema;
use super::trouble::Trouble;
use super::wal;
use crate::history::base::location::{identity, log_of, target};
use crate::history::base::platform::Machine;

/// How long another program may keep the file busy.
pub(crate) const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

/// With this option, SQLite needs no other file, because it ignores the log.
pub(crate) const WITHOUT_LOG: &str = "?immutable=1";

/// With an exclusive lock, SQLite reads its log without the file `-shm`. A reader can't take that lock, so this option
/// turns locks off. It is unsafe while a server writes, but such a server has created `-shm`.
const WITHOUT_LOCKS: &str = "?vfs=unix-none";

/// Opens a file for a command that writes. After a failed sync, it first brings the log to the disk.
pub(crate) fn connect(path: &Path) -> Result<Connection, Trouble> {
    let (connection, log) = (open_to_write(path)?, log_of(path));
    if wal::has_failed_sync(path) && log.exists() {
        let file = File::options().read(true).write(true).open(&log)?;
        sync_again(&connection, &file, &log, &Machine::default())?;
        keep_log(&connection, wal::check(path).is_err())?;
    }
    Ok(connection)
}

fn open_to_write(path: &Path) -> Result<Connection, Trouble> {
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(path, flags)?;
    configure(&connection)?;
    connection.set_prepared_statement_cache_capacity(64);
    // The salvage needs a damaged log, and a log that is not on the disk must not be copied.
    keep_log(
        &connection,
        wal::has_failed_sync(path) || wal::check(path).is_err(),
    )?;
    // Any row that moves or leaves may be the copy of a message that is deleted later.
    connection.execute_batch("PRAGMA secure_delete = ON")?;
    Ok(connection)
}

/// Refuses a file that has replaced the locked one, whose [`identity`] is given. Otherwise SQLite
/// would apply the old file's log to the new file, and truncate the `-shm` file that other
/// connections of this process have mapped.
pub(super) fn connect_to_locked(
    path: &Path,
    locked: Option<(u64, u64)>,
) -> Result<Connection, Trouble> {
    // Only the first statement opens the log.
    let connection = open_to_write(path)?;
    if identity(path.metadata()) != locked {
        return Err(Trouble::Passing("it was replaced".to_owned()));
    }
    Ok(connection)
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

pub(crate) fn open_with(path: &Path, options: &str) -> Result<Connection, Trouble> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_URI;
    let written = path.to_string_lossy();
    let written = written
        .replace('%', "%25")
        .replace('?', "%3f")
        .replace('#', "%23");
    let connection = Connection::open_with_flags(format!("file:{written}{options}"), flags)?;
    configure(&connection)?;
    if options == WITHOUT_LOCKS {
        // Otherwise SQLite deletes a damaged log when the connection closes.
        keep_log(&connection, true)?;
        connection.execute_batch("PRAGMA locking_mode = EXCLUSIVE")?;
    }
    if schema::version(&connection)? == 0 {
        return Err(empty());
    }
    schema::add_views(&connection)?;
    Ok(connection)
}

/// Writes and syncs a log after a failed sync. The log must be on the disk before it is copied, or an interrupted copy
/// would damage the database.
pub(super) fn sync_again(
    connection: &Connection,
    log: &File,
    path: &Path,
    machine: &Machine,
) -> Result<(), Trouble> {
    let write_lock = Transaction::new_unchecked(connection, TransactionBehavior::Immediate)?;
    machine.write_again(log)?;
    drop(write_lock);

    machine.sync(log, path).map_err(Trouble::unsynced)
}

/// Unless the log is kept, the last connection copies it into the database when it closes, and deletes it.
pub(super) fn keep_log(connection: &Connection, is_kept: bool) -> Result<(), Trouble> {
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, is_kept)?;
    Ok(())
}

fn configure(connection: &Connection) -> Result<(), Trouble> {
    connection.busy_timeout(BUSY_TIMEOUT)?;
    // Otherwise SQLite compiles a statement again for each value that might select a partial index.
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    Ok(())
}

fn empty() -> Trouble {
    Trouble::Foreign("it is empty".to_owned())
}
