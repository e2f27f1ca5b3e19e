//! Replaces files in several directories, all or none, and keeps the old ones. `backup/README.md` lists the steps.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use mles_common::io::file;
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};

use crate::backup::{at, folder};
use crate::history::contents::snapshot::{create_private_folder, sync_folder};

const STAGE: &str = "restore.partial";

/// Dropping it removes the staged files, unless the journal needs them.
pub(super) struct Swap {
    journal: PathBuf,
    /// The folders for new files, with their locks.
    stages: BTreeMap<PathBuf, File>,
    /// For each path, the file that takes its place, if any.
    changes: BTreeMap<PathBuf, Option<PathBuf>>,
}

/// An entry of the journal.
#[derive(Serialize, Deserialize)]
struct Change {
    path: PathBuf,
    new: Option<PathBuf>,
    aside: PathBuf,
}

impl Swap {
    pub(super) fn new(journal: PathBuf) -> Self {
        Self {
            journal,
            stages: BTreeMap::new(),
            changes: BTreeMap::new(),
        }
    }

    /// The private folder for new files of this directory.
    pub(super) fn stage(&mut self, directory: &Path) -> Result<PathBuf, String> {
        let stage = directory.canonicalize().map_err(at(directory))?.join(STAGE);
        if !self.stages.contains_key(&stage) {
            let lock = create_stage(&stage).map_err(at(directory))?;
            self.stages.insert(stage.clone(), lock);
        }
        Ok(stage)
    }

    pub(super) fn replace(&mut self, path: PathBuf, new: PathBuf) {
        self.changes.insert(path, Some(new));
    }

    pub(super) fn set_aside(&mut self, path: PathBuf) {
        self.changes.entry(path).or_default();
    }

    /// Returns the folders with the old files.
    pub(super) fn commit(self) -> Result<BTreeSet<PathBuf>, String> {
        let now = Timestamp::now();
        let changes = Vec::from_iter(self.changes.iter().map(|(path, new)| {
            Change {
                aside: folder::dated(parent(path), "before-restore", now)
                    .join(path.file_name().unwrap_or_default()),
                path: path.clone(),
                new: new.clone(),
            }
        }));
        for stage in self.stages.keys() {
            sync_folder(stage)
                .and_then(|()| sync_folder(parent(stage)))
                .map_err(at(stage))?;
        }
        let text = serde_json::to_vec_pretty(&changes).map_err(at(&self.journal))?;
        file::replace(&self.journal, &text).map_err(at(&self.journal))?;
        execute(&self.journal, &changes)
    }
}

impl Drop for Swap {
    fn drop(&mut self) {
        for stage in self.stages.keys().filter(|_| !self.journal.exists()) {
            let _ = fs::remove_dir_all(stage); // The next restore tries again.
        }
    }
}

/// Finishes an interrupted swap, if there is one. Returns the folders with the old files.
pub(super) fn resume(journal: &Path) -> Result<BTreeSet<PathBuf>, String> {
    if !journal.exists() {
        return Ok(BTreeSet::new());
    }
    let stage = journal.with_file_name(STAGE);
    let _lock = lock(&stage).map_err(at(&stage))?;
    let text = fs::read(journal).map_err(at(journal))?;
    let changes: Vec<Change> = serde_json::from_slice(&text).map_err(at(journal))?;
    execute(journal, &changes)
}

fn execute(journal: &Path, changes: &[Change]) -> Result<BTreeSet<PathBuf>, String> {
    let applied = changes.iter().try_for_each(Change::apply);
    if applied.is_err() {
        changes.iter().rev().try_for_each(Change::undo)?;
    }
    fs::remove_file(journal)
        .and_then(|()| sync_folder(parent(journal)))
        .map_err(at(journal))?;
    let folders = changes
        .iter()
        .map(|change| parent(&change.aside).to_owned());
    applied.map(|()| folders.filter(|folder| folder.exists()).collect())
}

/// Both methods can be repeated after an interruption of either.
impl Change {
    fn apply(&self) -> Result<(), String> {
        if self.installed().is_some() {
            return Ok(());
        }
        if exists(&self.path) {
            create_private_folder(parent(&self.aside)).map_err(at(&self.aside))?;
            rename(&self.path, &self.aside)?;
        }
        self.new.iter().try_for_each(|new| rename(new, &self.path))
    }

    fn undo(&self) -> Result<(), String> {
        if let Some(new) = self.installed() {
            rename(&self.path, new)?;
        }
        if exists(&self.aside) {
            rename(&self.aside, &self.path)?;
        }
        let _ = fs::remove_dir(parent(&self.aside)); // It may contain further files.
        Ok(())
    }

    /// The former path of the new file, if that file is in its place.
    fn installed(&self) -> Option<&Path> {
        self.new
            .as_deref()
            .filter(|new| !exists(new) && exists(&self.path))
    }
}

/// It never replaces a file.
fn rename(from: &Path, to: &Path) -> Result<(), String> {
    if exists(to) {
        return Err(at(to)("this file is in the way: move it elsewhere"));
    }
    match fs::rename(from, to) {
        Err(error) if error.kind() == ErrorKind::ResourceBusy => Err(at(from)(
            "a mount point can't be replaced: unmount it for the restore",
        )),
        renamed => renamed
            .and_then(|()| [to, from].map(parent).into_iter().try_for_each(sync_folder))
            .map_err(at(from)),
    }
}

/// Also removes what an interrupted restore has left.
fn create_stage(stage: &Path) -> io::Result<File> {
    if exists(stage) {
        let _lock = lock(stage)?;
        fs::remove_dir_all(stage)?;
    }
    lock(stage)
}

fn lock(stage: &Path) -> io::Result<File> {
    create_private_folder(stage)?;
    let lock = File::open(stage)?;
    if flock(&lock, FlockOperation::NonBlockingLockExclusive) == Err(Errno::WOULDBLOCK) {
        return Err(io::Error::other("another restore is running"));
    }
    Ok(lock)
}

fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// All paths of a restore are absolute.
pub(super) fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_dir::TestDir;

    #[test]
    fn a_failed_rename_undoes_the_others() {
        let folder = TestDir::new();
        let path = |name: &str| folder.path().join(name);
        let mut swap = Swap::new(path("journal"));
        let stage = swap.stage(folder.path()).unwrap();
        for name in ["a", "b"] {
            fs::write(path(name), "old").unwrap();
            fs::write(stage.join(name), "new").unwrap();
        }
        swap.replace(path("a"), stage.join("a"));
        swap.set_aside(path("b"));
        swap.replace(path("missing/c"), stage.join("b"));
        assert!(swap.commit().is_err());
        assert_eq!(
            ["a", "b"].map(|name| fs::read_to_string(path(name)).unwrap()),
            ["old", "old"]
        );
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 2);
    }
}
