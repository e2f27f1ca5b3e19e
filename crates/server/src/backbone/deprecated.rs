//! Former items, for programs that use them.

#![expect(deprecated, reason = "these items refer to each other")]

use std::net::TcpStream;

use crate::peers::registry::{DialFailure, PeerRegistry};
use mles_sansio::Role;

use crate::backbone::Backbone;

/// A link to the shared database.
#[deprecated(note = "use dial::Dialer")]
#[derive(Debug)]
pub struct Dialed {
    /// Carries WebSocket frames, and this end is the client. It is a local socket, so options of TCP fail.
    pub stream: TcpStream,
    /// The role of the connection.
    pub role: Role,
}

impl Backbone {
    /// Connects to the database and starts the upper end of a link. This blocks.
    ///
    /// # Errors
    /// The database cannot be used.
    #[deprecated(note = "use dial::Dialer")]
    pub fn dial(
        &self,
        peers: &PeerRegistry,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<Dialed, DialFailure> {
        let link = self.dial_link(peers, is_cancelled)?;
        Ok(Dialed {
            stream: link.stream,
            role: link.opened.role,
        })
    }
}
