//! Reads the whole file, to find damage before a client needs the messages. It uses many short transactions, because
//! a long one would keep the write-ahead log from being emptied.

use std::path::Path;

use rusqlite::{Connection, Row};

use super::shape::{Shape, quoted};
use crate::history::base::unavailable::Unavailable;
use crate::history::file::findings::Findings;
use crate::history::file::payload_file::PayloadFile;
use crate::history::file::payloads::{self, FileId};
use crate::history::file::pool::ReadPool;
use crate::history::file::sql::number;
use crate::history::file::tables::kept::{has_archive, key};
use crate::history::file::trouble::Trouble;

/// The archived rows that one transaction reads.
const PART: i64 = 1000;

/// A check reads about this many bytes of payload files, or more if a round would otherwise exceed its limit.
const DAILY_BYTES: u64 = 256 << 20;
const ROUND_DAYS_MAX: u64 = 32;

/// The payload files that one day's check reads completely. It only opens the others.
#[derive(Clone, Copy)]
struct Share {
    day: u64,
    /// A power of two, so that no file misses its turn while the archive grows or shrinks.
    round_days: u64,
}

impl Share {
    fn new(day: u64, archive_bytes: u64) -> Self {
        let days = archive_bytes.div_ceil(DAILY_BYTES).min(ROUND_DAYS_MAX);
        Self {
            day,
            round_days: days.next_power_of_two(),
        }
    }

    fn contains(self, file: FileId) -> bool {
        u64::from(crc32fast::hash(file.name().as_bytes())) % self.round_days
            == self.day % self.round_days
    }
}

/// Reports to the readers' [`Findings`]. `is_small`: SQLite may check the whole file in one transaction. `day` counts
/// from 1970.
pub(crate) fn check(
    readers: &ReadPool,
    folder: &Path,
    is_small: bool,
    day: u64,
) -> Result<(), Unavailable> {
    let shapes = readers.read(false, |connection| {
        // The table of the schema includes the list of free pages.
        check_structure(connection, if is_small { "1" } else { "sqlite_schema" })?;
        Shape::all(connection)
    })?;
    for shape in &shapes {
        if shape.table == "archived" {
            let bytes = readers.read(false, |connection| {
                number(connection, "SELECT CAST(total(bytes) AS INTEGER) FROM kept")
            })?;
            let share = Share::new(day, bytes as u64);
            let mut next = Some(0);
            while let Some(after) = next {
                let mut files = Vec::new();
                next = readers.read(false, |connection| {
                    check_archived(connection, shape, after, &mut files)
                })?;
                check_payloads(files, folder, share, &readers.findings);
            }
            continue;
        }
        readers.read(false, |connection| {
            let table = quoted(&shape.table);
            if !is_small {
                check_structure(connection, &table)?;
            }
            check_rows(connection, shape)
        })?;
    }
    tracing::debug!("--history-file: the check has found no damage");
    Ok(())
}

/// Whether the archive has got as far as an id. A channel that was forgotten has left only its tombstones.
const IS_REACHED: &str = "SELECT 1 FROM archived WHERE channel = ?1 AND server = ?2 AND seq >= ?3 \
    UNION ALL SELECT 1 FROM hole WHERE channel = ?1 AND server = ?2 AND seq >= ?3 \
    UNION ALL SELECT 1 FROM tombstone LEFT JOIN kept ON kept.name = tombstone.channel \
    WHERE kept.id IS (SELECT id FROM kept WHERE id = ?1) AND server = ?2 AND ?3 BETWEEN low AND high";

/// Reports the payload files that no row needs. Call it after a [`check`] without damage.
pub(crate) fn find_orphans(readers: &ReadPool, folder: &Path) -> Result<(), Unavailable> {
    readers.read(false, |connection| {
        if has_archive(connection)? {
            let mut orphans = payloads::unused(connection, folder)?;
            // An older copy of the database may be in place for a while. It does not know the later messages.
            let mut knows = connection.prepare(IS_REACHED)?;
            orphans.retain(|file| knows.exists(key(file.0, file.1)).unwrap_or(false));
            readers.findings.note_orphans(orphans);
        }
        Ok(())
    })
}

