//! Passes bytes on between a client and an upstream after an upgrade, in both directions at once and without blocking.

use std::io::{self, ErrorKind, Read, Write};
use std::time::Duration;

use mles_common::io::socket::interest;
use rustix::event::PollFd;

use crate::web::buffered::Buffered;
use crate::web::connection::{Input, probe, wait};
use crate::web::proxy::Link;

/// Bytes on their way in one direction.
struct Pipe {
    /// What is not sent yet.
    buffer: Vec<u8>,
    has_ended: bool,
}

impl Pipe {
    fn new(received: &[u8]) -> Self {
        Self {
            buffer: received.to_vec(),
            has_ended: false,
        }
    }

    /// Whether it waits for bytes to read.
    fn reads(&self) -> bool {
        self.buffer.is_empty() && !self.has_ended
    }

    /// Reads if the buffer is empty, and writes if it is not. Returns whether any byte has moved.
    fn step(&mut self, from: &mut impl Read, to: &mut impl Write) -> io::Result<bool> {
        let mut has_moved = false;
        if self.reads() {
            self.buffer.resize(PIECE, 0);
            let count = ready(from.read(&mut self.buffer))?;
            self.buffer.truncate(count.unwrap_or(0));
            self.has_ended = count == Some(0);
            has_moved = count.is_some();
        }
        if !self.buffer.is_empty()
            && let Some(count) = ready(to.write(&self.buffer))?
        {
            self.buffer.drain(..count);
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
pub(crate) fn run(client: &mut Input<'_, '_>, upstream: &mut Buffered<Link>) -> io::Result<()> {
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
        let client_waits = ready(client.flush())?.is_none() || !down.buffer.is_empty();
        let upstream_waits = ready(upstream.flush())?.is_none() || !up.buffer.is_empty();
        if up.has_ended && !upstream_waits || down.has_ended && !client_waits {
            return client.socket().set_nonblocking(false);
        }
        // A socket that nothing waits for is left out: if it is closed, it would end the wait again and again.
        let mut sockets = Vec::new();
        if up.reads() || client_waits {
            let events = interest(up.reads(), client_waits);
            sockets.push(PollFd::new(client.socket, events));
        }
        if down.reads() || upstream_waits {
            let events = interest(down.reads(), upstream_waits);
            sockets.push(PollFd::new(&upstream.socket, events));
        }
        let timeout = (client_waits || upstream_waits).then_some(STALL_MAX);
        wait(&mut sockets, timeout)?;
    }
}

/// Bytes in each direction.
const PIECE: usize = 16 * 1024;

/// Time without any progress while bytes wait for one side.
const STALL_MAX: Duration = Duration::from_secs(60);
