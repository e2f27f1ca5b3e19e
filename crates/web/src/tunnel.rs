//! Passes bytes on between a client and an upstream after an upgrade, in both directions at once and without blocking.

use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::AsFd;
use std::time::Duration;

use mles_common::io::socket;
use rustix::event::PollFlags;

use crate::buffered::Buffered;
use crate::connection::{Connection, probe, wait};
use crate::proxy::Link;

/// Bytes on their way in one direction.
struct Pipe {
    buffer: Vec<u8>,
    /// Bytes of the buffer that were sent.
    sent: usize,
    has_ended: bool,
}

impl Pipe {
    fn new(received: &[u8]) -> Self {
        Self {
            buffer: received.to_vec(),
            sent: 0,
            has_ended: false,
        }
    }

    fn is_empty(&self) -> bool {
        self.sent == self.buffer.len()
    }

    /// Reads if the buffer is empty, and writes if it is not. Returns whether any byte has moved.
    fn step(&mut self, from: &mut impl Read, to: &mut impl Write) -> io::Result<bool> {
        let mut has_moved = false;
        if self.is_empty() && !self.has_ended {
            self.buffer.resize(PIECE, 0);
            self.sent = 0;
            let count = ready(from.read(&mut self.buffer));
            self.buffer
                .truncate(*count.as_ref().ok().and_then(Option::as_ref).unwrap_or(&0));
            self.has_ended = count? == Some(0);
            has_moved = !self.is_empty() || self.has_ended;
        }
        if !self.is_empty()
            && let Some(count) = ready(to.write(&self.buffer[self.sent..]))?
        {
            self.sent += count;
            has_moved = true;
        }
        Ok(has_moved)
    }
}

/// `None` if the socket is not ready.
fn ready<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(None),
        Err(error) if error.kind() == ErrorKind::Interrupted => Ok(None),
        Err(error) => Err(error),
    }
}

/// Runs until one side closes the connection and the other one has all that it sent.
///
/// # Errors
/// A connection is broken, or one side reads nothing for [`STALL_MAX`].
pub(crate) fn run(
    client: &mut Buffered<&mut Connection<'_>>,
    upstream: &mut Buffered<Link>,
) -> io::Result<()> {
    let (mut up, mut down) = (Pipe::new(client.rest()), Pipe::new(upstream.rest()));
    let (client, upstream) = (&mut *client.inner, &mut upstream.inner);
    for socket in [&client.socket(), &upstream.socket()] {
        // A tunnel may be idle for days.
        probe(socket);
        socket.set_nonblocking(true)?;
    }
    loop {
        let has_moved = up.step(client, upstream)?;
        if down.step(upstream, client)? || has_moved {
            continue;
        }
        let client_waits = ready(client.flush())?.is_none() || !down.is_empty();
        let upstream_waits = ready(upstream.flush())?.is_none() || !up.is_empty();
        if up.has_ended && !upstream_waits || down.has_ended && !client_waits {
            return client.socket().set_nonblocking(false);
        }
        let sockets = [
            (client.socket.as_fd(), interest(&up, client_waits)),
            (upstream.socket.as_fd(), interest(&down, upstream_waits)),
        ];
        let timeout = (client_waits || upstream_waits).then_some(STALL_MAX);
        // Without interest, a closed socket would still end the wait, again and again.
        let events = match sockets {
            [(_, none), upstream] if none.is_empty() => wait([upstream], timeout)?[0],
            [client, (_, none)] if none.is_empty() => wait([client], timeout)?[0],
            both => wait(both, timeout)?.into_iter().collect(),
        };
        if events.is_empty() {
            return Err(ErrorKind::TimedOut.into());
        }
    }
}

/// What to wait for at the side that `pipe` reads from.
fn interest(pipe: &Pipe, has_output: bool) -> PollFlags {
    socket::interest(pipe.is_empty() && !pipe.has_ended, has_output)
}

/// Bytes in each direction.
const PIECE: usize = 16 * 1024;

/// Time without any progress while bytes wait for one side.
const STALL_MAX: Duration = Duration::from_secs(60);
