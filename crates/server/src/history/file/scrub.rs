//! Overwrites the last traces of deleted and expired messages.
//!
//! With `secure_delete`, SQLite overwrites each row that it removes. However, a file that SQLite 3.53 or older has
//! written can contain old copies of rows in the gap between a page's cell pointers and its cells. SQLite never reads
//! the gap, so a scrub can fill it with zeros. The scrub writes directly to the file, and changes no other byte.

use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::time::{Duration, Instant};

use rusqlite::TransactionBehavior::Immediate;
use rusqlite::{Connection, Transaction};

use super::open_log::OpenLog;
use super::sql::number;
use super::trouble::Trouble;

/// The bytes that one step reads. It is a multiple of every page size.
const PART: u64 = 1 << 20;

/// After a scrub, the next one waits a second for each part of the file, but at most this long.
const PAUSE_MAX: Duration = Duration::from_secs(10 * 60);
const RETRY: Duration = Duration::from_secs(10);

/// The first byte of a page with rows. Other pages start with the kind of a tree, or with a page number, which
/// starts with this byte only in a file of more than 200 GiB.
const TABLE_LEAF: u8 = 13;
const PAGES_MAX: u64 = (TABLE_LEAF as u64) << 24;

#[derive(Debug)]
pub(super) struct Scrub {
    is_requested: bool,
    /// The position of a scrub that is under way.
    offset: Option<u64>,
    not_before: Instant,
}

impl Scrub {
    /// The previous run may have ended before its scrub.
    pub(super) fn new(now: Instant) -> Self {
        Self {
            is_requested: true,
            offset: None,
            not_before: now + PAUSE_MAX,
        }
    }

    /// Call it when messages have been removed.
    pub(super) fn request(&mut self) {
        self.is_requested = true;
    }

    pub(super) fn next_step(&self) -> Option<Instant> {
        (self.is_requested || self.offset.is_some()).then_some(self.not_before)
    }

    /// No transaction may be open. `file` must be the lock's handle, because closing another one would release
    /// SQLite's locks.
    pub(super) fn step(
        &mut self,
        connection: &Connection,
        file: &File,
        log: &OpenLog,
        now: Instant,
    ) {
        // A reader or a full disk delays the scrub. New messages must not fail for that reason.
        if let Err(trouble) = self.try_step(connection, file, log, now) {
            tracing::debug!("--history-file: can't overwrite deleted messages yet: {trouble}");
            self.not_before = now + RETRY;
        }
    }

    fn try_step(
        &mut self,
        connection: &Connection,
        file: &File,
        log: &OpenLog,
        now: Instant,
    ) -> Result<(), Trouble> {
        if self.offset.is_none() {
            log.empty(connection)?;
            self.is_requested = false;
        }
        let offset = *self.offset.get_or_insert(0);

        let page_size = number(connection, "PRAGMA page_size")? as usize;
        if !find_traces(file, offset, page_size)?.is_empty() {
            log.empty(connection)?;
            let transaction = Transaction::new_unchecked(connection, Immediate)?;
            // With an empty log and the write lock, nobody else can change the file.
            if log.file.metadata()?.len() > 0 {
                return Err(Trouble::Passing("another program writes to it".to_owned()));
            }
            for trace in find_traces(file, offset, page_size)? {
                file.write_all_at(&vec![0; trace.len()], offset + trace.start as u64)?;
            }
            transaction.rollback()?;
            // A cached page would bring its traces back.
            connection.execute_batch("PRAGMA shrink_memory")?;
        }

        let size = file.metadata()?.len();
        self.offset = Some(offset + PART).filter(|next| *next < size);
        if self.offset.is_none() {
            self.not_before = now + Duration::from_secs(size / PART).min(PAUSE_MAX);
        }
        Ok(())
    }
}

/// The gaps that are not blank in the part of the file at `offset`.
fn find_traces(file: &File, offset: u64, page_size: usize) -> Result<Vec<Range<usize>>, Trouble> {
    let size = file.metadata()?.len();
    if size / page_size as u64 >= PAGES_MAX {
        return Ok(Vec::new());
    }
    let mut part = vec![0; size.saturating_sub(offset).min(PART) as usize];
    file.read_exact_at(&mut part, offset)?;

    let pages = part.chunks_exact(page_size).zip((0..).step_by(page_size));
    let traces = pages.filter_map(|(page, start)| {
        let gap = gap_of(page)?;
        let is_blank = page.get(gap.clone())?.iter().all(|byte| *byte == 0);
        (!is_blank).then(|| start + gap.start..start + gap.end)
    });
    Ok(traces.collect())
}

/// The unused middle of a page with rows. A damaged header never makes it include a cell, which a salvage could read.
fn gap_of(page: &[u8]) -> Option<Range<usize>> {
    let short = |pair: &[u8]| usize::from(u16::from_be_bytes([pair[0], pair[1]]));
    let (count, content) = (short(&page[3..]), short(&page[5..]));
    let start = 8 + 2 * count;
    let cells = page.get(8..start).filter(|_| page[0] == TABLE_LEAF)?;
    Some(start..cells.chunks(2).map(short).fold(content, usize::min))
}
