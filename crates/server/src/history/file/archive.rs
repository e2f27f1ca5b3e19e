//! The archive: the older messages of kept channels, in tables of the history file (`docs/storage.md`).
//!
//! | module | job |
//! |---|---|
//! | `insert`, `write` | adds and removes messages and holes |
//! | `senders` | the message numbers that are stored of each sender |
//! | `repeats` | finds the messages that two servers have accepted |
//! | `references` | records the originals of edits, and finds the edits of deleted messages |
//! | `copies`, `tombstones` | stores what a peer supplies, and keeps deleted messages from returning |
//! | `import` | stores the lines of an export |
//! | `skipped` | remembers that nothing was missing before a deleted message |
//! | `payloads` | turns messages without an intact payload file into stubs |
//! | `figures`, `notes` | measures the archive for `mles status` |
//! | `adopt` | copies messages from the window's table, for example at the first start with `--keep` |
//! | `upkeep` | applies `--keep` and `--keep-bytes`, after the delay of `guard` |
//! | `room` | refuses messages that a full archive would have to keep forever |
//! | `refused` | remembers who has sent those messages |
//! | `read` | implements the core's `Rows` |

use std::collections::BTreeMap;

use mles_common::io::thread::lock;
use mles_sansio::Name;
use rusqlite::Connection;

use super::payload_file::Flaw;
use super::payloads::{FileId, Files};
use super::sql::number;
use super::tables::kept::has_archive;
use super::trouble::Trouble;
use crate::history::base::changes::{Changes, Missed, Stored, Turn};
use crate::history::config::ArchiveSettings;
use upkeep::Upkeep;
use write::{Omissions, Tables};

mod adopt;
mod copies;
pub(crate) mod figures;
mod guard;
pub(crate) mod import;
mod insert;
pub(crate) mod notes;
mod payloads;
pub(crate) mod read;
pub(crate) mod references;
pub(crate) mod refused;
pub(crate) mod repeats;
pub(crate) mod room;
pub(crate) mod senders;
pub(crate) mod skipped;
#[cfg(test)]
mod tests;
pub(crate) mod tombstones;
mod upkeep;
pub(crate) mod write;

/// The writer's side of the archive. Its methods run inside the writer's transaction, unless they say otherwise.
#[derive(Debug)]
pub(crate) struct Archive {
    pub(crate) settings: ArchiveSettings,
    pub(crate) files: Files,
    upkeep: Upkeep,
    /// The payloads that are known to be missing.
    missing: BTreeMap<FileId, Flaw>,
    pub(crate) omissions: Omissions,
}

impl Archive {
    pub(crate) fn new(files: Files, settings: &ArchiveSettings) -> Self {
        *lock(&files.shortage.permanent_bytes) = None;
        Self {
            settings: settings.clone(),
            files,
            upkeep: Upkeep::default(),
            omissions: Omissions::default(),
            missing: BTreeMap::new(),
        }
    }

    /// Adds what the window's table has and the archive lacks. It runs its own transaction,
    /// which `may_commit` can refuse.
    pub(crate) fn open(
        &mut self,
        connection: &Connection,
        may_commit: impl FnOnce() -> Result<(), Trouble>,
    ) -> Result<(), Trouble> {
        let exists = has_archive(connection)?;
        self.files.create()?;
        connection.execute_batch("BEGIN IMMEDIATE")?;
        repeats::search_once(connection)?;
        tombstones::adopt_log(connection, &self.settings.retentions)?;
        self.files.settle(connection)?;
        references::record_once(connection, &self.files.folder)?;
        let count_holes = || number(connection, "SELECT count(*) FROM hole").ok();
        let holes = count_holes();
        self.with_tables(connection, |tables| {
            let created = "INSERT OR IGNORE INTO guard VALUES ('created', ?)"; // V5.6
            tables.execute(created, [tables.now as i64])?;
            if !exists {
                // The window may have lost messages of any channel before there was an archive.
                tables.execute("INSERT OR IGNORE INTO hole SELECT 0, 0, 0, ts, ts, ts FROM lost WHERE channel = ''", [])?;
            }
            adopt::adopt(tables, true)?;
            adopt::forget_deferred(tables)
        })?;
        self.omissions.has_new_holes = count_holes() > holes;
        may_commit()?;
        connection.execute_batch("COMMIT")?;
        self.files.settle(connection)
    }

