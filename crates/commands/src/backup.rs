//! `mles backup`: saves everything that a new machine needs.

use std::path::PathBuf;

use clap::Parser;

use crate::shared::server_location::ServerLocation;

#[cfg(feature = "history")]
mod execute;

#[cfg(feature = "history")]
pub(super) use execute::run;

#[cfg(not(feature = "history"))]
pub(super) use crate::shared::needs_history as run;

/// Save settings, keys and messages.
///
/// The command creates a dated folder in DIR, verifies it, and prints its path. The server may keep
/// running. Only you can read the folder, and any tool can copy it. Unchanged photos are hard links
/// to those of the previous backup, but nothing is shared with the server's own files.
///
/// On an invited replica, the command makes a backup of the main server.
///
/// For a daily backup, add the setting backup to the server. To use a backup, run mles restore.
///
/// The exit status is 1 if no backup was made. It is 3 if the backup lacks something that is
/// damaged on the server.
#[derive(Parser)]
#[command(name = "mles backup", verbatim_doc_comment)]
pub(super) struct Options {
    /// Directory for backups, preferably on another disk. [default: the setting backup]
    #[arg(value_name = "DIR")]
    directory: Option<PathBuf>,

    /// The server's configuration file. You can also set MLES_CONFIG.
    /// [default: that of the running server, /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    config: Option<PathBuf>,

    /// Used by the server for its daily backup.
    #[arg(long, hide = true)]
    daily: bool,

    #[command(flatten)]
    server: ServerLocation,
}
