//! The file of `mles sub --state-file`, which records how far the channel was printed.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, ErrorKind};
use std::os::fd::AsFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use mles_client::Position;
use mles_common::io::file::{self, NamedFile};

/// A state file that no other process can open.
#[derive(Debug)]
pub(crate) struct StateFile {
    /// Absolute, and without symbolic links if the file existed.
    path: PathBuf,
    /// Each save replaces the state file, so the lock is on a second file.
    _lock: File,
    /// Standard output, if that is a file.
    output: Option<File>,
    position: Option<Position>,
    /// Whether a run has failed because of a gap, and has ended at `position`.
    has_reported_gap: bool,
    /// When `position` has to be saved. `None` if it is saved.
    due: Option<Instant>,
    /// Number of changes since the last save.
    changes: u32,
}

impl StateFile {
    /// Locks and reads the file. A missing or empty file has no position.
    ///
    /// # Errors
    /// One line: the file is in use, damaged, of another channel, or can't be read or written.
    pub(crate) fn open(named: &NamedFile, channel: &str) -> Result<Self, String> {
        let path = fs::canonicalize(&named.path).or_else(|_| std::path::absolute(&named.path));
        let path = path.map_err(|error| unwritable(&named.path, &error))?;
        let problem = |what: &str| format!("--state-file: '{}' {what}", path.display());
        if fs::metadata(&path).is_ok_and(|it| !it.is_file()) {
            return Err(problem("is not a regular file: give the name of a file"));
        }
        let lock = open_lock(&path).map_err(|error| unwritable(&path, &error))?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => {
                problem("is in use by another process: give each subscriber its own file")
            }
            TryLockError::Error(error) => problem(&format!("can't be locked: {error}")),
        })?;
        let content = match fs::metadata(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            Ok(_) | Err(_) => named.read(Position::TEXT_MAX as u64 + 1)?,
        };
        let position = std::str::from_utf8(&content).ok().and_then(Position::parse);
        if position.is_none() && !content.is_empty() {
            return Err(problem(
                "is damaged, or is no state file: check the name, or delete the file to start again",
            ));
        }
        if position.as_ref().is_some_and(|it| it.channel() != channel) {
            return Err(problem(
                "belongs to another channel: give each channel its own file",
            ));
        }
        // Fails before anything is printed, if saving is impossible.
        file::replace(&path, &content).map_err(|error| unwritable(&path, &error))?;
        Ok(Self {
            path,
            _lock: lock,
            output: redirected_stdout(),
            position,
            has_reported_gap: content.trim_ascii_end().ends_with(GAP_FIELD.as_bytes()),
            due: None,
            changes: 0,
        })
    }

    pub(crate) fn position(&self) -> Option<&Position> {
        self.position.as_ref()
    }

    /// Notes that everything up to this position was written to standard output.
    pub(crate) fn record(&mut self, position: Position) {
        if self.position.as_ref() == Some(&position) {
            return;
        }
        self.changes += 1;
        if self.position.is_none() || self.changes >= UNSAVED_MAX {
            self.due = Some(Instant::now());
        }
        self.due.get_or_insert_with(|| Instant::now() + SAVE_DELAY);
        (self.position, self.has_reported_gap) = (Some(position), false);
    }

    /// Notes that this run has met a gap. Returns whether the run has to fail.
    ///
    /// A server can repeat a gap until the reader has received a later message. Until the position moves, the repeats
    /// therefore do not count. The run that moves it fails again, so a further loss is not hidden.
    pub(crate) fn note_gap(&mut self) -> bool {
        self.due = Some(Instant::now());
        !std::mem::replace(&mut self.has_reported_gap, true)
    }

    /// When to call [`save`](Self::save).
    pub(crate) fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Writes the position, if it has changed.
    ///
    /// # Errors
    /// One line: the file or the output can't be written. The file then has its previous content.
    pub(crate) fn save(&mut self) -> Result<(), String> {
        let (Some(position), Some(_)) = (&self.position, self.due.take()) else {
            return Ok(());
        };
        self.changes = 0;
        // After a power failure, the state file must not be ahead of the output.
        let synced = self.output.as_ref().map_or(Ok(()), File::sync_data);
        synced.map_err(|error| format!("can't write to stdout: {error}"))?;
        let mut text = position.to_string();
        if self.has_reported_gap {
            text.replace_range(text.len() - 1.., GAP_FIELD);
        }
        text.push('\n');
        file::replace(&self.path, text.as_bytes()).map_err(|error| unwritable(&self.path, &error))
    }
}

