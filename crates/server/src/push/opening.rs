//! Opens the files of push.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;

use super::key::ServerKey;
use super::store::Store;
use super::{KEY_FILE, SUBSCRIPTIONS_FILE, Setup};
use crate::base::installation::{created_data_directory, data_directory};

/// The files, while they belong to this server.
#[derive(Debug)]
pub(super) struct Files {
    pub(super) store: Arc<Store>,
    /// The server has created a key, although devices have subscribed with an earlier one.
    pub(super) lost_key: Option<PathBuf>,
    /// Its lock keeps other servers from using the same files.
    _directory: File,
}

impl Drop for Files {
    fn drop(&mut self) {
        self.store.close();
    }
}

impl Files {
    /// An error is a clause that says what to do.
    pub(super) fn open(setup: &Setup) -> Result<(Self, ServerKey), String> {
        let path = created_data_directory()?;
        let shown = path.display();
        let directory = match lock(&path) {
            Ok(Some(directory)) => directory,
            Ok(None) => {
                return Err(format!(
                    "another server uses '{shown}'; give each server its own XDG_DATA_HOME"
                ));
            }
            Err(error) => return Err(format!("can't read '{shown}': {error}")),
        };

        let subscriptions = path.join(SUBSCRIPTIONS_FILE);
        let store = Store::open(subscriptions, setup.has_peers, setup.counters.clone())?;

        let key_file = path.join(KEY_FILE);
        let (key, lost_key) = match ServerKey::read(&key_file)? {
            Some(key) => (key, None),
            None => {
                let key = ServerKey::create(&key_file)?;
                (key, (!store.subscriptions().is_empty()).then_some(key_file))
            }
        };

        let files = Self {
            store: Arc::new(store),
            lost_key,
            _directory: directory,
        };
        Ok((files, key))
    }
}

/// The data directory, if another server has the files of push in it.
pub(crate) fn directory_in_use() -> Option<PathBuf> {
    data_directory(&|name| std::env::var_os(name)).filter(|path| matches!(lock(path), Ok(None)))
}

/// Returns `None` if another server has the lock.
fn lock(path: &Path) -> std::io::Result<Option<File>> {
    let directory = File::open(path)?;
    // Other errors mean that the file system has no such locks.
    let locked = flock(&directory, FlockOperation::NonBlockingLockExclusive);
    Ok((locked != Err(Errno::WOULDBLOCK)).then_some(directory))
}
