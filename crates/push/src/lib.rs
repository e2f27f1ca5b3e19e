//! Web Push for both servers (`docs/notifications.md`).
//!
//! The core decides who is notified ([`mles_sansio::push`]). This crate executes its effects on two threads: one sends
//! notifications, and one writes `push.json`. The node's thread waits for neither.

use std::collections::BTreeSet;
use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use mles_common::io::thread::{SERVICE, lock, spawn};
use mles_sansio::Name;
use mles_sansio::push::{Effect, Services, Subscription};
use mles_server::config::Config;
use mles_server::observe::metrics::PushCounters;
use mles_server::program::startup::Startup;
use mles_server::tls::self_signed::data_directory;
use rustix::fs::{FlockOperation, flock};

mod encryption;
mod key;
mod queue;
mod sender;
mod store;
#[cfg(test)]
#[path = "../../common/src/io/test_dir.rs"]
mod test_dir;
#[cfg(test)]
mod tests;

use key::ServerKey;
use queue::Queue;
use sender::Sender;
use store::Store;

/// The node's end of push.
#[derive(Debug)]
pub struct Push {
    /// The arguments of `Node::enable_push`, until the node has them.
    initial: Mutex<Option<(Services, Vec<Arc<Subscription>>)>>,
    /// Endpoints that their service does not know any more.
    gone: Arc<Mutex<BTreeSet<Name>>>,
    queue: Arc<Queue>,
    store: Arc<Store>,
    has_logged_unknown_service: AtomicBool,
    /// Keeps other servers from using the same files.
    _directory: File,
}

impl Push {
    /// Opens the files in the data directory, and starts the threads. If that fails, it logs why, and the server runs
    /// without push. `wake` has to make the node's thread call [`Push::take_initial`] and [`Push::take_gone`].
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
        let store = Arc::new(Store::open(directory.join("push.json"), counters.clone())?);
        let stored = store.subscriptions();
        let key = ServerKey::open(&directory.join("push.key"), !stored.is_empty())?;
        let public_key = key.public();
        let queue = Arc::new(Queue::default());
        let gone: Arc<Mutex<BTreeSet<Name>>> = Arc::default();

        let contact = contact(&ready.config, &ready.certificates.host_names());
        let sender = Sender::new(key, contact, queue.clone(), counters.clone());
        let (writer, reported) = (store.clone(), gone.clone());
        let no_thread = |error| format!("cannot start a thread: {error}");
        spawn("push-file", SERVICE, move || writer.run()).map_err(no_thread)?;
        wake();
        let report_gone = move |endpoint| {
            lock(&reported).insert(endpoint);
            wake();
        };
        spawn("push", SERVICE, move || sender.run(report_gone)).map_err(no_thread)?;

        ready.meter.set_push(counters);
        ready.admission().health.set_push_key(public_key);
        let services = Services::new(ready.config.push_services.clone());
        Ok(Self {
            initial: Mutex::new(Some((services, stored))),
            gone,
            queue,
            store,
            has_logged_unknown_service: AtomicBool::new(false),
            _directory: locked,
        })
    }

    /// The arguments of `Node::enable_push`, once.
    pub fn take_initial(&self) -> Option<(Services, Vec<Arc<Subscription>>)> {
        lock(&self.initial).take()
    }

    /// The endpoints for `Node::forget_device`.
    pub fn take_gone(&self) -> BTreeSet<Name> {
        std::mem::take(&mut lock(&self.gone))
    }

    /// Passes an effect of the node to the threads.
    pub fn execute(&self, effect: &Effect) {
        match effect {
            Effect::Subscribed(subscription) => {
                self.queue.cancel(subscription);
                self.store.insert(subscription);
            }
            Effect::Unsubscribed(subscription) => {
                self.queue.cancel(subscription);
                self.store.remove(subscription);
            }
            Effect::Notify(it) => self.queue.add(it.into(), Instant::now()),
            Effect::UnknownService => {
                let has_logged = &self.has_logged_unknown_service;
                if !has_logged.swap(true, Ordering::Relaxed) {
                    tracing::info!(
                        "a device gets no notifications, because its push service is unknown: --push-service adds one"
                    );
                }
            }
        }
    }

    /// Writes what has changed in the subscriptions. Notifications that still wait are lost.
    pub fn finish(&self) {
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

/// The claim `sub` of tokens (RFC 8292 section 2.1). Apple refuses tokens without it, and local names in it.
fn contact(config: &Config, certificate_names: &[String]) -> String {
    let acme = config.acme.as_ref();
    if let Some(email) = acme.and_then(|acme| acme.contacts.first()) {
        return format!("mailto:{email}");
    }
    let domains = acme
        .iter()
        .flat_map(|acme| &acme.domains)
        .map(AsRef::as_ref);
    let own = certificate_names.iter().filter(|_| !config.local_mode());
    let mut names = domains.chain(own.map(String::as_str));
    let name = names.find(|name| is_public(name)).unwrap_or("example.org");
    format!("https://{name}")
}

fn is_public(host: &str) -> bool {
    let local = ["arpa", "home", "internal", "lan", "local", "localhost"];
    let is_name = |last: &str| last.starts_with(|letter: char| letter.is_ascii_alphabetic());
    let last = host.rsplit_once('.').map(|(_, last)| last);
    last.is_some_and(|last| is_name(last) && !local.contains(&last))
}
