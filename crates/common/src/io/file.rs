//! Files that the configuration names.

use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Component, Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

use rustix::io::Errno;

use crate::io::{text, units};

/// A file that the configuration names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedFile {
    /// The path.
    pub path: PathBuf,
    /// The setting, for error messages: `--tls-cert`, `MLES_TLS_CERT`, `/etc/mles.toml:3: tls-cert`.
    pub name: String,
}

impl NamedFile {
    /// `name` is the setting that names the file.
    pub fn new(name: impl Into<String>, path: impl Into<PathBuf>) -> NamedFile {
        NamedFile {
            path: path.into(),
            name: name.into(),
        }
    }

    /// Reads at most `max` bytes, so that an endless device does no harm.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn read(&self, max: u64) -> Result<Vec<u8>, String> {
        let mut bytes = Vec::new();
        let file = File::open(&self.path);
        let read = file.and_then(|file| file.take(max).read_to_end(&mut bytes));
        read.map_err(|error| {
            let (name, shown, hint) = (&self.name, self.path.display(), hint(&self.path, &error));
            format!("{name}: can't read '{shown}': {error}; {hint}")
        })?;
        Ok(bytes)
    }

    /// Reads the whole file. `right` completes "give …" if the file is larger than `max` bytes.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn read_whole(&self, max: u64, right: &str) -> Result<Vec<u8>, String> {
        let bytes = self.read(max.saturating_add(1))?;
        if bytes.len() as u64 > max {
            let (name, shown) = (&self.name, self.path.display());
            return Err(format!(
                "{name}: '{shown}' is larger than {}: give {right}",
                units::show_size(max)
            ));
        }
        Ok(bytes)
    }

    /// Reads a whole file that consists of lines of text.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn read_text(&self, max: u64, right: &str) -> Result<String, String> {
        let text = text::decode(&self.read_whole(max, right)?).into_owned();
        for (number, line) in (1..).zip(text.lines()) {
            let (name, shown) = (&self.name, self.path.display());
            text::check_line(line)
                .map_err(|why| format!("{name}: '{shown}', line {number}: {why}"))?;
        }
        Ok(text)
    }
}

/// Replaces a file atomically. Only this user can read it, and the directory if there was none.
///
/// # Errors
/// Those of the operating system. The file is as before.
pub fn replace(path: &Path, content: &[u8]) -> io::Result<()> {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let next = NEXT.fetch_add(1, Ordering::Relaxed);
    let temporary = with_suffix(path, &format!(".{}.{next}", std::process::id()));
    replace_through(&temporary, path, content)
}

/// Like [`replace`], for a file with a single writer. The next call removes a `temporary` file that a crash has left.
///
/// # Errors
/// Those of the operating system. The file is as before.
pub fn replace_through(temporary: &Path, path: &Path, content: &[u8]) -> io::Result<()> {
    let directory = &Path::new(".").join(path.parent().unwrap_or(path));
    create_private_folder(directory)?;

    drop(fs::remove_file(temporary));
    let written = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(temporary)
        .and_then(|mut open| {
            open.write_all(content)?;
            open.sync_all()
        })
        .and_then(|()| fs::rename(temporary, path))
        .and_then(|()| sync_folder(directory));
    if written.is_err() {
        // The first error is reported.
        drop(fs::remove_file(temporary));
    }
    written
}

/// Makes the new, renamed and removed files of a folder survive a power cut.
///
/// # Errors
/// Those of the operating system.
pub fn sync_folder(path: &Path) -> io::Result<()> {
    let synced = File::open(path).and_then(|folder| folder.sync_all());
    match synced.as_ref().map_err(Errno::from_io_error) {
        // Some network disks can't sync a folder, and a user may be unable to list it.
        Err(Some(Errno::INVAL | Errno::NOTSUP | Errno::ACCESS)) => Ok(()),
        _ => synced,
    }
}

