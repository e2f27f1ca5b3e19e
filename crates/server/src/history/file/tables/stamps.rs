//! The order of arrival in the file (spec: Z3.5, Z3.6). The column `stamp` is NULL where the stamp equals `ts`.

use std::num::NonZeroU64;

use mles_sansio::unstable::StoredStamps;
use rusqlite::types::ValueRef::{self, Integer, Null};
use rusqlite::{Connection, OptionalExtension};

use super::kept::latest_archived;
use crate::history::base::changes::Stored;
use crate::history::file::checksum;
use crate::history::file::sql::number;
use crate::history::file::trouble::Trouble;

/// No stamp is this high.
pub(crate) const LIMIT: i64 = 1 << 52;

pub(crate) fn value(stored: &Stored) -> ValueRef<'static> {
    if stored.record.stamp > stored.record.ts {
        return Integer(stored.record.stamp as i64);
    }
    Null
}

/// The column `date`, which is NULL unless it differs from `ts`.
pub(crate) fn date_value(stored: &Stored) -> ValueRef<'static> {
    let date = stored.record.other_date;
    date.map_or(Null, |date| Integer(date.get() as i64))
}

/// No checksum covers the date, so an impossible one counts as none.
pub(crate) fn parse_date(value: ValueRef<'_>, ts: u64) -> Option<NonZeroU64> {
    let date = NonZeroU64::new(value.as_i64().ok()? as u64)?;
    (date.get() < ts).then_some(date)
}

/// The stamp of a row with this position. `None` if it is damaged: no checksum covers it, for the sake of earlier versions.
pub(crate) fn parse(value: ValueRef<'_>, ts: u64) -> Option<u64> {
    if let Integer(stamp @ 0..LIMIT) = value {
        return Some(stamp as u64).filter(|stamp| *stamp >= ts);
    }
    (value == Null).then_some(ts)
}

pub(crate) fn read(connection: &Connection) -> Result<StoredStamps, Trouble> {
    let mut stored = StoredStamps::default();
    // A damaged archive must not cost the window.
    let late = "SELECT max((SELECT max(stamp) FROM archived WHERE channel = kept.id AND stamp NOT NULL)) FROM kept";
    let late = number(connection, late).unwrap_or(0) as u64;
    stored.highest = late.max(latest_archived(connection, LIMIT).unwrap_or(0));
    // `last_entry` is NULL unless the last run has stopped cleanly.
    let select = "SELECT last_entry NOT NULL, checksum, state FROM arrival";
    let row = connection.query_row(select, [], |row| {
        let [is_current, sum, state] = checksum::values(row)?;
        let state = state
            .as_blob()
            .ok()
            .filter(|_| checksum::matches(sum, &[state]));
        stored.is_outdated = state.is_none() || is_current != Integer(1);
        stored.state = String::from_utf8_lossy(state.unwrap_or_default()).into_owned();
        Ok(())
    });
    row.optional()?;
    Ok(stored)
}

/// Adds the node's state to the transaction. `is_clean`: the run has stored everything, and ends now.
pub(crate) fn record(connection: &Connection, state: &str, is_clean: bool) -> Result<(), Trouble> {
    let insert = "INSERT OR REPLACE INTO arrival \
                      VALUES (1, nullif(?, 0), ?, ?)";
    let sum = checksum::of(&[ValueRef::Blob(state.as_bytes())]);
    connection.execute(insert, (is_clean, sum, state.as_bytes()))?;
    Ok(())
}
