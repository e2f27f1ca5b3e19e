//! Web Push for both servers (`docs/notifications.md`).
//!
//! The core decides who is notified ([`mles_sansio::push`]). This crate executes its outputs on two threads: one sends
//! notifications, and one writes `push.json`. The node's thread waits for neither.

use std::collections::BTreeSet;
use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant, UNIX_EPOCH};

use crate::observe::metrics::PushCounters;
use crate::program::startup::Startup;
use crate::tls::self_signed::data_directory;
use mles_common::io::thread::{SERVICE, lock, spawn};
use mles_sansio::Name;
use mles_sansio::push::{Cause, Effect, Input, Output, Services, Stored, Subscription};
use rustix::fs::{FlockOperation, flock};

mod check;
mod contact;
mod encryption;
mod file;
mod key;
mod log;
mod queue;
mod reply;
mod reports;
mod sender;
mod store;
#[cfg(test)]
mod tests;

pub use check::check_files;
use contact::contact;
use key::ServerKey;
use log::Log;
use queue::{Content, Job, Queue};
use reports::Reports;
use sender::Sender;
use store::Store;

/// The node's end of push.
#[derive(Debug)]
pub struct Push {
    /// The content of `Input::Enable`, until the node has it.
    initial: Mutex<Option<(Services, Vec<Stored>)>>,
    reports: Arc<Reports>,
    queue: Arc<Queue>,
    store: Arc<Store>,
    log: Arc<Log>,
    /// When the server gives up on the last notifications. It is set when the server stops.
    deadline: OnceLock<Instant>,
    /// Keeps other servers from using the same files.
    _directory: File,
}

impl Push {
    /// Opens the files in the data directory, and starts the threads. If that fails, it logs why, and the server runs
    /// without push. `wake` has to make the node's thread call [`Push::take_inputs`].
    pub fn start(ready: &Startup, wake: impl Fn() + Send + 'static) -> Option<Self> {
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
        let started = Self::open(ready, &directory, wake);
        started
            .inspect_err(|why| tracing::warn!("no push notifications: {why}"))
            .ok()
    }

    fn open(
        ready: &Startup,
        directory: &Path,
        wake: impl Fn() + Send + 'static,
    ) -> Result<Self, String> {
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
        let (reports, log) = (Arc::<Reports>::default(), Arc::<Log>::default());

        let contact = contact(&ready.config, &ready.certificates.host_names());
        let sender = Sender::new(key, contact, queue.clone(), counters.clone());
        let (writer, reported, ended) = (store.clone(), reports.clone(), log.clone());
        let no_thread = |error| format!("cannot start a thread: {error}");
        // Every end of a subscription causes a write, at most once a second.
        spawn("push-file", SERVICE, move || writer.run(|| ended.flush())).map_err(no_thread)?;
        wake();
        spawn("push", SERVICE, move || sender.run(&reported, wake)).map_err(no_thread)?;

        ready.meter.set_push(counters);
        let services = Services::new(ready.config.push_services.clone());
        let health = &ready.admission().health;
        health.set_push_services(&services.patterns());
        health.set_push_key(public_key);
        Ok(Self {
            initial: Mutex::new(Some((services, stored))),
            reports,
            queue,
            store,
            log,
            deadline: OnceLock::new(),
            _directory: locked,
        })
    }

    /// The arguments for `Node::handle_push` that have arrived since the last call.
    pub fn take_inputs(&self) -> Vec<Input> {
        let initial = lock(&self.initial).take();
        let enable = initial.map(|(services, stored)| Input::Enable {
            services,
            server_id: self.store.server_id,
            stored,
        });
        let delivered = self.reports.take_delivered().map(Input::Delivered);
        let gone = self.take_gone().into_iter().map(Input::Gone);
        enable.into_iter().chain(delivered).chain(gone).collect()
    }

    /// Passes the `Node::push_outputs` of one call to the threads.
    pub fn apply(&self, outputs: &[Output]) {
        if outputs.is_empty() {
            return;
        }
        self.log.note(outputs);
        let send = |job| self.queue.add(job, Instant::now());
        for output in outputs {
            match output {
                Output::Subscribed(it) | Output::Dormant(it, _) | Output::Resumed(it) => {
                    self.queue.cancel(&it.subscription);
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

    fn remove(&self, subscription: &Subscription) {
        self.queue.cancel(subscription);
        self.store.remove(subscription);
    }

    /// The arguments of `Node::enable_push`, once. [`Push::take_inputs`] is the complete form.
    pub fn take_initial(&self) -> Option<(Services, Vec<Arc<Subscription>>)> {
        let (services, stored) = lock(&self.initial).take()?;
        let subscriptions = stored.into_iter().map(|it| it.subscription);
        Some((services, subscriptions.collect()))
    }

    /// The endpoints for `Node::forget_device`. [`Push::take_inputs`] is the complete form.
    pub fn take_gone(&self) -> BTreeSet<Name> {
        self.reports.take_gone()
    }

    /// Passes an effect of the node to the threads. [`Push::apply`] is the complete form.
    pub fn execute(&self, effect: &Effect) {
        match effect {
            Effect::Subscribed(it) => self.apply(&[Output::Subscribed(it.clone().into())]),
            Effect::Unsubscribed(it) => self.remove(it),
            Effect::Notify(it) => self.apply(&[Output::Notify(it.clone())]),
            Effect::UnknownService => self.log.unknown_service(""),
        }
    }

    /// Begins to send all notifications that wait, including retries (N2.5). Call it after the node
    /// has handled `Event::Shutdown`. Returns the time until which [`Push::finish`] waits.
    pub fn begin_shutdown(&self) -> Instant {
        *self.deadline.get_or_init(|| {
            let now = Instant::now();
            self.queue.hurry(now);
            now + LAST_SENDS
        })
    }

    /// Whether [`begin_shutdown`](Self::begin_shutdown) has been called.
    #[must_use]
    pub fn is_shutting_down(&self) -> bool {
        self.deadline.get().is_some()
    }

    /// Writes the subscriptions, and waits for the last notifications until 2 s after the shutdown
    /// began. The log says how many notifications are lost.
    pub fn finish(&self) {
        let deadline = self.begin_shutdown();
        self.log.flush();
        // First, in case the process is ended during the wait.
        self.store.save();
        match self.queue.drain(deadline) {
            0 => {}
            1 => tracing::warn!("1 push notification is lost: {TOO_LATE}"),
            lost => tracing::warn!("{lost} push notifications are lost: {TOO_LATE}"),
        }
        let unix = UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
        for subscription in self.reports.take_delivered() {
            self.store.renew(&subscription, unix);
        }
        self.store.save();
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

const KEY_FILE: &str = "push.key";
const SUBSCRIPTIONS_FILE: &str = "push.json";

/// How long a stop waits for the last notifications.
const LAST_SENDS: Duration = Duration::from_secs(2);

const TOO_LATE: &str = "the push service did not accept in time, and the server stops";
