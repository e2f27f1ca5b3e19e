//! `mles history --backup`. The copy is made and verified in the directory `COPY.partial`, and gets its name last.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use mles_common::io::file::with_suffix;
use mles_sansio::EntryId;
use rusqlite::Connection;
use rusqlite::types::{ToSqlOutput, ValueRef};
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use super::check::{Inspection, LostPayload, PayloadState, describe};
use super::with_path;
use crate::history::archive::files::{FileId, locate};
use crate::history::archive::{self, folder_of};
use crate::history::database::{Trouble, connect, number, vacuum};
use crate::history::location::{directory_of, log_of};
use crate::history::progress::{OnProgress, Progress};

/// See [`super::back_up`]. Returns warnings about what the original has lost.
pub fn back_up(path: &Path, copy: &Path, progress: OnProgress<'_>) -> Result<Vec<String>, String> {
    let original = with_path(path, || super::open(path))?;
    refuse_existing(copy)?;
    let draft = with_path(copy, || Draft::create(copy))?;
    let warnings = write(&original, &folder_of(path), &draft.file, progress).map_err(|trouble| {
        let (path, copy) = (path.display(), copy.display());
        match trouble {
            Trouble::Damaged(why) => format!("made no backup: {why}; mles history '{path}' --check shows whether the original is damaged"),
            Trouble::Foreign(_) | Trouble::InUse | Trouble::Passing(_) => format!("can't back up '{path}' to '{copy}': {trouble}"),
        }
    })?;
    refuse_existing(copy)?;
    with_path(copy, || Ok(draft.publish(copy)?))?;
    Ok(warnings)
}

fn refuse_existing(copy: &Path) -> Result<(), String> {
    let names = [copy.to_owned(), folder_of(copy)];
    let existing = names
        .into_iter()
        .find(|name| name.symlink_metadata().is_ok());
    // SQLite would apply the log of an earlier file to the copy.
    let log = Some(log_of(copy)).filter(|log| log.metadata().is_ok_and(|log| log.len() > 0));
    match existing.or(log) {
        Some(name) => Err(format!("'{}' exists: give another name", name.display())),
        None => Ok(()),
    }
}

/// Writes, verifies and syncs the copy. `folder` contains the payloads of the original.
fn write(
    original: &Connection,
    folder: &Path,
    copy: &Path,
    progress: OnProgress<'_>,
) -> Result<Vec<String>, Trouble> {
    let file = File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(copy)?;
    progress(Progress::of_file(
        "Copying messages",
        copy.to_owned(),
        vacuum::used_bytes(original)?,
    ));
    let name = ToSqlOutput::Borrowed(ValueRef::Text(copy.as_os_str().as_bytes()));
    original.execute("VACUUM INTO ?", [name])?;
    let (connection, copied_folder) = (connect(copy)?, folder_of(copy));
    connection.execute_batch("PRAGMA temp_store = MEMORY")?;
    if archive::exists(&connection)? {
        copy_payloads(&connection, folder, &copied_folder, progress)?;
    }

    let inspection = Inspection::of(&connection, &copied_folder, progress)?;
    let warning = inspection.checked.warning();
    if let Some(problem) = inspection.checked.problems.into_iter().next() {
        return Err(Trouble::Damaged(problem));
    }
    let (transaction, mut lost) = (connection.unchecked_transaction()?, Vec::new());
    for payload in inspection.lost {
        leave_out(&connection, &copied_folder, &payload)?;
        match payload.state(original, folder)? {
            PayloadState::Unneeded => {} // A running server has removed it meanwhile.
            PayloadState::Lost => lost.push(payload),
            PayloadState::Intact => {
                let why = format!("the copy of the payload {} is damaged", payload.file.name());
                return Err(Trouble::Passing(why));
            }
        }
    }
    transaction.commit()?;
    file.sync_all()?;
    let lost =
        describe(&lost, folder).map(|lost| format!("{lost}; the backup contains everything else"));
    Ok(warning.into_iter().chain(lost).collect())
}

