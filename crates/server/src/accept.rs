//! What a runtime needs to turn a new connection into a session.

use std::io;
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Instant;

use mles_connection::admission::{Accepted, Admission, Place};
use mles_connection::connections::{Connections, Opened};
use mles_connection::pending::{AcceptConfig, Pending};
use mles_connection::transport::{Socket, Tls, Transport};
use mles_sansio::{ConnId, Role};

use crate::web::Web;

/// What a thread needs to take new connections through their handshakes.
#[derive(Clone, Debug)]
pub struct AcceptContext {
    /// TLS settings and timeout.
    pub config: Arc<AcceptConfig>,
    /// Counts how connections end.
    pub admission: Arc<Admission>,
    /// Answers requests that are not upgrades to Mles.
    pub web: Option<Arc<Web>>,
}

impl AcceptContext {
    /// Begins the handshakes of a connection. Its timeout starts now.
    pub fn begin<S: Socket>(&self, accepted: &Accepted, socket: S) -> Pending<S> {
        let deadline = Instant::now() + self.config.handshake_timeout;
        let from_proxy = accepted.connection.get().from_proxy;
        Pending::new(socket, from_proxy, accepted.has_tls, deadline)
    }
}

/// A connection whose WebSocket another thread has opened.
#[derive(Debug)]
pub struct Arrival {
    /// No thread waits for it.
    pub stream: Arc<TcpStream>,
    /// After its handshake.
    pub tls: Tls,
    /// What the session begins with.
    pub opened: Opened,
    /// Must last as long as the socket.
    pub place: Place,
}

impl Arrival {
    /// Starts the session. `register` makes this thread wait for its socket.
    pub fn open<S: Socket>(
        self,
        connections: &mut Connections<S>,
        register: impl FnOnce(ConnId, Arc<TcpStream>, Place) -> io::Result<S>,
    ) -> ConnId {
        let transport = match self.opened.role {
            Role::Accepted | Role::Peer(_) => Transport::accepted,
            Role::Dialed { .. } | Role::Bridged { .. } => Transport::dialed,
        };
        connections.open(self.opened, |conn| {
            Ok(transport(
                self.tls,
                register(conn, self.stream, self.place)?,
            ))
        })
    }
}
