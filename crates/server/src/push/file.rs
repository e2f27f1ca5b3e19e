//! Reading the files of push.

use std::fs::File;
use std::io::{ErrorKind, Read};
use std::path::Path;

/// The content of a file, or `None` if the file does not exist.
///
/// # Errors
/// A clause that says what is wrong.
pub(crate) fn read(path: &Path) -> Result<Option<Vec<u8>>, String> {
    let (shown, mut bytes) = (path.display(), Vec::new());
    match File::open(path).and_then(|file| file.take(FILE_MAX + 1).read_to_end(&mut bytes)) {
        Ok(size) if size as u64 > FILE_MAX => Err(damaged(path, "it is larger than 128 MiB")),
        Ok(_) => Ok(Some(bytes)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(format!("can't read '{shown}': {error}")),
    }
}

/// The error for a file with invalid content.
pub(crate) fn damaged(path: &Path, why: &str) -> String {
    format!(
        "'{}' is damaged: {why}; fix the file or restore it from a backup, and restart (if you \
         delete it, every user must open the page again)",
        path.display()
    )
}

/// Bytes. That is enough for all active and dormant subscriptions with the longest headers.
const FILE_MAX: u64 = 128 << 20;
