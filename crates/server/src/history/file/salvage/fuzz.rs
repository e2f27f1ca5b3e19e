//! Fuzzing of the reader of SQLite's pages.

use std::fs::File;
use std::path::Path;

use rusqlite::Connection;
use rusqlite::types::ValueRef;

use super::pages::Pages;
use super::trees::{Record, Trees};
use crate::history::base::location::log_of;

/// Reading ends whatever the pages point to, and visits no tree twice.
pub fn damaged_database(file: &File, log: &Path) -> bool {
    let mut trees = Trees::new(Pages::open(file, log, None).expect("readable files"));
    let free = trees.pages.free().unwrap_or_default();
    assert!(
        free.is_sorted()
            && free
                .iter()
                .all(|page| (1..=trees.pages.count).contains(page))
    );
    let mut has_records = false;
    let mut first = |record: Option<Record<'_>>| {
        has_records |= record.is_some();
        Ok(())
    };
    let mut again = |record: Option<Record<'_>>| {
        assert!(record.is_none(), "a record is visited twice");
        Ok(())
    };
    for root in 1..=3 {
        assert!(trees.walk(root, &mut first).is_ok());
        assert!(trees.walk(root, &mut again).is_ok());
    }
    assert!(trees.visit_orphans(&free, &mut first).is_ok());
    has_records
}

/// SQLite writes these rows, whose ids rise, to a new file. The reader finds the same rows in the table and its index.
pub fn intact_database(path: &Path, rows: &[(i64, Vec<u8>)]) -> bool {
    let connection = Connection::open(path).expect("a new file");
    let start = "PRAGMA synchronous = OFF; PRAGMA page_size = 1024; PRAGMA locking_mode = EXCLUSIVE;
        PRAGMA journal_mode = WAL; BEGIN; CREATE TABLE t (id, data); CREATE INDEX i ON t (id, data)";
    connection.execute_batch(start).expect("a table");
    for (id, data) in rows {
        let insert = "INSERT INTO t (rowid, id, data) VALUES (?1, ?1, ?2)";
        connection.execute(insert, (id, data)).expect("a row");
    }
    connection.execute_batch("COMMIT").expect("a commit");
    let file = File::open(path).expect("the file");
    let mut trees = Trees::new(Pages::open(&file, &log_of(path), None).expect("readable files"));
    for root in [2, 3] {
        let mut found = Vec::new();
        let walked = trees.walk(root, &mut |record| {
            let record = record
                .filter(|record| !record.is_doubtful)
                .expect("an intact record");
            let [ValueRef::Integer(id), ValueRef::Blob(data), ..] = record.values[..] else {
                panic!("other types: {:?}", record.values);
            };
            assert!(record.rowid.is_none_or(|rowid| rowid == id));
            found.push((id, data.to_vec()));
            Ok(())
        });
        found.sort();
        assert!(
            walked.is_ok() && found == rows,
            "tree {root} has other rows"
        );
    }
    !rows.is_empty()
}
