//! Verifies a payload file against its row, in constant memory.

use std::fmt;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, Write};
use std::path::Path;

use mles_sansio::EntryId;
use mles_sansio::history::HoleKind;
use rusqlite::types::Type;
use rusqlite::{Connection, OptionalExtension, Row};
use rustix::io::Errno;

use super::payloads::{FileId, locate};
use super::tables::kept::key;
use super::trouble::Trouble;

/// The bytes that are read at a time.
const CHUNK: usize = 64 << 10;

/// What a row of `archived` says about its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PayloadFile {
    pub(crate) id: FileId,
    pub(crate) size: u64,
    /// The CRC-32 of the payload. Earlier versions have stored none.
    pub(crate) checksum: Option<u32>,
    /// Whether the server knows that it has no intact file.
    pub(crate) is_lost: bool,
    is_text: bool,
}

/// Why a file is unusable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flaw {
    Missing,
    Altered,
    Unreadable(ErrorKind),
}

/// The checksum of an intact file, or its flaw.
pub(crate) type Verdict = Result<u32, Flaw>;

impl Flaw {
    /// Returns the error itself if it says nothing about the file.
    fn of(error: io::Error) -> io::Result<Self> {
        match Errno::from_io_error(&error) {
            Some(Errno::MFILE | Errno::NFILE | Errno::NOMEM) => Err(error),
            _ => Ok(Self::Unreadable(error.kind())),
        }
    }
}

impl fmt::Display for Flaw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Missing => "missing",
            Self::Altered => "altered",
            Self::Unreadable(ErrorKind::PermissionDenied) => "unreadable: permission denied",
            Self::Unreadable(_) => "unreadable",
        })
    }
}

impl PayloadFile {
    /// The row has all columns of `archived`, and `has_file` is not NULL.
    pub(crate) fn of(row: &Row<'_>) -> rusqlite::Result<Self> {
        let number = |column| row.get(column).map(i64::cast_unsigned);
        let id = EntryId {
            server: number("server")?,
            number: number("seq")?,
        };
        Ok(Self {
            id: FileId(row.get("channel")?, id),
            size: number("size")?,
            checksum: row.get("file_checksum").ok(),
            is_lost: !row.get::<_, bool>("has_file")?,
            is_text: row.get_ref("payload")?.data_type() == Type::Text,
        })
    }

    /// `None` unless the archive expects this file to be intact.
    pub(crate) fn find(connection: &Connection, id: FileId) -> Result<Option<Self>, Trouble> {
        Ok(Self::find_even_if_lost(connection, id)?.filter(|file| !file.is_lost))
    }

    pub(crate) fn find_even_if_lost(
        connection: &Connection,
        FileId(channel, id): FileId,
    ) -> Result<Option<Self>, Trouble> {
        let mut select = connection.prepare_cached(
            "SELECT * FROM archived WHERE channel = ? AND server = ? AND seq = ? AND has_file NOT NULL",
        )?;
        Ok(select.query_row(key(channel, id), Self::of).optional()?)
    }

    /// Visits all files, including the lost ones. No statement is active during a visit.
    pub(crate) fn for_each(
        connection: &Connection,
        mut visit: impl FnMut(Self) -> Result<(), Trouble>,
    ) -> Result<(), Trouble> {
        let mut select = connection.prepare(
            "SELECT * FROM archived WHERE id > ? AND has_file NOT NULL ORDER BY id LIMIT 1",
        )?;
        let read = |row: &Row<'_>| Ok((row.get("id")?, Self::of(row)?));
        let mut after = 0_i64;
        while let Some((rowid, file)) = select.query_row([after], read).optional()? {
            if rowid <= after {
                return Err(Trouble::altered("archived"));
            }
            after = rowid;
            visit(file)?;
        }
        Ok(())
    }

    /// Checks only the file's length.
    pub(crate) fn open_unverified(&self, folder: &Path) -> io::Result<Result<File, Flaw>> {
        let found = locate(folder, self.id, |path| {
            let file = File::open(path)?;
            Ok((file.metadata()?.len() == self.size).then_some(file))
        });
        Ok(match found {
            Ok(Some(file)) => file.ok_or(Flaw::Altered),
            Ok(None) => Err(Flaw::Missing),
            Err(error) => Err(Flaw::of(error)?),
        })
    }

    /// Verifies the file while it copies the bytes to `to`, which must be discarded after a flaw. Returns the file, at
    /// its start, and its checksum.
    pub(super) fn read(
        &self,
        folder: &Path,
        to: &mut impl Write,
    ) -> io::Result<Result<(File, u32), Flaw>> {
        let mut file = match self.open_unverified(folder)? {
            Ok(file) => file,
            Err(flaw) => return Ok(Err(flaw)),
        };
        let mut hasher = crc32fast::Hasher::new();
        let mut buffer = vec![0; self.size.min(CHUNK as u64) as usize];
        let mut left = self.size;
        // The buffer starts with this many bytes of a character that the previous chunk has cut.
        let mut cut = 0;
        while left > 0 {
            let end = cut + left.min((CHUNK - cut) as u64) as usize;
            let chunk = &mut buffer[cut..end];
            if let Err(error) = file.read_exact(chunk) {
                return Flaw::of(error).map(Err);
            }
            hasher.update(chunk);
            to.write_all(chunk)?;
            left -= chunk.len() as u64;
            cut = 0;
            // What is not UTF-8 would break the connections of those who get it as text.
            if self.is_text
                && let Err(error) = str::from_utf8(&buffer[..end])
            {
                if left == 0 || error.error_len().is_some() {
                    return Ok(Err(Flaw::Altered));
                }
                buffer.copy_within(error.valid_up_to()..end, 0);
                cut = end - error.valid_up_to();
            }
        }
        let checksum = hasher.finalize();
        if self.checksum.is_some_and(|stored| stored != checksum) {
            return Ok(Err(Flaw::Altered));
        }
        file.rewind()?;
        Ok(Ok((file, checksum)))
    }

