//! What a client's thread tells its user about the messages that the user has sent.

use std::ops::Range;
use std::time::Instant;

use mles_sansio::Name;
use mles_sansio::access::Rights;

/// The progress of a client.
#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// Messages that the server has accepted, as far as the client can tell.
    pub accepted: u64,
    /// The same without those that a lost server may not have stored. This number can fall.
    pub confirmed: u64,
    /// The accepted messages whose storage reports are outstanding.
    pub awaiting_storage: Range<u64>,
    /// Number of earlier messages that were delivered, but may not be stored.
    pub not_stored: u64,
    /// Number of messages that the server has refused. `accepted` and `confirmed` include them.
    pub rejected: u64,
    /// When a write that had to wait for the network last made progress.
    pub uploaded_at: Option<Instant>,
    pub(crate) name: Name,
    /// Whether the client has changed its name because that name was in use.
    pub(crate) name_was_taken: bool,
    /// What the server allows the client. Both rights, until it says otherwise.
    pub(crate) rights: Rights,
    /// The indexes of omitted messages that the user has not taken yet.
    pub(crate) left_out: Vec<u64>,
}
