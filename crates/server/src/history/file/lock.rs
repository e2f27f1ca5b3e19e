//! One server at a time writes to a file.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use rustix::fs::FlockOperation;

use super::trouble::Trouble;
use crate::history::base::claim::{self, Claim};
use crate::history::base::location::{explain, lock_of, log_of};

/// Keeps other servers from a file. SQLite's own locks are for single reads and writes.
#[derive(Debug)]
pub struct Lock {
    pub(crate) claim: Claim,
    log: PathBuf,
    pub(crate) database: File,
}

impl Lock {
    /// Opens the database of a claim, and creates it if it is missing. No connection of this process may have it open:
    /// closing any descriptor of a file releases the locks of SQLite, too.
    pub(crate) fn take(path: &Path, claim: Claim) -> Result<Self, Trouble> {
        Ok(Self {
            claim,
            log: log_of(path),
            database: claim::open_or_create(path).map_err(|error| trouble_of(path, &error))?,
        })
    }

    #[cfg(test)]
    pub(crate) fn for_test(path: &Path) -> Self {
        Self::take(path, claim::Owner::default().claim(path).unwrap()).unwrap()
    }

    /// Whether a server has the lock.
    pub fn is_taken(path: &Path) -> bool {
        let file = File::open(lock_of(path));
        let lock = file.and_then(|file| claim::lock(&file, FlockOperation::NonBlockingLockShared));
        lock.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
    }
}

impl Drop for Lock {
    /// The record of synced frames ends with its log.
    fn drop(&mut self) {
        if matches!(self.log.try_exists(), Ok(false)) {
            let _ = self.claim.file.set_len(0);
        }
    }
}

/// Why a file can't be opened or locked.
pub(crate) fn trouble_of(path: &Path, error: &io::Error) -> Trouble {
    match error.kind() == ErrorKind::WouldBlock {
        true => Trouble::InUse,
        false => Trouble::Passing(explain(path, error)),
    }
}
