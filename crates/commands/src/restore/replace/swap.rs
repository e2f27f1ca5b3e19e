//! Replaces files in several directories, all or none, and keeps the old ones. `backup/README.md` lists the steps.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use mles_common::io::file::{self, create_private_folder, sync_folder};
use mles_server::backup::folder;
use mles_server::base::user::User;
use mles_server::replicas::bundle::at;
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};

const STAGE: &str = "restore.partial";

/// Who changes a file.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) enum Role {
    /// The server's user, as whom the restore runs.
    #[default]
    Owner,
    /// The user who may change the settings. The journal belongs to this user.
    Installer,
}

/// Dropping it removes the staged files, unless the journal needs them.
pub(super) struct Swap {
    journal: PathBuf,
    owner: User,
    installer: User,
    began: Timestamp,
    /// The folders for new files.
    stages: BTreeMap<PathBuf, Stage>,
    changes: BTreeMap<PathBuf, Change>,
}

struct Stage {
    role: Role,
    _lock: File,
}

/// An entry of the journal.
#[derive(Serialize, Deserialize)]
struct Change {
    path: PathBuf,
    /// The file that takes its place, if any.
    new: Option<PathBuf>,
    aside: PathBuf,
    #[serde(default)]
    role: Role,
}

impl Swap {
    pub(super) fn new(journal: PathBuf, installer: &User) -> Self {
        Self {
            journal,
            owner: User::current(),
            installer: installer.clone(),
            began: Timestamp::now(),
            stages: BTreeMap::new(),
            changes: BTreeMap::new(),
        }
    }

    pub(super) fn user(&self, role: Role) -> &User {
        match role {
            Role::Owner => &self.owner,
            Role::Installer => &self.installer,
        }
    }

    /// The private folder for new files of this directory.
    pub(super) fn stage(&mut self, role: Role, directory: &Path) -> Result<PathBuf, String> {
        let _acting = self.user(role).enter();
        let stage = directory.canonicalize().map_err(at(directory))?.join(STAGE);
        if !self.stages.contains_key(&stage) {
            let _lock = create_stage(&stage).map_err(at(&stage))?;
            self.stages.insert(stage.clone(), Stage { role, _lock });
        }
        Ok(stage)
    }

    pub(super) fn replace(&mut self, role: Role, path: PathBuf, new: PathBuf) {
        self.change(role, path).new = Some(new);
    }

    /// Returns where the file will be.
    pub(super) fn set_aside(&mut self, role: Role, path: PathBuf) -> &Path {
        &self.change(role, path).aside
    }

    fn change(&mut self, role: Role, path: PathBuf) -> &mut Change {
        let aside = folder::dated(parent(&path), "before-restore", self.began)
            .join(path.file_name().unwrap_or_default());
        let change = Change {
            path: path.clone(),
            new: None,
            aside,
            role,
        };
        let change = self.changes.entry(path).or_insert(change);
        change.role = role;
        change
    }

    /// Returns the folders with the old files.
    pub(super) fn commit(mut self) -> Result<BTreeSet<PathBuf>, String> {
        for (path, stage) in &self.stages {
            let _acting = self.user(stage.role).enter();
            sync_folder(path)
                .and_then(|()| sync_folder(parent(path)))
                .map_err(at(path))?;
        }

        let _installer = self.installer.enter();
        let changes = Vec::from_iter(std::mem::take(&mut self.changes).into_values());
        let text = serde_json::to_vec_pretty(&changes).map_err(at(&self.journal))?;
        file::replace(&self.journal, &text).map_err(at(&self.journal))?;
        self.execute(&changes)
    }

    /// Finishes an interrupted swap, if there is one. Returns the folders with the old files.
    pub(super) fn resume(self) -> Result<BTreeSet<PathBuf>, String> {
        let _installer = self.installer.enter();
        let journal = &self.journal;
        if !journal.exists() {
            return Ok(BTreeSet::new());
        }
        let stage = journal.with_file_name(STAGE);
        let _lock = lock(&stage).map_err(at(&stage))?;
        let text = fs::read(journal).map_err(at(journal))?;
        let changes: Vec<Change> = serde_json::from_slice(&text).map_err(at(journal))?;
        self.execute(&changes)
    }

    fn execute(&self, changes: &[Change]) -> Result<BTreeSet<PathBuf>, String> {
        let apply = |change: &Change| self.user(change.role).act(|| change.apply());
        let undo = |change: &Change| self.user(change.role).act(|| change.undo());
        let applied = changes.iter().try_for_each(apply);
        if applied.is_err() {
            changes.iter().rev().try_for_each(undo)?;
        }

        let journal = &self.journal;
        fs::remove_file(journal)
            .and_then(|()| sync_folder(parent(journal)))
            .map_err(at(journal))?;
        let folders = changes
            .iter()
            .map(|change| parent(&change.aside).to_owned());
        applied.map(|()| folders.filter(|folder| folder.exists()).collect())
    }
}

impl Drop for Swap {
    fn drop(&mut self) {
        if self.installer.act(|| self.journal.exists()) {
            return;
        }
        for (path, stage) in &self.stages {
            // The next restore tries again.
            let _ = self.user(stage.role).act(|| fs::remove_dir_all(path));
        }
    }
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

/// A file that this user may not see is not gone.
fn exists(path: &Path) -> bool {
    !path
        .symlink_metadata()
        .is_err_and(|error| error.kind() != ErrorKind::PermissionDenied)
}

/// All paths of a restore are absolute.
pub(super) fn parent(path: &Path) -> &Path {
    path.parent().unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_rename_undoes_the_others() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        let mut swap = Swap::new(path("journal"), &User::CALLER);
        let stage = swap.stage(Role::Owner, folder.path()).unwrap();
        for name in ["a", "b"] {
            fs::write(path(name), "old").unwrap();
            fs::write(stage.join(name), "new").unwrap();
        }
        swap.replace(Role::Owner, path("a"), stage.join("a"));
        swap.set_aside(Role::Owner, path("b"));
        swap.replace(Role::Owner, path("missing/c"), stage.join("b"));
        assert!(swap.commit().is_err());
        assert_eq!(
            ["a", "b"].map(|name| fs::read_to_string(path(name)).unwrap()),
            ["old", "old"]
        );
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 2);
    }
}
