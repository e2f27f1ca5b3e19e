//! What a process writes, line by line, while it runs.

use std::io::{BufRead, BufReader, Read};
use std::sync::{Arc, Condvar, Mutex};

use crate::{DEADLINE, lock};

/// The lines of one stream of a process; a thread reads them.
#[derive(Clone, Debug, Default)]
pub struct Log {
    text: Arc<Mutex<Text>>,
    changed: Arc<Condvar>,
}

#[derive(Debug, Default)]
struct Text {
    lines: Vec<String>,
    ended: bool,
}

impl Text {
    fn count(&self, part: &str) -> usize {
        self.lines.iter().filter(|line| line.contains(part)).count()
    }
}

fn has_all(line: &str, parts: &[&str]) -> bool {
    parts.iter().all(|part| line.contains(part))
}

impl Log {
    /// Reads the stream to its end, or to an error, which is how that of a terminal ends.
    pub(crate) fn of(stream: Option<impl Read + Send + 'static>) -> Self {
        let log = Self::default();
        let writer = log.clone();
        std::thread::spawn(move || {
            if let Some(stream) = stream {
                for line in BufReader::new(stream).split(b'\n').map_while(Result::ok) {
                    writer.change(|text| text.lines.push(String::from_utf8_lossy(&line).into()));
                }
            }
            writer.change(|text| text.ended = true);
        });
        log
    }

    fn change(&self, change: impl FnOnce(&mut Text)) {
        change(&mut lock(&self.text));
        self.changed.notify_all();
    }

    /// Waits until the text is as wished for.
    #[track_caller]
    fn wait(&self, what: &str, mut wish: impl FnMut(&Text) -> bool) {
        let waited = self
            .changed
            .wait_timeout_while(lock(&self.text), DEADLINE, |text| !wish(text));
        // Without the lock, which a failure would poison.
        let timed_out = waited.unwrap().1.timed_out();
        assert!(!timed_out, "no {what} in {:#?}", self.lines());
    }

    /// All lines so far.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        lock(&self.text).lines.clone()
    }

    /// The lines so far that hold all of these texts.
    #[must_use]
    pub fn with(&self, parts: &[&str]) -> Vec<String> {
        let text = lock(&self.text);
        let lines = text.lines.iter().filter(|line| has_all(line, parts));
        lines.cloned().collect()
    }

    /// How many lines hold this text.
    #[must_use]
    pub fn count(&self, part: &str) -> usize {
        lock(&self.text).count(part)
    }

    /// Waits for a line that holds this text, and gives it.
    #[track_caller]
    pub fn wait_for(&self, part: &str) -> String {
        self.wait_for_all(&[part])
    }

    /// Waits for a line that holds all of these texts, and gives it.
    #[track_caller]
    pub fn wait_for_all(&self, parts: &[&str]) -> String {
        let line = self.find(parts);
        line.unwrap_or_else(|| panic!("it has ended without {parts:?}: {:#?}", self.lines()))
    }

    /// The same; none if the stream ends without such a line.
    #[track_caller]
    pub(crate) fn find(&self, parts: &[&str]) -> Option<String> {
        let (mut seen, mut found) = (0, None);
        self.wait(&format!("{parts:?}"), |text| {
            let mut lines = text.lines[seen..].iter();
            found = lines.find(|line| has_all(line, parts)).cloned();
            seen = text.lines.len();
            found.is_some() || text.ended
        });
        found
    }

    /// Waits until so many lines hold this text.
    #[track_caller]
    pub fn wait_for_count(&self, count: usize, part: &str) {
        let what = format!("{count} times {part:?}");
        self.wait(&what, |text| text.count(part) >= count);
    }

    /// Waits for the end of the stream.
    #[track_caller]
    pub fn wait_for_end(&self) {
        self.wait("end", |text| text.ended);
    }
}
