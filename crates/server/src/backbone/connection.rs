//! A connection to the engine or to the node: a socket, TLS if there is any, and buffers. Only functions with a deadline
//! block.

use std::io::{self, ErrorKind, Read, Write};
use std::time::Instant;

use bytes::BytesMut;
use mles_common::dial::wait;
use mles_common::io::socket::interest;
use rustix::event::PollFd;
use rustls::{ClientConnection, Stream};
use socket2::Socket;

use crate::backbone::resp::{self, Value};

/// An open connection.
pub(crate) struct Connection {
    pub(crate) socket: Socket,
    tls: Option<Box<ClientConnection>>,
    /// Bytes that are not parsed yet.
    pub(crate) received: BytesMut,
    /// Bytes that are not written yet.
    pub(crate) output: Vec<u8>,
}

impl Connection {
    /// After the TLS handshake, if there is TLS.
    ///
    /// # Errors
    /// The operating system refuses a socket without blocking.
    pub(crate) fn new(socket: Socket, tls: Option<ClientConnection>) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        Ok(Self {
            socket,
            tls: tls.map(Box::new),
            received: BytesMut::new(),
            output: Vec::new(),
        })
    }

    /// The next value that has arrived from the engine.
    ///
    /// # Errors
    /// The other end does not speak RESP3.
    pub(crate) fn next(&mut self) -> io::Result<Option<Value>> {
        let malformed = |_| io::Error::new(ErrorKind::InvalidData, "it does not speak RESP3");
        resp::take(&mut self.received).map_err(malformed)
    }

    /// Reads what has arrived, up to a limit.
    ///
    /// # Errors
    /// The connection is closed or broken.
    pub(crate) fn read(&mut self) -> io::Result<()> {
        let mut buffer = [0; READ];
        let count = ready(match &mut self.tls {
            Some(tls) => Stream::new(&mut **tls, &mut self.socket).read(&mut buffer),
            None => self.socket.read(&mut buffer),
        })?;
        self.received.extend_from_slice(&buffer[..count]);
        Ok(())
    }

    /// Writes what the socket takes.
    ///
    /// # Errors
    /// The connection is closed or broken.
    pub(crate) fn write(&mut self) -> io::Result<()> {
        let Some(tls) = &mut self.tls else {
            return write(&mut self.socket, &mut self.output);
        };
        let mut stream = Stream::new(&mut **tls, &mut self.socket);
        write(&mut stream, &mut self.output)?;
        ready(stream.flush().map(|()| 1)).map(drop)
    }

    /// Whether the socket was full.
    pub(crate) fn wants_write(&self) -> bool {
        let tls = self.tls.as_ref();
        !self.output.is_empty() || tls.is_some_and(|tls| tls.wants_write())
    }

    /// Waits for the next value.
    ///
    /// # Errors
    /// The connection is broken, or the deadline has passed.
    pub(crate) fn answer(&mut self, deadline: Instant) -> io::Result<Value> {
        loop {
            if let Some(value) = self.next()? {
                return Ok(value);
            }
            self.transfer(deadline)?;
        }
    }

    /// Writes, waits until the socket is ready, and reads.
    ///
    /// # Errors
    /// The connection is closed or broken, or the deadline has passed.
    pub(crate) fn transfer(&mut self, deadline: Instant) -> io::Result<()> {
        self.write()?;
        if Instant::now() >= deadline {
            return Err(ErrorKind::TimedOut.into());
        }
        let events = interest(true, self.wants_write());
        wait(&mut [PollFd::new(&self.socket, events)], Some(deadline))?;
        self.read()
    }
}

/// The number of bytes read or written. 0 if the stream is not ready.
///
/// # Errors
/// The stream is broken, or at its end.
fn ready(read: io::Result<usize>) -> io::Result<usize> {
    match read {
        Ok(0) => Err(ErrorKind::UnexpectedEof.into()),
        Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {
            Ok(0)
        }
        read => read,
    }
}

/// Writes what the stream takes of these bytes, and removes it.
///
/// # Errors
/// The stream is broken.
fn write(stream: &mut impl Write, bytes: &mut Vec<u8>) -> io::Result<()> {
    let mut written = 0;
    while written < bytes.len() {
        match ready(stream.write(&bytes[written..]))? {
            0 => break,
            count => written += count,
        }
    }
    bytes.drain(..written);
    Ok(())
}

/// Bytes for one read.
const READ: usize = 64 << 10;
