//! Replaces a damaged history file by a new one that contains everything readable.
//!
//! | module | job |
//! |---|---|
//! | `check` | looks for damage |
//! | `pages`, `trees` | read the damaged file without SQLite |
//! | `shape`, `copy` | copy the valid rows of every table |
//! | `names`, `holes` | make the tables consistent again, and record what is lost |

use std::fs::{self, File};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use mles_common::io::file::{sync_folder, with_suffix};
use rusqlite::Connection;

use super::archive::notes::note_salvage;
use super::archive::write::ROW_COST;
use super::connection::{connect, connect_to_locked};
use super::payloads::{self, unless_missing};
use super::schema;
use super::sql::PAGE_SIZE;
use super::tables::kept::has_archive;
use super::trouble::Trouble;
use super::wal::Synced;
use crate::history::base::health::{DAMAGED, Salvaged};
use crate::history::base::location::{self, folder_of, identity};
use crate::history::base::platform::Machine;
use copy::Source;
use pages::Pages;
use trees::Trees;

pub(crate) mod check;
mod copy;
pub(crate) mod fuzz;
mod holes;
mod names;
mod pages;
mod shape;
#[cfg(test)]
mod tests;
mod trees;

/// Damaged files without an archive that are kept.
const ASIDE_MAX: usize = 9;

fn open_source<'a>(path: &Path, file: &'a File) -> Result<Source<'a>, Trouble> {
    let pages = Pages::open(file, &location::log_of(path), Synced::read(path))?;
    Source::open(Trees::new(pages))
}

/// Whether a salvage of the file would find this table.
pub(super) fn has_table(path: &Path, file: &File, table: &str) -> bool {
    open_source(path, file).is_ok_and(|source| source.has(table))
}

/// The suffix of a new file while it takes the place of the damaged one.
const COMPLETE: &str = "-salvaged";

/// Finishes an installation that was interrupted after the damaged file may have lost its log. Returns whether it has
/// replaced the file. The caller has the lock, and no connection.
pub(crate) fn resume(path: &Path) -> std::io::Result<bool> {
    let real = location::target(path);
    let complete = with_suffix(&real, COMPLETE);
    if !complete.exists() {
        return Ok(false);
    }
    // A file that was not set aside is a restored backup.
    let present = real.metadata()?;
    if present.nlink() == 1 && present.len() > 0 {
        return fs::remove_file(complete).map(|()| false);
    }
    for suffix in ["-wal", "-shm"] {
        unless_missing(fs::remove_file(with_suffix(&real, suffix)))?;
    }
    fs::rename(complete, real).map(|()| true)
}

/// The new file, beside the damaged one. Dropping it removes the file, unless it is installed.
#[derive(Debug)]
pub(crate) struct Replacement {
    /// The damaged file, without symbolic links.
    real: PathBuf,
    new: PathBuf,
    folder: PathBuf,
    /// If the result says that more may be missing, the caller has to record a loss in all channels.
    pub(crate) result: Salvaged,
}

