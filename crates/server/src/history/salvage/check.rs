//! Reads the whole file, to find damage before a client needs the messages. It uses many short transactions, because
//! a long one would keep the write-ahead log from being emptied.

use std::path::Path;

use mles_sansio::EntryId;
use rusqlite::{Connection, Row};

use super::shape::{Shape, quoted};
use crate::history::archive::files::{FileId, length_of};
use crate::history::archive::readers::Readers;
use crate::history::database::Trouble;
use crate::history::findings::Findings;
use crate::history::shared::Unavailable;

/// The archived rows that one transaction reads.
const PART: i64 = 1000;

/// Reports to the readers' [`Findings`]. `is_small`: SQLite may check the whole file in one transaction.
pub(crate) fn check(readers: &Readers, folder: &Path, is_small: bool) -> Result<(), Unavailable> {
    let shapes = readers.read(false, |connection| {
        // The table of the schema includes the list of free pages.
        check_structure(connection, if is_small { "1" } else { "sqlite_schema" })?;
        Shape::all(connection)
    })?;
    for shape in &shapes {
        if shape.table == "archived" {
            let mut next = Some(0);
            while let Some(after) = next {
                next = readers.read(false, |connection| {
                    check_archived(connection, shape, after, folder, &readers.findings)
                })?;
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

/// Checks the rows after an id, their index entries and their payload files. Returns the last id.
fn check_archived(
    connection: &Connection,
    shape: &Shape,
    after: i64,
    folder: &Path,
    findings: &Findings,
) -> Result<Option<i64>, Trouble> {
    let listed = |index: &str, key: &str| {
        format!(
            "EXISTS (SELECT 1 FROM archived INDEXED BY {index} WHERE channel = this.channel AND {key} AND id = this.id)"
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
        if let Some(has_file) = row.get::<_, Option<bool>>(has_file)? {
            let number = |column| row.get::<_, i64>(column).map(i64::cast_unsigned);
            let file = FileId(
                row.get("channel")?,
                EntryId {
                    server: number("server")?,
                    number: number("seq")?,
                },
            );
            if !has_file || length_of(folder, file).ok().flatten() != Some(number("size")?) {
                findings.doubt_payload(file);
            }
        }
    }
    Ok(last)
}
