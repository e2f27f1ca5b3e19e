//! The file: see `README.md` in this folder for its tables.

use std::collections::HashMap;
use std::fmt;
use std::fs::Metadata;
use std::hash::{BuildHasher, RandomState};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

use mles_sansio::{DateCorrection, Input, Kind, Name};
use rusqlite::config::DbConfig;
use rusqlite::types::{ToSqlOutput, ValueRef};
use rusqlite::{Connection, ErrorCode, OpenFlags, OptionalExtension, Statement};

use crate::history::archive::readers::Open;
use crate::history::archive::{self, Archive};
use crate::history::checksum;
use crate::history::flusher::Flusher;
use crate::history::location::log_of;
use crate::history::lock::Lock;
use crate::history::platform::Machine;
use crate::history::queue::Stored;
use crate::history::read::Order;
use crate::history::wal;

mod care;
mod changes;
mod copies;
pub(crate) mod dates;
pub(crate) mod deletions;
mod peer_deletions;
pub(crate) mod purge;
pub(crate) mod stamps;
mod trim;
pub(crate) mod vacuum;
pub(crate) mod watches;
mod window_index;

/// SQLite refuses rows above 1 GB, with the same error as for a damaged row.
const ROW_MAX: u64 = 999_000_000;

/// Why a file can't be used.
#[derive(Debug)]
pub(crate) enum Trouble {
    /// A part of it is unreadable or altered. It has to be salvaged.
    Damaged(String),
    /// It belongs to another program, or to a later version. It must not be changed.
    Foreign(String),
    /// Another server uses it.
    InUse,
    /// Something that may pass: no room, no permission, another program that keeps it busy.
    Passing(String),
}

impl Trouble {
    pub(crate) fn altered(table: &str) -> Self {
        Self::Damaged(format!("a row of the table '{table}' is altered"))
    }

    fn emptied() -> Self {
        Self::Damaged("it was emptied or deleted".to_owned())
    }
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Damaged(why) | Self::Foreign(why) | Self::Passing(why) => f.write_str(why),
            Self::InUse => f.write_str("another server uses it"),
        }
    }
}

impl From<rusqlite::Error> for Trouble {
    fn from(error: rusqlite::Error) -> Self {
        use rusqlite::Error::{FromSqlConversionFailure, InvalidColumnType, Utf8Error};
        let why = error.to_string();
        // SQLite has no error code for a damaged format number in the header. A damaged length makes a value too big.
        let is_damage = matches!(
            error.sqlite_error_code(),
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::TooBig)
        ) || matches!(
            error,
            FromSqlConversionFailure(..) | InvalidColumnType(..) | Utf8Error(..)
        ) || why.starts_with("unsupported file format");
        match is_damage {
            true => Self::Damaged(why),
            false => Self::Passing(why),
        }
    }
}

impl From<std::io::Error> for Trouble {
    fn from(error: std::io::Error) -> Self {
        Self::Passing(error.to_string())
    }
}

/// An open file. Only one server has it open at a time; other programs may read it, and write to it for moments.
#[derive(Debug)]
pub(crate) struct Database {
    /// Dropped before the connection.
    readers: Option<Open>,
    pub(crate) flusher: Flusher,
    archive: Option<Archive>,
    purge: purge::Purge,
    /// If the log may contain deleted messages: when to empty it, and how long to wait for readers then.
    empty_log_at: Option<(Instant, Duration)>,
    connection: Connection,
    /// Dropped after the connection.
    _lock: Lock,
    path: PathBuf,
    log_path: PathBuf,
    /// Device and number of the file, and of the write-ahead log.
    file: Option<(u64, u64)>,
    log: Option<(u64, u64)>,
    /// Ids of channels that the transaction uses.
    channels: HashMap<Name, i64>,
    /// Channels that users have deleted while the server runs, each with the time up to which nothing of it is written.
    forgotten: HashMap<String, i64>,
    /// The highest number of an entry so far. SQLite would use that of a deleted one again.
    last_id: i64,
    /// Numbers of entries that the node has dropped, the lowest last.
    pub(crate) dropped: Vec<i64>,
    /// Bytes in use above which the file has too many entries.
    pub(crate) limit: u64,
    /// The approximate size of the window's table, if the file has an archive.
    window_bytes: u64,
    /// The node's stamps at its start, until the first commit has stored them.
    pub(crate) unstored_stamps: Option<String>,
    hasher: RandomState,
    machine: Machine,
}

