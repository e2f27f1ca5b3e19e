//! The trusted time, and corrections of stored dates (spec: S2.5, V8).

use mles_sansio::DateCorrection;
use mles_sansio::Scope;
use mles_sansio::history::{DoubtedDates, StoredTime, TrustedTime};
use rusqlite::{Connection, OptionalExtension, params};

use super::kept::latest_archived;
use crate::history::base::changes::HOUR;
use crate::history::file::sql::number;
use crate::history::file::trouble::Trouble;

/// Each table has at most one row.
pub(crate) const TABLES: &str = "\
    CREATE TABLE IF NOT EXISTS clock (id INTEGER PRIMARY KEY, date INTEGER, lead INTEGER, observed INTEGER);
    CREATE TABLE IF NOT EXISTS doubted (id INTEGER PRIMARY KEY, since INTEGER, until INTEGER)";

pub(crate) fn record(connection: &Connection, time: TrustedTime) -> Result<(), Trouble> {
    connection.execute_batch(TABLES)?;
    let values = [time.date, time.lead, time.observed].map(|micros| micros as i64);
    connection.execute("INSERT OR REPLACE INTO clock VALUES (1, ?, ?, ?)", values)?;
    match time.doubted {
        Some(dates) => {
            let values = [dates.since, dates.until].map(|micros| micros as i64);
            connection.execute("INSERT OR REPLACE INTO doubted VALUES (1, ?, ?)", values)?
        }
        None => connection.execute("DELETE FROM doubted WHERE id = 1", [])?,
    };
    Ok(())
}

/// Reads the only row of a table. A row that no server has written is left out.
fn read_times<const N: usize>(
    connection: &Connection,
    table: &str,
) -> Result<Option<[u64; N]>, Trouble> {
    if !connection.table_exists(None, table)? {
        return Ok(None);
    }
    let row = connection.query_row(&format!("SELECT * FROM {table}"), [], |row| {
        Ok(std::array::from_fn(|index| {
            row.get(index + 1).unwrap_or(-1_i64) as u64
        }))
    });
    Ok(row
        .optional()?
        .filter(|times: &[u64; N]| times.iter().all(|micros| *micros < 1 << 53)))
}

pub(crate) fn read(connection: &Connection) -> Result<StoredTime, Trouble> {
    let mut trusted = None;
    if let Some([date, lead, observed]) = read_times(connection, "clock")? {
        let time = trusted.insert(TrustedTime::at(date));
        (time.lead, time.observed) = (lead, observed);
        let doubted = read_times(connection, "doubted")?;
        time.doubted = doubted.map(|[since, until]| DoubtedDates { since, until });
    }
    // A damaged archive must not cost the window.
    let newest = latest_archived(connection, i64::MAX).unwrap_or(0);
    // A loss can be the only trace of a wrong date. Older files lack the table.
    let lost = number(connection, "SELECT max(ts) FROM lost WHERE ts > 0").unwrap_or(0);
    let is_suspect = trusted.is_some_and(|time| lost as u64 > time.date + HOUR);
    let newest = if is_suspect {
        newest.max(lost as u64)
    } else {
        newest
    };
    Ok(StoredTime { trusted, newest })
}

/// Corrects the dates of the window's tables.
pub(crate) fn correct_window(
    connection: &Connection,
    correction: &DateCorrection,
) -> Result<(), Trouble> {
    correct(
        connection,
        correction,
        "entry",
        "ts",
        "channel IN (SELECT id FROM channel WHERE ?4 IN ('', name))",
    )?;
    ["forgotten", "lost"]
        .iter()
        .try_for_each(|table| correct(connection, correction, table, "ts", "?4 IN ('', channel)"))
}

/// Corrects the dates of the archive's tables. `now` is in microseconds since 1970.
pub(crate) fn correct_archive(
    connection: &Connection,
    correction: &DateCorrection,
    now: u64,
) -> Result<(), Trouble> {
    let rows =
        "channel IN (SELECT id FROM kept WHERE ?4 IN ('', name) UNION SELECT 0 WHERE ?4 = '')";
    for (table, column) in [("archived", "ts"), ("hole", "ts"), ("sender", "ts")] {
        correct(connection, correction, table, column, rows)?;
    }
    // A reader with a message later than `found` gets no notice of the hole. A wrong `found` may come from a wrongly
    // dated message instead of the clock, so it must not move back before the hole's real discovery.
    let until_now = DateCorrection {
        floor: correction.floor.max(now),
        ..correction.clone()
    };
    correct(connection, &until_now, "hole", "found", rows)?;
    // `clock` is the latest plausible date. If it stayed wrong, the same clock error could return and expire messages.
    correct(
        connection,
        correction,
        "guard",
        "value",
        "name IN ('created', 'clock') AND ?4 = ''",
    )
}

/// Does what [`DateCorrection::apply`] does, but with the clock as the upper limit: the file can contain later dates
/// than the node has read so far. In the condition `rows`, `?4` is the channel's name.
fn correct(
    connection: &Connection,
    correction: &DateCorrection,
    table: &str,
    column: &str,
    rows: &str,
) -> Result<(), Trouble> {
    let [ahead, latest, floor, now] = [
        correction.ahead,
        correction.latest_right,
        correction.floor,
        correction.now,
    ]
    .map(|micros| micros as i64);
    let stamp = match table {
        "entry" | "archived" => format!(
            "stamp = ifnull(stamp, iif(ts < {}, ts, NULL)),",
            super::stamps::LIMIT
        ),
        _ => String::new(),
    };
    let update = format!(
        "UPDATE {table} SET {stamp} {column} = max(min({column} - ?1, ?5), ?3) WHERE {column} > ?2 AND {rows}"
    );
    let channel = match &correction.scope {
        Scope::All => "",
        Scope::Channel(name) => name,
    };
    connection.execute(&update, params![ahead, latest, floor, channel, now])?;
    Ok(())
}