fn open_lock(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.append(true).create(true).mode(0o600);
    options.open(file::with_suffix(path, ".lock"))
}

fn redirected_stdout() -> Option<File> {
    let output = File::from(io::stdout().as_fd().try_clone_to_owned().ok()?);
    output.metadata().ok()?.is_file().then_some(output)
}

fn unwritable(path: &Path, error: &io::Error) -> String {
    let path = path.display();
    format!(
        "--state-file: can't write '{path}': {error}; its directory must exist, be writable and have free space"
    )
}

/// Ends the position's JSON object if a gap was reported. [`Position::parse`] ignores the field.
const GAP_FIELD: &str = r#","gap":true}"#;

/// How long a position stays unsaved. Each save waits for the disk.
const SAVE_DELAY: Duration = Duration::from_secs(1);

/// Limit on unsaved changes, and so on the messages that are repeated after a kill.
const UNSAVED_MAX: u32 = 1000;

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// The name of a state file in a directory that is removed afterwards.
    pub(crate) struct Scratch(pub(crate) NamedFile);

    impl Scratch {
        pub(crate) fn new(test: &str) -> Self {
            let name = format!("mles-state-{}-{test}", std::process::id());
            let directory = std::env::temp_dir().join(name);
            fs::create_dir_all(&directory).unwrap();
            Self(NamedFile::new("--state-file", directory.join("state")))
        }

        pub(crate) fn open(&self) -> Result<StateFile, String> {
            StateFile::open(&self.0, "c")
        }

        fn remove(&self) {
            let _ = fs::remove_dir_all(self.0.path.parent().unwrap());
        }
    }

    impl Drop for Scratch {
        fn drop(&mut self) {
            self.remove();
        }
    }

    pub(crate) fn position(number: u32) -> Position {
        let text = format!(r#"{{"channel":"c","since":"00000000000a.{number}"}}"#);
        Position::parse(&text).unwrap()
    }

    #[test]
    fn only_one_process_uses_the_file() {
        let scratch = Scratch::new("lock");
        let mut first = scratch.open().unwrap();
        assert_eq!(first.position(), None);
        first.record(position(7));
        first.save().unwrap();
        assert!(scratch.open().unwrap_err().contains("in use"));
        let link = NamedFile::new("", file::with_suffix(&scratch.0.path, "-link"));
        std::os::unix::fs::symlink(&scratch.0.path, &link.path).unwrap();
        assert!(StateFile::open(&link, "c").unwrap_err().contains("in use"));
        drop(first);
        let second = scratch.open().unwrap();
        let saved = second.position().unwrap().to_string();
        assert_eq!(saved, position(7).to_string());
    }

    #[test]
    fn a_wrong_file_is_an_error_and_stays_unchanged() {
        let scratch = Scratch::new("wrong");
        for (content, error) in [
            (r#"{"channel":"c","since":"0000"#, "is damaged"),
            ("my notes\n", "is damaged"),
            (r#"{"channel":"d","since":""}"#, "another channel"),
        ] {
            fs::write(&scratch.0.path, content).unwrap();
            assert!(scratch.open().unwrap_err().contains(error), "{content}");
            assert_eq!(fs::read_to_string(&scratch.0.path).unwrap(), content);
        }
        fs::remove_file(&scratch.0.path).unwrap();
        let mut state = scratch.open().unwrap();
        fs::remove_file(&scratch.0.path).unwrap();
        fs::create_dir(&scratch.0.path).unwrap();
        state.record(position(1));
        assert!(state.save().unwrap_err().contains("can't write"));
        assert!(scratch.open().unwrap_err().contains("not a regular file"));
        scratch.remove();
        assert!(scratch.open().unwrap_err().contains("can't write"));
    }

    #[test]
    fn the_first_position_and_every_thousandth_are_due_at_once() {
        let scratch = Scratch::new("due");
        let mut state = scratch.open().unwrap();
        state.record(position(1));
        assert!(state.due().unwrap() <= Instant::now());
        state.save().unwrap();
        state.record(position(1));
        assert_eq!(state.due(), None);
        let before = Instant::now();
        (2..=1000).for_each(|number| state.record(position(number)));
        assert!(state.due().unwrap() >= before + SAVE_DELAY);
        state.record(position(1001));
        assert!(state.due().unwrap() <= Instant::now());
    }
}