impl Database {
    /// Opens a file, or creates it. If another server has it open, it waits until `patience` is over.
    pub(crate) fn open(
        path: &Path,
        mut patience: Duration,
        machine: &Machine,
    ) -> Result<Self, Trouble> {
        let lock = loop {
            match Lock::take(path) {
                Err(Trouble::InUse) if !patience.is_zero() => {
                    machine.sleep(LOCK_POLL_INTERVAL);
                    patience = patience.saturating_sub(LOCK_POLL_INTERVAL);
                }
                Ok(_) if super::salvage::resume(path)? => {} // The lock was for the former file.
                taken => break taken?,
            }
        };
        let unsupported = lock.unsupported;
        let opened = Self::open_locked(path, lock, machine);
        match (unsupported, &opened) {
            (None, _) => {}
            (Some(error), Ok(_)) => tracing::warn!(
                "--history-file: the disk of '{}' has no locks ({error}): let no other server use the file",
                path.display()
            ),
            (Some(error), Err(trouble)) => {
                let why = format!("{trouble}; its disk has no locks ({error}): use a local one");
                return Err(Trouble::Passing(why));
            }
        }
        opened
    }

    fn open_locked(path: &Path, lock: Lock, machine: &Machine) -> Result<Self, Trouble> {
        // The folder shows that there was an archive.
        if lock.database.metadata()?.len() == 0
            && archive::folder_of(path)
                .join(archive::files::PENDING)
                .exists()
        {
            return Err(Trouble::emptied());
        }
        let connection = connect(path)?;
        match has_tables(&connection) {
            // The file of another program must not be changed.
            Err(foreign @ Trouble::Foreign(_)) => return Err(foreign),
            tables => wal::check(path).and(tables)?,
        };
        connection.execute_batch(&format!(
            "PRAGMA page_size = {PAGE_SIZE}; PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; \
             PRAGMA temp_store = MEMORY; PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = {LOG_KEPT};"
        ))?;
        create_tables(&connection)?;
        let last_id = number(&connection, "SELECT ifnull(max(id), 0) FROM entry")?;
        Ok(Self {
            readers: None,
            flusher: Flusher::new(path, machine)?,
            machine: machine.clone(),
            archive: None,
            purge: purge::Purge::open(&connection, path, machine)?,
            empty_log_at: None,
            connection,
            file: identity(lock.database.metadata()),
            _lock: lock,
            path: path.to_owned(),
            log_path: log_of(path),
            log: identity(log_of(path).metadata()),
            channels: HashMap::new(),
            forgotten: HashMap::new(),
            last_id,
            dropped: Vec::new(),
            limit: u64::MAX,
            window_bytes: 0,
            unstored_stamps: None,
            hasher: RandomState::new(),
        })
    }

    /// Whether it has never had an entry.
    pub(crate) fn is_new(&self) -> bool {
        self.last_id == 0
    }

    /// Whether the path still leads to this file and its write-ahead log: people may have deleted one of them.
    pub(crate) fn is_in_place(&self) -> bool {
        identity(self.path.metadata()) == self.file
            && identity(self.log_path.metadata()) == self.log
    }

    /// Closes a file that was moved, after emptying its write-ahead log: SQLite would take that for the log of the file
    /// that is in its place now.
    pub(crate) fn leave(self) {
        // It fails if the disk is gone, and the log with it.
        let _ = checkpoint(&self.connection, "TRUNCATE");
    }

