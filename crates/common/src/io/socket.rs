//! System calls on sockets.

use std::io::{self, ErrorKind};

use rustix::event::PollFlags;

/// Repeats an operation after signals.
///
/// # Errors
/// Any other error of the operation.
pub fn retry<T>(mut attempt: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    loop {
        match attempt() {
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}

/// Like [`retry`], for a blocking socket with a timeout, where the system repeats nothing.
///
/// # Errors
/// A timeout is `TimedOut`, also on systems that report `WouldBlock`.
pub fn retry_blocking<T>(attempt: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    match retry(attempt) {
        Err(error) if error.kind() == ErrorKind::WouldBlock => Err(ErrorKind::TimedOut.into()),
        result => result,
    }
}

/// The events that `poll` waits for.
pub fn interest(reads: bool, writes: bool) -> PollFlags {
    let mut events = PollFlags::empty();
    events.set(PollFlags::IN, reads);
    events.set(PollFlags::OUT, writes);
    events
}
