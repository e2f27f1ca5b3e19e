//! Blocking sockets with a deadline.

use std::io::{self, ErrorKind, IoSlice, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rustls::{ClientConfig, ClientConnection};

use crate::dial::DialError;
use crate::io::address::Address;
use crate::io::socket::retry_blocking;
use crate::tls::client_trust::TrustHints;

/// Performs the TLS handshake with the server at this address before `deadline`. It may leave timeouts on the socket,
/// see [`DeadlineStream::end`].
///
/// # Errors
/// It fails, or the server is not trusted.
pub fn connect_tls(
    socket: &TcpStream,
    address: &Address,
    config: Arc<ClientConfig>,
    hints: TrustHints,
    deadline: Instant,
) -> Result<ClientConnection, DialError> {
    let failed = |error: io::Error| DialError::from_tls(address, &error, hints);
    let tls = ClientConnection::new(config, address.name.clone());
    let mut tls = tls.map_err(|error| failed(io::Error::other(error)))?;
    let mut timed = DeadlineStream::new(socket, deadline);
    while tls.is_handshaking() || tls.wants_write() {
        tls.complete_io(&mut timed).map_err(failed)?;
    }
    Ok(tls)
}

/// A socket with a deadline for reading and writing.
#[derive(Debug)]
pub struct DeadlineStream<'a> {
    socket: &'a TcpStream,
    deadline: Instant,
}

impl<'a> DeadlineStream<'a> {
    /// After the deadline, operations fail with [`ErrorKind::TimedOut`].
    pub fn new(socket: &'a TcpStream, deadline: Instant) -> Self {
        Self { socket, deadline }
    }

    /// Returns the first byte without consuming it; `None` at the end of the stream.
    ///
    /// # Errors
    /// The deadline has passed, or the connection is broken.
    pub fn first(&self) -> io::Result<Option<u8>> {
        self.socket.set_read_timeout(Some(left(self.deadline)?))?;
        let mut first = [0];
        let count = retry_blocking(|| self.socket.peek(&mut first))?;
        Ok((count > 0).then_some(first[0]))
    }

    /// Removes the timeouts from a socket.
    ///
    /// # Errors
    /// The operating system refuses it.
    pub fn end(socket: &TcpStream) -> io::Result<()> {
        socket.set_read_timeout(None)?;
        socket.set_write_timeout(None)
    }
}

impl Read for DeadlineStream<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.socket.set_read_timeout(Some(left(self.deadline)?))?;
        retry_blocking(|| self.socket.read(buffer))
    }
}

impl Write for DeadlineStream<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.socket.set_write_timeout(Some(left(self.deadline)?))?;
        retry_blocking(|| self.socket.write(bytes))
    }

    fn write_vectored(&mut self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        self.socket.set_write_timeout(Some(left(self.deadline)?))?;
        retry_blocking(|| self.socket.write_vectored(pieces))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn left(deadline: Instant) -> io::Result<Duration> {
    let left = deadline.checked_duration_since(Instant::now());
    let left = left.filter(|left| !left.is_zero());
    left.ok_or_else(|| ErrorKind::TimedOut.into())
}
