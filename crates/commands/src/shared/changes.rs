//! Changes several of an operator's files, and undoes all changes after an error.

use std::path::Path;

use mles_server::base::locked_file::LockedFile;
use mles_server::base::terminal::say;

use super::key_file::give_to_service;

/// The locked files with their previous content, which returns unless [`Changes::keep`] is called.
#[derive(Default)]
pub(crate) struct Changes(Vec<(LockedFile, Vec<u8>)>);

impl Changes {
    /// Returns whether the content has changed. Only the server can read a new file.
    pub(crate) fn edit(
        &mut self,
        path: &Path,
        change: impl FnOnce(&[u8]) -> Result<Vec<u8>, String>,
    ) -> Result<bool, String> {
        let mut file = LockedFile::open_or_create(path)?;
        if file.is_new {
            give_to_service(path);
        }
        let before = file.content().to_vec();
        file.write(&change(&before)?)?;
        let has_changed = file.content() != before;
        self.0.push((file, before));
        Ok(has_changed)
    }

    pub(crate) fn write_line(&mut self, path: &Path, line: impl AsRef<[u8]>) -> Result<(), String> {
        self.edit(path, |_| Ok([line.as_ref(), b"\n"].concat()))
            .map(drop)
    }

    pub(crate) fn keep(mut self) {
        self.0.clear();
    }
}

impl Drop for Changes {
    fn drop(&mut self) {
        for (file, before) in self.0.iter_mut().rev() {
            if let Err(why) = file.write(before) {
                say(&format!("warning: a change can't be undone: {why}"));
            }
        }
    }
}
