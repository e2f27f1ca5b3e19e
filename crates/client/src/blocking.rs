//! The client for plain threads: its methods block.
//!
//! ```no_run
//! use mles_client::{Error, Options, blocking::Client};
//!
//! fn warn(text: &str) -> Result<(), Error> {
//!     let options = Options::new("monitor", "alerts").key("secret").receive(false);
//!     let client = Client::connect("wss://mles.example", options)?;
//!     client.send(text)?;
//!     client.close() // waits until the server has accepted everything
//! }
//! ```

use std::fmt;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::Instant;

use mles_sansio::{Frame, Name};

use crate::{Error, Message, Options, Position, Rights, Update};

/// A client for any number of threads, which share its clones. It ends when the last one is dropped, or when it has
/// [closed](Self::close).
#[derive(Clone, Debug)]
pub struct Client(pub(crate) crate::Client);

/// There was no event before the deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimedOut;

impl Client {
    /// Does the same as [`Client::connect`](crate::Client::connect).
    ///
    /// # Errors
    /// Those of [`Client::connect`](crate::Client::connect).
    pub fn connect(url: &str, options: Options) -> Result<Self, Error> {
        block_on(crate::Client::connect(url, options), thread::park).map(Self)
    }

    /// Does the same as [`Client::start`](crate::Client::start).
    ///
    /// # Errors
    /// An option is invalid, or the system has no thread or no file descriptor.
    pub fn start(url: &str, options: Options) -> Result<Self, Error> {
        crate::Client::start(url, options).map(Self)
    }

    /// Sends a message: a [`Frame`], a text, or a vector of bytes. Returns when it is in the client's queue, and waits
    /// while that is full.
    ///
    /// # Errors
    /// - [`Error::TooBig`]: the message is larger than the queue.
    /// - The error that has ended the client, as [`close`](Self::close) returns it. For example, this is
    ///   [`Error::Refused`] after the server has rejected the key.
    /// - [`Error::Ended`]: the client [finishes](Self::finish), or has ended without an error.
    pub fn send(&self, message: impl Into<Frame>) -> Result<(), Error> {
        block_on(self.0.send(message), thread::park)
    }

    /// Sends what is in the queue, waits until the server has accepted it, and ends the client. While the server can't
    /// be reached, it goes on trying: [`finish`](Self::finish) and [`next_update_until`](Self::next_update_until) have a deadline. After
    /// the end, it returns the reason at once.
    ///
    /// Like [`Client::close`](crate::Client::close), it also waits until an archive has stored the messages.
    ///
    /// # Errors
    /// - [`Error::NotStored`]: all messages were delivered, but the server may not have stored some.
    /// - Any other error: the server has refused the client or a message, or does not confirm the last ones.
    pub fn close(&self) -> Result<(), Error> {
        block_on(self.0.close(), thread::park)
    }

    /// Does the same as [`close`](Self::close) without waiting. [`Event::Ended`](crate::Event::Ended) reports the end.
    pub fn finish(&self) {
        self.0.finish();
    }

    /// How many sent messages the server has accepted.
    #[must_use]
    pub fn accepted(&self) -> u64 {
        self.0.accepted()
    }

    /// The same without those that a lost server may not have stored, until the next server has answered. So this number can
    /// fall; see [`Options::resend_after_crash`].
    #[must_use]
    pub fn confirmed(&self) -> u64 {
        self.0.confirmed()
    }

    /// Does the same as [`Client::not_stored`](crate::Client::not_stored).
    #[must_use]
    pub fn not_stored(&self) -> u64 {
        self.0.not_stored()
    }

    /// The indexes of messages that were omitted since the last call because they are too big for the server; see
    /// [`Options::leave_out_too_big`].
    #[must_use]
    pub fn take_left_out(&self) -> Vec<u64> {
        self.0.take_left_out()
    }

    /// The current name of the client.
    #[must_use]
    pub fn name(&self) -> Name {
        self.0.name()
    }

    /// Does the same as [`Client::irregularities`](crate::Client::irregularities).
    #[must_use]
    pub fn irregularities(&self) -> crate::Irregularities {
        self.0.irregularities()
    }

    /// What the server allows the client's key. It is known from [`Event::CaughtUp`](crate::Event::CaughtUp) on. A message of a client that may
    /// only read ends it with [`Error::Refused`].
    #[must_use]
    pub fn rights(&self) -> Rights {
        self.0.rights()
    }

    /// Does the same as [`Client::position`](crate::Client::position).
    #[must_use]
    pub fn position(&self) -> Option<Position> {
        self.0.position()
    }

    /// The next update, if there is one already.
    pub fn ready(&self) -> Option<Update> {
        self.0.ready()
    }

    /// The next message, join or change of the connection; `None` after the end.
    pub fn next_update(&self) -> Option<Update> {
        block_on(self.0.next_update(), thread::park)
    }

    /// Does the same as [`next_update`](Self::next_update) with a deadline.
    ///
    /// # Errors
    /// There was no update.
    pub fn next_update_until(&self, deadline: Instant) -> Result<Option<Update>, TimedOut> {
        block_until(self.0.next_update(), deadline)
    }

    /// Does the same as [`Client::next_message`](crate::Client::next_message).
    pub fn next_message(&self) -> Option<Message> {
        block_on(self.0.next_message(), thread::park)
    }

    /// Does the same as [`next_message`](Self::next_message) with a deadline.
    ///
    /// # Errors
    /// There was no message.
    pub fn next_message_until(&self, deadline: Instant) -> Result<Option<Message>, TimedOut> {
        block_until(self.0.next_message(), deadline)
    }
}

impl fmt::Display for TimedOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("there was no event in time")
    }
}

impl std::error::Error for TimedOut {}

/// Runs a future on this thread until a deadline.
pub(crate) fn block_until<T>(
    future: impl Future<Output = T>,
    deadline: Instant,
) -> Result<T, TimedOut> {
    let mut future = pin!(future);
    let in_time = poll_fn(|cx| match future.as_mut().poll(cx) {
        Poll::Pending if deadline <= Instant::now() => Poll::Ready(Err(TimedOut)),
        Poll::Pending => Poll::Pending,
        Poll::Ready(value) => Poll::Ready(Ok(value)),
    });
    let left = || deadline.saturating_duration_since(Instant::now());
    block_on(in_time, || thread::park_timeout(left()))
}

/// Runs a future on this thread. `park` waits until the thread is unparked.
pub(crate) fn block_on<T>(future: impl Future<Output = T>, park: impl Fn()) -> T {
    thread_local! {
        /// One for each thread, so that repeated calls register it once.
        static WAKER: Waker = Arc::new(Unpark(thread::current())).into();
    }
    let mut future = pin!(future);
    WAKER.with(|waker| {
        loop {
            if let Poll::Ready(value) = future.as_mut().poll(&mut Context::from_waker(waker)) {
                return value;
            }
            park();
        }
    })
}

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}
