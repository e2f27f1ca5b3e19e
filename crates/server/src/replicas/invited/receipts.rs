//! Which copies come from this server, and which one each replica has.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use mles_common::io::file;
use serde::{Deserialize, Serialize};

use super::copy::Version;
use super::to_json;
use crate::replicas::bundle;
use crate::replicas::bundle::at;

/// In the data directory.
pub const FILE: &str = "replica-receipts.json";

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Receipt {
    /// The version that was sent after the replica's last report.
    pub(super) sent: Option<Version>,
    /// What the replica has last found on its disk.
    pub(super) stored: Option<Version>,
    /// Whether the stored version is unknown here.
    pub(super) is_foreign: bool,
}

pub(super) struct Receipts {
    path: PathBuf,
    /// By the hash of the secret. Those of removed replicas stay, because such a machine may be invited again.
    by_hash: BTreeMap<String, Receipt>,
    saved: Vec<u8>,
}

impl Receipts {
    /// Without a readable file, no copy is known, so none is overwritten.
    pub(super) fn read(data_directory: &Path) -> Self {
        let path = data_directory.join(FILE);
        let saved = bundle::read(&path).unwrap_or_default();
        Self {
            by_hash: serde_json::from_slice(&saved).unwrap_or_default(),
            path,
            saved,
        }
    }

    /// If the data directory is wiped while the server runs, the replicas have the only good copies.
    pub(super) fn forget_if_lost(&mut self) {
        if !self.path.exists() {
            self.by_hash.clear();
            self.saved.clear();
        }
    }

    pub(super) fn of(&mut self, hash: &str) -> &mut Receipt {
        self.by_hash.entry(hash.to_owned()).or_default()
    }

    pub(super) fn knows(&self, version: &Version) -> bool {
        self.by_hash.values().any(|receipt| {
            receipt.sent.as_ref() == Some(version)
                || receipt.stored.as_ref() == Some(version) && !receipt.is_foreign
        })
    }

    /// Returns the content of the file.
    pub(super) fn save(&mut self) -> Result<&[u8], String> {
        let content = to_json(&self.by_hash);
        if content != self.saved {
            file::replace(&self.path, &content).map_err(at(&self.path))?;
            self.saved = content;
        }
        Ok(&self.saved)
    }
}