    fn with_tables<T>(
        &mut self,
        connection: &Connection,
        work: impl FnOnce(&mut Tables<'_>) -> Result<T, Trouble>,
    ) -> Result<T, Trouble> {
        let mut tables = Tables::new(connection, &mut self.files, &self.settings.retentions);
        tables.room.limit = i64::try_from(self.settings.bytes).unwrap_or(i64::MAX);
        tables.room.permanent = self.upkeep.size();
        let result = work(&mut tables)?;
        self.omissions.lacks_room |= tables.omissions.lacks_room;
        self.omissions.has_new_holes |= tables.omissions.has_new_holes;
        self.omissions.refused.append(&mut tables.omissions.refused);
        self.omissions
            .restored
            .append(&mut tables.omissions.restored);
        self.missing
            .extend(tables.stubs.drain(..).map(|file| (file, Flaw::Missing)));
        self.upkeep.grow(tables.finish()?);
        Ok(result)
    }

    /// Adds a turn of the backlog. Holes come first, because later messages would hide them.
    pub(crate) fn add(
        &mut self,
        connection: &Connection,
        turn: &Turn,
        changes: &Changes,
        is_forgotten: impl Fn(&Stored) -> bool,
    ) -> Result<(), Trouble> {
        let mut messages = Vec::from_iter(turn.messages.iter().filter(|it| !is_forgotten(it)));
        self.omissions
            .refused
            .extend(tombstones::refuse(connection, &mut messages)?);
        self.with_tables(connection, |tables| {
            for hole in changes
                .holes
                .iter()
                .chain(turn.missed.iter().map(|it| &it.last))
            {
                tables.add_new_hole(hole)?;
            }
            let of_all = changes
                .losses
                .iter()
                .take_while(|((channel, _), _)| channel.is_empty());
            let unknown_until = of_all.map(|(_, (_, ts))| *ts).max();
            if turn.has_unknown_hole {
                tables.add_unknown_hole(unknown_until)?;
            }
            tables.insert_or_refuse(&messages)?;
            match changes.refused_file {
                Some(cost) if !tables.take_room(cost as i64)? => tables.note_refusal(),
                _ => Ok(()),
            }
        })
    }

    /// Counts messages of the window's table as stored, until [`add`](Self::add) or the next start archives them.
    /// `earlier` are those that wait already. Returns false if the messages can't wait, because the node has to learn
    /// that one of them is deleted, or because the archive may have no room for them.
    pub(crate) fn defer(
        &mut self,
        connection: &Connection,
        (earlier, messages): (&[Stored], &[Stored]),
    ) -> Result<bool, Trouble> {
        if !tombstones::refuse(connection, &mut Vec::from_iter(messages))?.is_empty() {
            return Ok(false);
        }
        self.with_tables(connection, |tables| {
            let has_room = tables.take_room_for(&Vec::from_iter(earlier.iter().chain(messages)))?;
            for message in messages.iter().filter(|_| has_room) {
                adopt::defer(tables, message)?;
            }
            Ok(has_room)
        })
    }

    /// Call it after a step of a deletion, which has retired payload files and freed this many bytes.
    pub(crate) fn finish_removal(&mut self, bytes: i64) -> Result<(), Trouble> {
        self.files.sync()?;
        self.resize(-bytes);
        Ok(())
    }

    /// Accounts for a change of the channels' sizes that has bypassed [`Tables`].
    fn resize(&mut self, bytes: i64) {
        self.upkeep.grow(bytes);
        self.forget_permanent_bytes();
    }

    /// Call it when the sizes of the channels may have changed in an unknown way.
    pub(crate) fn forget_permanent_bytes(&self) {
        *lock(&self.files.shortage.permanent_bytes) = None;
    }

    /// Adds the messages of the window's table that the archive has missed. The backlog must be empty.
    pub(crate) fn fill_holes(
        &mut self,
        connection: &Connection,
        missed: &[Missed],
    ) -> Result<(), Trouble> {
        self.with_tables(connection, |tables| {
            adopt::adopt(tables, false)?;
            missed
                .iter()
                .try_for_each(|it| adopt::narrow_hole(tables, it))
        })
    }

    /// Adds the messages and the losses of the window's table, as a start does. The backlog must be empty.
    pub(crate) fn adopt_window(&mut self, connection: &Connection) -> Result<(), Trouble> {
        self.with_tables(connection, |tables| adopt::adopt(tables, true))?;
        // A salvage may not know the date of a hole. It is before the next message of the same origin.
        let next = "(SELECT ts FROM archived WHERE channel = hole.channel AND server = hole.server AND seq > hole.seq \
                    ORDER BY seq LIMIT 1)";
        Ok(connection.execute_batch(&format!(
            "UPDATE hole SET ts = {next} - 1 WHERE kind = 0 AND ts > {next}"
        ))?)
    }

    /// Removes up to this many messages that the settings no longer allow. Returns the channels whose older messages
    /// have just expired, each with that time.
    pub(crate) fn keep_up(
        &mut self,
        connection: &Connection,
        rows: usize,
    ) -> Result<Vec<(Name, u64)>, Trouble> {
        let mut tables = Tables::new(connection, &mut self.files, &self.settings.retentions);
        let expired = self.upkeep.run(&mut tables, &self.settings, rows)?;
        tables.finish()?;
        Ok(expired)
    }

    /// Whether [`keep_up`](Self::keep_up) is about to look for expired messages.
    pub(crate) fn is_sweep_due(&self) -> bool {
        self.upkeep.is_sweep_due(self.files.machine.now())
    }

    /// Whether messages have expired since the last call.
    pub(crate) fn take_has_expired(&mut self) -> bool {
        std::mem::take(&mut self.upkeep.has_expired)
    }

    /// When [`keep_up`](Self::keep_up) has work, even without new messages. `None` means at once.
    pub(crate) fn next_upkeep(&self) -> Option<std::time::Instant> {
        self.upkeep.next_run()
    }

    /// Call it after a rollback.
    pub(crate) fn forget_transaction(&mut self, connection: &Connection) {
        self.upkeep.start_over();
        self.forget_permanent_bytes();
        // Otherwise the next transaction, or the next start, does it.
        let _ = self.files.settle(connection);
    }
}
