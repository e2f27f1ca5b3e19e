//! A TCP connection to the first of a host's addresses that accepts one (RFC 8305, "Happy Eyeballs").

use std::io::{self, ErrorKind};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use socket2::{Domain, Protocol, SockRef, Socket, Type};

use super::{ADDRESS_TIMEOUT, DialError, prepare};
use crate::io::address::Address;

/// Resolves the host name, which has no timeout of its own, then tries the addresses until one accepts, `deadline`
/// passes or `is_cancelled` returns true.
///
/// # Errors
/// Name resolution failed, or no address accepts a connection.
pub fn connect(
    address: &Address,
    deadline: Instant,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<TcpStream, DialError> {
    let Address { host, port, .. } = address;
    let found = (host.as_str(), *port).to_socket_addrs();
    let found = found.map_err(|error| DialError::unknown_host(host, &error))?;
    let stream = connect_first(&interleaved(found), deadline, is_cancelled);
    stream.map_err(|error| DialError::from_tcp(address, &error))
}

/// Alternates between IPv6 and IPv4, each in the resolver's order (RFC 8305 section 4).
fn interleaved(found: impl Iterator<Item = SocketAddr>) -> Vec<SocketAddr> {
    let mut found = found.peekable();
    let first = found.peek().map(SocketAddr::is_ipv6);
    let (mut all, others): (Vec<_>, Vec<_>) = found.partition(|it| Some(it.is_ipv6()) == first);
    for (index, other) in others.into_iter().enumerate() {
        all.insert(all.len().min(2 * index + 1), other);
    }
    all
}

/// A connection attempt.
struct Attempt {
    socket: Socket,
    until: Instant,
}

fn connect_first(
    addresses: &[SocketAddr],
    deadline: Instant,
    is_cancelled: &dyn Fn() -> bool,
) -> io::Result<TcpStream> {
    let mut addresses = addresses.iter();
    let mut attempts: Vec<Attempt> = Vec::new();
    // The first error is reported: it is that of the address which the system prefers.
    let mut failure = None;
    let mut next = Instant::now();
    loop {
        let now = Instant::now();
        if now >= deadline || is_cancelled() {
            return Err(failure.unwrap_or_else(|| ErrorKind::TimedOut.into()));
        }
        for _ in attempts.extract_if(.., |attempt| attempt.until <= now) {
            failure.get_or_insert_with(|| ErrorKind::TimedOut.into());
        }
        if (now >= next || attempts.is_empty())
            && let Some(address) = addresses.next()
        {
            match attempt(*address, now) {
                Ok(attempt) => {
                    attempts.push(attempt);
                    next = now + ATTEMPT_DELAY;
                }
                Err(error) => {
                    failure.get_or_insert(error);
                    continue;
                }
            }
        }
        if attempts.is_empty() {
            return Err(failure.unwrap_or_else(|| ErrorKind::NotFound.into()));
        }
        // After the last address, `next` stays in the past.
        let next_start = (addresses.len() > 0).then_some(next);
        let times = attempts.iter().map(|it| it.until).chain(next_start);
        let until = times.fold(deadline, Instant::min);
        for number in ready(&attempts, until)?.into_iter().rev() {
            let Attempt { socket, .. } = attempts.swap_remove(number);
            match finish(socket) {
                Ok(stream) => return Ok(stream),
                Err(error) => {
                    failure.get_or_insert(error);
                    next = now;
                }
            }
        }
    }
}

fn attempt(address: SocketAddr, now: Instant) -> io::Result<Attempt> {
    let domain = Domain::for_address(address);
    let socket = Socket::new(domain, Type::STREAM, Some(Protocol::TCP))?;
    socket.set_nonblocking(true)?;
    match socket.connect(&address.into()) {
        Ok(()) => {}
        Err(error) if error.kind() == ErrorKind::WouldBlock => {}
        #[cfg(unix)]
        Err(error)
            if error.raw_os_error() == Some(rustix::io::Errno::INPROGRESS.raw_os_error()) => {}
        Err(error) => return Err(error),
    }
    Ok(Attempt {
        socket,
        until: now + ADDRESS_TIMEOUT,
    })
}

/// Waits for attempts to end, at most until then; returns their indexes.
fn ready(attempts: &[Attempt], until: Instant) -> io::Result<Vec<usize>> {
    let mut sockets: Vec<_> = attempts
        .iter()
        .map(|attempt| PollFd::new(&attempt.socket, PollFlags::OUT))
        .collect();
    // The caller checks for cancellation after that.
    wait(
        &mut sockets,
        Some(until.min(Instant::now() + ATTEMPT_DELAY)),
    )?;
    let ended =
        |(number, socket): (usize, &PollFd<'_>)| (!socket.revents().is_empty()).then_some(number);
    Ok(sockets.iter().enumerate().filter_map(ended).collect())
}

/// Waits for sockets, at most until then.
///
/// # Errors
/// The operating system has no memory for it.
pub fn wait(sockets: &mut [PollFd<'_>], until: Option<Instant>) -> io::Result<()> {
    let left = until.map(|until| until.saturating_duration_since(Instant::now()));
    let left = left.map(Timespec::try_from).transpose();
    match poll(sockets, left.map_err(io::Error::other)?.as_ref()) {
        Ok(_) | Err(rustix::io::Errno::INTR) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

/// The connection of a finished attempt.
fn finish(socket: Socket) -> io::Result<TcpStream> {
    if let Some(error) = socket.take_error()? {
        return Err(error);
    }
    socket.set_nonblocking(false)?;
    prepare(SockRef::from(&socket))?;
    Ok(socket.into())
}

/// Delay before the next address is tried in parallel (RFC 8305 section 5).
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use socket2::SockAddr;

    use super::*;

    fn soon() -> Instant {
        Instant::now() + Duration::from_secs(60)
    }

    fn addresses(texts: &[&str]) -> Vec<SocketAddr> {
        texts.iter().map(|text| text.parse().unwrap()).collect()
    }

    #[test]
    fn address_families_alternate() {
        let found = addresses(&["[::1]:1", "[::2]:1", "[::3]:1", "1.1.1.1:1"]);
        let expected = addresses(&["[::1]:1", "1.1.1.1:1", "[::2]:1", "[::3]:1"]);
        assert_eq!(interleaved(found.into_iter()), expected);
    }

    /// A listener with a full queue, so that connecting hangs, and the sockets that fill it.
    fn silent() -> (SocketAddr, Vec<Socket>) {
        let stream = || Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        let listener = stream();
        let any: SocketAddr = "127.0.0.1:0".parse().unwrap();
        listener.bind(&any.into()).unwrap();
        listener.listen(0).unwrap();
        let address: SockAddr = listener.local_addr().unwrap();
        let mut sockets = vec![listener];
        for _ in 0..4 {
            let socket = stream();
            socket.set_nonblocking(true).unwrap();
            // Established or pending, it takes a place in the queue.
            let _ = socket.connect(&address);
            sockets.push(socket);
        }
        (address.as_socket().unwrap(), sockets)
    }

    /// An address that refuses connections while the socket exists.
    fn refusing() -> (SocketAddr, Socket) {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
        let any: SocketAddr = "127.0.0.1:0".parse().unwrap();
        socket.bind(&any.into()).unwrap();
        let address = socket.local_addr().unwrap();
        (address.as_socket().unwrap(), socket)
    }

    /// Neither a dead address nor one that refuses delays the others.
    #[test]
    fn connects_to_the_first_address_that_accepts() {
        let (dead, _full) = silent();
        let (refusing, _bound) = refusing();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let live = listener.local_addr().unwrap();
        let begin = Instant::now();
        let stream = connect_first(&[dead, refusing, live], soon(), &|| false).unwrap();
        assert_eq!(stream.peer_addr().unwrap(), live);
        assert!(begin.elapsed() < ADDRESS_TIMEOUT, "{:?}", begin.elapsed());
    }

    #[test]
    fn reports_why_no_address_accepts() {
        let (dead, _full) = silent();
        let (refusing, _bound) = refusing();
        let kind = |addresses: &[SocketAddr], deadline, is_cancelled: bool| {
            let error = connect_first(addresses, deadline, &|| is_cancelled).unwrap_err();
            error.kind()
        };
        assert_eq!(
            kind(&[refusing], soon(), false),
            ErrorKind::ConnectionRefused
        );
        assert_eq!(kind(&[], soon(), false), ErrorKind::NotFound);
        let in_time = Instant::now() + Duration::from_millis(20);
        assert_eq!(kind(&[dead], in_time, false), ErrorKind::TimedOut);
        assert_eq!(kind(&[dead], soon(), true), ErrorKind::TimedOut);
    }

    /// Each iteration asks whether the dial is cancelled.
    #[test]
    fn sleeps_while_the_last_address_is_silent() {
        let (dead, _full) = silent();
        let iterations = std::cell::Cell::new(0);
        let is_cancelled = || {
            iterations.set(iterations.get() + 1);
            false
        };
        let deadline = Instant::now() + 3 * ATTEMPT_DELAY;
        let error = connect_first(&[dead], deadline, &is_cancelled).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::TimedOut);
        assert!(iterations.get() < 20, "{}", iterations.get());
    }
}
