//! Opens the files, starts the threads, and passes the node's outputs to them.

use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use crate::observe::metrics::PushCounters;
use crate::program::startup::Startup;
use crate::tls::self_signed::data_directory;
use mles_common::io::thread::{SERVICE, spawn};
use mles_sansio::history::Deletion;
use mles_sansio::push::{Cause, Input, Output, Services, Subscription};
use rustix::fs::{FlockOperation, flock};

use super::contact::contact;
use super::key::ServerKey;
use super::log::Log;
use super::queue::{Content, Job, Queue};
use super::sender::Sender;
use super::store::Store;
use super::{KEY_FILE, SUBSCRIPTIONS_FILE};
use crate::inbox::Inbox;

/// The node's end of push.
#[derive(Debug)]
pub(crate) struct Push {
    queue: Arc<Queue>,
    store: Arc<Store>,
    pub(crate) log: Arc<Log>,
    /// When the server gives up on the last notifications. It is set when the server stops.
    deadline: OnceLock<Instant>,
    /// Keeps other servers from using the same files.
    _directory: File,
}

impl Push {
    /// Opens the files in the data directory, and starts the threads. If that fails, it logs why, and the server runs
    /// without push. The node gets its inputs from `inbox`, beginning with [`Input::Enable`].
    pub(crate) fn start(ready: &Startup, inbox: &Inbox) -> Option<Self> {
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
        let started = Self::open(ready, &directory, inbox);
        started
            .inspect_err(|why| tracing::warn!("no push notifications: {why}"))
            .ok()
    }

    fn open(ready: &Startup, directory: &Path, inbox: &Inbox) -> Result<Self, String> {
        let locked = lock_directory(directory)?;
        let counters = Arc::new(PushCounters::default());
        let (path, has_peers) = (
            directory.join(SUBSCRIPTIONS_FILE),
            ready.config.peering.is_on(),
        );
        let store = Arc::new(Store::open(path, has_peers, counters.clone())?);
        let stored = store.subscriptions();
        let key = ServerKey::open(&directory.join(KEY_FILE), !stored.is_empty())?;
        let public_key = key.public();
        let queue = Arc::new(Queue::default());
        let log = Arc::<Log>::default();

        let contact = contact(&ready.config, &ready.certificates.host_names());
        let sender = Sender::new(key, contact, queue.clone(), counters.clone());
        let (writer, ended) = (store.clone(), log.clone());
        let no_thread = |error| format!("cannot start a thread: {error}");
        // Every end of a subscription causes a write, at most once a second.
        spawn("push-file", SERVICE, move || writer.run(|| ended.flush())).map_err(no_thread)?;
        let (to_node, to_file) = (inbox.clone(), store.clone());
        spawn("push", SERVICE, move || sender.run(&to_node, &to_file)).map_err(no_thread)?;

        ready.meter.set_push(counters);
        let services = Services::new(ready.config.push_services.clone());
        let health = &ready.admission().health;
        health.set_push_services(&services.patterns());
        health.set_push_key(public_key);
        let server_id = store.server_id;
        inbox.send(Input::Enable {
            services,
            server_id,
            stored,
        });
        Ok(Self {
            queue,
            store,
            log,
            deadline: OnceLock::new(),
            _directory: locked,
        })
    }

    /// Passes the outputs of one step to the threads.
    pub(crate) fn apply(&self, outputs: &[Output]) {
        if outputs.is_empty() {
            return;
        }
        self.log.note(outputs);
        let send = |job| self.queue.add(job, Instant::now());
        for output in outputs {
            match output {
                Output::Subscribed(it) | Output::Resumed(it) => {
                    self.queue.cancel(&it.subscription);
                    self.store.insert(it);
                }
                Output::Dormant(it, _) => {
                    self.queue.cancel_all(&it.subscription);
                    self.store.insert(it);
                }
                Output::Renewed(it) => {
                    self.queue.cancel_warning(&it.subscription);
                    self.store.insert(it);
                }
                Output::Expiring(it) => {
                    send(Job::new(&it.subscription, Content::Expiring));
                    self.store.insert(it);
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
        self.store.remove(subscription);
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
        for input in unread {
            if let Input::Delivered(subscription) = input {
                self.store.renew(&subscription);
            }
        }
        let deadline = self.begin_shutdown();
        self.log.flush();
        // First, in case the process is ended during the wait.
        self.store.save();
        match self.queue.drain(deadline) {
            0 => {}
            1 => tracing::warn!("1 push notification is lost: {TOO_LATE}"),
            lost => tracing::warn!("{lost} push notifications are lost: {TOO_LATE}"),
        }
        self.store.save();
    }
}

impl Drop for Push {
    /// The process may go on, and start another server that uses the same files.
    fn drop(&mut self) {
        self.queue.close();
        self.store.close();
    }
}

/// Locks the directory for this process.
fn lock_directory(path: &Path) -> Result<File, String> {
    let shown = path.display();
    let directory = File::open(path).map_err(|error| format!("can't read '{shown}': {error}"))?;
    // Other errors mean that the file system has no such locks.
    match flock(&directory, FlockOperation::NonBlockingLockExclusive) {
        Err(rustix::io::Errno::WOULDBLOCK) => Err(format!(
            "another server uses '{shown}': give each its own XDG_DATA_HOME"
        )),
        Ok(()) | Err(_) => Ok(directory),
    }
}

/// How long a stop waits for the last notifications.
const LAST_SENDS: Duration = Duration::from_secs(2);

const TOO_LATE: &str = "the push service did not accept in time, and the server stops";
