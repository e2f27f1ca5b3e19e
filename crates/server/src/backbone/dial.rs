//! What a node asks for when it dials: a peer, a bridge, or the shared database.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use crate::peers::dial::{Dialed, dial};
use crate::peers::registry::{BACKBONE, DialTarget, PeerRegistry};
use mles_connection::admission::Admission;
use mles_sansio::Event;

use crate::backbone::Backbone;

/// Connects to other servers for a node.
#[derive(Clone, Debug)]
pub struct Dialer {
    /// Their addresses.
    pub peers: Arc<PeerRegistry>,
    /// The shared database, if there is one.
    pub backbone: Option<Backbone>,
    /// Says when the server stops.
    pub admission: Arc<Admission>,
}

impl Dialer {
    /// Opens a WebSocket. This blocks. During the shutdown, there is neither a result nor an error.
    ///
    /// # Errors
    /// The event for the node.
    pub fn dial(&self, target: DialTarget) -> Result<Option<Dialed>, Event> {
        let is_stopping = || self.admission.stopping.load(Ordering::Relaxed);
        let backbone = self.backbone.as_ref();
        let dialed = match backbone.filter(|_| target == DialTarget::Peer(BACKBONE)) {
            Some(backbone) => backbone.dial_link(&self.peers, &is_stopping),
            None => dial(&self.peers, target, &is_stopping),
        };
        if is_stopping() {
            return Ok(None);
        }
        let failed = |failure| self.peers.dial_failed(target, failure);
        dialed.map(Some).map_err(failed)
    }
}
