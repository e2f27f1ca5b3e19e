//! Creates the tables, migrates a file of an earlier version, and makes such a file look current to a reader.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use mles_sansio::unstable::TimeNote;
use rusqlite::{Connection, OptionalExtension};

use super::sql::number;
use super::trouble::Trouble;
use crate::base::service_manager;

/// `Mles` in ASCII: marks the file as one of this program.
const APPLICATION: i64 = 0x4d6c_6573;

const VERSION: i64 = 3;

/// In the order in which they were added. A salvage identifies a column by its place.
const LATER_COLUMNS: [(&str, &str, &str); 15] = [
    ("entry", "sent", "TEXT"),
    ("entry", "who", "TEXT"),
    ("entry", "checksum", "INTEGER"),
    ("entry", "stamp", "INTEGER"),
    ("entry", "date", "INTEGER"),
    ("archived", "checksum", "INTEGER"),
    ("archived", "file_checksum", "INTEGER"),
    ("archived", "stamp", "INTEGER"),
    ("archived", "date", "INTEGER"),
    ("archived", "role", "INTEGER"),
    ("archived", "target_server", "INTEGER"),
    ("archived", "target_seq", "INTEGER"),
    ("archived", "sequence", "INTEGER"),
    ("kept", "stamp", "INTEGER"),
    ("watch", "alarm", "TEXT"),
];

/// What needs those columns, and the table of the trusted time, which only [`convert`] reads.
const REST: &str = "
    CREATE INDEX IF NOT EXISTS archived_by_stamp ON archived (channel, stamp, server, seq, ts) WHERE stamp NOT NULL;
    CREATE INDEX IF NOT EXISTS archived_by_date ON archived (channel, date) WHERE date NOT NULL;
    CREATE INDEX IF NOT EXISTS archived_by_target ON archived (channel, target_server, target_seq, role, ts) WHERE role NOT NULL;
    CREATE INDEX IF NOT EXISTS archived_by_sequence ON archived (channel, sequence, ts) WHERE sequence NOT NULL;
    DROP VIEW IF EXISTS message;
    CREATE VIEW message AS
    SELECT datetime(ifnull(date, ts) / 1000000, 'unixepoch') AS time, channel.name AS channel, uid, payload
    FROM entry JOIN channel ON channel.id = entry.channel
    ORDER BY ts, origin, seq;
    CREATE TABLE IF NOT EXISTS clock (id INTEGER PRIMARY KEY, date INTEGER, lead INTEGER, observed INTEGER);";

const REPORT_INTERVAL: Duration = Duration::from_secs(3);

const LATEST: i64 = TimeNote::LATEST as i64;
const SECOND: i64 = 1_000_000;
const HOUR: i64 = 60 * 60 * SECOND;

/// The version of a file's tables, or 0 if it is empty.
pub(crate) fn version(connection: &Connection) -> Result<i64, Trouble> {
    let application = number(connection, "PRAGMA application_id")?;
    let version = number(connection, "PRAGMA user_version")?;
    let tables = number(connection, "SELECT count(*) FROM sqlite_schema")?;
    match (application, version) {
        (0, 0) if tables == 0 => Ok(0),
        (APPLICATION, 1..=VERSION) => Ok(version),
        (APPLICATION, _) => Err(Trouble::Foreign(format!(
            "it is of a newer version of Mles (format {version}, this one knows {VERSION})"
        ))),
        _ => Err(Trouble::Foreign(
            "it is the database of another program".to_owned(),
        )),
    }
}

pub(crate) fn is_current(connection: &Connection) -> Result<bool, Trouble> {
    Ok(version(connection)? == VERSION)
}

/// Makes a file current, in one transaction. `now` is the clock.
pub(crate) fn migrate(connection: &Connection, now: u64) -> Result<(), Trouble> {
    if !is_current(connection)? {
        let transaction = connection.unchecked_transaction()?;
        create(connection)?;
        convert(connection, now)?;
        transaction.commit()?;
    }
    Ok(())
}

/// The same for the file of a server that starts. It reports a long migration, and keeps systemd waiting.
pub(super) fn migrate_at_start(connection: &Connection, now: u64) -> Result<(), Trouble> {
    if !(1..VERSION).contains(&version(connection)?) {
        return migrate(connection, now);
    }
    let (running, ended) = mpsc::channel::<()>();
    thread::Builder::new().spawn(move || {
        let start = Instant::now();
        while ended.recv_timeout(REPORT_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            let seconds = start.elapsed().as_secs();
            let status = format!("--history-file: the upgrade of the file has run for {seconds} s");
            tracing::info!("{status}");
            service_manager::waiting(&status);
        }
    })?;

    let result = migrate(connection, now);
    drop(running);
    result
}

/// Adds the tables and the columns that a file lacks.
pub(super) fn create(connection: &Connection) -> Result<(), Trouble> {
    connection.execute_batch(include_str!("schema.sql"))?;
    for (table, column, kind) in LATER_COLUMNS {
        if !connection.column_exists(None, table, column)? {
            connection.execute_batch(&format!("ALTER TABLE {table} ADD COLUMN {column} {kind}"))?;
        }
    }
    Ok(connection.execute_batch(&format!(
        "{REST} PRAGMA application_id = {APPLICATION}; PRAGMA user_version = {VERSION}"
    ))?)
}

