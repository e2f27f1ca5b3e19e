//! What a runtime needs to turn a new connection into a session.

use std::sync::Arc;
use std::time::Instant;

use mles_connection::admission::{Accepted, Admission};
use mles_connection::pending::{AcceptConfig, Pending};
use mles_connection::transport::Socket;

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
