//! Finds damage in the write-ahead log (<https://sqlite.org/fileformat.html#the_write_ahead_log>).
//!
//! SQLite takes the first bad frame for the end of the log. That is right for frames that were never synced, of which a
//! power cut can leave any selection. The lock file therefore records how many frames are synced: a bad one among those
//! is damage.

use std::collections::HashMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use super::sql::PAGE_SIZE;
use super::trouble::Trouble;
use crate::history::base::location::{lock_of, log_of};

pub(super) const HEADER: usize = 32;
pub(super) const FRAME_HEADER: usize = 24;

/// With its lowest bit set, checksums read big-endian words.
const MAGIC: u32 = 0x377f_0682;

/// SQLite chooses a new salt whenever it starts the log again, and puts it into each frame.
type Salt = [u8; 8];

/// The part of a log that is on the disk. An outdated record only claims too little.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Synced {
    pub(crate) salt: Salt,
    pub(crate) frames: u32,
}

impl Synced {
    /// `None` if only earlier versions have used the history file, or if it was copied without its lock file.
    pub(crate) fn read(path: &Path) -> Option<Self> {
        let record: [u8; 12] = read_at(&File::open(lock_of(path)).ok()?, 0)?;
        Some(Self {
            salt: *record.first_chunk()?,
            frames: number(&record, 8),
        })
    }

    pub(crate) fn write(self, lock_file: &File) -> io::Result<()> {
        lock_file.write_all_at(&[&self.salt[..], &self.frames.to_be_bytes()].concat(), 0)
    }
}

/// The length of the lock file after a failed sync. It is usually a byte longer, because shortening needs no room.
pub(super) const AFTER_FAILURE: u64 = 13;

/// Whether the log of this history file may have pages that are readable, but not on the disk.
pub(crate) fn has_failed_sync(path: &Path) -> bool {
    let lock_file = lock_of(path).metadata();
    lock_file.is_ok_and(|file| file.len() == AFTER_FAILURE)
}

pub(crate) fn salt_of(log: &File) -> Option<Salt> {
    read_at(log, 16)
}

/// Fails if SQLite would silently drop transactions when it next recovers the log of this history file.
pub(crate) fn check(path: &Path) -> Result<(), Trouble> {
    let synced = Synced::read(path);
    // SQLite itself reports a log that it can't open.
    let Ok(log) = File::open(log_of(path)) else {
        return Ok(());
    };
    let header = read_at::<HEADER>(&log, 0);
    // A running server may start the log again meanwhile.
    if Log::read(&log, synced).is_damaged && read_at(&log, 0) == header {
        return Err(Trouble::Damaged(
            "a part of its write-ahead log is unreadable".to_owned(),
        ));
    }
    Ok(())
}

/// The committed frames of a log, including those that follow damage.
#[derive(Default)]
pub(crate) struct Log {
    /// For each page, the offset of its newest intact version.
    pub(crate) pages: HashMap<u32, u64>,
    /// The number of pages in the database after the last commit.
    pub(crate) page_count: Option<u32>,
    /// If so, any page of the database may be outdated.
    pub(crate) is_damaged: bool,
}

impl Log {
    pub(crate) fn read(file: &File, synced: Option<Synced>) -> Self {
        let mut log = Self::default();
        let intact = Header::read(file);
        let Some(header) = intact.or(synced.map(Header::guess)) else {
            return log;
        };
        // Without a record, every frame counts as synced that has a commit after it.
        let synced_frames = synced.map(|synced| {
            if synced.salt == header.salt {
                synced.frames
            } else {
                0
            }
        });
        let mut frame = vec![0; FRAME_HEADER + header.page_size];
        let length = file.metadata().map_or(0, |file| file.len());
        let mut previous_sums = header.sums;
        let mut uncommitted = Vec::new();
        // SQLite recovers only the frames before the first bad one.
        let mut recovered_frames = 0;
        for (index, offset) in (0..u32::MAX).zip((HEADER as u64..length).step_by(frame.len())) {
            let is_good = file.read_exact_at(&mut frame, offset).is_ok()
                && header.admits(&frame, previous_sums);
            // A checksum continues the previous frame's, so the chain resumes after a bad frame.
            previous_sums = sums_at(&frame, 16);
            if !is_good {
                if synced_frames.is_some_and(|synced| index >= synced) {
                    break;
                }
                continue;
            }
            uncommitted.push((number(&frame, 0), offset + FRAME_HEADER as u64));
            if let page_count @ 1.. = number(&frame, 4) {
                log.pages.extend(uncommitted.drain(..));
                log.page_count = Some(page_count);
                log.is_damaged = recovered_frames < index;
            }
            recovered_frames += u32::from(recovered_frames == index);
        }
        // SQLite syncs the header of a new log before it writes a frame.
        let has_begun = intact.is_some() || length > HEADER as u64;
        log.is_damaged |= has_begun && Some(recovered_frames) < synced_frames;
        log
    }
}

