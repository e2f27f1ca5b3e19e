//! A connection until it is a session: PROXY header, TLS, and HTTP requests up to an upgrade to Mles (T1, T2, X1).

use std::io::{self, ErrorKind, Read};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mles_sansio::Role;
use rustls::ServerConfig;

use crate::admission::proxies::ProxyHeader;
use crate::http::{Availability, Head, Health, Refusal, dated};
use crate::outbound::FrameSink;
use crate::tls::ServerTls;
use crate::transport::{Socket, Tls, Transport};
use crate::upgrade::{
    ConnectionOutcome, HEAD_TIMEOUT, LINGER_BYTES, LINGER_TIMEOUT, RequestHead, UpgradeOutcome,
    is_plain_http, may_be_tls, timed_out,
};

/// Says whether the web server wants a request.
pub type Router = fn(&Head<'_>) -> bool;

/// Settings for new connections.
#[derive(Debug)]
pub struct AcceptConfig {
    /// With the certificates.
    pub tls: Arc<ServerConfig>,
    /// Time for the PROXY header and the TLS handshake.
    pub handshake_timeout: Duration,
    /// Answers `/healthz`.
    pub health: Arc<Health>,
    /// Whether a web server answers requests that are not upgrades to Mles.
    pub has_web: bool,
    /// Without `has_web`, chooses the requests that the web server still answers, such as those for channels.
    pub router: Option<Router>,
}

impl AcceptConfig {
    /// Without a web server. `tls` has the certificates.
    pub fn new(tls: Arc<ServerConfig>, handshake_timeout: Duration, health: Arc<Health>) -> Self {
        Self {
            tls,
            handshake_timeout,
            health,
            has_web: false,
            router: None,
        }
    }
}

/// The parts of an [`AcceptConfig`] that a [`Pending`] reads.
#[derive(Clone, Copy)]
pub(crate) struct Settings<'a> {
    /// `None` if the socket has its own TLS.
    pub(crate) tls: Option<&'a Arc<ServerConfig>>,
    pub(crate) health: &'a Health,
    pub(crate) has_web: bool,
    pub(crate) router: Option<Router>,
}

/// Decides about one connection.
pub trait Policy {
    /// Applies the limits to the client that a trusted proxy has reported. Returns whether it may connect.
    fn identify(&self, client: IpAddr) -> bool;

    /// Looks at a request before it is answered, and may refuse it.
    fn check(&self, head: &Head<'_>) -> Option<Refusal>;

    /// Whether the server accepts sessions.
    fn availability(&self) -> Availability;

    /// Tries to start a session, for a valid upgrade.
    fn start_session(&self) -> Availability;

    /// Learns why the TLS handshake has failed, for the log.
    fn handshake_failed(&self, _error: &rustls::Error) {}
}

/// A connection that is not a session yet.
#[derive(Debug)]
pub struct Pending<S> {
    transport: Transport<S>,
    stage: Stage,
    /// A PROXY header may still come.
    from_proxy: bool,
    has_tls: bool,
    deadline: Instant,
    /// Bytes to process before the next read: the start of a request.
    received: Vec<u8>,
    /// The head of the current request, as far as it has come.
    head: Vec<u8>,
    /// Bytes to send in the current stage.
    response: Vec<u8>,
}

#[derive(Debug)]
enum Stage {
    /// The first bytes: a PROXY header may come before TLS.
    Start,
    Handshake,
    Request,
    /// The head of a request is complete, but the server waits for its files.
    Held,
    /// The response to an upgrade is being sent.
    Upgrade {
        rest: Vec<u8>,
        role: Role,
    },
    /// The last response, which has this status, is being sent.
    Farewell(u16),
    /// Unread bytes could destroy the last response: this many are read and dropped.
    Linger(u16, usize),
}

/// What a connection has come to.
#[derive(Debug)]
pub enum Progress {
    /// It waits for its socket, at most until this time.
    Wait(Instant),
    /// It has more to do, after others have had their turn.
    Yield,
    /// Its WebSocket is open. `rest` are bytes after the request.
    Session {
        /// Bytes received after the request.
        rest: Vec<u8>,
        /// A client or a peer.
        role: Role,
    },
    /// The web server has to continue. These bytes are the start of its request.
    Web(Vec<u8>),
    /// It is over.
    Closed(ConnectionOutcome),
}

impl<S: Socket> Pending<S> {
    /// A new connection. A trusted proxy may send a PROXY header first, and one on this machine may leave out TLS.
    pub fn new(socket: S, from_proxy: bool, has_tls: bool, deadline: Instant) -> Self {
        Self {
            transport: Transport::accepted(Tls::None, socket),
            stage: Stage::Start,
            from_proxy,
            has_tls,
            deadline,
            received: Vec::new(),
            head: Vec::new(),
            response: Vec::new(),
        }
    }

