//! Requests to another Mles server, on an HTTPS connection that stays open.

use std::io::{BufReader, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mles_common::dial::connect;
use mles_common::http::host;
use mles_common::io::address::Address;
use mles_common::io::deadline::{DeadlineStream, connect_tls};
use mles_common::tls::client_trust::TrustHints;
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, ClientConnection, Stream};

use super::fetch::{read_body, read_status};

#[derive(Debug)]
pub(crate) struct Connection {
    socket: TcpStream,
    tls: ClientConnection,
    host: String,
}

/// The limits of one request.
pub(crate) struct Limits {
    pub(crate) deadline: Instant,
    /// The further time for the body of the response.
    pub(crate) body_time: Duration,
    pub(crate) body_bytes: usize,
}

/// The body of a response with the status 200, or else the status.
pub(crate) type Response = Result<Vec<u8>, u16>;

pub(crate) fn dial(address: &Address, deadline: Instant) -> Result<TcpStream, String> {
    let socket = connect(address, deadline, &|| false)?;
    socket
        .set_nodelay(true)
        .map_err(|error| error.to_string())?;
    Ok(socket)
}

impl Connection {
    pub(crate) fn new(
        socket: TcpStream,
        address: &Address,
        config: Arc<ClientConfig>,
        deadline: Instant,
    ) -> Result<Self, String> {
        let tls = connect_tls(&socket, address, config, TrustHints::PEERS, deadline)?;
        let host = host(address).to_string();
        Ok(Self { socket, tls, host })
    }

    pub(crate) fn certificate(&self) -> Option<&CertificateDer<'static>> {
        self.tls.peer_certificates()?.first()
    }

    /// The connection can be used again only after the status 200.
    pub(crate) fn post(
        &mut self,
        path: &str,
        body: &[u8],
        limits: &Limits,
    ) -> Result<Response, String> {
        let (host, length) = (&self.host, body.len());
        let head =
            format!("POST {path} HTTP/1.1\r\nHost: {host}\r\nContent-Length: {length}\r\n\r\n");
        let mut timed = DeadlineStream::new(&self.socket, limits.deadline);
        let mut stream = Stream::new(&mut self.tls, &mut timed);
        let sent = stream.write_all(&[head.as_bytes(), body].concat());
        sent.and_then(|()| stream.flush())
            .map_err(|error| format!("it closed the connection ({error})"))?;

        let mut input = BufReader::new(stream);
        let (status, framing) = read_status(&mut input)?;
        if status != 200 {
            return Ok(Err(status));
        }

        let deadline = limits.deadline + limits.body_time;
        *input.get_mut().sock = DeadlineStream::new(&self.socket, deadline);
        read_body(input, framing, limits.body_bytes).map(Ok)
    }
}