#[derive(Clone, Copy)]
struct Header {
    is_big_endian: bool,
    page_size: usize,
    salt: Salt,
    sums: [u32; 2],
}

impl Header {
    fn read(file: &File) -> Option<Self> {
        let bytes: [u8; HEADER] = read_at(file, 0)?;
        let header = Self {
            is_big_endian: bytes[3] & 1 == 1,
            page_size: number(&bytes, 8) as usize,
            salt: *bytes[16..].first_chunk()?,
            sums: sums_at(&bytes, 24),
        };
        let is_intact = number(&bytes, 0) & !1 == MAGIC
            && (512..=65536).contains(&header.page_size)
            && header.add([0; 2], &bytes[..24]) == header.sums;
        is_intact.then_some(header)
    }

    /// Replaces a damaged header. The first frame then counts as bad.
    fn guess(synced: Synced) -> Self {
        Self {
            is_big_endian: cfg!(target_endian = "big"),
            page_size: PAGE_SIZE as usize,
            salt: synced.salt,
            sums: [0; 2],
        }
    }

    fn admits(&self, frame: &[u8], previous_sums: [u32; 2]) -> bool {
        number(frame, 0) != 0
            && frame[8..16] == self.salt
            && self.add(self.add(previous_sums, &frame[..8]), &frame[FRAME_HEADER..])
                == sums_at(frame, 16)
    }

    fn add(&self, mut sums: [u32; 2], bytes: &[u8]) -> [u32; 2] {
        let word = if self.is_big_endian {
            u32::from_be_bytes
        } else {
            u32::from_le_bytes
        };
        for [first, second] in bytes.as_chunks::<4>().0.as_chunks::<2>().0 {
            sums[0] = sums[0].wrapping_add(word(*first)).wrapping_add(sums[1]);
            sums[1] = sums[1].wrapping_add(word(*second)).wrapping_add(sums[0]);
        }
        sums
    }
}

fn read_at<const N: usize>(file: &File, offset: u64) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    file.read_exact_at(&mut bytes, offset).ok().map(|()| bytes)
}

fn number(bytes: &[u8], at: usize) -> u32 {
    u32::from_be_bytes([bytes[at], bytes[at + 1], bytes[at + 2], bytes[at + 3]])
}

fn sums_at(bytes: &[u8], at: usize) -> [u32; 2] {
    [number(bytes, at), number(bytes, at + 4)]
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::history::base::platform::Machine;
    use crate::history::file::connection::connect;
    use crate::history::file::database::Database;
    use crate::history::file::lock::Lock;
    use crate::history::file::sql::checkpoint;
    use crate::test_dir::TestDir;

    #[test]
    fn only_a_bad_frame_that_was_synced_is_damage() {
        let folder = TestDir::new();
        let path = folder.path().join("history.db");
        let database = Database::open(&path, Lock::for_test(&path), &Machine::default()).unwrap();
        let connection = connect(&path).unwrap();
        let commit_three = || {
            let insert = "INSERT INTO forgotten VALUES (random(), 0);".repeat(3);
            connection.execute_batch(&insert).unwrap();
            fs::read(log_of(&path)).unwrap()
        };
        let is_damage = |log: &[u8]| {
            fs::write(log_of(&path), log).unwrap();
            check(&path).is_err()
        };
        let is_damage_at = |log: &[u8], offset: usize| {
            let mut altered = log.to_vec();
            altered[offset] ^= 1;
            let result = is_damage(&altered);
            assert!(!is_damage(log));
            result
        };
        assert!(!is_damage_at(&commit_three(), 100));
        let synced = commit_three().len();
        database.flusher.log.sync(&connection).unwrap();
        let log = commit_three();
        for offset in (0..60)
            .chain((60..log.len()).step_by(499))
            .chain([synced - 1, synced])
        {
            assert_eq!(is_damage_at(&log, offset), offset < synced, "{offset}");
        }
        assert!(is_damage(&log[..synced - 1]));
        assert!(is_damage(&vec![0; synced]));
        for after_power_cut in [&log[..synced], &[], &[0; HEADER], &log] {
            assert!(!is_damage(after_power_cut));
        }

        // The log starts again, and the record is outdated.
        checkpoint(&connection, "RESTART").unwrap();
        let log = commit_three();
        assert!(!is_damage_at(&log, 100));
        // Earlier versions leave no record.
        fs::write(lock_of(&path), "").unwrap();
        assert!(is_damage_at(&log, 100));
        // An earlier version may use the file next.
        database.flusher.log.sync(&connection).unwrap();
        assert!(Synced::read(&path).is_some());
        drop((connection, database));
        assert!(Synced::read(&path).is_none());
    }
}
