//! What a server remembers of its backups.

use std::path::{Path, PathBuf};

use mles_common::io::file::{self, NamedFile, with_suffix};
use serde::{Deserialize, Serialize};

use super::bundle::at;
use super::lineage::Lineage;
use crate::config::inventory::Inventory;

const BYTES_MAX: u64 = 1 << 20;

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Record {
    /// This server's id in the lineage. The next backup chooses one if there is none.
    pub(crate) server: Option<String>,
    pub lineage: Lineage,
    /// Whether old backups were removed for a daily backup that has not succeeded yet.
    pub(crate) has_made_room: bool,
    /// The last backup without damage.
    pub(crate) last_good: Option<Made>,
    pub(crate) last_daily: Option<Made>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Made {
    pub folder: PathBuf,
    /// In seconds since 1970.
    pub(crate) time: i64,
    /// Whether the backup is on the disk of the server's data.
    pub shares_disk: bool,
    /// Whether the backup vanishes with a restart.
    pub is_temporary: bool,
    pub(crate) mount_point: Option<PathBuf>,
    pub damage: Vec<String>,
}

impl Made {
    pub(crate) fn incompleteness(&self) -> Option<String> {
        let folder = self.folder.display();
        (!self.damage.is_empty())
            .then(|| format!("'{folder}' is incomplete: {}", self.damage.join("; ")))
    }
}

impl Record {
    /// The last daily backup, unless the operator has chosen another directory since.
    pub(crate) fn daily_in(&self, directory: &Path) -> Option<&Made> {
        self.last_daily
            .as_ref()
            .filter(|made| made.folder.parent() == Some(directory))
    }

    /// A server without a readable record has no known backup.
    pub fn read(inventory: &Inventory) -> Self {
        let bytes = path(inventory).and_then(|path| NamedFile::new("", path).read(BYTES_MAX).ok());
        let mut record: Self =
            serde_json::from_slice(&bytes.unwrap_or_default()).unwrap_or_default();
        // Version 0.4.0 has stored no count, so its whole series becomes an ancestor.
        if let Some(server) = record.server.take_if(|_| record.lineage.is_empty()) {
            record.lineage = Lineage::of(&server, u32::MAX);
        }
        record
    }

    #[cfg_attr(
        not(feature = "history"),
        expect(dead_code, reason = "this build makes no backups")
    )]
    pub(crate) fn update(
        inventory: &Inventory,
        change: impl FnOnce(&mut Self),
    ) -> Result<(), String> {
        let path =
            path(inventory).ok_or("the server has no data directory: set HOME or XDG_DATA_HOME")?;
        let mut record = Self::read(inventory);
        change(&mut record);
        let bytes = serde_json::to_vec_pretty(&record).map_err(at(&path))?;
        file::replace(&path, &bytes).map_err(at(&path))
    }
}

/// Servers can share a data directory, but not a history file.
pub fn path(inventory: &Inventory) -> Option<PathBuf> {
    match &inventory.history_file {
        Some(file) => Some(with_suffix(file, "-backups.json")),
        None => Some(inventory.data_directory.as_ref()?.join("backups.json")),
    }
}
