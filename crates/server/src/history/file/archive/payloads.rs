//! Makes rows agree with their payload files. `has_file` is 0 while a file that no limit has removed is unusable.

use rusqlite::{Connection, OptionalExtension};

use super::Archive;
use super::notes::{PAYLOAD_LOST_AT, note, noted};
use crate::history::file::payload_file::{PayloadFile, Verdict};
use crate::history::file::trouble::Trouble;

impl Archive {
    /// A quick guess: whether payloads were missing before, or the first one is missing now.
    pub(crate) fn may_lack_payloads(&self, connection: &Connection) -> Result<bool, Trouble> {
        let select = "SELECT * FROM archived INDEXED BY archived_files WHERE has_file = 1";
        let first = connection.query_row(select, [], PayloadFile::of);
        let is_missing =
            |file: PayloadFile| !matches!(file.open_unverified(&self.files.folder), Ok(Ok(_)));
        Ok(first.optional()?.is_some_and(is_missing)
            || noted(connection, PAYLOAD_LOST_AT)?.is_some())
    }

    /// Turns a message into a stub if its file has a flaw, and back when the file is intact. A flawed file stays in
    /// place, because it may be the only copy. Returns the number of new stubs.
    pub(crate) fn review_payloads(
        &mut self,
        connection: &Connection,
        files: &[(PayloadFile, Verdict)],
    ) -> Result<u64, Trouble> {
        let mut lost = 0;
        for &(file, verdict) in files {
            // A verdict is outdated if the row has changed since.
            if PayloadFile::find_even_if_lost(connection, file.id)? != Some(file) {
                continue;
            }
            match verdict {
                Ok(checksum) => {
                    file.add_checksum(connection, checksum)?;
                    if file.is_lost {
                        file.mark_returned(connection)?;
                        self.resize(file.size as i64);
                    }
                }
                Err(flaw) => {
                    self.missing.insert(file.id, flaw);
                    if !file.is_lost {
                        file.mark_lost(connection)?;
                        self.resize(-(file.size as i64));
                        lost += 1;
                    }
                }
            }
        }
        if lost > 0 {
            note(connection, PAYLOAD_LOST_AT, self.files.machine.unix())?;
        }
        Ok(lost)
    }
}
