//! The side of the node's thread.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crate::Node;
use crate::program::startup::Startup;
use mles_sansio::{Config, DateCorrection, Entry, Event, Name, Record, Sent};

use crate::history::queue::{Queue, Stored};

/// Passes the history of a node to the thread that writes it.
#[derive(Debug, Default)]
pub struct Recorder {
    /// `None` without `--history-file`.
    pub(crate) writer: Option<WriterHandle>,
    /// For each restored entry that the node has not handled yet, what its event has no place for.
    pub(crate) restored_sent: VecDeque<Option<Sent>>,
}

#[derive(Debug)]
pub(crate) struct WriterHandle {
    pub(crate) queue: Arc<Queue>,
    /// Entries of a file that could not be opened at the start of the server.
    pub(crate) restored: Receiver<Vec<Stored>>,
    pub(crate) thread: JoinHandle<()>,
    /// New entries of this iteration of the node's loop.
    pub(crate) new: Vec<Stored>,
    pub(crate) no_warning_before: Option<Instant>,
    /// The node's settings, which decide what the history admits.
    pub(crate) config: Config,
}

impl Recorder {
    /// Restores the history from `--history-file`, and starts the thread that writes it. Call it before anybody can
    /// connect. `wake` has to start an iteration of the node's loop, from any thread.
    ///
    /// No state of the file is an error: then the log says so, and the server runs without it.
    ///
    /// # Errors
    /// One line that says what to do: this program can't have such a file.
    #[cfg_attr(
        not(feature = "history"),
        expect(unused_variables, reason = "no writer")
    )]
    pub fn start(ready: &mut Startup, wake: impl Fn() + Send + 'static) -> Result<Self, String> {
        let Some(path) = ready.config.history_file.clone() else {
            return Ok(Self::default());
        };
        #[cfg(feature = "history")]
        return crate::history::writer::start(
            path,
            &mut ready.node,
            ready.meter.history_file(),
            wake,
        );
        #[cfg(not(feature = "history"))]
        Err(format!(
            "--history-file '{}': this program was built without SQLite; leave the option out, or build it with the \
             feature history",
            path.display()
        ))
    }

    /// Takes an entry that the node has emitted with [`StoreHistory`](mles_sansio::Action::StoreHistory).
    /// An entry that the history does not admit never reaches the file (M3.4, M3.8).
    pub fn store(&mut self, channel: Name, entry: impl Into<Record>) {
        let record = entry.into();
        if let Some(writer) = &mut self.writer
            && writer.config.history_admits(&channel, &record)
        {
            writer.new.push((channel, record));
        }
    }

    /// Asks for all entries so far to be written at once; `None` without a file. The receiver gets a signal when a killed
    /// server would not lose them, and is disconnected if the file can't take them now.
    pub fn commit(&mut self) -> Option<Receiver<()>> {
        let writer = self.writer.as_mut()?;
        let (waiter, signal) = sync_channel(1);
        writer.queue.put(&mut writer.new);
        writer.queue.commit(waiter);
        Some(signal)
    }

    /// Corrects dates as the node has done, and warns. Call it after each event with [`mles_sansio::Node::date_corrections`].
    pub fn correct_dates(&mut self, corrections: &[DateCorrection]) {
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

    /// Adds events for the node. Call it at the start of each iteration of the node's loop.
    pub fn take_events(&mut self, events: &mut Vec<Event>) {
        let writer = self.writer.iter();
        let restored = writer.filter_map(|writer| writer.restored.try_recv().ok());
        for (channel, Record { entry, sent }) in restored.flatten() {
            self.restored_sent.push_back(sent);
            events.push(Event::Restored { channel, entry });
        }
    }

    /// Completes the entry of the next [`Event::Restored`] from [`take_events`](Self::take_events).
    pub fn restored_record(&mut self, entry: Entry) -> Record {
        let sent = self.restored_sent.pop_front().flatten();
        Record { entry, sent }
    }

    /// Passes the entries on. Call it at the end of each iteration of the node's loop.
    pub fn iterate(&mut self, node: &Node) {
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
        writer.queue.list(node);
    }

    /// Makes the writer complete and close the file, without waiting for it. Call it when the node has handled
    /// [`Event::Shutdown`]: the node accepts no more messages, and the file must not wait for slow clients.
    pub fn close(&mut self) {
        if let Some(writer) = &mut self.writer {
            writer.queue.put(&mut writer.new);
            writer.queue.close();
        }
    }

    /// Waits until everything is in the file, or until `deadline`: the disk may be slow. Call it at the end of the node's
    /// loop.
    pub fn finish(mut self, node: &Node, deadline: Instant) {
        self.iterate(node);
        let Some(mut writer) = self.writer else {
            return;
        };
        // The writer may be waiting for the node to take entries.
        writer.restored = std::sync::mpsc::channel().1;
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
