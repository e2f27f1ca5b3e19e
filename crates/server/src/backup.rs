//! Backups of a whole server. `backup/README.md` describes their format.
//!
//! | module | job |
//! |---|---|
//! | `bundle` | collects the small files: settings, keys, certificates and push data |
//! | `folder` | the layout of one backup, and its manifest |
//! | `medium` | reads a backup that belongs to another user |
//! | `lineage` | which backup descends from which |
//! | `save` | writes a backup |
//! | `daily` | what only a daily backup does: it checks the disk, and removes old backups |
//! | `room` | how much space a backup needs, and how much a removal frees |
//! | `stall` | notices a backup whose disk does not answer |
//! | `schedule` | the server's thread that starts daily backups |
//! | `record` | what the server remembers of its backups |
//! | `restore` | puts a backup in the place of a server's files |

use std::fmt::Display;
use std::path::{Path, PathBuf};

use mles_common::io::file::with_suffix;

pub(crate) mod bundle;
#[cfg(feature = "history")]
pub(crate) mod daily;
#[cfg(feature = "history")]
mod folder;
pub(crate) mod lineage;
#[cfg_attr(
    not(feature = "history"),
    expect(dead_code, reason = "this build makes no backups")
)]
pub(crate) mod medium;
pub(crate) mod record;
#[cfg(feature = "history")]
pub(crate) mod restore;
#[cfg(feature = "history")]
mod room;
#[cfg(feature = "history")]
pub(crate) mod save;
pub(crate) mod schedule;
pub(crate) mod stall;

/// This file exists while a restore replaces the files of the server with this configuration file.
pub(crate) fn restore_journal(config_file: &Path) -> PathBuf {
    with_suffix(config_file, ".restore")
}

/// Adds a path to an error.
pub(crate) fn at<E: Display>(path: &Path) -> impl Fn(E) -> String {
    move |error| format!("'{}': {error}", path.display())
}
