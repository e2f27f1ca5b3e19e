//! The folder of one backup, and its manifest.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::path::{Path, PathBuf};

use data_encoding::HEXLOWER;
use jiff::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use mles_common::io::file::{create_private_folder, sync_folder};
use ring::digest::{Context, SHA256, digest};
use serde::{Deserialize, Serialize};

use super::medium;
use crate::history::contents::snapshot::{create_private, sync_and_uncache};
use crate::replicas::bundle;
use crate::replicas::bundle::{Named, at};
use crate::replicas::lineage::Lineage;

pub const MANIFEST: &str = "backup.json";
pub const HISTORY: &str = "history.db";
pub(super) const FORMAT: u32 = 1;

/// It has room for about 25,000 certificates.
const MANIFEST_MAX: u64 = 4 << 20;

/// The extensions of a folder that is being written, and of one that is being removed.
pub const PARTIAL: &str = "partial";
pub const REMOVED: &str = "removed";

/// It contains no colon, which exFAT forbids.
const DATE: &str = "%Y-%m-%d-%H%M%S";

#[derive(Serialize, Deserialize)]
pub struct Manifest {
    pub(super) format: u32,
    pub time: i64,
    pub files: BTreeMap<String, String>,
    pub named: BTreeMap<String, Vec<Named>>,
    pub damage: Vec<String>,
    pub messages: u64,
    pub history_origin: Option<PathBuf>,
    pub has_unknown_loss: bool,
    pub(super) daily: Option<Daily>,
    #[serde(default)]
    pub lineage: Lineage,
    /// For a replica's backup, when its copy of the settings and keys has arrived.
    pub copied: Option<i64>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Daily {
    pub(super) server: String,
    pub(super) number: u32,
}

#[derive(Debug)]
pub enum ManifestError {
    NewerFormat,
    Damaged(String),
}

impl Manifest {
    pub fn read(folder: &Path) -> Result<Self, ManifestError> {
        #[derive(Deserialize)]
        struct Head {
            format: u64,
        }

        let path = folder.join(MANIFEST);
        let damaged = |why: &dyn Display| ManifestError::Damaged(at(&path)(why));
        let bytes = medium::open(&path).and_then(|file| bundle::read_open(file, MANIFEST_MAX));
        let bytes = bytes.map_err(|error| damaged(&error))?;
        if serde_json::from_slice(&bytes).is_ok_and(|head: Head| head.format > FORMAT.into()) {
            return Err(ManifestError::NewerFormat);
        }

        let mut manifest: Self = serde_json::from_slice(&bytes).map_err(|error| damaged(&error))?;
        let mut named = manifest.named.values().flatten();
        if !manifest.files.keys().all(|name| bundle::stays_inside(name))
            || !named.all(|file| bundle::is_portable(&file.name))
        {
            return Err(damaged(&"it names a file outside the backup"));
        }
        // Version 0.4.0 has counted only daily backups.
        if let Some(daily) = manifest
            .daily
            .as_ref()
            .filter(|_| manifest.lineage.is_empty())
        {
            manifest.lineage = Lineage::of(&daily.server, daily.number);
        }
        Ok(manifest)
    }
}

/// The time in a name that starts like that of a backup, in seconds since 1970.
pub fn time_in_name(path: &Path) -> Option<i64> {
    let date = path
        .file_name()?
        .to_str()?
        .strip_prefix("mles-")?
        .get(.."2027-01-31-120000".len())?;
    let time = TimeZone::UTC.to_timestamp(DateTime::strptime(DATE, date).ok()?);
    Some(time.ok()?.as_second())
}

/// A name with this time, or with the next second that is free.
pub fn dated(directory: &Path, prefix: &str, time: Timestamp) -> PathBuf {
    let times = time.series(jiff::Span::new().seconds(1));
    let mut paths = times.map(|time| directory.join(format!("{prefix}-{}", time.strftime(DATE))));
    paths
        .find(|path| path.symlink_metadata().is_err())
        .expect("a directory is finite")
}

/// The folders with the name of a backup and this extension, by name.
pub(super) fn list(directory: &Path, extension: &str) -> Vec<PathBuf> {
    let is_backup = |path: &PathBuf| {
        let date = path
            .file_stem()
            .and_then(|name| name.to_str()?.strip_prefix("mles-"));
        date.is_some_and(|date| DateTime::strptime(DATE, date).is_ok())
            && path.extension().unwrap_or_default() == extension
    };
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut folders = Vec::from_iter(entries.map(|entry| entry.path()).filter(is_backup));
    folders.sort();
    folders
}

/// The folder loses its name first, so that an interruption leaves nothing that looks like a backup.
pub(super) fn remove(folder: &Path) -> io::Result<()> {
    let removed = folder.with_extension(REMOVED);
    fs::rename(folder, &removed)?;
    sync_folder(&folder.with_file_name("."))?;
    fs::remove_dir_all(removed)
}

/// Creates a private file and the folders that it needs below `root`, and reads the file back from the disk.
pub fn write(root: &Path, name: impl AsRef<Path>, content: &[u8]) -> Result<(), String> {
    let path = root.join(name);
    let write = || {
        create_private_folder(path.parent().unwrap_or(root))?;
        let mut file = create_private(&path)?;
        file.write_all(content)?;
        sync_and_uncache(&file)?;
        if hash_file(&path)? != hash(content) {
            return Err(io::Error::other("the disk has damaged the file"));
        }
        path.ancestors()
            .skip(1)
            .take_while(|folder| folder.starts_with(root))
            .try_for_each(sync_folder)
    };
    write().map_err(at(&path))
}

pub fn hash(content: &[u8]) -> String {
    HEXLOWER.encode(digest(&SHA256, content).as_ref())
}

pub fn hash_file(path: &Path) -> io::Result<String> {
    let mut file = BufReader::with_capacity(64 << 10, File::open(path)?);
    let mut hasher = Context::new(&SHA256);
    while let count @ 1.. = file.fill_buf()?.len() {
        hasher.update(file.buffer());
        file.consume(count);
    }
    Ok(HEXLOWER.encode(hasher.finish().as_ref()))
}
