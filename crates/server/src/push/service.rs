//! Passes the node's outputs to the threads of push.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use mles_sansio::history::Deletion;
use mles_sansio::push::{Cause, Input, Output, Subscription};

use super::Setup;
use super::log::Log;
use super::opening::{Files, Opener};
use super::queue::{Content, Job, Queue};
use super::store::Store;
use crate::base::inbox::Inbox;
use crate::base::installation::data_directory;
use crate::base::periodic::Trigger;

/// The node's end of push.
#[derive(Debug)]
pub(crate) struct Push {
    queue: Arc<Queue>,
    /// Empty while the server waits for its predecessor.
    files: Arc<OnceLock<Files>>,
    pub(crate) log: Arc<Log>,
    /// When the server gives up on the last notifications. It is set when the server stops.
    deadline: OnceLock<Instant>,
    _retry: Option<Trigger>,
}

impl Push {
    /// Opens the files in the data directory, and starts the threads. If that fails, it logs why, and the server runs
    /// without push. The node gets its inputs from `inbox`, beginning with [`Input::Enable`].
    ///
    /// If another server has the files, this one takes them over if they become free within `patience`.
    pub(crate) fn start(setup: Setup, inbox: &Inbox, patience: Duration) -> Option<Self> {
        let Some(directory) = data_directory(&|name| std::env::var_os(name)) else {
            tracing::debug!("no push notifications: neither XDG_DATA_HOME nor HOME is set");
            return None;
        };
        // A server may be meant to write nothing, so this is no warning.
        let created = DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&directory);
        if let Err(error) = created {
            let shown = directory.display();
            tracing::info!(
                "no push notifications: can't create '{shown}': {error}; set XDG_DATA_HOME to a directory that this user can write"
            );
            return None;
        }
        let (opener, files) = (Opener::new(setup, directory, inbox), Arc::default());
        let (queue, log) = (opener.queue.clone(), opener.log.clone());
        let retry = opener.start(&files, patience);
        Some(Self {
            queue,
            files,
            log,
            deadline: OnceLock::new(),
            _retry: retry
                .inspect_err(|why| tracing::warn!("no push notifications: {why}"))
                .ok()?,
        })
    }

    fn store(&self) -> Option<&Store> {
        self.files.get().map(|files| &*files.store)
    }

    /// Passes the outputs of one step to the threads.
    pub(crate) fn apply(&self, outputs: &[Output]) {
        let Some(store) = self.store().filter(|_| !outputs.is_empty()) else {
            return;
        };
        self.log.note(outputs);
        let send = |job| self.queue.add(job, Instant::now());
        for output in outputs {
            match output {
                Output::Subscribed(it) | Output::Resumed(it) => {
                    self.queue.cancel(&it.subscription);
                    store.insert(it);
                }
                Output::Dormant(it, _) => {
                    self.queue.cancel_all(&it.subscription);
                    store.insert(it);
                }
                Output::Renewed(it) => {
                    self.queue.cancel_warning(&it.subscription);
                    store.insert(it);
                }
                Output::Expiring(it) => {
                    send(Job::new(&it.subscription, Content::Expiring));
                    store.insert(it);
                }
                Output::Ended(it, cause) => {
                    self.remove(it);
                    if *cause == Cause::Limit {
                        send(Job::new(it, Content::Ended)); // N3.5
                    }
                }
                Output::Notify(it) => send(it.into()),
                Output::UnknownService(_) | _ => {}
            }
        }
    }

    /// Keeps the text of a deleted message out of the notifications that wait for a push service.
    pub(crate) fn delete(&self, deletion: &Deletion) {
        self.queue.delete(&deletion.channel, deletion.range);
    }

    pub(crate) fn remove(&self, subscription: &Subscription) {
        self.queue.cancel_all(subscription);
        if let Some(store) = self.store() {
            store.remove(subscription);
        }
    }

    /// Begins to send all notifications that wait, including retries (N2.5). Call it after the node
    /// has handled `Event::Shutdown`. Returns the time until which [`Push::finish`] waits.
    pub(crate) fn begin_shutdown(&self) -> Instant {
        *self.deadline.get_or_init(|| {
            let now = Instant::now();
            self.queue.hurry(now);
            now + LAST_SENDS
        })
    }

    /// Whether [`begin_shutdown`](Self::begin_shutdown) has been called.
    #[must_use]
    pub(crate) fn is_shutting_down(&self) -> bool {
        self.deadline.get().is_some()
    }

    /// Writes the subscriptions, and waits for the last notifications until 2 s after the shutdown
    /// began. The log says how many notifications are lost. `unread` are the inputs that the node has not handled.
    pub(crate) fn finish(&self, unread: Vec<Input>) {
        let Some(store) = self.store() else {
            return;
        };
        for input in unread {
            if let Input::Delivered(subscription) = input {
                store.renew(&subscription);
            }
        }
        let deadline = self.begin_shutdown();
        self.log.flush();
        // First, in case the process is ended during the wait.
        store.save();
        match self.queue.drain(deadline) {
            0 => {}
            1 => tracing::warn!("1 push notification is lost: {TOO_LATE}"),
            lost => tracing::warn!("{lost} push notifications are lost: {TOO_LATE}"),
        }
        store.save();
    }
}

impl Drop for Push {
    /// The process may go on, and start another server that uses the same files.
    fn drop(&mut self) {
        self.queue.close();
    }
}

/// How long a stop waits for the last notifications.
const LAST_SENDS: Duration = Duration::from_secs(2);

const TOO_LATE: &str = "the push service did not accept in time, and the server stops";
