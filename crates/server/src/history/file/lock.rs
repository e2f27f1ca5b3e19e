//! One server at a time writes to a file.

use std::fs::File;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use mles_common::io::file::with_suffix;
use rustix::fs::{FlockOperation, fcntl_lock, flock};
use rustix::io::Errno;

use super::trouble::Trouble;
use crate::history::base::location::{explain, lock_of, log_of};

/// Keeps other servers from a file. SQLite's own locks are for single reads and writes.
#[derive(Debug)]
pub struct Lock {
    /// `…-lock`, beside the database.
    own: File,
    log: PathBuf,
    /// The same beside a symbolic link to the database, where earlier versions have their lock.
    _beside_link: Option<File>,
    pub(crate) database: File,
    /// The error if the disk does not support locks.
    pub(crate) unsupported: Option<Errno>,
}

impl Lock {
    /// Takes the lock, and creates the files that are missing. No connection of this process may have the database open:
    /// closing any descriptor of a file releases the locks of SQLite, too.
    pub(crate) fn take(path: &Path) -> Result<Self, Trouble> {
        let [own_path, link_path] = lock_files(path);
        let own = open(&own_path)?;
        let unsupported = lock(&own, FlockOperation::NonBlockingLockExclusive)?;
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
            own,
            log: log_of(path),
            _beside_link: beside_link,
            database,
            unsupported,
        })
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
            let _ = self.own.set_len(0);
        }
    }
}

fn lock_files(path: &Path) -> [PathBuf; 2] {
    [lock_of(path), with_suffix(path, "-lock")]
}

fn open(path: &Path) -> Result<File, Trouble> {
    let mut options = File::options();
    options.read(true).write(true).create(true).truncate(false);
    let opened = options.mode(0o600).open(path);
    opened.map_err(|error| Trouble::Passing(explain(path, &error)))
}

/// Returns the error if the disk does not support locks.
fn lock(file: &File, how: FlockOperation) -> Result<Option<Errno>, Trouble> {
    match flock(file, how) {
        Ok(()) => Ok(None),
        // On SMB it is `ACCESS`.
        Err(Errno::WOULDBLOCK | Errno::ACCESS) => Err(Trouble::InUse),
        Err(error) => Ok(Some(error)),
    }
}
