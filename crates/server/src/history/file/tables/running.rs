//! Notes the running time, by which messages expire, and reads what a node needs for its counter (spec: V8).

use std::time::{Duration, Instant};

use mles_sansio::unstable::Upgrade;
use mles_sansio::unstable::{StoredTime, TimeNote};
use rusqlite::{Connection, OptionalExtension, Row};

use super::kept::latest_archived;
use crate::history::base::platform::Machine;
use crate::history::file::sql::number;
use crate::history::file::trouble::Trouble;

/// Time between two notes. A message goes at most two intervals after it has expired.
pub(crate) const INTERVAL: Duration = Duration::from_secs(25 * 60);

/// The writer's count of the running time.
#[derive(Debug)]
pub(crate) struct Running {
    latest: TimeNote,
    counted_until: Instant,
    /// The highest position that the node is known to have reached. It starts at the clock, but an idle node
    /// may never see what the clock shows later.
    pub(crate) highest: u64,
}

impl Running {
    pub(crate) fn open(connection: &Connection, machine: &Machine) -> Result<Self, Trouble> {
        let select = "SELECT micros, position FROM running ORDER BY micros DESC LIMIT 1";
        let latest = connection.query_row(select, [], note_in).optional()?;
        Ok(Self {
            latest: latest.unwrap_or_default(),
            counted_until: machine.now(),
            highest: machine.unix(),
        })
    }

    pub(crate) fn is_due(&self, now: Instant) -> bool {
        self.counted_until + INTERVAL <= now
    }

    /// Notes that all archived messages have arrived by now.
    pub(crate) fn note(
        &mut self,
        connection: &Connection,
        machine: &Machine,
    ) -> Result<(), Trouble> {
        let now = machine.now();
        let elapsed = (now - std::mem::replace(&mut self.counted_until, now)).as_micros() as u64;
        let archived = latest_archived(connection, TimeNote::LATEST as i64)?;
        let positions = [self.latest.position + elapsed, self.highest, archived];
        let valid = positions
            .into_iter()
            .filter(|position| *position < TimeNote::LATEST);
        self.latest = TimeNote {
            running: self.latest.running + elapsed,
            position: valid.max().unwrap_or(0),
        };

        let insert = "INSERT OR REPLACE INTO running SELECT ?, ?, ifnull(max(id), 0) FROM archived";
        connection.execute(
            insert,
            [self.latest.running as i64, self.latest.position as i64],
        )?;
        Ok(())
    }
}

/// Call it before adding messages. SQLite gives the ids of removed rows to new ones, which no note may cover.
pub(crate) fn release_ids(connection: &Connection) -> Result<(), Trouble> {
    let update = "WITH last AS (SELECT ifnull(max(id), 0) AS id FROM archived), \
        kept AS (SELECT micros FROM running, last WHERE arrival <= last.id ORDER BY micros DESC LIMIT 1) \
        UPDATE running SET arrival = (SELECT id FROM last) WHERE micros > ifnull((SELECT micros FROM kept), -1)";
    connection.prepare_cached(update)?.execute([])?;
    Ok(())
}

/// The highest position and the highest id in `archived` of this much running time ago.
pub(crate) fn ago(connection: &Connection, time: Duration) -> Result<Option<(i64, i64)>, Trouble> {
    // The counter is at least as fast as the running time, which limits what a damaged note can remove.
    let select = "SELECT min(running.position, latest.position - ?1), running.arrival \
        FROM (SELECT * FROM running ORDER BY micros DESC LIMIT 1) AS latest \
        JOIN running ON running.micros <= latest.micros - ?1 ORDER BY running.micros DESC LIMIT 1";
    let micros = i64::try_from(time.as_micros()).unwrap_or(i64::MAX);
    let mut select = connection.prepare_cached(select)?;
    Ok(select
        .query_row([micros], |row| row.try_into())
        .optional()?)
}

pub(crate) fn read(connection: &Connection) -> Result<StoredTime, Trouble> {
    // One note for each day is enough to hide messages and to forget channels.
    let select = "SELECT max(micros), position FROM running GROUP BY micros / 86400000000";
    let notes = connection
        .prepare(select)?
        .query_map([], note_in)?
        .collect::<Result<_, _>>()?;

    let counter = number(
        connection,
        "SELECT ifnull(max(value), 0) FROM guard WHERE name = 'upgraded'",
    )?;
    let range = |row: &Row<'_>| note_in(row).map(|note| (note.running, note.position));
    let doubted = connection
        .query_row("SELECT since, until FROM doubted", [], range)
        .optional()?;

    let until = doubted.map(|(_, until)| until);

    // A damaged archive must not cost the window.
    let archived = latest_archived(connection, TimeNote::LATEST as i64).unwrap_or(0);
    Ok(StoredTime {
        highest: archived.max(until.filter(|until| *until < TimeNote::LATEST).unwrap_or(0)),
        notes,
        upgrade: Upgrade {
            counter: counter as u64,
            doubted,
        },
    })
}

/// The highest position of any message or note. A server has moved past it when it has read the file.
pub(crate) fn highest_position(connection: &Connection) -> Result<u64, Trouble> {
    let stored = read(connection)?;
    let noted = stored.notes.last().map_or(0, |note| note.position);
    Ok(noted.max(stored.highest).max(highest_message(connection)?))
}

/// The highest position of any message.
pub(crate) fn highest_message(connection: &Connection) -> Result<u64, Trouble> {
    let latest = TimeNote::LATEST as i64;
    let select = format!("SELECT ifnull(max(ts), 0) FROM entry WHERE ts < {latest}");
    let archived = latest_archived(connection, latest).unwrap_or(0);
    Ok(archived.max(number(connection, &select)?.unsigned_abs()))
}

fn note_in(row: &Row<'_>) -> rusqlite::Result<TimeNote> {
    let number = |column| row.get::<_, i64>(column).map(i64::unsigned_abs);
    Ok(TimeNote {
        running: number(0)?,
        position: number(1)?,
    })
}
