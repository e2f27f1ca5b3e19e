//! All clients of a measurement.

use std::io;
use std::net::{SocketAddr, TcpStream};
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use rustix::event::epoll::Event;
use rustls::ClientConfig;
use rustls::client::UnbufferedClientConnection;
use rustls::pki_types::ServerName;

use super::connection::{Connection, State};
use super::{Member, Protocol};
use crate::certificate::NAME;
use crate::poller::{EDGES, Poller};
use crate::stop;
use crate::tls::{Scratch, TlsSocket};

/// Handshakes at a time.
const HANDSHAKES: usize = 32;
/// Clients that join at a time: few enough to join before the server's header timeout.
const BATCH: usize = 2000;
/// A server that does nothing for so long has failed.
pub(crate) const PATIENCE: Duration = Duration::from_secs(10);

pub(crate) struct Clients {
    /// Several servers with common channels get the clients in turn.
    addresses: Vec<SocketAddr>,
    protocol: Protocol,
    config: Arc<ClientConfig>,
    poller: Poller,
    events: Vec<Event>,
    connections: Vec<Option<Connection>>,
    /// Begins the names of all channels, so that a server that runs on has no history of them.
    prefix: String,
    scratch: Scratch,
}

impl Clients {
    pub(crate) fn new(
        addresses: Vec<SocketAddr>,
        protocol: Protocol,
        config: Arc<ClientConfig>,
    ) -> io::Result<Self> {
        let now = SystemTime::UNIX_EPOCH.elapsed().map_err(io::Error::other)?;
        Ok(Self {
            addresses,
            protocol,
            config,
            poller: Poller::new()?,
            events: Vec::with_capacity(1024),
            connections: vec![],
            prefix: format!("bench-{:x}", now.as_micros()),
            scratch: Scratch::default(),
        })
    }

    /// Adds clients. Returns when all have joined.
    pub(crate) fn join(&mut self, members: &[Member]) -> io::Result<Range<usize>> {
        self.join_and_receive(members, &mut |_, _| ())
    }

    /// The same. `receiver` gets what arrives meanwhile.
    pub(crate) fn join_and_receive(
        &mut self,
        members: &[Member],
        receiver: &mut impl FnMut(usize, &[u8]),
    ) -> io::Result<Range<usize>> {
        let first = self.connections.len();
        for batch in members.chunks(BATCH) {
            let start = self.connections.len();
            for handshakes in batch.chunks(HANDSHAKES) {
                let new = self.connections.len();
                for member in handshakes {
                    let channel = format!("{}-{}", self.prefix, member.channel);
                    self.connect(Member::with_role(channel, member.role))?;
                }
                self.wait_for(new, State::Open, receiver)?;
            }
            for connection in self.connections[start..].iter_mut().flatten() {
                connection.join(&mut self.scratch)?;
            }
            self.wait_for(start, State::Joined, receiver)?;
        }
        Ok(first..self.connections.len())
    }

    fn connect(&mut self, member: Member) -> io::Result<()> {
        let name = ServerName::try_from(NAME).map_err(io::Error::other)?;
        let tls = UnbufferedClientConnection::new(self.config.clone(), name);
        let client = self.connections.len();
        let socket = TcpStream::connect(self.addresses[client % self.addresses.len()])?;
        let mut tls = TlsSocket::new(socket, tls.map_err(io::Error::other)?)?;
        tls.start()?;
        self.poller.add(&tls.socket, client as u64, EDGES)?;
        let connection = Connection::new(client, tls, self.protocol, member);
        self.connections.push(Some(connection));
        Ok(())
    }

    /// Waits until all clients from `first` on are in `state`.
    fn wait_for(
        &mut self,
        first: usize,
        state: State,
        receiver: &mut impl FnMut(usize, &[u8]),
    ) -> io::Result<()> {
        let mut waiting = first;
        let mut deadline = Instant::now() + PATIENCE;
        loop {
            let is_behind =
                |it: &Option<Connection>| it.as_ref().is_some_and(|it| it.state() < state);
            let Some(done) = self.connections[waiting..].iter().position(is_behind) else {
                return Ok(());
            };
            waiting += done;
            if done > 0 {
                deadline = Instant::now() + PATIENCE;
            } else if Instant::now() > deadline {
                return Err(io::Error::other(format!(
                    "client {waiting} waits for the server in state {state:?}"
                )));
            }
            self.serve(Duration::from_millis(100), receiver)?;
        }
    }

    /// Queues a message of a client.
    pub(crate) fn publish(&mut self, client: usize, payload: &[u8]) {
        if let Some(connection) = &mut self.connections[client] {
            connection.publish(payload);
        }
    }

    /// Sends the queued messages of a client.
    pub(crate) fn send(&mut self, client: usize) -> io::Result<()> {
        match &mut self.connections[client] {
            Some(connection) => connection.send(&mut self.scratch),
            None => Ok(()),
        }
    }

    /// Closes the connections of these clients.
    pub(crate) fn close(&mut self, clients: Range<usize>) {
        self.connections[clients].fill_with(|| None);
    }

    /// Waits until the server has confirmed that it has stored all messages.
    pub(crate) fn wait_for_storage(&mut self) -> io::Result<()> {
        let deadline = Instant::now() + PATIENCE;
        while self
            .connections
            .iter()
            .flatten()
            .any(Connection::awaits_storage)
        {
            if Instant::now() > deadline {
                return Err(io::Error::other("the server sends no storage reports"));
            }
            self.serve(Duration::from_millis(100), &mut |_, _| ())?;
        }
        Ok(())
    }

    /// Does nothing but answer the server for this time.
    pub(crate) fn rest(&mut self, time: Duration) -> io::Result<()> {
        let end = Instant::now() + time;
        while let Some(time) = end.checked_duration_since(Instant::now()) {
            self.serve(time, &mut |_, _| ())?;
        }
        Ok(())
    }

    /// Waits for events, and serves all clients that have one. `receiver` gets each message, with the number of its client.
    pub(crate) fn serve(
        &mut self,
        timeout: Duration,
        receiver: &mut impl FnMut(usize, &[u8]),
    ) -> io::Result<()> {
        stop::check()?;
        self.poller.wait(&mut self.events, Some(timeout))?;
        for event in &self.events {
            let client = event.data.u64() as usize;
            if let Some(connection) = &mut self.connections[client] {
                connection.serve(event.flags, &mut self.scratch, receiver)?;
            }
        }
        Ok(())
    }
}
