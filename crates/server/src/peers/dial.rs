//! Connects to peers and bridges: TCP, TLS and the upgrade.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Instant;

use mles_common::dial::{connect, prepare_for_server};
use mles_common::io::deadline::{DeadlineStream, connect_tls};
use mles_common::tls::client_trust::TrustHints;
use mles_connection::connections::Opened;
use mles_connection::transport::Tls;
use rustls::Stream;
use socket2::SockRef;

use crate::peers::registry::{
    self, DIAL_TIMEOUT, DialFailure, DialTarget, PeerHandshake, PeerRegistry, lost, unreachable,
    untrusted,
};

/// An open WebSocket to another server.
#[derive(Debug)]
pub(crate) struct Dialed {
    /// It may have timeouts.
    pub stream: TcpStream,
    /// This end is the client.
    pub tls: Tls,
    /// What the session begins with.
    pub opened: Opened,
}

/// Performs the handshakes. This blocks, up to [`DIAL_TIMEOUT`].
///
/// # Errors
/// What the node is told, and a line for the log.
pub(crate) fn dial(
    peers: &PeerRegistry,
    target: DialTarget,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Dialed, DialFailure> {
    let deadline = Instant::now() + DIAL_TIMEOUT;
    let mut handshake = PeerHandshake::new(&peers.servers, target)?;
    let tls = peers.tls(handshake.roots).map_err(untrusted)?;
    let address = &handshake.address;
    let stream = connect(address, deadline, is_cancelled).map_err(unreachable)?;
    prepare_for_server(SockRef::from(&stream)).map_err(lost)?;
    let source = registry::source(stream.peer_addr());
    let tls = connect_tls(&stream, address, tls, TrustHints::PEERS, deadline);
    let mut tls = tls.map_err(untrusted)?;
    let mut timed = DeadlineStream::new(&stream, deadline);
    let mut encrypted = Stream::new(&mut tls, &mut timed);
    encrypted.write_all(handshake.request()).map_err(lost)?;
    let mut buffer = [0; 2048];
    let (role, rest) = loop {
        let count = encrypted.read(&mut buffer).map_err(lost)?;
        if let Some(found) = handshake.receive(&buffer[..count])? {
            break found;
        }
    };
    Ok(Dialed {
        stream,
        tls: Tls::Dialed(Box::new(tls)),
        opened: Opened::new(role, source, rest),
    })
}
