//! A proxy between the tester and a server that is right: what its hooks change on the way makes a server that is wrong
//! in just that.

mod plain;
mod relay;
mod side;
mod wires;

use std::io;
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use mles_conformance::wire::server_config;
use rustix::event::{PollFd, PollFlags};
use rustls::{ServerConfig, ServerConnection};
use socket2::{Domain, SockRef, Socket, Type};

use crate::hooks::Hooks;
use crate::listener::Listener;
use crate::way::{Manner, NARROW, way_to};
use relay::{Relay, wait};
use side::Side;
pub(crate) use wires::Wires;

/// How the proxy accepts connections.
pub(crate) struct Entry {
    /// TLS towards the client.
    pub(crate) tls: Arc<ServerConfig>,
    /// What becomes of a client that does not speak TLS: the server gets it as it is, or else it is served as if it did.
    pub(crate) serves_plain: bool,
    /// Takes a connection over before anything has come on it; if it says so, it is not proxied.
    pub(crate) first: Option<fn(&TcpStream) -> bool>,
}

impl Entry {
    pub(crate) fn new(
        versions: &[&'static rustls::SupportedProtocolVersion],
        alpn: &[&str],
    ) -> Self {
        Self {
            tls: Arc::new(server_config(versions, alpn).unwrap()),
            serves_plain: false,
            first: None,
        }
    }
}

impl Default for Entry {
    fn default() -> Self {
        Self::new(rustls::ALL_VERSIONS, &["http/1.1"])
    }
}

/// A proxy, until it is dropped: its own listener, then that of the way to it.
pub(crate) struct Proxy(Vec<Listener>);

impl Proxy {
    /// Dials the server, and makes new hooks, for each connection that it gets.
    pub(crate) fn start(server: SocketAddr, entry: Entry, hooks: fn() -> Hooks) -> Self {
        let shared = Arc::default();
        Self(vec![Listener::start(move |client, number, stopped| {
            let hooks = hooks();
            if entry.first.is_some_and(|first| first(&client)) {
                return Ok(());
            }
            let server = dial(server)?;
            // So that what a client does not take soon waits in the server.
            SockRef::from(&client).set_send_buffer_size(NARROW)?;
            let Some(is_tls) = begins_with_tls(&client, &server, stopped)? else {
                return Ok(());
            };
            let tls = is_tls.then(|| ServerConnection::new(entry.tls.clone()).unwrap().into());
            let (client, server) = (Side::new(client, tls)?, Side::new(server, None)?);
            let wires = Wires::new(number, client, server, Arc::clone(&shared));
            Relay::new(hooks).run(wires, is_tls || entry.serves_plain, stopped)
        })])
    }

    /// The same at the end of a way.
    pub(crate) fn over(mut self, manner: Manner) -> Self {
        self.0.push(way_to(self.addresses()[0], manner));
        self
    }

    /// The same port over IPv4, and over IPv6 if there is any.
    pub(crate) fn addresses(&self) -> &[SocketAddr] {
        &self.0.last().unwrap().addresses
    }
}

fn dial(address: SocketAddr) -> io::Result<TcpStream> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
    socket.set_recv_buffer_size(NARROW)?;
    socket.connect(&address.into())?;
    Ok(socket.into())
}

/// Whether the client's first byte is that of TLS. `None` if the server has had enough before, or the proxy is stopped.
fn begins_with_tls(
    client: &TcpStream,
    server: &TcpStream,
    stopped: &AtomicBool,
) -> io::Result<Option<bool>> {
    loop {
        let mut fds = [client, server].map(|tcp| PollFd::new(tcp, PollFlags::IN));
        wait(&mut fds, 200)?;
        if stopped.load(Ordering::Relaxed) || !fds[1].revents().is_empty() {
            return Ok(None);
        }
        if !fds[0].revents().is_empty() {
            let mut first = [0];
            return Ok(Some(client.peek(&mut first)? == 1 && first[0] == 0x16));
        }
    }
}
