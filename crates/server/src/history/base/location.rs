//! Where the parts of a history file are. Its path may be a symbolic link to another disk.

use std::fs::Metadata;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use mles_common::io::file::with_suffix;

/// The subfolder for payload files whose transaction has not ended.
pub(crate) const PENDING: &str = "pending";

/// Linux follows no more links than this.
const LINKS_MAX: usize = 40;

/// The file that a path leads to, even if that file does not exist yet. Rename or replace this file, never the link.
pub fn target(path: &Path) -> PathBuf {
    let mut path = path.to_owned();
    for _ in 0..LINKS_MAX {
        let Ok(next) = path.read_link() else { break };
        path.pop();
        path.push(next);
    }
    path
}

/// The write-ahead log, which SQLite keeps beside the target.
pub(crate) fn log_of(path: &Path) -> PathBuf {
    with_suffix(&target(path), "-wal")
}

/// The lock file, which also records how much of the log is synced.
pub(crate) fn lock_of(path: &Path) -> PathBuf {
    with_suffix(&target(path), "-lock")
}

/// The folder of the payloads that are stored apart. It is beside the target, unless there is one beside the link,
/// where version 0.2 has created it.
pub fn folder_of(path: &Path) -> PathBuf {
    let beside_link = with_suffix(path, "-files");
    match beside_link.exists() {
        true => beside_link,
        false => with_suffix(&target(path), "-files"),
    }
}

/// The empty files by which runs of the server say that they have lost messages.
#[cfg(feature = "history")]
pub(crate) fn loss_marks(path: &Path) -> Vec<PathBuf> {
    let of_version_0_2 = folder_of(path).join(PENDING).join("incomplete-");
    let mut marks = Vec::new();
    for start in [with_suffix(path, "-incomplete-"), of_version_0_2] {
        let prefix = start.file_name().unwrap_or_default().as_encoded_bytes();
        let files = start
            .with_file_name(".")
            .read_dir()
            .into_iter()
            .flatten()
            .flatten();
        let names = files
            .map(|file| file.file_name())
            .filter(|name| name.as_encoded_bytes().starts_with(prefix));
        marks.extend(names.map(|name| start.with_file_name(name)));
    }
    marks
}

/// Device and inode number of a file.
pub(crate) fn identity(file: io::Result<Metadata>) -> Option<(u64, u64)> {
    file.ok().map(|file| (file.dev(), file.ino()))
}

/// The directory that contains the target.
pub(crate) fn directory_of(path: &Path) -> PathBuf {
    let file = target(path);
    let file = std::path::absolute(&file).unwrap_or(file);
    file.parent().unwrap_or(&file).to_owned()
}

/// Says why the server can't open or create a file, with the usual remedy for a file on another disk.
pub(crate) fn explain(path: &Path, error: &io::Error) -> String {
    let directory = directory_of(path);
    let directory = directory.display();
    if error.kind() == ErrorKind::ReadOnlyFilesystem {
        format!(
            "{error}; if the disk is writable and systemd runs the server, add ReadWritePaths={directory} with \
             'systemctl edit mles'"
        )
    } else if error.kind() == ErrorKind::NotFound {
        format!("{error}; mount the disk of '{directory}', or create that directory")
    } else {
        error.to_string()
    }
}

/// Creates or updates a loss mark. Its modification time is a position.
pub(crate) fn write_mark(mark: &Path, position: u64) -> io::Result<()> {
    let time = UNIX_EPOCH + Duration::from_micros(position);
    let _ = std::fs::File::create(mark)?.set_modified(time); // The mark counts even without its time.
    Ok(())
}
