//! The interface of version 0.1, built on [`Inbox`] and [`Driver`](crate::Driver). Our own programs do not use it.
//!
//! In this interface, each feature has its own mailbox, and [`Event::Timeout`] also means "check the mailboxes". The
//! crates in `compat/` export these items under their released paths.

use std::sync::{Arc, Mutex};

use mles_common::io::thread::lock;
use mles_connection::admission::Accepted;
use mles_connection::reader::Reader;
use mles_connection::transport::Tls;
use mles_sansio::access::Rules;
use mles_sansio::{Event, Name};

use crate::config::Config;
use crate::inbox::{Inbox, Message};
use crate::keys::{KeyCounters, KeysWatch};
use crate::observe::metrics::Meter;
use crate::program::services::Services;
use crate::program::signals::{self, Signals};
use crate::program::startup::Startup;
use crate::web::Web;
use crate::web::channels::{Call, Channels};

mod driver;
mod history;
mod push;
mod server;

pub use history::Recorder;
pub use push::Push;
pub use server::{Input, NodeHost, Running, Server};

/// An inbox that passes each message to `deliver`, on the thread of a sender.
fn forwarding(deliver: impl Fn(Message) + Send + 'static) -> Inbox {
    let inbox = Inbox::default();
    // The lock keeps the messages in order.
    let (own, deliver) = (inbox.clone(), Mutex::new(deliver));
    inbox.wake_with(move || {
        let deliver = lock(&deliver);
        take_all(&own).into_iter().for_each(&*deliver);
    });
    inbox
}

/// An inbox that calls `wake` when it has something new.
fn mailbox(wake: impl Fn() + Send + 'static) -> Inbox {
    let (inbox, wake) = (Inbox::default(), Mutex::new(wake));
    inbox.wake_with(move || lock(&wake)());
    inbox
}

fn take_all(inbox: &Inbox) -> Vec<Message> {
    let mut messages = Vec::new();
    inbox.take(&mut messages);
    messages
}

/// The mailbox for the rules of the key file.
#[derive(Debug)]
pub struct WatchedKeys {
    /// Until [`Services::start`] takes it.
    watch: Mutex<Option<KeysWatch>>,
    changed: Mutex<Option<Arc<Rules>>>,
    counters: Arc<KeyCounters>,
}

impl WatchedKeys {
    fn new(counters: Arc<KeyCounters>, watch: Option<KeysWatch>) -> Self {
        Self {
            watch: Mutex::new(watch),
            changed: Mutex::default(),
            counters,
        }
    }

    /// The rules for the node, if they have changed since the last call.
    pub fn take_changed(&self) -> Option<Arc<Rules>> {
        lock(&self.changed).take()
    }

    /// Counts a use of the line with this `who`, or a refusal.
    pub fn count(&self, who: Option<&Name>, is_refused: bool) {
        self.counters.count(who, is_refused);
    }
}

impl Meter {
    /// The mailbox for the rules of the key file, if this meter comes from [`Startup::new`].
    pub fn keys(&self) -> Option<&WatchedKeys> {
        self.released_keys.get()
    }

    fn put_rules(&self, rules: Arc<Rules>) {
        if let Some(keys) = self.keys() {
            *lock(&keys.changed) = Some(rules);
        }
    }
}

impl Startup {
    /// Prepares everything that can fail.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn new(config: Config) -> Result<Self, String> {
        let (ready, watch) = Self::prepare(config)?;
        if let Some(watch) = watch {
            if watch.rules.iter().any(|rule| rule.rate.is_some()) {
                tracing::warn!("--keys: this program applies rate= only to HTTP requests");
            }
            let keys = || WatchedKeys::new(watch.counters.clone(), Some(watch));
            ready.meter.released_keys.get_or_init(keys);
        }
        Ok(ready)
    }
}

impl Services {
    /// Starts the threads. `report` gets events for the node. [`Event::Shutdown`] is one of them: then it has to close
    /// the listeners, and call [`begin_shutdown`](crate::program::startup::begin_shutdown), before the node gets the
    /// event. A second signal, or a client that does not close in time, ends the process.
    ///
    /// # Errors
    /// One line: the system has no thread, or refuses a signal.
    pub fn start(
        self,
        signals: Signals,
        report: impl Fn(Event) + Send + Sync + 'static,
    ) -> Result<(), String> {
        let (meter, mailbox) = (self.meter.clone(), self.meter.clone());
        let inbox = forwarding(move |message| {
            if let Message::Input(mles_sansio::Input::Event(event)) = message {
                report(event);
            } else if let Message::Input(mles_sansio::Input::SetRules(rules)) = message {
                mailbox.put_rules(rules);
                report(Event::Timeout);
            }
        });
        let keys = meter.keys().and_then(|keys| lock(&keys.watch).take());
        let watchers = self.start_threads(keys, &inbox)?;
        let reactions = signals::Reactions {
            stop: Box::new(move || _ = inbox.send(Event::Shutdown)),
            stop_timeout: std::time::Duration::ZERO,
            restarter: None,
        };
        signals::start(signals, watchers, &meter, reactions)
    }
}

/// The way from the web server to the node's thread.
pub trait Host: Send + Sync {
    /// Passes a call on, or drops it if the node has ended.
    fn call(&self, call: Call);

    /// Starts the session of a connection that reads messages.
    fn open(&self, accepted: Accepted, tls: Tls, reader: Box<Reader>);
}

impl Web {
    /// Answers requests for channels from now on.
    pub fn serve_channels(&self, config: &Config, host: Box<dyn Host>) {
        let mut channels = Channels::new(config, Inbox::default(), None);
        channels.released_host = Some(host);
        self.channels.get_or_init(|| channels);
    }
}
