//! Reads all messages of a channel, from the window's table and the archive.

use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};
use std::path::Path;

use mles_sansio::header::announces;
use mles_sansio::{Record, Sent};
use rusqlite::OptionalExtension;

use super::archived;
use super::source::{check_log, find, open, with_path};
use crate::history::file::purge;
use crate::history::file::tables::window::{COLUMNS, record};

/// Passes the messages of a channel to `show`, in their order, until it returns false.
///
/// # Errors
/// The file can't be read, or does not have the channel.
pub fn export(
    path: &Path,
    channel: &str,
    mut show: impl FnMut(&Record) -> bool,
) -> Result<(), String> {
    with_path(path, || check_log(path))?;
    let connection = with_path(path, || open(path))?;
    let id = find(&connection, path, channel)?;
    with_path(path, || {
        let deleted = purge::ranges(&connection, channel)?;
        // After a wrong clock, Mles 0.6.0 could give the window's table and the archive different dates for a message.
        let in_window = archived::window_ids(&connection, channel)?;
        let mut shown = HashSet::new();
        let mut recent = RecentlySent::default();
        let mut show = |entry: &Record| {
            let is_repeated = in_window.contains(&entry.id()) && !shown.insert(entry.id());
            let is_deleted = deleted.iter().any(|range| range.contains(entry.id()));
            match is_repeated || is_deleted || recent.has_copy_of(entry, channel) {
                true => true,
                false => show(entry),
            }
        };
        // A peer can supply a message again after the window has forgotten it.
        let ids = "SELECT min(id) FROM entry WHERE channel = ? GROUP BY origin, seq ORDER BY ts, origin, seq";
        let mut select = connection.prepare(ids)?;
        let ids = select.query_map([id], |row| row.get(0))?;
        let ids: Vec<i64> = ids.collect::<Result<_, _>>()?;
        let entries = format!("SELECT {COLUMNS} FROM entry WHERE id = ?");
        let mut select = connection.prepare(&entries)?;
        let mut uids = HashSet::new();
        let mut older = archived::Export::new(&connection, path, channel)?;
        for id in ids {
            // It may have been deleted. Nothing is being read while it is shown: a pager may wait for hours, and the
            // write-ahead log of the server would grow.
            let found = select.query_row([id], |row| Ok(record(row, &mut uids)));
            if let Some(entry) = found.optional()?.flatten()
                && !(older.show_before(Some(&entry), &mut show)? && show(&entry))
            {
                return Ok(());
            }
        }
        older.show_before(None, &mut show)?;
        older.finish()
    })
}

/// Recognises a message that two servers have accepted (V7.6).
#[derive(Default)]
struct RecentlySent {
    /// Each message has a hash of its uid and its payload.
    recent: HashSet<(Sent, u64)>,
    /// Replaced by `recent` when that is full.
    older: HashSet<(Sent, u64)>,
    hasher: RandomState,
}

impl RecentlySent {
    fn has_copy_of(&mut self, entry: &Record, channel: &str) -> bool {
        if self.recent.len() == 50_000 {
            self.older = std::mem::take(&mut self.recent);
        }
        let is_message = !announces(&entry.frame, &entry.uid, channel);
        let sent = entry.sent.filter(|_| is_message);
        let key = sent.map(|sent| {
            (
                sent,
                self.hasher.hash_one((&entry.uid, &entry.frame.payload)),
            )
        });
        key.is_some_and(|key| self.older.contains(&key) || !self.recent.insert(key))
    }
}
