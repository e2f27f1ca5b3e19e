//! The pages of a database file and of its write-ahead log (<https://sqlite.org/fileformat.html>).

use std::collections::HashMap;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::Path;

use crate::history::database::PAGE_SIZE;

const MAGIC: &[u8] = b"SQLite format 3\0";
const LOG_HEADER: usize = 32;
const FRAME_HEADER: usize = 24;

pub(super) struct Pages<'a> {
    file: &'a File,
    log: Option<File>,
    /// The offsets of the pages whose newest version is in the log.
    logged: HashMap<u32, u64>,
    /// Bytes of a page.
    pub(super) size: usize,
    /// Pages are numbered from 1 to this number.
    pub(super) count: u32,
}

impl<'a> Pages<'a> {
    pub(super) fn open(file: &'a File, log: &Path) -> io::Result<Self> {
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
            logged: HashMap::new(),
            size,
            count,
        };
        match File::open(log) {
            // As in SQLite, the log of an empty file does not count.
            Ok(log) if count > 0 => {
                pages.read_log(&log);
                pages.log = Some(log);
            }
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            Ok(_) | Err(_) => {}
        }
        Ok(pages)
    }

    /// Finds the committed frames. The log ends at the first invalid frame.
    fn read_log(&mut self, log: &File) {
        let mut header = [0; LOG_HEADER];
        if log.read_exact_at(&mut header, 0).is_err() {
            return;
        }
        let word = if header[3] & 1 == 1 {
            u32::from_be_bytes
        } else {
            u32::from_le_bytes
        };
        let add = |mut sums: [u32; 2], bytes: &[u8]| {
            for pair in bytes.as_chunks().0.chunks_exact(2) {
                sums[0] = sums[0].wrapping_add(word(pair[0])).wrapping_add(sums[1]);
                sums[1] = sums[1].wrapping_add(word(pair[1])).wrapping_add(sums[0]);
            }
            sums
        };
        let (mut sums, mut offset) = (add([0; 2], &header[..24]), LOG_HEADER as u64);
        let (mut frame, mut uncommitted) = (vec![0; FRAME_HEADER + self.size], Vec::new());
        while log.read_exact_at(&mut frame, offset).is_ok() && frame[8..16] == header[16..24] {
            sums = add(add(sums, &frame[..8]), &frame[FRAME_HEADER..]);
            let [page, count, first, second] =
                [0, 4, 16, 20].map(|at| u32_at(&frame, at).unwrap_or(0));
            if sums != [first, second] {
                return;
            }
            uncommitted.push((page, offset + FRAME_HEADER as u64));
            if count > 0 {
                self.logged.extend(uncommitted.drain(..));
                self.count = count;
            }
            offset += frame.len() as u64;
        }
    }

    /// `None` if the page does not exist, or if the disk can't read it.
    pub(super) fn get(&self, number: u32) -> Option<Vec<u8>> {
        if !(1..=self.count).contains(&number) {
            return None;
        }
        let (file, offset) = match self.logged.get(&number) {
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
