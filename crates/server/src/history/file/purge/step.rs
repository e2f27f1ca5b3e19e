//! The budget of one step of a deletion.

use std::io;

use crate::history::file::payloads::FileId;
use crate::history::file::sql::PAGE_SIZE;

/// Gets rid of the file of a payload whose row is about to be removed.
pub(crate) type Discard<'a> = &'a mut dyn FnMut(FileId) -> io::Result<()>;

/// What a step may still write, and what it has removed. In bytes.
#[derive(Debug, Default)]
pub(crate) struct Step {
    pub(super) budget: u64,
    pub(crate) window_bytes: u64,
    pub(crate) archive_bytes: i64,
    /// The number of rows that have left the archive.
    pub(crate) archive_rows: u64,
}

impl Step {
    /// Each change writes at least a page.
    pub(crate) fn spend(&mut self, bytes: u64) {
        self.budget = self.budget.saturating_sub(bytes + u64::from(PAGE_SIZE));
    }

    pub(crate) fn is_exhausted(&self) -> bool {
        self.budget == 0
    }
}
