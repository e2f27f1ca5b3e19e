//! The condition of the history file and of its archive, as `mles status` and the metrics report it.

use std::fmt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use mles_common::io::file::with_suffix;

use super::location::{folder_of, target};
use super::platform::Machine;

/// A damaged file gets this suffix, and a number if that name is taken.
pub(crate) const DAMAGED: &str = ".damaged";

/// With less free disk space, no further payload file is written, in bytes.
pub const FREE_MIN: u64 = 256 << 20;

/// What the writer and the readers have found. Reporting it needs no query, so it works even if the file does not.
#[derive(Clone, Debug, Default)]
pub(crate) struct Health {
    pub(crate) path: PathBuf,
    pub(crate) archive: Option<Figures>,
    pub(crate) write_error: Option<WriteError>,
    /// The error of the last query, unless it was damage.
    pub(crate) read_error: Option<String>,
    /// Present from the discovery of damage until the salvage has succeeded.
    pub(crate) damage: Option<String>,
    pub(crate) salvage_error: Option<String>,
    /// Whether the file has appeared, returned or been salvaged after the start, so that the node may lack its messages.
    pub(crate) is_unread: bool,
}

/// Why the file is not being written.
#[derive(Clone, Debug)]
pub(crate) enum WriteError {
    InUse,
    Foreign(String),
    Full,
    Failed(String),
    /// The file has replaced a damaged one, and is about to get the messages that wait.
    Replaced,
}

/// The measurements of an archive.
#[derive(Clone, Debug, Default)]
pub(crate) struct Figures {
    /// What counts towards `--keep-bytes`, and that limit.
    pub(crate) bytes: u64,
    pub(crate) limit: u64,
    /// In microseconds since 1970.
    pub(crate) oldest: Option<u64>,
    pub(crate) channels: u64,
    /// Holes of expired messages do not count.
    pub(crate) holes: u64,
    pub(crate) missing_payloads: u64,
    /// Some of those files, each with its flaw.
    pub(crate) named_payloads: Vec<String>,
    /// Whether a payload file has become unusable recently.
    pub(crate) has_lost_payloads: bool,
    /// Whether the limit has deleted something recently, and was not raised since.
    pub(crate) was_full: bool,
    /// The same, however long ago that was.
    pub(crate) has_evicted: bool,
    /// Whether the limit has refused a message recently, and no room was made since.
    pub(crate) is_refusing: bool,
    /// The number of channels with messages that no rule matches.
    pub(crate) unkept: u64,
    pub(crate) first_unkept: Option<String>,
    pub(crate) salvaged: Option<Salvaged>,
}

/// The result of a salvage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Salvaged {
    /// The number of archived messages that are known to be lost.
    pub(crate) lost: u64,
    pub(crate) may_lack_more: bool,
}

impl fmt::Display for Salvaged {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.lost {
            0 if self.may_lack_more => {
                f.write_str("an unknown number of messages may have been unreadable")
            }
            // The known losses can be a tiny part of all.
            _ if self.may_lack_more => f.write_str("an unknown number of messages were unreadable"),
            0 => f.write_str("all messages were readable"),
            1 => f.write_str("1 message was unreadable"),
            lost => write!(f, "{lost} messages were unreadable"),
        }
    }
}

/// The health, and the current state of the disk.
#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    pub(crate) health: Health,
    pub(crate) free_bytes: Option<u64>,
    /// Present if the payload files are on another disk.
    pub(crate) files_free_bytes: Option<u64>,
    /// The damaged files that the operator has not removed yet, each with its size.
    pub(crate) set_aside: Vec<(PathBuf, u64)>,
}

impl Report {
    pub(crate) fn new(health: Health, machine: &Machine) -> Self {
        let real = target(&health.path);
        let (first, folder) = (with_suffix(&real, DAMAGED), real.with_file_name("."));
        let prefix = first.file_name().unwrap_or_default().as_encoded_bytes();
        let mut set_aside = Vec::new();
        for file in folder.read_dir().into_iter().flatten().flatten() {
            let name = file.file_name();
            if let Some([] | [b'-', .., b'0'..=b'9']) = name.as_encoded_bytes().strip_prefix(prefix)
                && let Ok(metadata) = file.metadata()
            {
                set_aside.push((real.with_file_name(name), metadata.len()));
            }
        }
        set_aside.sort();
        let files = folder_of(&health.path);
        let disk = |path: &Path| path.metadata().ok().map(|found| found.dev());
        let is_separate = disk(&files) != disk(&folder);
        Self {
            files_free_bytes: machine.free_space(&files).ok().filter(|_| is_separate),
            health,
            free_bytes: machine.free_space(&folder).ok(),
            set_aside,
        }
    }
}
