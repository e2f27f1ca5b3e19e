//! A connection that a thread reads and writes, with or without TLS: to a client, or to an upstream of the proxy.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::os::fd::AsFd;
use std::time::Duration;

use mles_common::io::socket::retry;
use mles_connection::transport::Tls;
use rustix::event::{PollFd, Timespec, poll};
use socket2::{SockRef, Socket, TcpKeepalive};

use crate::web::buffered::Buffered;

/// The connection to a client.
pub(crate) type Connection<'c> = Transport<&'c TcpStream>;

/// The connection to a client, with what was received and is not consumed.
pub(crate) type Input<'i, 'c> = Buffered<&'i mut Connection<'c>>;

/// A socket, with or without TLS.
///
/// If the socket is in blocking mode, reads and writes wait until the timeout. Otherwise, a write may leave a part of the
/// bytes to TLS: flush them when the socket has room.
#[derive(Debug)]
pub(crate) struct Transport<S> {
    pub(crate) socket: S,
    pub(crate) tls: Tls,
    /// The last timeout that was set.
    pub(crate) timeout: Option<Duration>,
}

impl<S: AsFd> Transport<S> {
    /// The socket must be in blocking mode, and the TLS handshake complete.
    pub(crate) fn new(socket: S, tls: Tls) -> Self {
        Self {
            socket,
            tls,
            timeout: None,
        }
    }

    /// Whether the connection uses TLS.
    #[must_use]
    pub(crate) fn is_encrypted(&self) -> bool {
        !matches!(self.tls, Tls::None)
    }

    pub(crate) fn socket(&self) -> SockRef<'_> {
        SockRef::from(&self.socket)
    }

    /// Limits the time that a read or a write waits for the other side.
    pub(crate) fn set_timeout(&mut self, timeout: Duration) -> io::Result<()> {
        if self.timeout != Some(timeout) {
            self.socket().set_read_timeout(Some(timeout))?;
            self.socket().set_write_timeout(Some(timeout))?;
            self.timeout = Some(timeout);
        }
        Ok(())
    }
}

impl<S: AsFd> Read for Transport<S> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.tls.read(&mut &*SockRef::from(&self.socket), buffer)
    }
}

impl<S: AsFd> Write for Transport<S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.tls.write(&mut &*SockRef::from(&self.socket), bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.tls.flush(&mut &*SockRef::from(&self.socket))
    }
}

/// Lets the system find out that the other side has vanished, in about two minutes.
pub(crate) fn probe(socket: &Socket) {
    let keepalive = TcpKeepalive::new().with_time(Duration::from_secs(60));
    let keepalive = keepalive.with_interval(Duration::from_secs(15));
    // Unix sockets have no such option, and need none.
    let _ = socket.set_tcp_keepalive(&keepalive.with_retries(4));
}

/// Waits until one of the sockets is ready. The error is `TimedOut` if none is in time.
pub(crate) fn wait(sockets: &mut [PollFd<'_>], timeout: Option<Duration>) -> io::Result<()> {
    let timeout = timeout.and_then(|timeout| Timespec::try_from(timeout).ok());
    match retry(|| Ok(poll(sockets, timeout.as_ref())?))? {
        0 => Err(ErrorKind::TimedOut.into()),
        _ => Ok(()),
    }
}
