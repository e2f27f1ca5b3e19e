//! Makes rows agree with their payload files. `has_file` is 0 while a file is missing that no limit has removed.

use mles_sansio::EntryId;
use rusqlite::{Connection, OptionalExtension};

use super::Archive;
use super::figures::{PAYLOAD_LOST_AT, note, noted};
use super::files::{FileId, length_of};
use super::write::key;
use crate::history::database::Trouble;

impl Archive {
    /// A quick guess: whether payloads were missing before, or the first one is missing now.
    pub(crate) fn may_lack_payloads(&self, connection: &Connection) -> Result<bool, Trouble> {
        let select = "SELECT channel, server, seq FROM archived INDEXED BY archived_files WHERE has_file = 1";
        let first = connection.query_row(select, [], |row| {
            let number = |column| row.get(column).map(i64::cast_unsigned);
            Ok(FileId(
                row.get(0)?,
                EntryId {
                    server: number(1)?,
                    number: number(2)?,
                },
            ))
        });
        let is_missing = |file| !matches!(length_of(&self.files.folder, file), Ok(Some(_)));
        Ok(first.optional()?.is_some_and(is_missing)
            || noted(connection, PAYLOAD_LOST_AT)?.is_some())
    }

    /// Turns a message into a stub if its file is missing or incomplete, and back when the file has returned. Returns
    /// the number of new stubs.
    pub(crate) fn review_payloads(
        &mut self,
        connection: &Connection,
        files: &[FileId],
    ) -> Result<u64, Trouble> {
        let mut select = connection.prepare_cached(
            "SELECT id, size, has_file FROM archived WHERE channel = ? AND server = ? AND seq = ? AND has_file NOT NULL",
        )?;
        self.missing.extend(files);
        self.with_tables(connection, |tables| {
            let mut lost = 0;
            for &file @ FileId(channel, id) in files {
                let row =
                    select.query_row(key(channel, id), |row| <(i64, i64, bool)>::try_from(row));
                let Some((rowid, size, had_file)) = row.optional()? else {
                    continue;
                };
                let length = length_of(&tables.files.folder, file).ok().flatten();
                let has_file = length == Some(size as u64);
                if has_file == had_file {
                    continue;
                }
                tables.execute(
                    "UPDATE archived SET has_file = ? WHERE id = ?",
                    (has_file, rowid),
                )?;
                *tables.growth.entry(channel).or_default() += if has_file { size } else { -size };
                lost += u64::from(had_file);
                if had_file && length.is_some() {
                    tables.files.retire(file)?;
                }
            }
            if lost > 0 {
                note(connection, PAYLOAD_LOST_AT, tables.now)?;
            }
            Ok(lost)
        })
    }
}