/// Records what the rows of an earlier version mean, unless that was done. It changes no message.
pub(super) fn convert(connection: &Connection, now: u64) -> Result<(), Trouble> {
    let time = |select: &str| -> Result<Option<i64>, Trouble> {
        let value = connection.query_row(select, [], |row| Ok(row.get(0).ok()));
        Ok(value.optional()?.flatten())
    };
    // A salvage may have lost one of the two tables.
    let done =
        "SELECT value FROM guard WHERE name = 'upgraded' UNION ALL SELECT micros FROM running";
    if time(done)?.is_none() {
        let highest_below =
            |end: i64| connection.query_row(HIGHEST, [end], |row| row.get::<_, i64>(0));
        // No counter reaches the later positions.
        let (highest, is_broken) = (highest_below(LATEST)?, highest_below(i64::MAX)? >= LATEST);
        let now = i64::try_from(now).unwrap_or(i64::MAX);

        // The clock was ahead when the file was last written, so its newest dates may be too late.
        let trusted = time("SELECT date FROM clock")?;
        let since = trusted.filter(|trusted| highest - HOUR > now.max(*trusted));
        // Unless that version has noted when the clock broke, any message may be older than it seems.
        let unknown = is_broken && time("SELECT since FROM doubted")?.is_none();
        if let Some(since) = unknown.then_some(0).or(since) {
            connection.execute(
                "INSERT INTO doubted VALUES (1, ?1, ?2) \
                 ON CONFLICT DO UPDATE SET since = min(since, ?1), until = max(until, ?2)",
                [since, highest + 1],
            )?;
        }
        connection.execute(
            "UPDATE doubted SET until = ? WHERE until >= ?",
            [highest + 1, LATEST],
        )?;

        // Only this format has dates apart from positions. Keys must heed them, even if a salvage has lost both tables.
        let dated = "SELECT date FROM entry WHERE date NOT NULL \
            UNION ALL SELECT date FROM archived WHERE date NOT NULL";
        let upgraded = if time(dated)?.is_some() {
            0
        } else {
            let plausible = time("SELECT value FROM guard WHERE name = 'clock'")?.or(trusted);
            note_ages(connection, plausible.unwrap_or(highest).min(now))?;
            highest + SECOND // `mles invite --from now` has rounded up.
        };
        // A higher entry shows that a version before 0.4.0 has run last.
        connection.execute_batch(&format!(
            "INSERT INTO guard VALUES ('upgraded', {upgraded});
             DELETE FROM guard WHERE name IN ('clock', 'seen');
             UPDATE arrival SET last_entry = NULL WHERE last_entry < (SELECT max(id) FROM entry)"
        ))?;
    }
    Ok(connection.execute_batch("DROP TABLE clock")?)
}

/// Replaces a lost row of `doubted` by all positions that an earlier version may have given. Returns whether there are any.
/// A file with the row `upgraded` has had that table, even if a damaged log has hidden its creation.
pub(super) fn doubt_earlier_positions(
    connection: &Connection,
    may_have_table: bool,
) -> Result<bool, Trouble> {
    // A file that was empty at its migration has the value `SECOND`. The table `kept` may be lost too.
    let insert = "INSERT OR IGNORE INTO doubted SELECT 1, 0, ifnull(upgraded, (\
        SELECT ifnull(max(ts), 0) + 1 FROM (SELECT ts FROM entry UNION ALL SELECT ts FROM archived) WHERE ts < ?1)) \
        FROM (SELECT max(value) AS upgraded FROM guard WHERE name = 'upgraded' AND value > 0) \
        WHERE upgraded IS NOT ?2 AND (?3 OR upgraded NOT NULL)";
    Ok(connection.execute(insert, (LATEST, SECOND, may_have_table))? > 0)
}

const HIGHEST: &str = "SELECT ifnull(max(ts), 0) FROM (SELECT max(ts) AS ts FROM entry WHERE ts < ?1 \
    UNION ALL SELECT (SELECT max(ts) FROM archived WHERE channel = kept.id AND ts < ?1) FROM kept)";

/// Counts the time up to `end` as running time. A note covers only messages that are all that old.
fn note_ages(connection: &Connection, end: i64) -> Result<(), Trouble> {
    let mut insert = connection.prepare("INSERT OR REPLACE INTO running VALUES (?1, ?1, ?2)")?;
    let (mut newest, mut arrival) = (0, 0);
    let mut select = connection.prepare("SELECT id, ts FROM archived ORDER BY id")?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let ts: i64 = row.get(1)?;
        if ts > end {
            break;
        }
        if ts / HOUR > newest / HOUR {
            insert.execute([newest, arrival])?;
        }
        (newest, arrival) = (newest.max(ts), row.get(0)?);
    }

    for note in [[0, 0], [newest, arrival], [end, arrival]] {
        insert.execute(note)?;
    }
    Ok(())
}

/// Hides the tables of an earlier version behind temporary views that have every column.
pub(super) fn add_views(connection: &Connection) -> Result<(), Trouble> {
    if is_current(connection)? {
        return Ok(());
    }
    let current = Connection::open_in_memory()?;
    migrate(&current, 0)?;
    let mut tables = current.prepare(
        "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite%'",
    )?;
    let mut columns = current.prepare("SELECT name FROM pragma_table_info(?)")?;

    connection.execute_batch("PRAGMA temp_store = MEMORY")?;
    for table in tables.query_map([], |row| row.get::<_, String>(0))? {
        let table = table?;
        let mut missing = Vec::new();
        for column in columns.query_map([&table], |row| row.get::<_, String>(0))? {
            let column = column?;
            if !connection.column_exists(Some("main"), &*table, &*column)? {
                missing.push(format!("NULL AS {column}"));
            }
        }

        let select = match (
            connection.table_exists(Some("main"), &*table)?,
            missing.join(", "),
        ) {
            (_, missing) if missing.is_empty() => continue,
            (true, missing) => format!("*, {missing} FROM main.{table}"),
            (false, missing) => format!("{missing}, NULL AS rowid WHERE false"),
        };
        connection.execute_batch(&format!("CREATE TEMP VIEW {table} AS SELECT {select}"))?;
    }
    Ok(())
}
