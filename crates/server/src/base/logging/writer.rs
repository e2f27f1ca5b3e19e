//! Writes the log on its own thread, because stderr may block: a terminal after Ctrl-S, a slow log driver or a serial
//! console.

use std::io::{self, Write};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use mles_common::io::thread::{lock, spawn};
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;

/// Bytes in the queue. Above that, lines are counted and dropped.
const QUEUE_MAX: usize = 256 * 1024;

/// A bounded queue with its writer thread.
#[derive(Clone, Debug, Default)]
pub(super) struct LogWriter {
    shared: Arc<Shared>,
    /// Whether lines start with their level, for systemd's journal.
    levels: bool,
}

#[derive(Debug)]
pub(super) struct Line<'a> {
    queue: &'a Shared,
    /// The prefix for systemd's journal.
    level: &'static str,
}

#[derive(Debug, Default)]
struct Shared {
    queue: Mutex<Queue>,
    /// Signals new lines, or that all are written.
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Queue {
    lines: Vec<u8>,
    /// Dropped lines since the last written one.
    lost: u64,
    /// Whether a write is in progress.
    writing: bool,
}

impl LogWriter {
    /// Starts the writer thread.
    ///
    /// # Errors
    /// The system has no thread.
    pub(super) fn start(output: impl Write + Send + 'static, levels: bool) -> io::Result<Self> {
        let writer = Self {
            levels,
            ..Self::default()
        };
        let shared = writer.shared.clone();
        spawn("log", 64 * 1024, move || shared.write_to(output))?;
        Ok(writer)
    }

    /// Waits until everything is written, at most for `most`.
    pub(super) fn flush(&self, most: Duration) {
        let shared = &self.shared;
        let is_busy = |queue: &mut Queue| queue.writing || !queue.lines.is_empty();
        let _ = shared
            .changed
            .wait_timeout_while(lock(&shared.queue), most, is_busy);
    }
}

impl Shared {
    fn write_to(&self, mut output: impl Write) -> ! {
        loop {
            let is_idle = |queue: &mut Queue| queue.lines.is_empty();
            let waited = self.changed.wait_while(lock(&self.queue), is_idle);
            let mut queue = waited.unwrap_or_else(PoisonError::into_inner);
            let Queue { lines, lost, .. } = std::mem::take(&mut *queue);
            queue.writing = true;
            drop(queue);
            let _ = output.write_all(&lines);
            lock(&self.queue).writing = false;
            self.changed.notify_all();
            if lost > 0 {
                tracing::warn!("{lost} log lines were dropped here: stderr was blocked");
            }
        }
    }
}

/// The formatter writes each line with a single call.
impl Write for Line<'_> {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut queue = lock(&self.queue.queue);
        if queue.lines.len() + self.level.len() + line.len() <= QUEUE_MAX {
            queue.lines.extend_from_slice(self.level.as_bytes());
            queue.lines.extend_from_slice(line);
            self.queue.changed.notify_all();
        } else {
            queue.lost += 1;
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<'a> MakeWriter<'a> for LogWriter {
    type Writer = Line<'a>;

    fn make_writer(&'a self) -> Self::Writer {
        Line {
            queue: &self.shared,
            level: "",
        }
    }

    fn make_writer_for(&'a self, meta: &Metadata<'_>) -> Self::Writer {
        let mut line = self.make_writer();
        if self.levels {
            // sd-daemon(3)
            line.level = match *meta.level() {
                Level::ERROR => "<3>",
                Level::WARN => "<4>",
                Level::INFO => "<6>",
                _ => "<7>",
            };
        }
        line
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Receiver, Sender, channel};

    use tracing_subscriber::prelude::*;

    use super::*;

    /// Reports each write, and blocks until it is released.
    struct Stuck(Sender<usize>, Receiver<()>);

    impl Write for Stuck {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let _ = self.0.send(bytes.len());
            self.1.recv().map_err(|_| io::ErrorKind::BrokenPipe)?;
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn journal_lines_begin_with_their_level() {
        let ((shows, shown), (go, may_go)) = (channel(), channel());
        let log = LogWriter::start(Stuck(shows, may_go), true).unwrap();
        let lines = tracing_subscriber::fmt::layer().with_writer(log.clone());
        let lines = lines.without_time().with_target(false).with_ansi(false);
        let registry = tracing_subscriber::registry().with(lines);
        tracing::subscriber::with_default(registry, || tracing::warn!("x"));
        assert_eq!(shown.recv(), Ok("<4> WARN x\n".len()));
        drop(go);
    }

    #[test]
    fn a_blocked_reader_never_delays_logging() {
        let ((shows, shown), (go, may_go)) = (channel(), channel());
        let log = LogWriter::start(Stuck(shows, may_go), false).unwrap();
        let line = [b'x'; 1024];
        log.make_writer().write_all(&line).unwrap();
        assert_eq!(shown.recv(), Ok(line.len()));
        for _ in 0..QUEUE_MAX / line.len() + 5 {
            log.make_writer().write_all(&line).unwrap();
        }
        log.flush(Duration::from_millis(1));
        assert_eq!(lock(&log.shared.queue).lost, 5);
        for _ in 0..2 {
            go.send(()).unwrap();
        }
        assert_eq!(shown.recv(), Ok(QUEUE_MAX));
        log.flush(Duration::from_secs(60));
        assert!(lock(&log.shared.queue).lines.is_empty());
    }
}
