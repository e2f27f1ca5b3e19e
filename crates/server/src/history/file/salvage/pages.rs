//! The pages of a database file and of its write-ahead log (<https://sqlite.org/fileformat.html>).

use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::Path;

use crate::history::file::sql::PAGE_SIZE;
use crate::history::file::wal::{Log, Synced};

const MAGIC: &[u8] = b"SQLite format 3\0";

pub(super) struct Pages<'a> {
    file: &'a File,
    log: Option<File>,
    pub(super) logged: Log,
    /// Bytes of a page.
    pub(super) size: usize,
    /// Pages are numbered from 1 to this number.
    pub(super) count: u32,
}

impl<'a> Pages<'a> {
    pub(super) fn open(file: &'a File, log: &Path, synced: Option<Synced>) -> io::Result<Self> {
        let mut header = [0; 24];
        let has_header = file.read_exact_at(&mut header, 0).is_ok()
            && header.starts_with(MAGIC)
            && header.ends_with(&[64, 32, 32]);
        let size = match usize::from(u16::from_be_bytes([header[16], header[17]])) {
            size @ 512.. if has_header && size.is_power_of_two() => size,
            _ => PAGE_SIZE as usize,
        };
        let count = u32::try_from(file.metadata()?.len() / size as u64).unwrap_or(u32::MAX);
        let mut pages = Self {
            file,
            log: None,
            logged: Log::default(),
            size,
            count,
        };
        match File::open(log) {
            // As in SQLite, the log of an empty file does not count.
            Ok(log) if count > 0 => {
                pages.logged = Log::read(&log, synced);
                pages.count = pages.logged.page_count.unwrap_or(count);
                pages.log = Some(log);
            }
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            Ok(_) | Err(_) => {}
        }
        Ok(pages)
    }

    /// `None` if the page does not exist, or if the disk can't read it.
    pub(super) fn get(&self, number: u32) -> Option<Vec<u8>> {
        if !(1..=self.count).contains(&number) {
            return None;
        }
        let (file, offset) = match self.logged.pages.get(&number) {
            Some(offset) => (self.log.as_ref()?, *offset),
            None => (self.file, u64::from(number - 1) * self.size as u64),
        };
        let mut page = vec![0; self.size];
        file.read_exact_at(&mut page, offset).ok()?;
        Some(page)
    }

    /// The unused pages in ascending order, unless their list is damaged.
    pub(super) fn free(&self) -> Option<Vec<u32>> {
        // The text encoding, which is 1, shows that the part before it is intact.
        let header = self
            .get(1)
            .filter(|page| page.starts_with(MAGIC) && u32_at(page, 56) == Some(1))?;
        let (mut trunk, total) = (
            u32_at(&header, 32)?,
            u32_at(&header, 36)?.min(self.count) as usize,
        );
        let mut free = Vec::new();
        while trunk != 0 && free.len() <= total {
            let page = self.get(trunk)?;
            free.push(trunk);
            for index in 0..u32_at(&page, 4)? as usize {
                free.push(
                    u32_at(&page, 8 + 4 * index).filter(|leaf| (2..=self.count).contains(leaf))?,
                );
            }
            trunk = u32_at(&page, 0)?;
        }
        free.sort_unstable();
        free.dedup();
        (free.len() == total).then_some(free)
    }
}

pub(super) fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_be_bytes(*bytes.get(offset..)?.first_chunk()?))
}
