//! The side of the node's thread.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crate::Node;
use crate::inbox::Inbox;
use crate::program::startup::Startup;
use mles_sansio::{Config, DateCorrection, Name, Record};

use crate::history::queue::{Queue, Stored};

/// Passes the history of a node to the thread that writes it.
#[derive(Debug, Default)]
pub struct Recorder {
    /// `None` without `--history-file`.
    pub(crate) writer: Option<WriterHandle>,
}

#[derive(Debug)]
pub(crate) struct WriterHandle {
    pub(crate) queue: Arc<Queue>,
    pub(crate) thread: JoinHandle<()>,
    /// New entries of this iteration of the node's loop.
    pub(crate) new: Vec<Stored>,
    pub(crate) no_warning_before: Option<Instant>,
    /// The node's settings, which decide what the history admits.
    pub(crate) config: Config,
}

impl Drop for WriterHandle {
    /// Ends the writer, which unlocks the file, even if the server fails to start.
    fn drop(&mut self) {
        self.queue.close();
    }
}

impl Recorder {
    /// Restores the history from `--history-file`, and starts the thread that writes it. Call it before anybody can
    /// connect. The thread sends its messages to `inbox`.
    ///
    /// No state of the file is an error: then the log says so, and the server runs without it.
    ///
    /// # Errors
    /// One line that says what to do: this program can't have such a file.
    #[cfg_attr(
        not(feature = "history"),
        expect(unused_variables, reason = "no writer")
    )]
    pub(crate) fn start(ready: &mut Startup, inbox: &Inbox) -> Result<Self, String> {
        let Some(path) = ready.config.history_file.clone() else {
            return Ok(Self::default());
        };
        #[cfg(feature = "history")]
        return crate::history::writer::start(
            path,
            &mut ready.node,
            ready.meter.history_file(),
            inbox.clone(),
        );
        #[cfg(not(feature = "history"))]
        Err(format!(
            "--history-file '{}': this program was built without SQLite; leave the option out, or build it with the \
             feature history",
            path.display()
        ))
    }

    /// Takes an entry that the node has emitted with [`Output::Store`](mles_sansio::Output::Store).
    /// An entry that the history does not admit never reaches the file (M3.4, M3.8).
    pub(crate) fn store(&mut self, channel: Name, entry: impl Into<Record>) {
        let record = entry.into();
        if let Some(writer) = &mut self.writer
            && writer.config.history_admits(&channel, &record)
        {
            writer.new.push((channel, record));
        }
    }

    /// Asks for all entries so far to be written at once; `None` without a file. The receiver gets a signal when a killed
    /// server would not lose them, and is disconnected if the file can't take them now.
    pub(crate) fn commit(&mut self) -> Option<Receiver<()>> {
        let writer = self.writer.as_mut()?;
        let (waiter, signal) = sync_channel(1);
        writer.queue.put(&mut writer.new);
        writer.queue.commit(waiter);
        Some(signal)
    }

    /// Corrects dates as the node has done, and warns.
    pub(crate) fn correct_dates(&mut self, corrections: &[DateCorrection]) {
        if corrections.is_empty() {
            return;
        }
        for correction in corrections {
            tracing::warn!(
                "messages of a channel were dated up to {} hours ahead, because the clock of this machine was wrong: \
                 corrected their dates, so that other servers take them; check how this machine gets its time",
                correction.ahead / HOUR
            );
            tracing::debug!("corrected dates in {:?}", correction.channel);
        }
        if let Some(writer) = &mut self.writer {
            writer.queue.put(&mut writer.new);
            writer.queue.correct(corrections);
        }
    }

    /// Passes the new entries to the writer. Call it at the end of each iteration of the node's loop.
    pub(crate) fn flush(&mut self) {
        // It ends early if the file must not be used.
        self.writer.take_if(|writer| writer.thread.is_finished());
        let Some(writer) = &mut self.writer else {
            return;
        };
        if !writer.new.is_empty() {
            let oldest = writer.queue.put(&mut writer.new);
            if is_late(oldest, &mut writer.no_warning_before) {
                tracing::warn!(
                    "--history-file: the disk is slow: messages wait for more than 5 s, and a crash would lose them"
                );
            }
        }
    }

    /// Answers [`Message::ListHistory`](crate::Message::ListHistory).
    pub(crate) fn list(&mut self, node: &Node) {
        // Otherwise the writer would get a new entry again after the list.
        self.flush();
        if let Some(writer) = &self.writer {
            writer.queue.list(node);
        }
    }

    /// Makes the writer complete and close the file, without waiting for it. Call it when the node has handled
    /// `Event::Shutdown`: the node accepts no more messages, and the file must not wait for slow clients.
    pub(crate) fn close(&mut self) {
        if let Some(writer) = &mut self.writer {
            writer.queue.put(&mut writer.new);
            writer.queue.close();
        }
    }

    /// Waits until everything is in the file, or until `deadline`: the disk may be slow. Call it when the node's loop
    /// has ended, and the inbox is closed.
    pub(crate) fn finish(mut self, node: &Node, deadline: Instant) {
        self.list(node);
        let Some(writer) = self.writer else {
            return;
        };
        writer.queue.close();
        while !writer.thread.is_finished() && Instant::now() < deadline {
            std::thread::sleep(FINISH_POLL_INTERVAL);
            // It may want a last list.
            writer.queue.list(node);
        }
    }
}

/// Whether to warn that a message waits since `oldest`: once an hour.
fn is_late(oldest: Option<Instant>, no_warning_before: &mut Option<Instant>) -> bool {
    let now = Instant::now();
    let is_late = oldest.is_some_and(|at| now > at + DELAY_MAX);
    let warns = is_late && no_warning_before.is_none_or(|at| at < now);
    if warns {
        *no_warning_before = Some(now + Duration::from_micros(HOUR));
    }
    warns
}

/// In microseconds.
pub(crate) const HOUR: u64 = 60 * 60 * 1_000_000;

/// Messages wait for about a second at most if the disk is fast enough.
const DELAY_MAX: Duration = Duration::from_secs(5);

const FINISH_POLL_INTERVAL: Duration = Duration::from_millis(1);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_disk_is_reported_once() {
        let (now, mut no_warning_before) = (Instant::now(), None);
        for (oldest, warns) in [
            (None, false),
            (Some(now), false),
            (now.checked_sub(2 * DELAY_MAX), true),
            (now.checked_sub(2 * DELAY_MAX), false),
        ] {
            assert_eq!(is_late(oldest, &mut no_warning_before), warns);
        }
    }
}
