//! Measures the archive for `mles status` and the metrics.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rusqlite::Connection;

use super::Archive;
use super::notes::{
    FULL_AT, FULL_BYTES, PAYLOAD_LOST_AT, REFUSED_AT, REFUSED_ROOM, SALVAGE_LOST, SALVAGE_UNSURE,
    noted,
};
use super::write::Tables;
use crate::history::base::health::{Figures, Salvaged};
use crate::history::file::payload_file::Flaw;
use crate::history::file::payloads::FileId;
use crate::history::file::tables::kept::key;
use crate::history::file::trouble::Trouble;

/// A loss that leaves the operator nothing to remove causes a warning for this long.
const RECENT: Duration = Duration::from_secs(7 * 24 * 60 * 60);

/// Limit on the payload files that the status names.
const NAMED_MAX: usize = 5;

/// The number of archived messages of each channel. It reads a whole index.
pub(crate) fn count_messages(connection: &Connection) -> Result<BTreeMap<String, u64>, Trouble> {
    let mut select = connection.prepare("SELECT name, (SELECT count(*) FROM archived WHERE channel = kept.id) FROM kept WHERE bytes > 0")?;
    let rows = select.query_map([], |row| Ok((row.get(0)?, row.get::<_, i64>(1)? as u64)))?;
    Ok(rows.collect::<Result<_, _>>()?)
}

impl Archive {
    /// Its time depends on the numbers of channels, holes and missing payloads, but not on that of messages.
    pub(crate) fn measure(&mut self, connection: &Connection) -> Result<Figures, Trouble> {
        let (now, limit) = (self.files.machine.unix(), self.settings.bytes);
        let is_recent = |name| {
            noted(connection, name)
                .map(|at| at.is_some_and(|at| now.abs_diff(at) < RECENT.as_micros() as u64))
        };
        let has_evicted = noted(connection, FULL_BYTES)? >= Some(limit);
        let may_lack_more = noted(connection, SALVAGE_UNSURE)? == Some(1);
        self.missing = still_missing(connection, &self.missing)?;
        let mut holes = connection.prepare_cached("SELECT count(*) FROM hole WHERE kind = 0")?;
        let mut figures = Figures {
            limit,
            holes: holes.query_row([], |row| row.get::<_, i64>(0))? as u64,
            missing_payloads: self.missing.len() as u64,
            named_payloads: name_some(&self.missing),
            has_lost_payloads: is_recent(PAYLOAD_LOST_AT)?,
            was_full: is_recent(FULL_AT)? && has_evicted,
            has_evicted,
            salvaged: noted(connection, SALVAGE_LOST)?.map(|lost| Salvaged {
                lost,
                may_lack_more,
            }),
            ..Figures::default()
        };
        let mut select = connection.prepare_cached(
            "SELECT name, bytes, (SELECT ifnull(date, ts) FROM archived WHERE channel = kept.id ORDER BY ts LIMIT 1) \
             FROM kept WHERE bytes > 0",
        )?;
        for row in select.query_map([], |row| <(String, i64, Option<i64>)>::try_from(row))? {
            let (name, bytes, oldest) = row?;
            figures.channels += 1;
            if self.settings.retentions.of(&name).is_some() {
                figures.bytes = figures.bytes.saturating_add(bytes as u64);
                figures.oldest = figures
                    .oldest
                    .into_iter()
                    .chain(oldest.map(i64::cast_unsigned))
                    .min();
            } else {
                figures.unkept += 1;
                figures.first_unkept.get_or_insert(name);
            }
        }
        if is_recent(REFUSED_AT)? {
            let limit = limit.max(noted(connection, "bytes")?.unwrap_or(0));
            let tables = Tables::new(connection, &mut self.files, &self.settings.retentions);
            let room = limit.saturating_sub(tables.permanent_bytes()? as u64);
            let refused_with = noted(connection, REFUSED_ROOM)?;
            figures.is_refusing = Some(room) <= refused_with;
            // Otherwise the refused messages would bring the warning back when they take the new room.
            if refused_with.is_some() && !figures.is_refusing {
                tables.execute("DELETE FROM guard WHERE name = ?", [REFUSED_ROOM])?;
            }
        }
        self.files
            .shortage
            .is_full
            .store(figures.is_refusing, Ordering::Relaxed);
        Ok(figures)
    }
}

/// Damaged files come before missing ones, which a full disk may never have taken.
fn name_some(files: &BTreeMap<FileId, Flaw>) -> Vec<String> {
    let damaged = files.iter().filter(|(_, flaw)| **flaw != Flaw::Missing);
    let missing = files.iter().filter(|(_, flaw)| **flaw == Flaw::Missing);
    let named = damaged.chain(missing).take(NAMED_MAX);
    named
        .map(|(file, flaw)| format!("{} ({flaw})", file.name()))
        .collect()
}

/// A message can be deleted, or get its payload back.
fn still_missing(
    connection: &Connection,
    files: &BTreeMap<FileId, Flaw>,
) -> Result<BTreeMap<FileId, Flaw>, Trouble> {
    let mut select = connection.prepare_cached(
        "SELECT 1 FROM archived WHERE channel = ? AND server = ? AND seq = ? AND has_file = 0",
    )?;
    let mut missing = BTreeMap::new();
    for (&FileId(channel, id), &flaw) in files {
        if select.exists(key(channel, id))? {
            missing.insert(FileId(channel, id), flaw);
        }
    }
    Ok(missing)
}
