//! A connection that the limits allow.

use std::cell::Cell;
use std::net::{IpAddr, Shutdown, TcpStream};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use mles_common::io::thread::lock;
use mles_sansio::Source;
use socket2::SockRef;

use super::{Admission, AdmittedConnection, refusals};
use crate::accept;
use crate::http::{Availability, Head, Refusal};
use crate::pending::Policy;

/// An accepted connection.
#[derive(Debug)]
pub struct Accepted {
    /// Shared with the admission, which may evict the connection before it is a session.
    pub stream: Arc<TcpStream>,
    /// A trusted proxy may report another client.
    pub connection: Cell<AdmittedConnection>,
    /// Whether TLS comes first. A proxy on this machine may leave it out.
    pub has_tls: bool,
    /// Ends with the connection.
    pub place: Place,
}

/// The place of a connection in the admission, which is free again when this is dropped.
#[derive(Debug)]
pub struct Place {
    admission: Arc<Admission>,
    /// `None` if this server has dialed: the limits do not apply then.
    id: Option<u64>,
}

impl Accepted {
    /// Applies the limits, which log a refusal. A pending connection may be evicted for this one.
    pub fn admit(
        admission: &Arc<Admission>,
        stream: TcpStream,
        address: IpAddr,
        has_tls: bool,
    ) -> Option<Self> {
        accept::prepare(SockRef::from(&stream));
        if admission.limits_unsent {
            accept::limit_unsent(SockRef::from(&stream));
        }
        let stream = Arc::new(stream);
        // Locked first, so that another thread that evicts this connection finds it.
        let mut sockets = lock(&admission.sockets);
        let admitted = match has_tls {
            true => admission.admit(address),
            false => admission.admit_proxy(address),
        };
        let (connection, evicted) = admitted.ok()?;
        sockets.pending.insert(connection.id, stream.clone());
        if let Some(id) = evicted
            && let Some(evicted) = sockets.pending.remove(&id)
        {
            sockets.evicted.insert(id);
            // Its owner sees the end of the stream.
            let _ = evicted.shutdown(Shutdown::Both);
            tracing::debug!(
                "evicted a pending connection for a new one (--max-pending-connections)"
            );
        }
        Some(Self {
            stream,
            connection: Cell::new(connection),
            has_tls,
            place: Place {
                admission: admission.clone(),
                id: Some(connection.id),
            },
        })
    }

    /// Makes the connection pending again after its session. Returns whether the limits allow that.
    pub fn end_session(&self) -> bool {
        let (admission, id) = (&self.place.admission, self.connection.get().id);
        let mut sockets = lock(&admission.sockets);
        let is_pending = lock(&admission.limiter).end_session(id);
        if is_pending {
            sockets.pending.insert(id, self.stream.clone());
        }
        is_pending
    }

    /// The address of the client, as the node's limits need it.
    pub fn source(&self) -> Source {
        Source(self.connection.get().key())
    }
}

impl Policy for Accepted {
    fn identify(&self, client: IpAddr) -> bool {
        // If the proxy passes TLS through, the client itself writes `X-Forwarded-For`.
        if self.has_tls && !self.place.admission.proxies.contain(client) {
            self.connection.set(AdmittedConnection {
                from_proxy: false,
                ..self.connection.get()
            });
        }
        let identified = self.place.admission.identify(&self.connection, client);
        identified.is_ok()
    }

    fn check(&self, head: &Head<'_>) -> Option<Refusal> {
        self.place.admission.check_client(&self.connection, head)
    }

    fn availability(&self) -> Availability {
        self.place.admission.availability()
    }

    fn start_session(&self) -> Availability {
        let (admission, connection) = (&self.place.admission, self.connection.get());
        let availability = admission.start_session(&connection);
        if availability == Availability::Open {
            lock(&admission.sockets).pending.remove(&connection.id);
        }
        availability
    }

    fn handshake_failed(&self, error: &rustls::Error) {
        refusals::log_handshake(self.connection.get().address.to_canonical(), error);
    }
}

impl Place {
    /// For a connection that this server has dialed.
    pub fn dialed(admission: &Arc<Admission>) -> Self {
        admission.dialed.fetch_add(1, Ordering::Relaxed);
        Self {
            admission: admission.clone(),
            id: None,
        }
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let Self { admission, id } = self;
        match id {
            Some(id) => {
                let mut sockets = lock(&admission.sockets);
                sockets.pending.remove(id);
                sockets.evicted.remove(id);
                drop(sockets);
                admission.closed(*id);
            }
            None => drop(admission.dialed.fetch_sub(1, Ordering::Relaxed)),
        }
    }
}