/// Links or copies the files that the rows of the copy need. The inspection finds those that are missing.
fn copy_payloads(
    copy: &Connection,
    from: &Path,
    to: &Path,
    progress: OnProgress<'_>,
) -> Result<(), Trouble> {
    let total = number(copy, "SELECT count(*) FROM archived WHERE has_file = 1")? as u64;
    if total > 0 && !from.try_exists()? {
        return Err(Trouble::Passing(format!(
            "'{}' is missing; copy the history file together with this folder",
            from.display()
        )));
    }
    DirBuilder::new().mode(0o700).create(to)?;
    let mut select =
        copy.prepare("SELECT channel, server, seq FROM archived WHERE has_file = 1")?;
    let files = select.query_map([], |row| {
        let (server, number) = (row.get::<_, i64>(1)? as u64, row.get::<_, i64>(2)? as u64);
        Ok(FileId(row.get(0)?, EntryId { server, number }))
    })?;
    for (done, file) in (0..).zip(files) {
        progress(Progress::part("Copying photos and files", done, total));
        let file = file?;
        let target = to.join(file.name());
        // A file never changes, so a link is as good as a copy on the same disk.
        let link_or_copy = |source: &Path| {
            fs::hard_link(source, &target).or_else(|_| {
                fs::copy(source, &target)?;
                File::open(&target)?.sync_all()
            })
        };
        let failed = |error| Trouble::Passing(format!("the payload {}: {error}", file.name()));
        locate(from, file, link_or_copy).map_err(failed)?;
    }
    Ok(File::open(to)?.sync_all()?)
}

/// Keeps a message in the copy as a stub, which is how the original serves it.
fn leave_out(copy: &Connection, folder: &Path, payload: &LostPayload) -> Result<(), Trouble> {
    let FileId(channel, id) = payload.file;
    let key = [channel, id.server as i64, id.number as i64];
    let update = "UPDATE archived SET has_file = 0 WHERE channel = ? AND server = ? AND seq = ? RETURNING size";
    let size = copy.query_row(update, key, |row| row.get(0))?;
    copy.execute(
        "UPDATE kept SET bytes = bytes - ? WHERE id = ?",
        [size, channel],
    )?;
    locate(folder, payload.file, |file| fs::remove_file(file))?;
    Ok(())
}

/// The directory of an unfinished copy. Dropping it removes what was not published.
struct Draft {
    directory: PathBuf,
    file: PathBuf,
    _lock: File,
}

impl Draft {
    fn create(copy: &Path) -> Result<Self, Trouble> {
        if copy.as_os_str().as_bytes().ends_with(b"/") {
            return Err(Trouble::Passing(
                "give the name of a file, not of a directory".to_owned(),
            ));
        }
        // An absolute path is no URI.
        let directory = with_suffix(&std::path::absolute(copy)?, ".partial");
        // An interrupted backup leaves its directory behind.
        if directory
            .symlink_metadata()
            .is_ok_and(|found| found.is_dir())
        {
            drop(Self::lock(&directory)?);
        }
        let created = DirBuilder::new().mode(0o700).create(&directory);
        created.map_err(|error| {
            Trouble::Passing(format!("can't create '{}': {error}", directory.display()))
        })?;
        Self::lock(&directory)
    }

    fn lock(directory: &Path) -> Result<Self, Trouble> {
        let lock = File::open(directory)?;
        // A disk without locks can still take a backup.
        if flock(&lock, FlockOperation::NonBlockingLockExclusive) == Err(Errno::WOULDBLOCK) {
            return Err(Trouble::Passing(
                "another command is writing this backup".to_owned(),
            ));
        }
        Ok(Self {
            directory: directory.to_owned(),
            file: directory.join("unfinished"),
            _lock: lock,
        })
    }

    /// The folder goes first, so that the file never exists without its payloads, even after a power cut.
    fn publish(self, copy: &Path) -> io::Result<()> {
        let (parent, folder) = (File::open(directory_of(copy))?, folder_of(&self.file));
        if folder.exists() {
            fs::rename(folder, folder_of(copy))?;
            parent.sync_all()?;
        }
        fs::rename(&self.file, copy)?;
        parent.sync_all()
    }
}

impl Drop for Draft {
    /// None of these needs to exist. A directory with other files is not ours, and stays.
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(with_suffix(&self.file, "-files"));
        let _ = fs::remove_file(with_suffix(&self.file, "-journal"));
        let _ = fs::remove_file(&self.file);
        let _ = fs::remove_dir(&self.directory);
    }
}
