//! Reads a backup, which may belong to root or to a user of another machine.
//!
//! The current user opens what it can. Root opens the rest, and then follows only the links above
//! the backup that the server's user cannot have made.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use rustix::fs::{Dir, Mode, OFlags, openat};

use crate::base::user::User;

/// A pipe must not block.
const READ: OFlags = OFlags::RDONLY
    .union(OFlags::NONBLOCK)
    .union(OFlags::CLOEXEC);

/// Opens a file or a folder. [`User::resolve`] has removed the operator's links from the path.
pub fn open(path: &Path) -> io::Result<File> {
    match rustix::fs::open(path, READ, Mode::empty()).map_err(io::Error::from) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied && User::CALLER.is_root() => {
            User::CALLER.act(|| open_without_links(path))
        }
        opened => opened.map(File::from),
    }
}

/// The path must be absolute.
pub fn open_without_links(path: &Path) -> io::Result<File> {
    path.iter().try_fold(File::open("/")?, |folder, name| {
        Ok(openat(folder, name, READ | OFlags::NOFOLLOW, Mode::empty())?.into())
    })
}

/// What exists but is unreadable causes an error later.
pub fn exists(path: &Path) -> bool {
    !open(path)
        .is_err_and(|error| matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory))
}

/// The entries of a folder, by name.
pub fn list(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in Dir::new(open(folder)?)? {
        match entry?.file_name().to_bytes() {
            b"." | b".." => {}
            name => paths.push(folder.join(OsStr::from_bytes(name))),
        }
    }
    paths.sort();
    Ok(paths)
}
