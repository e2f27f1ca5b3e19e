//! What a server remembers of its backups. The status reads this file instead of the backups, whose disk may hang.

use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};

use mles_common::io::file::{self, NamedFile, with_suffix};
use serde::{Deserialize, Serialize};

use super::at;
use crate::config::inventory::Inventory;

const BYTES_MAX: u64 = 1 << 20;

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Record {
    /// The id in this server's daily backups.
    pub(super) server: Option<String>,
    /// The last backup without damage.
    pub(crate) last_good: Option<Made>,
    pub(super) last_daily: Option<Made>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Made {
    pub(crate) folder: PathBuf,
    /// In seconds since 1970.
    pub(crate) time: i64,
    /// Whether the backup is on the disk of the server's data.
    pub(crate) shares_disk: bool,
    pub(crate) damage: Vec<String>,
}

impl Made {
    pub(super) fn incompleteness(&self) -> Option<String> {
        let folder = self.folder.display();
        (!self.damage.is_empty())
            .then(|| format!("'{folder}' is incomplete: {}", self.damage.join("; ")))
    }
}

impl Record {
    /// The last daily backup, unless the operator has chosen another directory since.
    pub(super) fn daily_in(&self, directory: &Path) -> Option<&Made> {
        self.last_daily
            .as_ref()
            .filter(|made| made.folder.parent() == Some(directory))
    }

    /// A server without a readable record has no known backup.
    pub(crate) fn read(inventory: &Inventory) -> Self {
        let bytes = path(inventory).and_then(|path| NamedFile::new("", path).read(BYTES_MAX).ok());
        serde_json::from_slice(&bytes.unwrap_or_default()).unwrap_or_default()
    }

    #[cfg_attr(
        not(feature = "history"),
        expect(dead_code, reason = "this build makes no backups")
    )]
    pub(super) fn update(
        inventory: &Inventory,
        change: impl FnOnce(&mut Self),
    ) -> Result<(), String> {
        let path =
            path(inventory).ok_or("the server has no data directory: set HOME or XDG_DATA_HOME")?;
        let mut record = Self::read(inventory);
        change(&mut record);
        let bytes = serde_json::to_vec_pretty(&record).map_err(at(&path))?;
        file::replace(&path, &bytes).map_err(at(&path))?;
        if rustix::process::geteuid().is_root() {
            // The server must be able to read what an operator has written with sudo.
            let history = inventory
                .history_file
                .as_ref()
                .and_then(|file| file.metadata().ok());
            let owned = history.map_or_else(|| path.with_file_name(".").metadata(), Ok);
            owned
                .and_then(|owned| lchown(&path, Some(owned.uid()), Some(owned.gid())))
                .map_err(at(&path))?;
        }
        Ok(())
    }
}

/// Servers can share a data directory, but not a history file.
fn path(inventory: &Inventory) -> Option<PathBuf> {
    match &inventory.history_file {
        Some(file) => Some(with_suffix(file, "-backups.json")),
        None => Some(inventory.data_directory.as_ref()?.join("backups.json")),
    }
}