impl Replacement {
    /// Creates an empty file, if the disk has room for the copy.
    pub(crate) fn create(path: &Path, machine: &Machine) -> Result<Self, Trouble> {
        let real = location::target(path);
        let new = with_suffix(&real, "-salvage");
        let _ = fs::remove_file(&new); // An interrupted salvage leaves one.
        let size = |end| {
            with_suffix(&real, end)
                .metadata()
                .map_or(0, |file| file.len())
        };
        let (needed, free) = (
            size("") + size("") / 8 + size("-wal"),
            machine.free_space(&real)?,
        );
        if free < needed {
            let (needed, free) = (needed.div_ceil(1 << 20), free >> 20);
            return Err(Trouble::Passing(format!(
                "that needs {needed} MiB of free disk space, and there are {free} MiB"
            )));
        }
        let file = File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&new)?;
        let _ = file.set_permissions(real.metadata()?.permissions()); // Some disks have none.
        Ok(Self {
            real,
            new,
            folder: folder_of(path),
            result: Salvaged::default(),
        })
    }

    /// Copies what is readable. The caller has the lock, and `damaged` is the lock's handle of the file.
    pub(crate) fn fill(&mut self, damaged: &File, now: u64) -> Result<(), Trouble> {
        // A deletion by another program must not get lost. If SQLite can't open the file, no program can write to it.
        let guard = connect_to_locked(&self.real, identity(damaged.metadata()))?;
        if let Err(error) = guard.execute_batch("BEGIN IMMEDIATE")
            && error.sqlite_error_code() == Some(rusqlite::ErrorCode::DatabaseBusy)
        {
            return Err(error.into());
        }
        let mut source = open_source(&self.real, damaged)?;
        let target = connect(&self.new)?;
        target.execute_batch(&format!(
            "PRAGMA page_size = {PAGE_SIZE}; PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA temp_store = MEMORY"
        ))?;
        target.execute_batch("BEGIN")?;
        schema::create(&target)?;
        let damage = source.copy_to(&target)?;
        if damage.contains_key("doubted")
            && schema::doubt_earlier_positions(&target, source.may_have("doubted"))?
        {
            tracing::warn!(
                "--history-file: the record of wrong clocks was unreadable, so a key with from= or after= may get fewer old messages"
            );
        }
        schema::convert(&target, now)?;
        let has_archive = has_archive(&target)? || self.folder.exists();
        // Rows that the damage has hidden may have counted as skipped numbers.
        target.execute_batch("DELETE FROM skipped")?;
        if source.has_damaged_log() {
            tracing::warn!(
                "--history-file: the damaged log may have contained the latest deletions, so repeat those"
            );
        }
        if damage.contains_key("deleting") || source.has_damaged_log() {
            target.execute_batch("DELETE FROM deleting; INSERT INTO deleting (channel, server, low, high) SELECT channel, server, low, high FROM tombstone")?;
        }
        // In the damaged file, a deletion may not have found its rows.
        target.execute_batch("INSERT INTO deleting (channel, server, low, high) SELECT channel, server, low, high FROM deletion")?;
        if damage.contains_key("tombstone") {
            tracing::warn!(
                "--keep: some records of old deletions were unreadable, so a peer that has missed those deletions can bring their messages back"
            );
        }
        let nameless = names::recover_window(&mut source, &target, has_archive)?;
        holes::record_in_window(&target, &damage)?;
        self.result.may_lack_more = nameless > 0
            || ["entry", "lost", "kept"]
                .iter()
                .any(|table| damage.contains_key(*table));
        if has_archive {
            self.complete_archive(&mut source, &target, &damage, now)?;
        }
        target.execute_batch("COMMIT")?;
        drop(target);
        Ok(File::open(&self.new)?.sync_all()?)
    }

    fn complete_archive(
        &mut self,
        source: &mut Source<'_>,
        target: &Connection,
        damage: &copy::Damage,
        now: u64,
    ) -> Result<(), Trouble> {
        let nameless = names::recover_archive(source, target)?;
        let holes = holes::record(source, target, damage, now)?;
        self.result.lost = holes.lost + nameless as u64;
        self.result.may_lack_more |= holes.may_lack_more || nameless > 0;
        names::complete_origins(target)?;
        target.execute(
            "UPDATE kept SET bytes = (SELECT ifnull(sum(? + octet_length(uid) + octet_length(payload) + ifnull(size * has_file, 0)), 0) \
             FROM archived WHERE channel = kept.id)",
            [ROW_COST],
        )?;
        note_salvage(target, self.result)
    }

    /// Puts the new file in the place of the damaged one, and returns that one's new name. No connection may be open.
    pub(crate) fn install(self) -> Result<PathBuf, Trouble> {
        let (real, aside) = (&self.real, self.free_name());
        let was_empty = real.metadata()?.len() == 0;
        // With a link, the path leads to a file at every moment.
        fs::hard_link(real, &aside).or_else(|_| fs::rename(real, &aside))?;
        let complete = with_suffix(real, COMPLETE);
        fs::rename(&self.new, &complete)?;
        // SQLite would apply the old log to the new file.
        unless_missing(fs::rename(
            with_suffix(real, "-wal"),
            with_suffix(&aside, "-wal"),
        ))?;
        unless_missing(fs::remove_file(with_suffix(real, "-shm")))?;
        sync_folder(&real.with_file_name("."))?;
        fs::rename(complete, real)?;
        sync_folder(&real.with_file_name("."))?;
        // No deletion would ever reach a payload without a row. An emptied file will be restored, and needs them all.
        if !was_empty
            && let Err(trouble) = payloads::move_unused(
                &connect(real)?,
                &self.folder,
                &with_suffix(&aside, "-files"),
            )
        {
            tracing::warn!(
                "--keep: the payloads of lost messages stay in '{}': {trouble}",
                self.folder.display()
            );
        }
        Ok(aside)
    }

    fn free_name(&self) -> PathBuf {
        let first = with_suffix(&self.real, DAMAGED);
        let has_files = |name: &Path| with_suffix(name, "-files").exists();
        // An archive may be the only copy of its messages, so it is never replaced.
        let most = if self.folder.exists() || has_files(&first) {
            usize::MAX
        } else {
            ASIDE_MAX
        };
        let others = (2..=most).map(|number| with_suffix(&first, &format!("-{number}")));
        // Without a free name, the first file is replaced: a disk that keeps failing must not be filled.
        let free = std::iter::once(first.clone())
            .chain(others)
            .find(|name| !name.exists() && !has_files(name));
        free.unwrap_or(first)
    }
}

impl Drop for Replacement {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.new); // It is gone if it was installed.
    }
}
