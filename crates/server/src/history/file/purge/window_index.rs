//! Finds the rows of deleted messages in the window's table.
//!
//! An index in the file would add a write to every message. This one is in memory, and exists only for a while after a
//! deletion, so that a series of deletions reads the table once.

use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};

use mles_sansio::history::IdRange;
use mles_sansio::{EntryId, NodeId};
use rusqlite::{Connection, OptionalExtension};

use super::step::Step;
use crate::history::file::tables::window::ROW_BYTES;
use crate::history::file::trouble::Trouble;

pub(crate) const SCAN: &str = "SELECT id, channel, origin, seq FROM entry WHERE id > ? ORDER BY id";

const LIFETIME: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(super) struct WindowIndex {
    /// The number and the row of each message, by channel and server. Some rows may have been trimmed since.
    rows: HashMap<(i64, u64), BTreeSet<(u64, i64)>>,
    last_row: i64,
    created: Instant,
}

impl WindowIndex {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            rows: HashMap::new(),
            last_row: 0,
            created: now,
        }
    }

    pub(super) fn is_old(&self, now: Instant) -> bool {
        self.created + LIFETIME <= now
    }

    pub(super) fn add_new_rows(&mut self, connection: &Connection) -> Result<(), Trouble> {
        let mut select = connection.prepare_cached(SCAN)?;
        let mut rows = select.query([self.last_row])?;
        while let Some(row) = rows.next()? {
            self.last_row = row.get(0)?;
            // Rows that no server has written are left out.
            if let (Ok(channel), Ok(origin), Ok(seq)) =
                (row.get(1), row.get(2), row.get::<_, i64>(3))
            {
                let id = EntryId::new(NodeId(u128::from_be_bytes(origin)), seq as u64);
                self.rows
                    .entry((channel, id.server))
                    .or_default()
                    .insert((id.number, self.last_row));
            }
        }
        Ok(())
    }

    /// Removes the first row of a range, and as many more as the step allows. Returns the lowest number that is left.
    pub(super) fn remove_some(
        &mut self,
        connection: &Connection,
        channel: &str,
        range: IdRange,
        step: &mut Step,
    ) -> Result<Option<u64>, Trouble> {
        let mut select = connection.prepare_cached("SELECT id FROM channel WHERE name = ?")?;
        let Some(channel) = select.query_row([channel], |row| row.get(0)).optional()? else {
            return Ok(None);
        };
        let rows = self.rows.entry((channel, range.server)).or_default();
        // A server that starts during `--forget` may use the id of a removed row again.
        let size = "SELECT octet_length(payload) + octet_length(uid) FROM entry WHERE id = ? AND channel = ? AND seq = ?";
        let mut size = connection.prepare_cached(size)?;
        let mut delete = connection.prepare_cached("DELETE FROM entry WHERE id = ?")?;
        let mut has_begun = false;
        while let Some(&(number, row)) = rows.range((range.low, 0)..).next()
            && number <= range.high
        {
            if has_begun && step.is_exhausted() {
                return Ok(Some(number));
            }
            rows.remove(&(number, row));
            let bytes = size.query_row([row, channel, number as i64], |found| {
                found.get::<_, i64>(0)
            });
            if let Some(bytes) = bytes.optional()? {
                delete.execute([row])?;
                step.spend(bytes as u64);
                step.window_bytes += bytes as u64 + ROW_BYTES;
                has_begun = true;
            }
        }
        Ok(None)
    }
}
