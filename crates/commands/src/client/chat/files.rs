//! The files that `talk` has received, and the command `/save`.

use std::collections::VecDeque;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use mles_common::chat;
use mles_sansio::Frame;

/// The contents of a binary message.
pub(crate) struct Attachment<'a> {
    /// The sender, if the message names one.
    pub(super) name: Option<&'a str>,
    /// What the chat calls it. `None` for bytes of an unknown kind.
    pub(super) label: Option<String>,
    pub(crate) file_name: String,
    pub(crate) content: &'a [u8],
    pub(super) caption: Option<&'a str>,
}

impl<'a> Attachment<'a> {
    pub(crate) fn of(payload: &'a [u8]) -> Self {
        let (file, image) = (chat::file(payload), chat::image(payload));
        let is_unnamed_image = image.is_some() && file.is_some_and(|it| it.file_name.is_empty());
        let (name, label, file_name, content) = if let Some(file) =
            file.filter(|_| !is_unnamed_image)
        {
            let file_name = file.safe_name();
            let label = format!("file {}", crate::client::show::name(&file_name));
            (file.name, Some(label), file_name, file.content)
        } else if let Some(image) = image {
            let file_name = image.media_type.replace('/', ".");
            let (name, content) = file.map_or((image.name, image.file), |it| (it.name, it.content));
            (name, Some("image".to_owned()), file_name, content)
        } else {
            (None, None, "message.bin".to_owned(), payload)
        };
        Self {
            name,
            label,
            file_name,
            content,
            caption: file.and_then(|it| it.caption),
        }
    }
}

/// The latest binary messages, numbered from 1.
#[derive(Default)]
pub(super) struct ReceivedFiles {
    /// Oldest first.
    kept: VecDeque<Frame>,
    /// The number of the latest message.
    latest: usize,
    /// Bytes of `kept`.
    size: usize,
}

impl ReceivedFiles {
    /// Keeps a message, and returns its number. The latest message is always kept.
    pub(super) fn keep(&mut self, frame: &Frame) -> usize {
        self.size += frame.payload.len();
        while (self.size > KEPT_BYTES_MAX || self.kept.len() >= KEPT_MAX)
            && let Some(oldest) = self.kept.pop_front()
        {
            self.size -= oldest.payload.len();
        }
        self.kept.push_back(frame.clone());
        self.latest += 1;
        self.latest
    }

    /// Saves the file with this number in a folder. An empty `number` means the latest file.
    ///
    /// # Errors
    /// A sentence for the user.
    pub(super) fn save(&self, number: &str, folder: &Path) -> Result<PathBuf, String> {
        if self.latest == 0 {
            return Err("No file has arrived yet.".to_owned());
        }
        let wanted = match number {
            "" => Some(self.latest),
            _ => number.parse().ok(),
        };
        let wanted = wanted.filter(|it| (1..=self.latest).contains(it));
        let wanted = wanted.ok_or_else(|| format!("Give a number from 1 to {}.", self.latest))?;
        let frame = self.kept.iter().rev().nth(self.latest - wanted);
        let frame =
            frame.ok_or("This file is no longer in memory: newer files have replaced it.")?;
        let file = Attachment::of(&frame.payload);
        write_new(folder, &file.file_name, file.content)
            .map_err(|error| format!("Cannot save {}: {error}.", file.file_name))
    }
}

/// Writes a new file. If the name exists, even as a symbolic link, the file gets a number: `scan-2.pdf`.
fn write_new(folder: &Path, name: &str, content: &[u8]) -> io::Result<PathBuf> {
    let (stem, extension) = name.split_at(name.find('.').unwrap_or(name.len()));
    let numbered = (2..=COPIES_MAX).map(|number| format!("{stem}-{number}{extension}"));
    for name in std::iter::once(name.to_owned()).chain(numbered) {
        let path = folder.join(name);
        let mut file = match fs::File::create_new(&path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => continue,
            file => file?,
        };
        if let Err(error) = file.write_all(content).and_then(|()| file.sync_all()) {
            // A partial file would look complete.
            let _ = fs::remove_file(&path);
            return Err(error);
        }
        return Ok(path);
    }
    Err(io::ErrorKind::AlreadyExists.into())
}

const KEPT_MAX: usize = 1000;

const KEPT_BYTES_MAX: usize = 64 << 20;

/// Files with the same name in one folder.
const COPIES_MAX: u32 = 1000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn saving_neither_overwrites_nor_leaves_the_folder() {
        let folder = std::env::temp_dir().join(format!("mles-save-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        std::os::unix::fs::symlink("target", folder.join("link")).unwrap();
        let mut files = ReceivedFiles::default();
        for (file_name, saved) in [
            ("a.tar.gz", "a.tar.gz"),
            ("a.tar.gz", "a-2.tar.gz"),
            ("../up", "_._up"),
            ("link", "link-2"),
        ] {
            files.keep(&chat::compose_file(None, file_name, saved.into()).unwrap());
            assert_eq!(files.save("", &folder), Ok(folder.join(saved)));
            assert_eq!(fs::read_to_string(folder.join(saved)).unwrap(), saved);
        }
        let again = files.save("1", &folder).unwrap();
        assert_eq!(fs::read_to_string(again).unwrap(), "a.tar.gz");
        fs::remove_dir_all(&folder).unwrap();
        assert!(
            files
                .save("", &folder)
                .unwrap_err()
                .starts_with("Cannot save link: ")
        );
    }

    #[test]
    fn only_the_latest_files_are_kept() {
        let error =
            |files: &ReceivedFiles, number| files.save(number, Path::new("/dev/null")).unwrap_err();
        let mut files = ReceivedFiles::default();
        assert_eq!(error(&files, ""), "No file has arrived yet.");
        let half = Frame::binary(vec![0; KEPT_BYTES_MAX / 2]);
        let numbers = [(); 3].map(|()| files.keep(&half));
        assert_eq!(numbers, [1, 2, 3]);
        assert!(error(&files, "1").contains("no longer in memory"));
        assert!(error(&files, "2").starts_with("Cannot save message.bin"));
        for number in ["0", "4", "x"] {
            assert_eq!(error(&files, number), "Give a number from 1 to 3.");
        }
    }
}
