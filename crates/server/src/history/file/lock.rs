//! One server at a time writes to a file.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use mles_common::io::file::with_suffix;
use rustix::fs::{FlockOperation, fcntl_lock, flock};

use super::trouble::Trouble;
use crate::history::base::claim::{self, Claim};
use crate::history::base::location::{explain, lock_of, log_of};

/// Keeps other servers from a file. SQLite's own locks are for single reads and writes.
#[derive(Debug)]
pub struct Lock {
    pub(crate) claim: Claim,
    log: PathBuf,
    /// The same beside a symbolic link to the database, where earlier versions have their lock.
    _beside_link: Option<File>,
    pub(crate) database: File,
}

impl Lock {
    /// Opens the database of a claim, and creates it if it is missing. No connection of this process may have it open:
    /// closing any descriptor of a file releases the locks of SQLite, too.
    pub(crate) fn take(path: &Path, claim: Claim) -> Result<Self, Trouble> {
        let [own_path, link_path] = lock_files(path);
        let is_other = link_path.canonicalize().ok() != own_path.canonicalize().ok();
        let beside_link = is_other.then(|| File::open(link_path).ok()).flatten();
        if let Some(file) = &beside_link {
            lock(file, FlockOperation::NonBlockingLockExclusive)?;
        }
        // Servers without the other file lock the database itself, exclusively.
        let database = open(path)?;
        lock(&database, FlockOperation::NonBlockingLockShared)?;
        // On network disks SQLite would be locked out by that.
        let probe = fcntl_lock(open(path)?, FlockOperation::NonBlockingLockExclusive);
        if probe.is_err() {
            let _ = flock(&database, FlockOperation::Unlock);
        }
        Ok(Self {
            claim,
            log: log_of(path),
            _beside_link: beside_link,
            database,
        })
    }

    #[cfg(test)]
    pub(crate) fn for_test(path: &Path) -> Self {
        Self::take(path, claim::Owner::default().claim(path).unwrap()).unwrap()
    }

    /// Whether a server has the lock.
    pub fn is_taken(path: &Path) -> bool {
        let [own, beside_link] = lock_files(path);
        [&own, &beside_link, path].into_iter().any(|file| {
            let file = File::open(file).map_err(Trouble::from);
            let lock = file.and_then(|file| lock(&file, FlockOperation::NonBlockingLockShared));
            matches!(lock, Err(Trouble::InUse))
        })
    }
}

impl Drop for Lock {
    /// The record of synced frames ends with its log. An earlier version may write the next log, and keeps no record.
    fn drop(&mut self) {
        if matches!(self.log.try_exists(), Ok(false)) {
            let _ = self.claim.file.set_len(0);
        }
    }
}

fn lock_files(path: &Path) -> [PathBuf; 2] {
    [lock_of(path), with_suffix(path, "-lock")]
}

fn open(path: &Path) -> Result<File, Trouble> {
    claim::open_or_create(path).map_err(|error| trouble_of(path, &error))
}

fn lock(file: &File, how: FlockOperation) -> Result<(), Trouble> {
    claim::lock(file, how).map(drop).or(Err(Trouble::InUse))
}

/// Why a file can't be opened or locked.
pub(crate) fn trouble_of(path: &Path, error: &io::Error) -> Trouble {
    match error.kind() == ErrorKind::WouldBlock {
        true => Trouble::InUse,
        false => Trouble::Passing(explain(path, error)),
    }
}
