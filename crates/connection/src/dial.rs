//! The upgrade of a connection that this server has dialed.

use std::io;
use std::time::Duration;

use mles_common::http::UpgradeRequest;
use mles_common::io::address::Address;
use mles_common::io::random;
use mles_sansio::{DialFault, DialId, Nonces, PeerId, Role};

/// The time for a whole dial.
pub const DIAL_TIMEOUT: Duration = Duration::from_secs(10);

/// The reason for the node, and that for the log.
type Failure = (DialFault, String);

/// The client's side of the upgrade with a peer or a bridged server.
#[derive(Debug)]
pub struct DialHandshake {
    purpose: Purpose,
    upgrade: UpgradeRequest,
}

#[derive(Clone, Copy, Debug)]
enum Purpose {
    Link { peer: PeerId, dialer: u128 },
    Bridge(DialId),
}

impl DialHandshake {
    /// For a link (O1.1).
    ///
    /// # Errors
    /// There are no random numbers.
    pub fn link(peer: PeerId, address: &Address) -> io::Result<Self> {
        let dialer = random::nonce()?;
        Ok(Self {
            purpose: Purpose::Link { peer, dialer },
            upgrade: UpgradeRequest::new(address, Some(dialer)),
        })
    }

    /// For a bridge (B1.3).
    #[must_use]
    pub fn bridge(dial: DialId, address: &Address) -> Self {
        Self {
            purpose: Purpose::Bridge(dial),
            upgrade: UpgradeRequest::new(address, None),
        }
    }

    /// The request, to send after the TLS handshake.
    #[must_use]
    pub fn request(&self) -> &[u8] {
        &self.upgrade.request
    }

    /// Processes received bytes. Returns the role of the connection, and the bytes after the response.
    ///
    /// # Errors
    /// The response is not a valid upgrade, or the connection was closed.
    pub fn receive(&mut self, bytes: &[u8]) -> Result<Option<(Role, Vec<u8>)>, Failure> {
        let judged = self.upgrade.receive(bytes);
        let judged = judged.map_err(|error| (DialFault::NotMles, error.to_string()))?;
        let Some((response, rest)) = judged else {
            return Ok(None);
        };

        let role = match (self.purpose, response.nonce) {
            (Purpose::Bridge(dial), _) => Role::Bridged {
                dial,
                marks_live: response.marks_live,
            },
            (Purpose::Link { peer, dialer }, Some(acceptor)) => Role::Dialed {
                peer,
                nonces: Nonces { dialer, acceptor },
            },
            (Purpose::Link { .. }, None) => {
                let text = "its response has no Mles-Nonce: the server is too old, or a proxy removes the header";
                return Err((DialFault::NoPeering, text.to_owned()));
            }
        };
        Ok(Some((role, rest)))
    }
}