    /// A connection that the web server has given back, with the start of the next request.
    pub fn after_web(tls: Tls, socket: S, received: Vec<u8>) -> Self {
        let mut pending = Self::new(socket, false, false, Instant::now() + HEAD_TIMEOUT);
        pending.transport.tls = tls;
        pending.stage = Stage::Request;
        pending.received = received;
        pending
    }

    /// The connection itself, for a session or the web server.
    pub fn into_transport(self) -> Transport<S> {
        self.transport
    }

    /// The socket below TLS.
    pub fn socket(&mut self) -> &mut S {
        self.transport.socket()
    }

    /// Does what is possible now. Call it when the socket is ready, and at the time that it has returned.
    pub fn ready(&mut self, config: &AcceptConfig, policy: &impl Policy) -> Progress {
        let settings = Settings {
            tls: Some(&config.tls),
            health: &config.health,
            has_web: config.has_web,
            router: config.router,
        };
        self.ready_with(settings, policy)
    }

    /// Like [`Pending::ready`], for a socket that has its own TLS and a server that has no web server.
    pub fn ready_without_tls(&mut self, health: &Health, policy: &impl Policy) -> Progress {
        let settings = Settings {
            tls: None,
            health,
            has_web: false,
            router: None,
        };
        self.ready_with(settings, policy)
    }

    fn ready_with(&mut self, config: Settings<'_>, policy: &impl Policy) -> Progress {
        loop {
            if Instant::now() >= self.deadline
                && let Some(end) = self.time_out()
            {
                return end;
            }
            return match self.advance(config, policy) {
                Ok(Some(progress)) => progress,
                Ok(None) => continue,
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    Progress::Wait(self.deadline)
                }
                Err(error) if error.kind() == ErrorKind::Interrupted => Progress::Yield,
                Err(error) => self.end(error),
            };
        }
    }

    /// Does one step. Returns nothing if the next one can follow.
    fn advance(
        &mut self,
        config: Settings<'_>,
        policy: &impl Policy,
    ) -> io::Result<Option<Progress>> {
        match &mut self.stage {
            Stage::Start => return self.start(config, policy),
            Stage::Handshake => self.handshake(&mut [], policy)?,
            Stage::Request => return self.request(config, policy),
            Stage::Held if config.health.is_waiting() => return self.hold().map(Some),
            Stage::Held => self.begin_request(),
            Stage::Upgrade { rest, role } => {
                send(&mut self.transport, &mut self.response)?;
                self.transport.socket().acknowledge();
                let (rest, role) = (std::mem::take(rest), *role);
                return Ok(Some(Progress::Session { rest, role }));
            }
            Stage::Farewell(status) => {
                send(&mut self.transport, &mut self.response)?;
                self.transport.shut()?;
                self.stage = Stage::Linger(*status, LINGER_BYTES);
            }
            Stage::Linger(_, left) => {
                let count = self.transport.read(&mut [0; 4096])?;
                *left = left.saturating_sub(count);
                if count == 0 || *left == 0 {
                    return Err(ErrorKind::UnexpectedEof.into());
                }
            }
        }
        Ok(None)
    }

    /// Processes the first bytes, which come at once.
    fn start(
        &mut self,
        config: Settings<'_>,
        policy: &impl Policy,
    ) -> io::Result<Option<Progress>> {
        let mut buffer = [0; READ_SIZE];
        let count = self.transport.read(&mut buffer)?;
        let mut received = &mut buffer[..count];
        if std::mem::take(&mut self.from_proxy) {
            match ProxyHeader::parse(received) {
                ProxyHeader::None => {}
                ProxyHeader::Invalid => {
                    return Err(io::Error::other("invalid header of the PROXY protocol"));
                }
                ProxyHeader::Complete { length, client } => {
                    received = &mut received[length..];
                    if client.is_some_and(|client| !policy.identify(client)) {
                        // It is logged and counted already.
                        return Ok(Some(Progress::Closed(ConnectionOutcome::Web)));
                    }
                    if received.is_empty() {
                        return Ok(None);
                    }
                }
            }
        }
        match (received.first(), config.tls.filter(|_| self.has_tls)) {
            (None, _) => return Err(ErrorKind::UnexpectedEof.into()),
            (Some(_), None) => {
                self.received = received.to_vec();
                self.begin_request();
            }
            (Some(&first), _) if is_plain_http(first) => self.refuse(Refusal::PlainHttp),
            (Some(&first), _) if !may_be_tls(first) => return Err(io::Error::other("not TLS")),
            (Some(_), Some(tls)) => {
                self.transport.tls = Tls::Accepted(ServerTls::new(tls.clone())?);
                self.stage = Stage::Handshake;
                self.handshake(received, policy)?;
            }
        }
        Ok(None)
    }

