//! Servers and clients on loopback for the tests of this crate.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::SystemTime;

use crate::tls::self_signed::local_certificate;
use crate::tls::{CertificateResolver, Identity, server_config};
use mles_common::tls::client_trust::{Trust, TrustHints, client_config};
use mles_connection::admission::Admission;
use mles_connection::admission::limits::Limits;
use mles_connection::http::Health;
use mles_connection::tls::ServerTls;
use mles_connection::transport::Tls;
use rustls::pki_types::ServerName;
use rustls::{ClientConnection, StreamOwned};

use crate::web::connection::Connection;
use crate::web::message::{Request, Response};
use crate::web::requests::{End, Reply, Service, Timeouts};

/// Accepts connections on loopback, with a thread for each.
pub(crate) fn listen(handle: impl Fn(TcpStream) + Send + Sync + 'static) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let handle = Arc::new(handle);
    thread::spawn(move || {
        for socket in listener.incoming() {
            let handle = handle.clone();
            thread::spawn(move || handle(socket.unwrap()));
        }
    });
    address
}

/// Runs the request loop, and closes connections as a server should.
pub(crate) fn server(
    respond: impl Fn(&mut Request<'_, '_>) -> Response + Send + Sync + 'static,
) -> SocketAddr {
    listen(move |socket| {
        let _ = serve(&socket, Tls::None, Timeouts::STANDARD, &respond);
    })
}

/// As [`server`], over TLS.
pub(crate) fn tls_server(
    respond: impl Fn(&mut Request<'_, '_>) -> Response + Send + Sync + 'static,
) -> SocketAddr {
    listen(move |socket| {
        let tls = accept_tls(&socket).unwrap();
        let _ = serve(&socket, tls, Timeouts::STANDARD, &respond);
    })
}

/// Runs the request loop for one connection.
pub(crate) fn serve(
    socket: &TcpStream,
    tls: Tls,
    timeouts: Timeouts,
    respond: &dyn Fn(&mut Request<'_, '_>) -> Response,
) -> io::Result<Option<Vec<u8>>> {
    let service = Service {
        admission: &admission(),
        client: socket.peer_addr().unwrap().ip(),
        respond: &|request| Reply::Response(respond(request)),
        report: &|_| {},
        has_mles: true,
        timeouts,
    };
    let mut connection = Connection::new(socket, tls);
    let outcome = service.serve(&mut connection, Vec::new())?;
    if let Tls::Accepted(tls) = &mut connection.tls {
        tls.queue_close_alert();
        tls.flush(&mut &*socket)?;
    }
    socket.shutdown(Shutdown::Write)?;
    io::copy(&mut &*socket, &mut io::sink())?;
    Ok(match outcome {
        End::Upgrade(received) => Some(received),
        End::Close | End::CloseDuringUpload | End::Session { .. } => None,
    })
}

pub(crate) fn admission() -> Admission {
    let limits = Limits {
        max_pending: 100,
        max_sessions: 100,
        per_ip_limit: None,
        rate_limit: None,
    };
    Admission::new(limits, 1, Health::default())
}

/// The certificate of all servers of the tests, for `localhost` and 127.0.0.1.
fn identity() -> &'static Identity {
    static IDENTITY: OnceLock<Identity> = OnceLock::new();
    IDENTITY.get_or_init(|| {
        let made = local_certificate(None, SystemTime::now(), None, &[]);
        made.unwrap().0
    })
}

/// What a client needs to accept that certificate.
pub(crate) fn trust() -> Trust {
    Trust::Certificates(vec![identity().certificate().clone()])
}

pub(crate) fn accept_tls(mut socket: &TcpStream) -> io::Result<Tls> {
    let identities = CertificateResolver::new(vec![identity().clone()]);
    let mut tls = ServerTls::new(server_config(&Arc::new(identities)))?;
    tls.handshake(&mut socket)?;
    Ok(Tls::Accepted(tls))
}

pub(crate) fn connect_tls(address: SocketAddr) -> StreamOwned<ClientConnection, TcpStream> {
    let config = client_config(&trust(), TrustHints::LIBRARY).unwrap();
    let name = ServerName::try_from("localhost").unwrap();
    let tls = ClientConnection::new(config, name).unwrap();
    StreamOwned::new(tls, TcpStream::connect(address).unwrap())
}

/// A client, or the connection of an upstream.
pub(crate) struct Peer<S = TcpStream>(pub(crate) BufReader<S>);

impl Peer {
    pub(crate) fn connect(address: SocketAddr) -> Self {
        Self::new(TcpStream::connect(address).unwrap())
    }
}

impl<S: Read + Write> Peer<S> {
    pub(crate) fn new(socket: S) -> Self {
        Self(BufReader::new(socket))
    }

    pub(crate) fn send(&mut self, bytes: impl AsRef<[u8]>) {
        self.0.get_mut().write_all(bytes.as_ref()).unwrap();
    }

    /// Reads a head with its empty line. Empty at the end of the connection.
    pub(crate) fn head(&mut self) -> String {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") && self.0.read_line(&mut head).unwrap() > 0 {}
        head
    }

    pub(crate) fn line(&mut self) -> String {
        let mut line = String::new();
        self.0.read_line(&mut line).unwrap();
        line
    }

    pub(crate) fn exactly(&mut self, count: usize) -> String {
        let mut bytes = vec![0; count];
        self.0.read_exact(&mut bytes).unwrap();
        String::from_utf8(bytes).unwrap()
    }

    /// Reads to the end of the connection.
    pub(crate) fn rest(&mut self) -> String {
        let mut rest = String::new();
        self.0.read_to_string(&mut rest).unwrap();
        rest
    }
}

/// The value of a header.
pub(crate) fn header<'h>(head: &'h str, name: &str) -> Option<&'h str> {
    let mut lines = head.lines().filter_map(|line| line.split_once(": "));
    lines.find_map(|(found, value)| found.eq_ignore_ascii_case(name).then_some(value))
}
