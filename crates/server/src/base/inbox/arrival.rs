//! A connection on its way to the thread that has the sessions.

use std::io;
use std::net::TcpStream;
use std::sync::Arc;

use mles_connection::admission::Place;
use mles_connection::connections::{Connections, Opened};
use mles_connection::transport::{Socket, Tls, Transport};
use mles_sansio::{ConnId, Role};

/// A connection whose WebSocket another thread has opened.
#[derive(Debug)]
pub struct Arrival {
    /// No thread waits for it.
    pub stream: Arc<TcpStream>,
    /// After its handshake.
    pub tls: Tls,
    /// What the session begins with.
    pub opened: Opened,
    /// Must last as long as the socket. `None` if the session's reader holds it.
    pub place: Option<Place>,
}

impl Arrival {
    /// Starts the session. `register` makes this thread wait for its socket.
    pub fn open<S: Socket>(
        self,
        connections: &mut Connections<S>,
        register: impl FnOnce(ConnId, Arc<TcpStream>, Option<Place>) -> io::Result<S>,
    ) -> ConnId {
        let transport = match self.opened.role {
            Role::Accepted | Role::Translated | Role::Peer(_) => Transport::accepted,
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