    /// Continues the TLS handshake, with bytes that were read before.
    fn handshake(&mut self, received: &mut [u8], policy: &impl Policy) -> io::Result<()> {
        if let Some((tls, socket)) = self.transport.accepted_tls() {
            tls.handshake_with(socket, received).inspect_err(|error| {
                if let Some(error) = error.get_ref().and_then(|it| it.downcast_ref()) {
                    policy.handshake_failed(error);
                }
            })?;
        }
        self.begin_request();
        Ok(())
    }

    fn begin_request(&mut self) {
        self.transport.socket().acknowledge();
        self.stage = Stage::Request;
        self.deadline = Instant::now() + HEAD_TIMEOUT;
    }

    /// Reads a part of a request, and answers it when its head is complete.
    fn request(
        &mut self,
        config: Settings<'_>,
        policy: &impl Policy,
    ) -> io::Result<Option<Progress>> {
        if self.received.is_empty() {
            let mut buffer = [0; READ_SIZE];
            let count = self.transport.read(&mut buffer)?;
            self.received.extend_from_slice(&buffer[..count]);
        }
        let check = |head: &Head<'_>| policy.check(head);
        let mut head = RequestHead::new(config.has_web, Some(&check));
        head.router = config.router;
        head.head = std::mem::take(&mut self.head);
        let outcome = head.receive(
            &std::mem::take(&mut self.received),
            || policy.availability(),
            || policy.start_session(),
            config.health,
        )?;
        self.head = head.head;
        match outcome {
            None => {}
            Some(UpgradeOutcome::Session {
                response,
                rest,
                role,
            }) => {
                self.response = response;
                self.stage = Stage::Upgrade { rest, role };
                self.deadline = Instant::now() + HEAD_TIMEOUT;
            }
            Some(UpgradeOutcome::Web { received }) => return Ok(Some(Progress::Web(received))),
            Some(UpgradeOutcome::Held { received }) => {
                self.received = received;
                self.stage = Stage::Held;
                self.deadline = Instant::now() + HOLD_TIMEOUT;
            }
            Some(UpgradeOutcome::Answer { response, status }) => self.answer(response, status),
        }
        Ok(None)
    }

    /// Keeps reading, to notice a client that gives up. After a large body, that is not possible.
    fn hold(&mut self) -> io::Result<Progress> {
        while self.received.len() < HELD_BYTES_MAX {
            let mut buffer = [0; READ_SIZE];
            match self.transport.read(&mut buffer) {
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(count) => self.received.extend_from_slice(&buffer[..count]),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            }
        }
        Ok(Progress::Wait(Instant::now() + HOLD_POLL_INTERVAL))
    }

    fn refuse(&mut self, refusal: Refusal) {
        self.answer(dated(refusal.response()), refusal.status());
    }

    /// Sends a last response.
    fn answer(&mut self, response: Vec<u8>, status: u16) {
        self.response = response;
        self.stage = Stage::Farewell(status);
        self.deadline = Instant::now() + LINGER_TIMEOUT;
    }

    /// The time of this stage is over. Returns nothing if the client gets a response.
    fn time_out(&mut self) -> Option<Progress> {
        let what = match self.stage {
            Stage::Request => {
                self.refuse(Refusal::HeadTimeout);
                return None;
            }
            Stage::Held => {
                self.refuse(Refusal::Waiting);
                return None;
            }
            Stage::Start | Stage::Handshake => "TLS handshake",
            Stage::Upgrade { .. } | Stage::Farewell(_) | Stage::Linger(..) => "upgrade",
        };
        Some(self.end(timed_out(what)))
    }

    /// The connection can't go on. Errors after the last response are those of a closed connection.
    fn end(&self, error: io::Error) -> Progress {
        if let Stage::Farewell(status) | Stage::Linger(status, _) = self.stage {
            return Progress::Closed(ConnectionOutcome::Answered(status));
        }
        Progress::Closed(ConnectionOutcome::Failed(error))
    }
}

/// Sends all bytes. Call it again if the socket was full.
fn send<S: Socket>(transport: &mut Transport<S>, bytes: &mut Vec<u8>) -> io::Result<()> {
    while !bytes.is_empty() {
        let count = transport.write(bytes)?;
        bytes.drain(..count);
    }
    transport.flush()
}

/// Bytes for a read: more than a PROXY header has, and most requests.
const READ_SIZE: usize = 2048;

/// How long a request is held while the server waits for its files (V2.6).
const HOLD_TIMEOUT: Duration = Duration::from_secs(30);
const HOLD_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The rest of a held request stays in the kernel.
const HELD_BYTES_MAX: usize = 32 * 1024;

#[cfg(test)]
mod tests;
