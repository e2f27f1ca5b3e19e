//! The client library without its I/O: options, events, and the state machine that a runtime drives.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use mles_sansio::access::Rights;
use mles_sansio::client::{ClientConfig, Delivery, End};
use mles_sansio::{Frame, Name};

use crate::io::thread::lock;
use crate::tls::client_trust::Trust;

pub mod age;
pub mod chat;
pub mod dial;
pub mod feed_list;
pub mod link;
mod machine;
pub mod private;
pub mod secret;

pub use machine::{Action, ActivityFlag, Machine, Output};

/// Settings of a client.
#[derive(Clone, Debug)]
pub struct Options {
    /// Name, channel, key and behaviour.
    pub config: ClientConfig,
    /// The servers that it trusts.
    pub trust: Trust,
    /// Whether `Client::next` returns messages. Otherwise they are dropped.
    pub receive: bool,
    /// The largest message to receive, in bytes. Larger ones are skipped.
    pub max_message: usize,
}

impl Options {
    /// Without a key, with the system's certificates, for messages up to 64 MiB.
    pub fn new(uid: impl Into<Arc<str>>, channel: impl Into<Arc<str>>) -> Self {
        Self {
            config: ClientConfig::new(uid, channel),
            trust: Trust::System,
            receive: true,
            max_message: 64 << 20,
        }
    }
}

/// What a client reports to its user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A message or an announcement.
    Received(Delivery),
    /// The client is connected.
    Connected,
    /// The client is disconnected, and will reconnect.
    Waiting {
        /// The reason and the delay, for a person.
        why: String,
    },
    /// Follows a reconnect, before the first new message. It also reports any other gap.
    Resumed {
        /// Whether messages may be missing here.
        gap_possible: bool,
    },
    /// All later messages are live.
    CaughtUp {
        /// Number of messages that are sent again.
        resent: u64,
    },
    /// The client has ended. This is the last event.
    Ended {
        /// The reason.
        end: End,
        /// The reason and what to do, for a person.
        why: String,
    },
}

/// The progress of a client, readable from any thread.
#[derive(Clone, Debug)]
pub struct Progress {
    accepted: Arc<AtomicU64>,
    confirmed: Arc<AtomicU64>,
    ended: Arc<AtomicBool>,
    name: Arc<Mutex<Name>>,
    name_was_taken: Arc<AtomicBool>,
    rights: Arc<Mutex<Rights>>,
    left_out: Arc<Mutex<Vec<u64>>>,
    storage: Arc<Mutex<StorageProgress>>,
    /// Bytes of the largest message that the queue can hold.
    largest: usize,
}

/// What a client knows about the storage of its messages. Only for the other crates of Mles.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct StorageProgress {
    /// See [`Client::awaiting_storage`](mles_sansio::client::Client::awaiting_storage).
    pub awaited: Range<u64>,
    /// Number of earlier messages that were delivered, but may not be stored.
    pub not_stored: u64,
}

impl Progress {
    fn new(config: &ClientConfig) -> Self {
        Self {
            accepted: Arc::default(),
            confirmed: Arc::default(),
            ended: Arc::default(),
            name: Arc::new(Mutex::new(config.uid.clone())),
            name_was_taken: Arc::default(),
            rights: Arc::default(),
            left_out: Arc::default(),
            storage: Arc::default(),
            largest: config.queue_bytes.saturating_sub(OVERHEAD),
        }
    }

    /// Whether the client has changed its name because that name was in use.
    #[doc(hidden)]
    #[must_use]
    pub fn name_was_taken(&self) -> bool {
        self.name_was_taken.load(Ordering::Acquire)
    }

    /// Messages that the server has accepted, as far as the client can tell.
    #[must_use]
    pub fn accepted(&self) -> u64 {
        self.accepted.load(Ordering::Relaxed)
    }

    /// The same without those that a lost server may not have stored. This number can fall.
    #[must_use]
    pub fn confirmed(&self) -> u64 {
        self.confirmed.load(Ordering::Relaxed)
    }

    /// Whether the client has ended: it takes no more messages.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        self.ended.load(Ordering::Acquire)
    }

    /// The current name of the client.
    #[must_use]
    pub fn name(&self) -> Name {
        lock(&self.name).clone()
    }

    /// What the server allows the client. Both rights, until it says otherwise.
    #[must_use]
    pub fn rights(&self) -> Rights {
        *lock(&self.rights)
    }

    /// The indexes of messages that were omitted since the last call because they are too big for the server.
    #[must_use]
    pub fn take_left_out(&self) -> Vec<u64> {
        std::mem::take(&mut lock(&self.left_out))
    }

    /// Only for the other crates of Mles.
    #[doc(hidden)]
    #[must_use]
    pub fn storage(&self) -> StorageProgress {
        lock(&self.storage).clone()
    }

    /// Checks the size of a message.
    ///
    /// # Errors
    /// One line: it is too big.
    pub fn admit(&self, frame: &Frame) -> Result<(), String> {
        self.admit_size(frame.payload.len())
    }

    /// The same for a message of this many bytes.
    ///
    /// # Errors
    /// One line: it is too big.
    pub fn admit_size(&self, size: usize) -> Result<(), String> {
        match size > self.largest {
            true => Err(format!(
                "{size} bytes are too much for one message: the client's queue holds {}",
                self.largest
            )),
            false => Ok(()),
        }
    }
}

/// The error of a client that has ended.
pub const ENDED: &str = "the client has ended";

/// Size of the queue from the user to the client.
pub const COMMANDS: usize = 256;

/// Size of the queue from the client to its user. When it is full, the client stops reading.
pub const EVENTS: usize = 256;

/// Time for the other end to receive the answer to its close frame.
pub const LINGER: std::time::Duration = std::time::Duration::from_secs(2);

/// Upper bound for the overhead of a queued message.
const OVERHEAD: usize = 1024;