    /// Bytes of the file, and of its write-ahead log.
    pub(crate) fn sizes(&self) -> [u64; 2] {
        [&self.path, &self.log_path].map(|path| path.metadata().map_or(0, |file| file.len()))
    }

    /// Drops the list of deleted channels. It is for a server that still has them in memory.
    pub(crate) fn drop_forgotten(&self) -> Result<(), Trouble> {
        self.connection.execute("DELETE FROM forgotten", [])?;
        Ok(())
    }

    /// Passes deletions, entries and losses to `restore`.
    pub(crate) fn read(&self, order: Order, restore: &mut dyn FnMut(Input)) -> Result<(), Trouble> {
        crate::history::read::read(&self.connection, order, restore)
    }

    pub(crate) fn read_losses(&self, restore: &mut dyn FnMut(Input)) -> Result<(), Trouble> {
        crate::history::read::restore_losses(&self.connection, restore)
    }

    /// Begins a transaction, with new dates for what is in the file.
    pub(crate) fn begin(&mut self, corrections: &[DateCorrection]) -> Result<(), Trouble> {
        if !self.is_in_place() {
            let gone = "it was deleted, or its disk is gone";
            return Err(Trouble::Passing(gone.to_owned()));
        }
        if self._lock.database.metadata()?.len() == 0 {
            return Err(Trouble::emptied());
        }
        self.connection
            .prepare_cached("BEGIN IMMEDIATE")?
            .execute([])?;
        self.channels.clear();
        let select = "SELECT channel, ts FROM forgotten";
        let mut select = self.connection.prepare_cached(select)?;
        let rows = select.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
        self.forgotten = rows.collect::<Result<_, _>>()?;
        let mut corrections = corrections.iter();
        corrections.try_for_each(|correction| self.correct_dates(correction))
    }

    /// Whether users have deleted the channel after this entry.
    pub(crate) fn is_forgotten(&self, stored: &Stored) -> bool {
        is_forgotten(&self.forgotten, stored)
    }

    /// Adds entries, in this order. One statement for many rows costs less than one for each.
    pub(crate) fn insert(&mut self, entries: &[Stored]) -> Result<(), Trouble> {
        let (many, rest) = entries.split_at(entries.len() - entries.len() % ROWS);
        for entries in many.chunks(ROWS).chain(rest.chunks(1)) {
            let channels = entries.iter().map(|it| self.channel(&it.channel));
            let channels: Vec<i64> = channels.collect::<Result<_, _>>()?;
            let insert = match entries.len() {
                1 => &INSERT_ONE,
                _ => &INSERT_MANY,
            };
            let mut insert = self.connection.prepare_cached(insert)?;
            for (row, (stored, channel)) in entries.iter().zip(channels).enumerate() {
                if stored.record.cost() > ROW_MAX {
                    return Err(Trouble::Passing(
                        "a message is too large for SQLite".to_owned(),
                    ));
                }
                self.last_id += 1;
                self.window_bytes += stored.record.cost();
                let entry = &stored.record;
                let payload = payload_value(entry.frame.kind, &entry.frame.payload);
                let (origin, sent) = (
                    entry.origin.0.to_be_bytes(),
                    entry.sent.map(|sent| sent.to_string()),
                );
                let mut values = [
                    ValueRef::Integer(channel),
                    ValueRef::Blob(&origin),
                    ValueRef::Integer(entry.seq as i64),
                    ValueRef::Text(entry.uid.as_bytes()),
                    sent.as_deref().into(),
                    payload,
                    ValueRef::Null,
                    ValueRef::Integer(self.last_id),
                    ValueRef::Integer(entry.ts as i64),
                    stored.who.as_deref().into(),
                    stamps::value(stored),
                ];
                values[6] = ValueRef::Integer(checksum::of(&values[..6]));
                bind_row(&mut insert, row, &values)?;
            }
            insert.raw_execute()?;
        }
        Ok(())
    }

