//! What other threads send to a thread that runs handshakes.

use std::io;
use std::sync::Mutex;

use mio::{Registry, Token, Waker};
use mles_common::io::thread::lock;

pub(crate) struct Inbox<T> {
    input: Mutex<Vec<T>>,
    /// Ends the wait of the thread.
    waker: Waker,
}

impl<T> Inbox<T> {
    /// # Errors
    /// The system has no file descriptors left.
    pub(crate) fn new(registry: &Registry) -> io::Result<Self> {
        Ok(Self {
            input: Mutex::default(),
            waker: Waker::new(registry, INBOX)?,
        })
    }

    pub(crate) fn put(&self, input: T) {
        lock(&self.input).push(input);
        // It can't fail: the thread has the other end.
        let _ = self.waker.wake();
    }

    /// Swaps the input with an empty buffer.
    pub(crate) fn take(&self, input: &mut Vec<T>) {
        debug_assert!(input.is_empty(), "the buffer must be empty");
        std::mem::swap(input, &mut *lock(&self.input));
    }
}

/// Not the token of a socket.
const INBOX: Token = Token(usize::MAX);
