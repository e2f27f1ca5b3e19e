//! One server at a time owns a history file.

use std::fs::File;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::sync::{Arc, Mutex};

use mles_common::io::thread;
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use super::location::{identity, lock_of};

/// A server's hold on its history file. It lasts from before the server reads the file until the last
/// clone is dropped, even while the server can't open that file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Owner(Arc<Mutex<Option<Claim>>>);

impl Owner {
    /// Continues the hold of the previous program in this process, unless that had another history file.
    pub(crate) fn inherit(lock_file: Option<OwnedFd>, history_file: Option<&Path>) -> Self {
        let claim = lock_file.and_then(|file| Claim::take(file.into()).ok());
        let claim = claim.filter(|claim| history_file.is_some_and(|path| claim.is_of(path)));
        Self(Arc::new(Mutex::new(claim)))
    }

    /// Locks the lock file that is in place now, and then releases any other one. Fails with
    /// [`io::ErrorKind::WouldBlock`] if another server owns the history file.
    pub(crate) fn claim(&self, history_file: &Path) -> io::Result<Claim> {
        let mut held = thread::lock(&self.0);
        let claim = match held.clone().filter(|claim| claim.is_of(history_file)) {
            Some(claim) => claim,
            None => Claim::take(open_or_create(&lock_of(history_file))?)?,
        };
        Ok(held.insert(claim).clone())
    }

    /// A descriptor that keeps the lock for the next program.
    pub(crate) fn bequeath(&self) -> Option<OwnedFd> {
        let file = thread::lock(&self.0).as_ref()?.file.try_clone();
        file.ok().map(OwnedFd::from)
    }
}

/// The lock on `history.db-lock`, which lasts until the last clone is dropped.
#[derive(Clone, Debug)]
pub(crate) struct Claim {
    pub(crate) file: Arc<File>,
    /// The error if the disk does not support locks.
    #[cfg_attr(
        not(feature = "history"),
        expect(dead_code, reason = "this build opens no history file")
    )]
    pub(crate) unsupported: Option<Errno>,
}

impl Claim {
    fn take(file: File) -> io::Result<Self> {
        let unsupported = lock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(Self {
            file: Arc::new(file),
            unsupported,
        })
    }

    fn is_of(&self, history_file: &Path) -> bool {
        identity(self.file.metadata()) == identity(lock_of(history_file).metadata())
    }
}

pub(crate) fn open_or_create(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    options.read(true).write(true).create(true).truncate(false);
    options.mode(0o600).open(path)
}

/// Returns the error if the disk does not support locks.
pub(crate) fn lock(file: &File, how: FlockOperation) -> io::Result<Option<Errno>> {
    match flock(file, how) {
        Ok(()) => Ok(None),
        // On SMB it is `ACCESS`.
        Err(Errno::WOULDBLOCK | Errno::ACCESS) => Err(io::ErrorKind::WouldBlock.into()),
        Err(error) => Ok(Some(error)),
    }
}
