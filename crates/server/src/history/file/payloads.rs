//! Payloads that are stored apart, one file for each.
//!
//! A file is in the subfolder `pending` while its row is being added or removed. After the transaction, and after a
//! crash, the row decides where the file belongs. No start ever has to list the main folder.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use mles_common::io::file::{create_private_folder, sync_folder};
use mles_sansio::EntryId;
use rusqlite::Connection;

use super::open_log::OpenLog;
use super::tables::kept::key;
use super::trouble::Trouble;
use crate::history::base::health::FREE_MIN;
use crate::history::base::location::{PENDING, folder_of};
use crate::history::base::platform::Machine;

pub(crate) mod fuzz;

/// Larger payloads are stored apart, in bytes.
pub(crate) const INLINE_MAX: usize = 16 << 10;

/// Identifies a file by the id of its channel and of its message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FileId(pub(crate) i64, pub(crate) EntryId);

impl FileId {
    pub(crate) fn name(self) -> String {
        format!("{}-{}", self.0, self.1)
    }

    fn parse(name: &str) -> Option<Self> {
        let (channel, id) = name.split_once('-')?;
        Some(Self(channel.parse().ok()?, EntryId::parse(id)?))
    }
}

#[derive(Debug)]
pub(crate) struct Files {
    pub(super) folder: PathBuf,
    log: Arc<OpenLog>,
    pub(super) machine: Machine,
    /// Whether `pending` may contain a file.
    is_unsettled: bool,
    /// Whether the names of both folders are on the disk.
    is_created: bool,
    pub(super) shortage: Arc<Shortage>,
}

/// Tells other threads that the archive may have left out their messages.
#[derive(Debug, Default)]
pub(crate) struct Shortage {
    /// Whether the last payload was left out for lack of disk space.
    pub(crate) is_short_of_space: AtomicBool,
    /// Whether the size limit has refused a message in this run.
    pub(crate) has_refused: AtomicBool,
    /// Whether it has refused a message recently, and no room was made since.
    pub(crate) is_full: AtomicBool,
    /// The size of the channels that are kept forever, or `None` if it has to be measured again.
    pub(crate) permanent_bytes: Mutex<Option<i64>>,
}

impl Files {
    /// For the history file at `path`.
    pub(crate) fn new(
        path: &Path,
        log: Arc<OpenLog>,
        shortage: Arc<Shortage>,
        machine: &Machine,
    ) -> Self {
        Self {
            folder: folder_of(path),
            log,
            machine: machine.clone(),
            is_unsettled: true,
            is_created: false,
            shortage,
        }
    }

    pub(crate) fn create(&mut self) -> io::Result<()> {
        let pending = self.folder.join(PENDING);
        self.is_created &= pending.is_dir();
        if self.is_created {
            return Ok(());
        }
        create_private_folder(&pending)?;
        // A power cut must not remove the new folders together with confirmed files.
        self.machine.sync_folder(&self.folder)?;
        self.machine.sync_folder(&self.folder.join(".."))?;
        self.is_created = true;
        Ok(())
    }

    pub(crate) fn has_space(&self) -> io::Result<bool> {
        Ok(self.machine.free_space(&self.folder)? >= FREE_MIN)
    }

    /// Writes and syncs a payload. Returns false if the disk has too little space.
    pub(crate) fn write(&mut self, id: FileId, payload: &[u8]) -> io::Result<bool> {
        self.create()?;
        let is_short = !self.has_space()?;
        let was_short = self
            .shortage
            .is_short_of_space
            .swap(is_short, Ordering::Relaxed);
        if is_short {
            if !was_short {
                tracing::warn!(
                    "--keep: the disk of '{}' has less than 256 MiB free, so the archive stores no more photos and \
                     files; free some space, or lower --keep-bytes",
                    self.folder.display()
                );
            }
            return Ok(false);
        }
        self.is_unsettled = true;
        let mut options = File::options();
        let options = options.write(true).create(true).truncate(true).mode(0o600);
        let mut file = options.open(self.pending(id))?;
        file.write_all(payload)?;
        self.machine.sync(&file, &self.pending(id))?;
        Ok(true)
    }

    /// Prepares the removal of a file.
    pub(crate) fn retire(&mut self, id: FileId) -> io::Result<()> {
        self.create()?;
        self.is_unsettled = true;
        unless_missing(fs::rename(self.folder.join(id.name()), self.pending(id))).map(drop)
    }

