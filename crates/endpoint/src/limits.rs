//! Limits on connections.

use std::num::NonZeroU32;

use mles_connection::admission::limits;

/// Limits on connections. Each means the same as the option of `mles` with that name.
///
/// Start from [`Limits::default`], and change the fields that you need. All outboxes together hold
/// at most four times `max_message`, and so do all large messages that are still arriving.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Limits {
    /// The largest message, in bytes. The default is 16 MiB. It also applies to peers, unless you
    /// have lowered `config.peering.max_payload`.
    pub max_message: usize,
    /// The bytes by which a reader may be behind. The default is 1 MiB.
    pub outbox: usize,
    /// The number of open sessions. The default of 700, together with the pending connections,
    /// fits the usual limit of 1,024 open files.
    pub max_sessions: u32,
    /// The number of connections in their handshakes. The default is 256. Raise it if more clients
    /// connect at the same moment.
    pub max_pending_connections: u32,
    /// The number of connections from one address other than loopback. The default is 256, and 0
    /// means no limit.
    pub per_ip_limit: u32,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            max_message: 16 << 20,
            outbox: 1 << 20,
            max_sessions: 700,
            max_pending_connections: 256,
            per_ip_limit: 256,
        }
    }
}

impl Limits {
    pub(crate) fn for_admission(&self) -> limits::Limits {
        limits::Limits {
            max_pending: self.max_pending_connections.max(1),
            max_sessions: self.max_sessions,
            per_ip_limit: NonZeroU32::new(self.per_ip_limit),
            rate_limit: None,
        }
    }
}
