//! The main thread. It accepts connections, reads their first frames, and waits for signals.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream};
use std::os::unix::net::UnixStream;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use mles_common::dial::{prepare, wait};
use rustix::event::{PollFd, PollFlags};
use rustix::process::{Resource, getrlimit, setrlimit};
use signal_hook::consts::{SIGINT, SIGTERM};
use socket2::SockRef;

use crate::admission::Opening;
use crate::connection::Connection;
use crate::{Gateway, log};

/// Connections that have not proved the key yet. Each holds up to 20 KiB.
const WAITING_MAX: usize = 256;

/// Connections that are accepted before the waiting ones are read again.
const ACCEPT_BATCH: usize = 32;

/// Time for the last messages to reach the server after a signal.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct Listener {
    gateway: &'static Gateway,
    socket: TcpListener,
    /// Readable after SIGTERM or SIGINT.
    signals: UnixStream,
    /// Oldest first.
    waiting: Vec<Waiting>,
    admitted: Vec<Weak<Connection>>,
}

struct Waiting {
    socket: TcpStream,
    peer: SocketAddr,
    deadline: Instant,
    opening: Opening,
}

impl Listener {
    pub(crate) fn bind(gateway: &'static Gateway) -> Result<Self, String> {
        // Each name takes four descriptors. If the limit stays low, joins fail and say so.
        let mut limit = getrlimit(Resource::Nofile);
        limit.current = limit.maximum;
        let _ = setrlimit(Resource::Nofile, limit);
        let signals = signals().map_err(|error| format!("can't handle signals: {error}"))?;
        let address = gateway.settings.listen;
        let (socket, address) = listen(address).map_err(|error| {
            format!("can't listen on {address}: {error}; give another address with --listen")
        })?;
        let access = &gateway.settings.access;
        let channels = &access.channels;
        log::always(format_args!("mles-v1 listens on {address}"));
        log::always(format_args!(
            "warning: v1 is not encrypted: anyone on the network path to {address} can read names and messages on {channels:?}, and send under those names"
        ));
        for warning in &gateway.settings.warnings {
            log::always(format_args!("warning: {warning}"));
        }
        if access.address_hashes && access.address_keys.is_empty() {
            log::always(format_args!(
                "warning: with --address-hashes and no MLES_V1_ADDR_KEY, anyone who can reach {address} can join"
            ));
        }
        Ok(Self {
            gateway,
            socket,
            signals,
            waiting: Vec::new(),
            admitted: Vec::new(),
        })
    }

    /// Returns after a signal.
    pub(crate) fn run(mut self) -> Result<(), String> {
        loop {
            let mut polled = vec![
                PollFd::new(&self.signals, PollFlags::IN),
                PollFd::new(&self.socket, PollFlags::IN),
            ];
            let waiting = self.waiting.iter();
            polled.extend(waiting.map(|it| PollFd::new(&it.socket, PollFlags::IN)));
            let deadline = self.waiting.first().map(|it| it.deadline);
            wait(&mut polled, deadline).map_err(|error| format!("can't poll: {error}"))?;
            let ready: Vec<_> = polled.iter().map(|it| !it.revents().is_empty()).collect();
            if ready[0] {
                return self.stop();
            }
            let now = Instant::now();
            let waiting = std::mem::take(&mut self.waiting);
            for (connection, is_ready) in waiting.into_iter().zip(&ready[2..]) {
                match is_ready {
                    _ if connection.deadline <= now => {
                        refuse(connection.peer, "its first frame has not come in time");
                    }
                    true => self.read(connection),
                    false => self.waiting.push(connection),
                }
            }
            if ready[1] {
                self.accept();
            }
        }
    }

    fn accept(&mut self) {
        for _ in 0..ACCEPT_BATCH {
            match self.socket.accept() {
                Ok((socket, peer)) if socket.set_nonblocking(true).is_ok() => {
                    self.waiting.push(Waiting {
                        socket,
                        peer,
                        deadline: Instant::now() + self.gateway.settings.timeout,
                        opening: Opening::default(),
                    });
                    if self.waiting.len() > WAITING_MAX {
                        self.evict();
                    }
                }
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(error) if error.kind() == ErrorKind::ConnectionAborted => {}
                // Usually there is no descriptor, and the listener stays readable.
                Err(error) => {
                    log::STRANGERS.write(format_args!("warning: can't accept: {error}"));
                    if !self.evict() {
                        std::thread::sleep(Duration::from_millis(100));
                    }
                    return;
                }
            }
        }
    }

    /// Closes the oldest waiting connection of the source that has the most. Returns whether there was one.
    fn evict(&mut self) -> bool {
        let mut sources = HashMap::new();
        for (at, waiting) in self.waiting.iter().enumerate() {
            let entry = sources.entry(source(waiting.peer));
            entry.or_insert((0, Reverse(at))).0 += 1;
        }
        let Some((_, Reverse(at))) = sources.into_values().max() else {
            return false;
        };
        refuse(self.waiting.remove(at).peer, "too many connections wait");
        true
    }

    fn read(&mut self, mut waiting: Waiting) {
        let (socket, peer) = (&waiting.socket, waiting.peer);
        match waiting.opening.decoder.fill(socket) {
            Ok(true) => {}
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Ok(false) | Err(_) => return,
        }
        match waiting.opening.admit(&self.gateway.settings.access, peer) {
            Ok(None) => self.waiting.push(waiting),
            Ok(Some(proof)) => {
                let prepared = prepare(SockRef::from(socket));
                if let Err(error) = prepared.and_then(|()| socket.set_nonblocking(false)) {
                    return refuse(peer, &error.to_string());
                }
                let ends = (waiting.socket, peer);
                let started = Connection::start(self.gateway, ends, waiting.opening, proof);
                self.admitted.retain(|it| it.strong_count() > 0);
                self.admitted.extend(started.as_ref().map(Arc::downgrade));
            }
            Err(why) => refuse(peer, &why),
        }
    }

    fn stop(self) -> Result<(), String> {
        drop((self.socket, self.waiting));
        for connection in self.admitted.iter().filter_map(Weak::upgrade) {
            connection.close("the gateway stops");
        }
        if !self.gateway.names.wait_until_empty(STOP_TIMEOUT) {
            log::always(format_args!(
                "warning: the server does not respond: the last messages may be lost"
            ));
        }
        Ok(())
    }
}

fn listen(address: SocketAddr) -> io::Result<(TcpListener, SocketAddr)> {
    let socket = TcpListener::bind(address)?;
    // With the standard library's backlog of 128, a flood would delay clients by seconds.
    SockRef::from(&socket).listen(1024)?;
    socket.set_nonblocking(true)?;
    let address = socket.local_addr()?;
    Ok((socket, address))
}

fn signals() -> io::Result<UnixStream> {
    let (reader, writer) = UnixStream::pair()?;
    for signal in [SIGTERM, SIGINT] {
        signal_hook::low_level::pipe::register(signal, writer.try_clone()?)?;
    }
    Ok(reader)
}

/// An IPv4 address, or the /64 of an IPv6 address.
fn source(peer: SocketAddr) -> IpAddr {
    match peer.ip().to_canonical() {
        IpAddr::V6(ip) => IpAddr::V6((ip.to_bits() >> 64 << 64).into()),
        ip @ IpAddr::V4(_) => ip,
    }
}

fn refuse(peer: SocketAddr, why: &str) {
    log::STRANGERS.write(format_args!("{peer} refused: {why}"));
}
