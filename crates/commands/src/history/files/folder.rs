//! The directory of an export. Its names stay valid and distinct if it is copied to Windows, macOS or a FAT disk.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use mles_common::io::file::{create_private_folder, sync_folder};
use mles_common::io::random;
use unicode_normalization::UnicodeNormalization;

pub(super) struct Folder {
    path: PathBuf,
    /// The directory's entries by their [`folded`] names.
    entries: HashMap<String, PathBuf>,
}

pub(super) enum Saved {
    Now,
    Earlier,
}

impl Folder {
    /// A new directory is as private as the history file.
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        create_private_folder(path)?;
        let mut entries = HashMap::new();
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            entries.insert(folded(&entry.file_name().to_string_lossy()), entry.path());
        }
        Ok(Self {
            path: path.to_owned(),
            entries,
        })
    }

    /// Saves a file whose name is already safe on Unix. If something else has that name, the file gets a number.
    pub(super) fn save(
        &mut self,
        name: &str,
        time: Timestamp,
        content: &[u8],
    ) -> io::Result<Saved> {
        let mut number = 1;
        loop {
            let name = portable_name(name, time, number);
            match self.entries.get(&folded(&name)) {
                Some(path) if has_content(path, content)? => return Ok(Saved::Earlier),
                Some(_) => number += 1,
                None => {
                    let path = self.path.join(&name);
                    self.write(&path, time, content)?;
                    self.entries.insert(folded(&name), path);
                    return Ok(Saved::Now);
                }
            }
        }
    }

    /// The file gets its name only when it is complete.
    fn write(&self, path: &Path, time: Timestamp, content: &[u8]) -> io::Result<()> {
        let partial = self.path.join(format!("{:x}.partial", random::nonce()?));
        let mut file = File::create_new(&partial)?;
        let mut complete = || {
            file.write_all(content)?;
            file.set_modified(time.try_into().map_err(io::Error::other)?)?;
            file.sync_all()?;
            // Claims the name, because a rename would replace a file, and FAT has no hard links.
            File::create_new(path)?;
            fs::rename(&partial, path).inspect_err(|_| _ = fs::remove_file(path))
        };
        complete().inspect_err(|_| _ = fs::remove_file(&partial))
    }

    /// Makes the names durable, if the file system supports that.
    pub(super) fn sync(&self) -> io::Result<()> {
        sync_folder(&self.path)
    }
}

/// The date in front also avoids the device names of Windows, such as `CON`.
fn portable_name(name: &str, time: Timestamp, number: u64) -> String {
    let is_reserved = |character: char| character.is_control() || r#"<>:"|?*"#.contains(character);
    let name = name.trim_end_matches(['.', ' ']).replace(is_reserved, "_");
    let time = time.strftime("%Y-%m-%d_%H%M%S");
    match number {
        1 => format!("{time}_{name}"),
        _ => format!("{time}-{number}_{name}"),
    }
}

/// Some file systems ignore case, and how accents are composed.
fn folded(name: &str) -> String {
    name.to_lowercase().to_uppercase().nfd().collect()
}

fn has_content(path: &Path, content: &[u8]) -> io::Result<bool> {
    let found = path.symlink_metadata()?;
    Ok(found.is_file() && found.len() == content.len() as u64 && fs::read(path)? == content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_portable_and_nothing_is_replaced() {
        let path = std::env::temp_dir().join(format!("mles-export-{}", std::process::id()));
        fs::create_dir_all(&path).unwrap();
        std::os::unix::fs::symlink("target", path.join("2026-12-24_180005_link")).unwrap();
        let time: Timestamp = "2026-12-24T18:00:05Z".parse().unwrap();
        let cases = [
            ("\u{e4}.jpg", "_\u{e4}.jpg"),
            ("\u{e4}.jpg", "-2_\u{e4}.jpg"),
            ("A\u{308}.JPG", "-3_A\u{308}.JPG"),
            ("a<>:\"|?*\tb. .", "_a________b"),
            ("CON", "_CON"),
            ("link", "-2_link"),
        ];
        for is_repeated in [false, true] {
            let mut folder = Folder::open(&path).unwrap();
            for (name, end) in cases {
                let saved = folder.save(name, time, end.as_bytes()).unwrap();
                assert_eq!(matches!(saved, Saved::Earlier), is_repeated);
                let file = path.join(format!("2026-12-24_180005{end}"));
                assert_eq!(fs::read_to_string(&file).unwrap(), end);
                assert_eq!(
                    file.metadata().unwrap().modified().unwrap(),
                    std::time::SystemTime::try_from(time).unwrap()
                );
            }
        }
        let mut folder = Folder::open(&path).unwrap();
        fs::write(path.join("2026-12-24_180005_late"), "other").unwrap();
        assert!(folder.save("late", time, b"own").is_err());
        assert_eq!(fs::read_dir(&path).unwrap().count(), cases.len() + 2);
        fs::remove_dir_all(&path).unwrap();
    }
}
