//! Keeps the window's table small, by deleting rows that the node has dropped.

use super::Database;
use crate::history::base::changes::Stored;
use crate::history::file::sql::{PAGE_SIZE, number};
use crate::history::file::tables::window::ROW_BYTES;
use crate::history::file::trouble::Trouble;

/// The most neighbours that one statement deletes.
const DELETED_ROWS: i64 = 64;

impl Database {
    /// Whether the file has too many entries, and none that is known to be dropped.
    pub(crate) fn is_large(&self) -> bool {
        self.dropped.is_empty() && self.used().is_ok_and(|used| used > self.limit)
    }

    fn free_pages(&self) -> Result<i64, Trouble> {
        number(&self.connection, "PRAGMA freelist_count")
    }

    /// Call it when rows of the window's table were removed, or a transaction has failed.
    pub(crate) fn measure_window(&mut self) -> Result<(), Trouble> {
        if self.archive.is_some() {
            self.window_bytes = self.bytes_of_rows(0, i64::MAX)?;
        }
        Ok(())
    }

    fn bytes_of_rows(&self, first: i64, last: i64) -> Result<u64, Trouble> {
        let select = "SELECT total(octet_length(payload) + octet_length(uid) + ?) FROM entry WHERE id BETWEEN ? AND ?";
        let mut select = self.connection.prepare_cached(select)?;
        let bytes: f64 = select.query_row([ROW_BYTES as i64, first, last], |row| row.get(0))?;
        Ok(bytes as u64)
    }

    /// Bytes without the free ones, and without the archive.
    pub(crate) fn used(&self) -> Result<u64, Trouble> {
        // The archive shares the file, so the window's table has to be measured.
        if self.archive.is_some() {
            return Ok(self.window_bytes);
        }
        let pages = number(&self.connection, "PRAGMA page_count")? - self.free_pages()?;
        Ok(pages as u64 * u64::from(PAGE_SIZE))
    }

    /// Deletes entries that the node has dropped, until new ones fit in their place, and the file has at most its limit.
    /// What is freed and used again in one transaction is written once, so more is not deleted.
    pub(crate) fn make_room(&mut self, new: &[Stored]) -> Result<(), Trouble> {
        if self.dropped.is_empty() {
            return Ok(());
        }
        let cost: u64 = new.iter().map(|it| it.record.cost()).sum();
        self.free(i64::try_from(cost / u64::from(PAGE_SIZE)).unwrap_or(i64::MAX))
    }

    /// Deletes all entries that the node has dropped.
    pub(crate) fn remove_dropped(&mut self) -> Result<(), Trouble> {
        self.free(i64::MAX)
    }

    /// Deletes dropped entries until more than this many pages are free, and the file has at most its limit.
    fn free(&mut self, pages: i64) -> Result<(), Trouble> {
        while (self.free_pages()? <= pages || self.used()? > self.limit)
            && let Some(first) = self.dropped.pop()
        {
            // Neighbours together take less time.
            let mut last = first;
            while last - first + 1 < DELETED_ROWS
                && self.dropped.pop_if(|id| *id == last + 1).is_some()
            {
                last += 1;
            }
            if self.archive.is_some() {
                self.window_bytes = self
                    .window_bytes
                    .saturating_sub(self.bytes_of_rows(first, last)?);
            }
            let delete = "DELETE FROM entry WHERE id BETWEEN ? AND ?";
            let mut delete = self.connection.prepare_cached(delete)?;
            delete.execute([first, last])?;
        }
        if self.dropped.is_empty() {
            let unused = "DELETE FROM channel WHERE id NOT IN (SELECT channel FROM entry)";
            self.connection.execute(unused, [])?;
            // The node remembers the losses of fewer forgotten channels than this.
            let unused = "DELETE FROM lost WHERE (channel, origin) IN (SELECT channel, origin FROM lost \
                WHERE channel != '' AND channel NOT IN (SELECT name FROM channel) ORDER BY ts DESC LIMIT -1 OFFSET 1024)";
            self.connection.execute(unused, [])?;
            self.channels.clear();
        }
        Ok(())
    }
}
