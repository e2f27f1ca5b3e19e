//! `mles history --backup`. The copy is made and verified in the directory `COPY.partial`, and gets its name last.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use mles_common::io::file::{sync_folder, with_suffix};
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use super::snapshot::Snapshot;
use super::source::{open, with_path};
use crate::base::disk::{Disk, RESERVE};
use crate::base::user::User;
use crate::history::base::location::{directory_of, folder_of, log_of};
use crate::history::base::progress::OnProgress;
use crate::history::file::sql::number;
use crate::history::file::trouble::Trouble;

/// See [`super::back_up`]. Returns warnings about what the original has lost.
pub fn back_up(path: &Path, copy: &Path, progress: OnProgress<'_>) -> Result<Vec<String>, String> {
    with_path(path, || require_payloads(path))?;
    let reader = &User::current();
    let _writer = reader.or_caller(copy).enter();
    let disk = Disk::of(copy);
    let shares_disk = [path, &folder_of(path)]
        .iter()
        .any(|data| Disk::of(data).may_be(&disk));

    refuse_existing(copy)?;
    let draft = with_path(copy, || Draft::create(copy))?;
    let snapshot = Snapshot {
        original: path,
        reader,
        copy: &draft.file,
        previous: None,
        reserve: if shares_disk { RESERVE } else { 0 },
        progress,
    };
    let copied = snapshot.write().map_err(|trouble| {
        let (path, copy) = (path.display(), copy.display());
        match trouble {
            Trouble::Damaged(why) => format!("made no backup: {why}; mles history '{path}' --check shows whether the original is damaged"),
            Trouble::Foreign(_) | Trouble::InUse | Trouble::Full | Trouble::Unsynced(_) | Trouble::Passing(_) => format!("can't back up '{path}' to '{copy}': {trouble}"),
        }
    })?;
    refuse_existing(copy)?;
    with_path(copy, || Ok(draft.publish(copy)?))?;
    let damage = copied.damage(path).into_iter();
    let damage = damage.map(|line| format!("{line}; the backup contains everything else"));
    Ok(damage.chain(copied.checked.warning()).collect())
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

/// A history file that was copied alone would silently give a backup without any photo.
fn require_payloads(path: &Path) -> Result<(), Trouble> {
    let original = open(path)?;
    let folder = folder_of(path);
    if !folder.try_exists()?
        && number(
            &original,
            "SELECT count(*) FROM archived WHERE has_file = 1",
        )? > 0
    {
        return Err(Trouble::Passing(format!(
            "'{}' is missing; copy the history file together with this folder",
            folder.display()
        )));
    }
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
        let (parent, folder) = (directory_of(copy), folder_of(&self.file));
        if folder.exists() {
            fs::rename(folder, folder_of(copy))?;
            sync_folder(&parent)?;
        }
        fs::rename(&self.file, copy)?;
        sync_folder(&parent)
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
