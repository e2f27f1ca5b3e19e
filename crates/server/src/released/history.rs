//! The history file with a mailbox.

use std::collections::VecDeque;
use std::sync::mpsc::Receiver;
use std::time::Instant;

use mles_sansio::{DateCorrection, Entry, Event, Input, Name, Record, Sent};

use crate::history::config::ArchiveSettings;
use crate::inbox::{Inbox, Message};
use crate::program::startup::Startup;
use crate::{Node, history};

/// Passes the history of a node to the thread that writes it.
#[derive(Debug, Default)]
pub struct Recorder {
    pub(super) inner: history::Recorder,
    pub(super) mailbox: Inbox,
    /// For each restored entry that the node has not handled yet, what its event has no place for.
    restored_sent: VecDeque<Option<Sent>>,
}

impl Recorder {
    /// Restores the history from `--history-file`, and starts the thread that writes it. Call it before anybody can
    /// connect. `wake` has to start an iteration of the node's loop, from any thread.
    ///
    /// # Errors
    /// One line that says what to do: this program can't have such a file.
    pub fn start(ready: &mut Startup, wake: impl Fn() + Send + 'static) -> Result<Self, String> {
        let mailbox = super::mailbox(wake);
        Ok(Self::new(
            history::Recorder::start(ready, &ArchiveSettings::default(), &mailbox)?,
            mailbox,
        ))
    }

    pub(super) fn new(inner: history::Recorder, mailbox: Inbox) -> Self {
        Self {
            inner,
            mailbox,
            restored_sent: VecDeque::new(),
        }
    }

    /// Takes an entry that the node has emitted with [`StoreHistory`](mles_sansio::Action::StoreHistory).
    pub fn store(&mut self, channel: Name, entry: impl Into<Record>) {
        self.inner.store(channel, entry.into(), None);
    }

    /// Asks for all entries so far to be written at once; `None` without a file. The receiver gets a signal when they
    /// are, and is disconnected if the file can't take them now.
    pub fn commit(&mut self) -> Option<Receiver<()>> {
        self.inner.commit(None)
    }

    /// Call it after each event with [`mles_sansio::Node::date_corrections`].
    pub fn correct_dates(&mut self, corrections: &[DateCorrection]) {
        self.inner.correct_dates(corrections);
    }

    /// Adds events for the node. Call it at the start of each iteration of the node's loop.
    pub fn take_events(&mut self, events: &mut Vec<Event>) {
        for message in super::take_all(&self.mailbox) {
            if let Message::Input(Input::Restore { channel, record }) = message {
                let Record { entry, sent } = record;
                self.restored_sent.push_back(sent);
                events.push(Event::Restored { channel, entry });
            }
        }
    }

    /// Completes the entry of the next [`Event::Restored`] from [`take_events`](Self::take_events).
    pub fn restored_record(&mut self, entry: Entry) -> Record {
        let sent = self.restored_sent.pop_front().flatten();
        Record { entry, sent }
    }

    /// Passes the entries on. Call it at the end of each iteration of the node's loop.
    pub fn iterate(&mut self, node: &Node) {
        self.inner.list(node);
    }

    /// Waits until everything is in the file, or until `deadline`. Call it at the end of the node's loop.
    pub fn finish(self, node: &Node, deadline: Instant) {
        self.mailbox.close();
        self.inner.finish(node, deadline);
    }
}