/// `scope` is a table, or the number of errors to find in the whole file.
fn check_structure(connection: &Connection, scope: &str) -> Result<(), Trouble> {
    // Cached pages would hide the damage.
    connection.execute_batch("PRAGMA shrink_memory")?;
    let verdict: String =
        connection.query_row(&format!("PRAGMA integrity_check({scope})"), [], |row| {
            row.get(0)
        })?;
    match verdict.lines().find(|line| !line.starts_with("***")) {
        Some("ok") => Ok(()),
        error => Err(Trouble::Damaged(error.unwrap_or_default().to_owned())),
    }
}

/// Verifies the tombstones, which readers skip if they are damaged.
pub(crate) fn check_tombstones(connection: &Connection) -> Result<(), Trouble> {
    let shapes = Shape::all(connection)?;
    shapes
        .iter()
        .filter(|shape| shape.table == "tombstone")
        .try_for_each(|shape| check_rows(connection, shape))
}

fn check_rows(connection: &Connection, shape: &Shape) -> Result<(), Trouble> {
    let mut select = connection.prepare(&format!(
        "SELECT {} FROM {}",
        shape.column_list(),
        quoted(&shape.table)
    ))?;
    select
        .query_and_then([], |row| check_row(shape, row))?
        .collect()
}

fn check_row(shape: &Shape, row: &Row<'_>) -> Result<(), Trouble> {
    let values = (0..shape.columns.len()).map(|column| row.get_ref(column));
    match shape.admits(&values.collect::<Result<Vec<_>, _>>()?) {
        true => Ok(()),
        false => Err(Trouble::altered(&shape.table)),
    }
}

/// Checks the rows after an id and their index entries, and lists their payload files. Returns the last id.
fn check_archived(
    connection: &Connection,
    shape: &Shape,
    after: i64,
    files: &mut Vec<PayloadFile>,
) -> Result<Option<i64>, Trouble> {
    let listed = |index: &str, key: &str| {
        format!(
            "EXISTS (SELECT 1 FROM main.archived INDEXED BY {index} WHERE channel = this.channel AND {key} AND id = this.id)"
        )
    };
    let mut select = connection.prepare_cached(&format!(
        "SELECT {}, {} AND {} AND (has_file IS NOT 1 OR {}) FROM archived AS this WHERE id > ? ORDER BY id LIMIT {PART}",
        shape.column_list(),
        listed("archived_by_id", "server = this.server AND seq = this.seq"),
        listed("archived_by_time", "ts = this.ts AND server = this.server AND seq = this.seq"),
        listed("archived_files", "ts = this.ts AND has_file = 1"),
    ))?;
    let has_file = select.column_index("has_file")?;
    let (mut rows, mut last) = (select.query([after])?, None);
    while let Some(row) = rows.next()? {
        check_row(shape, row)?;
        let rowid = row.get(0)?;
        if !row.get::<_, bool>(shape.columns.len())?
            || last.replace(rowid).unwrap_or(after) >= rowid
        {
            return Err(Trouble::Damaged(
                "the archive does not match its indexes".to_owned(),
            ));
        }
        if row.get::<_, Option<bool>>(has_file)?.is_some() {
            files.push(PayloadFile::of(row)?);
        }
    }
    Ok(last)
}

/// Reports the files that have a flaw, have returned, or still need their checksum.
fn check_payloads(files: Vec<PayloadFile>, folder: &Path, share: Share, findings: &Findings) {
    let mut news = Vec::new();
    for file in files {
        let is_due = file.is_lost || share.contains(file.id);
        if !is_due && matches!(file.open_unverified(folder), Ok(Ok(_))) {
            continue;
        }
        match file.verify(folder) {
            Ok(Ok(_)) if file.checksum.is_some() && !file.is_lost => {}
            Ok(verdict) => news.push((file, verdict)),
            Err(error) => findings.note(Some(&error.into())),
        }
    }
    // Together, they cost the writer only a few transactions.
    for (file, verdict) in news {
        findings.note_payload(file, verdict);
    }
}

#[cfg(test)]
mod tests {
    use mles_sansio::EntryId;

    use super::*;

    #[test]
    fn each_file_has_a_turn_within_32_days() {
        for number in 1..100 {
            let file = FileId(1, EntryId { server: 7, number });
            let turns = |bytes: fn(u64) -> u64| {
                (5..37)
                    .filter(|day| Share::new(*day, bytes(*day)).contains(file))
                    .count()
            };
            assert_eq!(turns(|_| 0), 32);
            assert_eq!(turns(|_| 1 << 30), 8);
            assert_eq!(turns(|_| 1 << 40), 1);
            assert_ne!(turns(|day| day * DAILY_BYTES), 0);
        }
    }
}
