//! Connections to an upstream, and the idle ones among them.

use std::io::{self, ErrorKind};
use std::net::{TcpStream, ToSocketAddrs};
use std::path::Path;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use mles_common::io::socket::interest;
use mles_common::io::thread::lock;
use mles_connection::transport::Tls;
use rustix::event::{PollFd, PollFlags};
use rustls::ClientConnection;
use rustls::pki_types::ServerName;
use socket2::{Domain, SockAddr, Socket, Type};

use super::Proxy;
use crate::web::buffered::Buffered;
use crate::web::connection::{Transport, wait};
use crate::web::proxy::rule::Place;

/// A connection to an upstream.
pub(crate) type Link = Transport<Socket>;

impl Link {
    /// Connects within [`CONNECT_TIMEOUT`]. Later, reads and writes wait for the patience of the rule.
    pub(super) fn connect(upstream: &Proxy) -> io::Result<Buffered<Self>> {
        let place = &upstream.rule.target.place;
        let socket = match place {
            Place::Unix(path) => connect_unix(path)?,
            Place::Tcp(host, port) => connect_tcp(host, *port)?.into(),
        };
        let mut link = Self::new(socket, Tls::None);
        if let (Place::Tcp(host, _), Some(config)) = (place, &upstream.tls) {
            let name = ServerName::try_from(host.clone()).map_err(io::Error::other)?;
            let mut tls = ClientConnection::new(config.clone(), name).map_err(io::Error::other)?;
            link.set_timeout(CONNECT_TIMEOUT)?;
            tls.complete_io(&mut link.socket)?;
            link.tls = Tls::Dialed(Box::new(tls));
        }
        link.set_timeout(upstream.patience)?;
        Ok(Buffered::new(link, Vec::new()))
    }

    /// Whether something has arrived, or the upstream has closed the connection.
    pub(super) fn has_input(&self) -> bool {
        let socket = PollFd::new(&self.socket, PollFlags::IN);
        let waited = wait(&mut [socket], Some(Duration::ZERO));
        !waited.is_err_and(|error| error.kind() == ErrorKind::TimedOut)
    }

    /// Waits until a read returns at once.
    ///
    /// # Errors
    /// `TimedOut` after `timeout`, and `ConnectionAborted` if `client` has closed its connection.
    pub(super) fn wait_readable(
        &mut self,
        client: &Socket,
        timeout: Option<Duration>,
    ) -> io::Result<()> {
        loop {
            if let Tls::Dialed(tls) = &mut self.tls {
                let state = tls.process_new_packets().map_err(io::Error::other)?;
                if state.plaintext_bytes_to_read() > 0 || state.peer_has_closed() {
                    return Ok(());
                }
            }
            let upstream = PollFd::new(&self.socket, PollFlags::IN);
            let mut sockets = [upstream, PollFd::new(client, CLOSED)];
            wait(&mut sockets, timeout)?;
            if sockets[0].revents().is_empty() {
                return Err(ErrorKind::ConnectionAborted.into());
            }
            let Tls::Dialed(tls) = &mut self.tls else {
                return Ok(());
            };
            if tls.read_tls(&mut &self.socket)? == 0 {
                return Ok(());
            }
        }
    }

    /// Waits until a write has room, or until there is something to read if `reads` is set.
    pub(super) fn wait_writable(&self, reads: bool) -> io::Result<()> {
        let socket = PollFd::new(&self.socket, interest(reads, true));
        wait(&mut [socket], self.timeout)
    }
}

fn connect_tcp(host: &str, port: u16) -> io::Result<TcpStream> {
    let deadline = Instant::now() + CONNECT_TIMEOUT;
    let mut failed = io::Error::new(ErrorKind::NotFound, "the host has no address");
    for address in (host, port).to_socket_addrs()? {
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Err(ErrorKind::TimedOut.into());
        }
        match TcpStream::connect_timeout(&address, left) {
            Ok(socket) => return socket.set_nodelay(true).map(|()| socket),
            Err(error) => failed = error,
        }
    }
    Err(failed)
}

/// Connects to a Unix socket. If its queue is full, this waits, with a limit that `UnixStream` can't set.
fn connect_unix(path: &Path) -> io::Result<Socket> {
    let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
    socket.set_write_timeout(Some(CONNECT_TIMEOUT))?;
    socket.connect(&SockAddr::unix(path)?)?;
    Ok(socket)
}

/// The idle connections to an upstream.
#[derive(Debug, Default)]
pub(super) struct Pool {
    /// With the time of their last use, the oldest first.
    idle: Mutex<Vec<(Buffered<Link>, Instant)>>,
}

impl Pool {
    /// Takes an idle connection. A request that must not be sent twice gets one only if it was in use a moment ago: the
    /// upstream may close an older one just when the request arrives.
    pub(super) fn take(&self, is_repeatable: bool) -> Option<Buffered<Link>> {
        let age_max = if is_repeatable { IDLE_MAX } else { FRESH_MAX };
        let mut idle = lock(&self.idle);
        idle.retain(|(_, since)| since.elapsed() < IDLE_MAX);
        while let Some((link, _)) = idle.pop_if(|(_, since)| since.elapsed() < age_max) {
            // Nobody has asked for anything that arrives now.
            if !link.inner.has_input() {
                return Some(link);
            }
        }
        None
    }

    /// Keeps a connection for another request.
    pub(super) fn put(&self, link: Buffered<Link>) {
        let mut idle = lock(&self.idle);
        if idle.len() == IDLE_LINKS_MAX {
            idle.remove(0);
        }
        idle.push((link, Instant::now()));
    }
}

/// Time for a connection, and again for its TLS handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Time that an idle connection is kept.
const IDLE_MAX: Duration = Duration::from_secs(30);

/// Servers keep idle connections for at least this long.
const FRESH_MAX: Duration = Duration::from_secs(1);

/// Idle connections to one upstream.
const IDLE_LINKS_MAX: usize = 32;

/// The client has closed its connection, or its sending half.
#[cfg(any(target_os = "linux", target_os = "android"))]
const CLOSED: PollFlags = PollFlags::RDHUP;
#[cfg(not(any(target_os = "linux", target_os = "android")))]
const CLOSED: PollFlags = PollFlags::HUP;