/// Creates a folder and those above it, so that they survive a power cut. Only this user can read them.
///
/// # Errors
/// Those of the operating system.
pub fn create_private_folder(path: &Path) -> io::Result<()> {
    let missing = path
        .ancestors()
        .take_while(|folder| !folder.join(".").exists());
    let missing = Vec::from_iter(missing);
    DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    missing
        .into_iter()
        .try_for_each(|folder| sync_folder(&folder.join("..")))
}

/// The path with text appended to its last component.
pub fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut path = path.as_os_str().to_owned();
    path.push(suffix);
    path.into()
}

fn hint(path: &Path, error: &io::Error) -> &'static str {
    let kind = error.kind();
    if kind == io::ErrorKind::IsADirectory {
        "give a file; Docker makes a directory where the file to mount does not exist"
    } else if kind == io::ErrorKind::PermissionDenied {
        "let the user that runs this program read it, and enter the directories above"
    } else if kind == io::ErrorKind::NotFound {
        mistyped(path).unwrap_or(CHECK)
    } else {
        CHECK
    }
}

/// What is wrong with the name of a missing file, if it looks mistyped.
pub fn mistyped(path: &Path) -> Option<&'static str> {
    let begins = |part: Component<'_>, with| part.as_os_str().as_encoded_bytes().starts_with(with);
    let odd = |c: char| c.is_whitespace() || matches!(c, '"' | '\'' | '“' | '”' | '\u{200b}');
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_home = path.as_os_str().as_encoded_bytes().starts_with(b"~");
    if is_home || path.components().any(|part| part.as_os_str() == "~") {
        Some("write the home directory in full, only a shell replaces ~")
    } else if path.components().any(|part| begins(part, b"$")) {
        Some("write the path in full, only a shell replaces $")
    } else if path.components().any(|part| part.as_os_str() == "file:") {
        Some("give a path, without file://")
    } else if name.trim_matches(odd) != name {
        Some("leave out the space or quote at the end of its name")
    } else if path.to_string_lossy().contains(" # ") {
        Some(text::OWN_LINE)
    } else {
        None
    }
}

const CHECK: &str = "check the path and its permissions";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::test_dir::TestDir;

    #[test]
    fn read_text_enforces_the_limit() {
        let dir = TestDir::new();
        let read = |content: &str, max| {
            let path = dir.file("f", content);
            let read = NamedFile::new("--f", path).read_text(max, "a smaller one");
            read.map_err(|error| error.replace(&format!("{}/", dir.path().display()), ""))
        };
        assert_eq!(read("\u{feff}abc", 6), Ok("abc".to_owned()));
        let error = "--f: 'f' is larger than 5: give a smaller one".to_owned();
        assert_eq!(read("\u{feff}abc", 5), Err(error));
        assert_eq!(read("abc", u64::MAX), Ok("abc".to_owned()));
        for (content, cause) in [("a\n# b\rc", "CR alone"), ("a\r\nb\0", "NUL")] {
            let error = read(content, 100).unwrap_err();
            assert!(error.contains("line 2") && error.contains(cause), "{error}");
        }
    }

    #[test]
    fn hints_for_unreadable_files() {
        for (path, hint) in [
            ("/no/such", "check the path and its permissions"),
            (
                "/",
                "give a file; Docker makes a directory where the file to mount does not exist",
            ),
            (
                "~/a.pem",
                "write the home directory in full, only a shell replaces ~",
            ),
            (
                "/no/such/~/a.pem",
                "write the home directory in full, only a shell replaces ~",
            ),
            ("/no/such # ours", "a comment needs a line of its own"),
            (
                "$HOME/a.pem",
                "write the path in full, only a shell replaces $",
            ),
            ("file:///no/such", "give a path, without file://"),
            (
                "/no/such\u{a0}",
                "leave out the space or quote at the end of its name",
            ),
        ] {
            let error = NamedFile::new("--f", path).read(1).unwrap_err();
            assert!(error.ends_with(&format!("; {hint}")), "{error}");
        }
        let denied = io::Error::from(io::ErrorKind::PermissionDenied);
        assert!(hint(Path::new("/a"), &denied).starts_with("let the user"));
    }
}