    /// Corrects the dates in the window's tables.
    pub(crate) fn correct_dates(&self, correction: &DateCorrection) -> Result<(), Trouble> {
        dates::correct_window(&self.connection, correction)
    }

    /// Identifies an entry: a hash of the id of its channel, its origin and its sequence number.
    pub(crate) fn key(&mut self, stored: &Stored) -> Result<u64, Trouble> {
        let key = (
            self.channel(&stored.channel)?,
            stored.record.origin.0,
            stored.record.seq,
        );
        Ok(self.hasher.hash_one(key))
    }

    /// The number of each entry, by its key.
    pub(crate) fn numbers(&self) -> Result<HashMap<u64, i64>, Trouble> {
        let select = "SELECT id, channel, origin, seq FROM entry";
        let mut select = self.connection.prepare_cached(select)?;
        let rows = select.query_map([], |row| {
            let (channel, origin, seq): (i64, [u8; 16], i64) =
                (row.get(1)?, row.get(2)?, row.get(3)?);
            let key = (channel, u128::from_be_bytes(origin), seq as u64);
            Ok((self.hasher.hash_one(key), row.get(0)?))
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// The id of a channel, which is added if it is new.
    fn channel(&mut self, name: &Name) -> Result<i64, Trouble> {
        if let Some(id) = self.channels.get(name) {
            return Ok(*id);
        }
        let connection = &self.connection;
        let mut select = connection.prepare_cached("SELECT id FROM channel WHERE name = ?")?;
        let id = match select.query_row([&**name], |row| row.get(0)).optional()? {
            Some(id) => id,
            None => {
                let insert = "INSERT INTO channel (name) VALUES (?)";
                connection.prepare_cached(insert)?.insert([&**name])?
            }
        };
        self.channels.insert(name.clone(), id);
        Ok(id)
    }

    pub(crate) fn commit(&mut self) -> Result<(), Trouble> {
        if let Some(state) = &self.unstored_stamps {
            self.record_stamps(state, false)?;
        }
        self.connection.prepare_cached("COMMIT")?.execute([])?;
        self.unstored_stamps = None;
        Ok(())
    }

    /// Ends a transaction without its changes, if there is one.
    pub(crate) fn roll_back(&mut self) {
        // It fails if there is none, or if SQLite has done it already.
        let _ = self.connection.execute_batch("ROLLBACK");
        self.purge.forget_transaction();
        if let Some(archive) = &mut self.archive {
            archive.forget_transaction(&self.connection);
        }
    }
}

/// Creates the window's tables, or adds what a file of an earlier version lacks.
pub(crate) fn create_tables(connection: &Connection) -> Result<(), Trouble> {
    if !has_tables(connection)? {
        connection.execute_batch(&format!("BEGIN;\n{SCHEMA}\nCOMMIT;"))?;
    }
    // Earlier versions name the columns that they use, so they can still use the file.
    for column in ["sent", "who"] {
        if !has_column(connection, column)? {
            connection.execute_batch(&format!("ALTER TABLE entry ADD COLUMN {column} TEXT"))?;
        }
    }
    checksum::add_column(connection, "entry")?;
    stamps::add_column(connection, "entry")?;
    connection.execute_batch(stamps::TABLE)?;
    deletions::add_tables(connection)
}

/// Sets the values of one row, in a statement that inserts several.
pub(crate) fn bind_row(
    insert: &mut Statement<'_>,
    row: usize,
    values: &[ValueRef<'_>],
) -> Result<(), Trouble> {
    for (column, value) in values.iter().enumerate() {
        // A statement from the cache has no bindings, which means NULL.
        if !matches!(value, ValueRef::Null) {
            insert.raw_bind_parameter(
                row * values.len() + column + 1,
                ToSqlOutput::Borrowed(*value),
            )?;
        }
    }
    Ok(())
}

fn insert_statement(rows: usize) -> String {
    let values = vec!["(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"; rows].join(", ");
    format!(
        "INSERT OR ROLLBACK INTO entry (channel, origin, seq, uid, sent, payload, checksum, id, ts, who, stamp) VALUES {values}"
    )
}

fn is_forgotten(forgotten: &HashMap<String, i64>, stored: &Stored) -> bool {
    let until = forgotten.get(&*stored.channel);
    until.is_some_and(|until| stored.record.ts as i64 <= *until)
}

/// A payload as a value of SQLite, which tells text from binary data.
pub(crate) fn payload_value(kind: Kind, payload: &[u8]) -> ValueRef<'_> {
    match kind {
        Kind::Text => ValueRef::Text(payload),
        Kind::Binary => ValueRef::Blob(payload),
    }
}

/// Device and number of a file.
pub(crate) fn identity(file: std::io::Result<Metadata>) -> Option<(u64, u64)> {
    file.ok().map(|file| (file.dev(), file.ino()))
}

/// Copies the write-ahead log into the database, as far as `mode` says. Returns the number of pages in the log.
pub(crate) fn checkpoint(connection: &Connection, mode: &str) -> rusqlite::Result<i64> {
    let pragma = format!("PRAGMA wal_checkpoint({mode})");
    connection.query_row(&pragma, [], |row| row.get(1))
}

/// The result of a query for one number.
pub(crate) fn number(connection: &Connection, query: &str) -> Result<i64, Trouble> {
    Ok(connection.query_row(query, [], |row| row.get(0))?)
}

/// Opens a file to write.
pub(crate) fn connect(path: &Path) -> Result<Connection, Trouble> {
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(path, flags)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    connection.set_prepared_statement_cache_capacity(64);
    // The last connection would delete a damaged log, which the salvage needs.
    let keeps_log = wal::check(path).is_err();
    connection.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, keeps_log)?;
    Ok(connection)
}

/// Whether the file has the tables of this program. Without them, it is empty.
pub(crate) fn has_tables(connection: &Connection) -> Result<bool, Trouble> {
    let application = number(connection, "PRAGMA application_id")?;
    let version = number(connection, "PRAGMA user_version")?;
    let tables = number(connection, "SELECT count(*) FROM sqlite_schema")?;
    match (application, version) {
        (0, 0) if tables == 0 => Ok(false),
        (APPLICATION, 1..=VERSION) => Ok(true),
        (APPLICATION, _) => Err(Trouble::Foreign(format!(
            "it is of a newer version of Mles (format {version}, this one knows {VERSION})"
        ))),
        _ => Err(Trouble::Foreign(
            "it is the database of another program".to_owned(),
        )),
    }
}

/// Whether entries have a column. Files of earlier versions lack `sent` and `who`.
pub(crate) fn has_column(connection: &Connection, name: &str) -> Result<bool, Trouble> {
    let select = "SELECT 1 FROM pragma_table_info('entry') WHERE name = ?";
    Ok(connection.prepare_cached(select)?.exists([name])?)
}

/// `Mles` in ASCII: marks the file as one of this program.
const APPLICATION: i64 = 0x4d6c_6573;

/// The newest version of the tables. A file has version 1 until it gets an archive.
const VERSION: i64 = 2;

/// Entries that one statement adds.
const ROWS: usize = 16;

static INSERT_ONE: LazyLock<String> = LazyLock::new(|| insert_statement(1));
static INSERT_MANY: LazyLock<String> = LazyLock::new(|| insert_statement(ROWS));

const SCHEMA: &str = include_str!("schema.sql");

/// Small pages: each transaction writes the last one of the table again. With pages of 4 KiB, a quiet server would write
/// half as much again.
pub(crate) const PAGE_SIZE: u32 = 1024;

/// Bytes that the write-ahead log keeps when it begins again.
pub(crate) const LOG_KEPT: u64 = 8 << 20;

/// How long another program may keep the file busy.
pub(crate) const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

const LOCK_POLL_INTERVAL: Duration = Duration::from_millis(50);
