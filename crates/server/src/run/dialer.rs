//! What a node asks for when it dials: a peer, a bridge, or the shared database.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use mles_common::io::thread::{SERVICE, spawn};
use mles_connection::admission::{Admission, Place};
use mles_sansio::Event;

use crate::backbone::Backbone;
use crate::base::inbox::{Arrival, Inbox, Message};
use crate::peers::dial::{Dialed, dial};
use crate::peers::registry::{BACKBONE, DialTarget, PeerRegistry, unreachable};

/// Connects to other servers for a node.
#[derive(Clone, Debug)]
pub(crate) struct Dialer {
    /// Their addresses.
    pub peers: Arc<PeerRegistry>,
    /// The shared database, if there is one.
    pub backbone: Option<Backbone>,
    /// Says when the server stops.
    pub admission: Arc<Admission>,
}

impl Dialer {
    /// Dials on a new thread, which sends the connection or the failure to the node.
    pub(crate) fn spawn(&self, target: DialTarget, inbox: &Inbox) {
        let (dialer, to_node) = (self.clone(), inbox.clone());
        let body = move || {
            to_node.send(match dialer.dial(target) {
                Ok(None) => return,
                Ok(Some(dialed)) => Message::Session(Box::new(Arrival {
                    stream: Arc::new(dialed.stream),
                    tls: dialed.tls,
                    opened: dialed.opened,
                    place: Some(Place::dialed(&dialer.admission)),
                })),
                Err(event) => event.into(),
            });
        };
        if let Err(error) = spawn("dial", SERVICE, body) {
            let failed = unreachable(format!("cannot start a thread: {error}"));
            inbox.send(self.peers.dial_failed(target, failed));
        }
    }

    /// Opens a WebSocket. This blocks. During the shutdown, there is neither a result nor an error.
    ///
    /// # Errors
    /// The event for the node.
    pub(crate) fn dial(&self, target: DialTarget) -> Result<Option<Dialed>, Event> {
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