    /// See [`read`](Self::read).
    pub(crate) fn copy(&self, folder: &Path, to: &mut impl Write) -> io::Result<Verdict> {
        Ok(self.read(folder, to)?.map(|(_, checksum)| checksum))
    }

    pub(crate) fn verify(&self, folder: &Path) -> io::Result<Verdict> {
        self.copy(folder, &mut io::sink())
    }

    /// Whether a peer's copy is this payload. If the copy equals the file, only the stored checksum is damaged.
    pub(super) fn is_matched_by(&self, copy: &[u8], folder: &Path) -> bool {
        let checksum = Some(crc32fast::hash(copy));
        self.checksum.is_none()
            || self.checksum == checksum
            || matches!(Self { checksum, ..*self }.verify(folder), Ok(Ok(_)))
    }

    /// Stores the checksum, unless the row has one.
    pub(crate) fn add_checksum(
        &self,
        connection: &Connection,
        checksum: u32,
    ) -> Result<(), Trouble> {
        if self.checksum.is_some() {
            return Ok(());
        }
        self.set(connection, "file_checksum", checksum)
    }

    pub(crate) fn mark_lost(&self, connection: &Connection) -> Result<(), Trouble> {
        self.set(connection, "has_file", 0)?;
        self.grow_channel(connection, -(self.size as i64))
    }

    /// Records in a copy of the database that a limit has removed the file.
    pub(crate) fn mark_removed(&self, connection: &Connection) -> Result<(), Trouble> {
        let row = "WHERE channel = ? AND server = ? AND seq = ?";
        let kind = HoleKind::PayloadExpired as i64;
        for change in [
            format!("UPDATE archived SET has_file = NULL {row}"),
            format!(
                "INSERT OR IGNORE INTO hole SELECT channel, {kind}, server, seq, ts, ts FROM archived {row}"
            ),
        ] {
            connection.execute(&change, key(self.id.0, self.id.1))?;
        }
        self.grow_channel(connection, -(self.size as i64))
    }

    pub(crate) fn mark_returned(&self, connection: &Connection) -> Result<(), Trouble> {
        self.set(connection, "has_file", 1)?;
        self.grow_channel(connection, self.size as i64)
    }

    fn set(&self, connection: &Connection, column: &str, value: u32) -> Result<(), Trouble> {
        let [channel, server, seq] = key(self.id.0, self.id.1);
        let update = format!(
            "UPDATE archived SET {column} = ? WHERE channel = ? AND server = ? AND seq = ?"
        );
        connection
            .prepare_cached(&update)?
            .execute((value, channel, server, seq))?;
        Ok(())
    }

    fn grow_channel(&self, connection: &Connection, bytes: i64) -> Result<(), Trouble> {
        let mut update =
            connection.prepare_cached("UPDATE kept SET bytes = bytes + ? WHERE id = ?")?;
        update.execute([bytes, self.id.0])?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_dir::TestDir;

    fn stored_text(bytes: &[u8], checksum: Option<u32>) -> (PayloadFile, TestDir) {
        let file = PayloadFile {
            id: FileId(
                1,
                EntryId {
                    server: 2,
                    number: 3,
                },
            ),
            size: bytes.len() as u64,
            checksum,
            is_lost: false,
            is_text: true,
        };
        let folder = TestDir::new();
        std::fs::write(folder.path().join(file.id.name()), bytes).unwrap();
        (file, folder)
    }

    /// The standard check value of CRC-32, which is that of "123456789".
    const CHECK: u32 = 0xcbf4_3926;

    #[test]
    fn the_checksum_is_crc_32() {
        for (bytes, verdict) in [
            (b"123456789", Ok(CHECK)),
            (b"123456780", Err(Flaw::Altered)),
        ] {
            let (file, folder) = stored_text(bytes, Some(CHECK));
            assert_eq!(file.verify(folder.path()).unwrap(), verdict);
        }
    }

    #[test]
    fn a_text_must_be_utf_8_across_chunks() {
        let text = "€".repeat(CHUNK).into_bytes();
        let (file, folder) = stored_text(&text, None);
        let mut copy = Vec::new();
        assert!(file.copy(folder.path(), &mut copy).unwrap().is_ok());
        assert!(copy == text);
        for broken in [&text[1..], &text[..text.len() - 1]] {
            let (file, folder) = stored_text(broken, None);
            assert_eq!(file.verify(folder.path()).unwrap(), Err(Flaw::Altered));
        }
    }

    #[test]
    fn a_copy_must_match_the_checksum_or_the_file() {
        let (file, folder) = stored_text(b"123456780", Some(CHECK));
        let copies = [b"123456789", b"123456780", b"123456781"];
        assert_eq!(
            copies.map(|copy| file.is_matched_by(copy, folder.path())),
            [true, true, false]
        );
    }
}