    /// Call it before the commit. After a power cut, no row may lack its new file, and no retired file may be back.
    pub(crate) fn sync(&self) -> io::Result<()> {
        if self.is_unsettled {
            self.machine.sync_folder(&self.folder.join(PENDING))?;
            self.machine.sync_folder(&self.folder)?;
        }
        Ok(())
    }

    /// Moves each pending file into the main folder if a row needs it, and removes it otherwise.
    pub(crate) fn settle(&mut self, connection: &Connection) -> Result<(), Trouble> {
        if !self.is_unsettled {
            return Ok(());
        }
        let select =
            "SELECT 1 FROM archived WHERE channel = ? AND server = ? AND seq = ? AND has_file = 1";
        let mut select = connection.prepare_cached(select)?;
        let pending = unless_missing(fs::read_dir(self.folder.join(PENDING)))?;
        let pending: Vec<_> = pending.into_iter().flatten().collect::<Result<_, _>>()?;
        // The rows must survive a power cut before their files move.
        if !pending.is_empty() {
            self.log.sync(connection)?;
        }
        let mut has_removed = false;
        for file in pending {
            let Some(FileId(channel, id)) = file.file_name().to_str().and_then(FileId::parse)
            else {
                continue;
            };
            let settled = self.folder.join(file.file_name());
            if select.exists([channel, id.server as i64, id.number as i64])? {
                fs::rename(file.path(), settled)?;
            } else {
                // A power cut can leave a file in both folders, and renaming it then has no effect.
                unless_missing(fs::remove_file(settled))?;
                fs::remove_file(file.path())?;
                has_removed = true;
            }
        }
        if has_removed {
            self.sync()?;
        }
        self.is_unsettled = false;
        Ok(())
    }

    fn pending(&self, id: FileId) -> PathBuf {
        self.folder.join(PENDING).join(id.name())
    }
}

/// The files in the main folder that no row needs.
pub(crate) fn unused(connection: &Connection, folder: &Path) -> Result<Vec<FileId>, Trouble> {
    let select =
        "SELECT 1 FROM archived WHERE channel = ? AND server = ? AND seq = ? AND has_file NOT NULL";
    let mut unused = Vec::new();
    for file in unless_missing(fs::read_dir(folder))?.into_iter().flatten() {
        if let Some(id) = file?.file_name().to_str().and_then(FileId::parse)
            && !connection.prepare_cached(select)?.exists(key(id.0, id.1))?
        {
            unused.push(id);
        }
    }
    Ok(unused)
}

/// Moves those files into another folder.
pub(crate) fn move_unused(
    connection: &Connection,
    folder: &Path,
    to: &Path,
) -> Result<(), Trouble> {
    for name in unused(connection, folder)?.into_iter().map(FileId::name) {
        create_private_folder(to)?;
        fs::rename(folder.join(&name), to.join(&name))?;
    }
    Ok(sync_removals(folder)?)
}

/// Keeps a power cut from bringing back the files that were removed without [`Files`].
pub(crate) fn sync_removals(folder: &Path) -> io::Result<()> {
    unless_missing(sync_folder(&folder.join(PENDING)))?;
    unless_missing(sync_folder(folder)).map(drop)
}

/// Calls `open` with the place of a file, which may move meanwhile. `None` if the file is gone.
pub(crate) fn locate<T>(
    folder: &Path,
    id: FileId,
    open: impl Fn(&Path) -> io::Result<T>,
) -> io::Result<Option<T>> {
    let (settled, pending) = (folder.join(id.name()), folder.join(PENDING).join(id.name()));
    let mut attempts = [&settled, &pending, &settled].into_iter();
    let found = attempts.find_map(|path| unless_missing(open(path)).transpose());
    found.transpose()
}

/// Removes all files of a channel. No row may need them any more.
pub(crate) fn remove_channel(folder: &Path, channel: i64) -> io::Result<()> {
    for folder in [folder.to_owned(), folder.join(PENDING)] {
        for file in unless_missing(fs::read_dir(folder))?.into_iter().flatten() {
            let file = file?;
            let id = file.file_name().to_str().and_then(FileId::parse);
            if id.is_some_and(|id| id.0 == channel) {
                unless_missing(fs::remove_file(file.path()))?;
            }
        }
    }
    sync_removals(folder)
}

pub(crate) fn unless_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}
