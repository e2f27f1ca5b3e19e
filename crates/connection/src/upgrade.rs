//! The upgrade: turns the first HTTP request of a connection into a session or a response (T2, X1).

#[cfg(feature = "programs")]
mod linger;

use std::io;
use std::time::Duration;

use mles_common::io::random;
use mles_sansio::{Nonces, Role};

use crate::admission::Admission;
use crate::http::{self, Answer, Availability, Head, Health, Refusal};

#[cfg(feature = "programs")]
pub use linger::{close_and_discard, lingering_close};

/// An incomplete request head.
#[derive(Default)]
pub struct RequestHead<'c> {
    pub(crate) head: Vec<u8>,
    /// Whether a web server answers what is not an upgrade to Mles.
    web: bool,
    /// Otherwise, this chooses the requests for it.
    pub(crate) router: Option<crate::pending::Router>,
    check: Option<&'c HeadCheck<'c>>,
}

/// Looks at a complete head before the server answers it, and may refuse it.
pub type HeadCheck<'c> = dyn Fn(&Head<'_>) -> Option<Refusal> + 'c;

/// The result of a request.
#[derive(Debug, PartialEq, Eq)]
pub enum UpgradeOutcome {
    /// A session. Send `response` first.
    Session {
        /// The bytes to send.
        response: Vec<u8>,
        /// Bytes received after the request.
        rest: Vec<u8>,
        /// A client or a peer.
        role: Role,
    },
    /// A request for the web server.
    Web {
        /// All bytes received so far.
        received: Vec<u8>,
    },
    /// The server is not ready. Pass these bytes again when it is.
    Held {
        /// All bytes received so far.
        received: Vec<u8>,
    },
    /// A response; close the connection after it.
    Answer {
        /// The bytes to send.
        response: Vec<u8>,
        /// The status code, for the log.
        status: u16,
    },
}

impl<'c> RequestHead<'c> {
    /// With `web`, requests that are not upgrades to Mles are for the web server.
    #[must_use]
    pub fn new(web: bool, check: Option<&'c HeadCheck<'c>>) -> Self {
        Self {
            head: Vec::new(),
            web,
            router: None,
            check,
        }
    }

    /// Processes received bytes; returns `None` while the head is incomplete. `start_session` is called for a valid upgrade and
    /// tries to start the session.
    ///
    /// # Errors
    /// The other end closed the connection, or there are no random numbers.
    pub fn receive(
        &mut self,
        bytes: &[u8],
        availability: impl Fn() -> Availability,
        start_session: impl Fn() -> Availability,
        health: &Health,
    ) -> io::Result<Option<UpgradeOutcome>> {
        if bytes.is_empty() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        self.head.extend_from_slice(bytes);
        let (request, used) = match http::parse_head(&self.head) {
            Ok(Some(parsed)) => parsed,
            Ok(None) => return Ok(None),
            Err(refusal) => return Ok(Some(refused(refusal))),
        };
        let is_waiting = health.is_waiting();
        if is_waiting && !http::is_health_check(&request) {
            let received = std::mem::take(&mut self.head);
            return Ok(Some(UpgradeOutcome::Held { received }));
        }
        let refusal = self.check.and_then(|check| check(&request));
        if let Some(refusal) = refusal.or_else(|| health.refusal(&request)) {
            return Ok(Some(refused(refusal)));
        }
        let is_for_web = match self.web {
            true => !request.is_upgrade_to_mles(),
            false => !request.is_upgrade() && self.router.is_some_and(|wants| wants(&request)),
        };
        // The web server would keep the connection open, and would not hold its next request.
        if is_for_web && !is_waiting {
            let received = std::mem::take(&mut self.head);
            return Ok(Some(UpgradeOutcome::Web { received }));
        }
        let mut response = match http::respond(&request, availability(), health) {
            Answer::Upgrade { response } => response,
            Answer::Close { response, status } => return Ok(Some(answer(response, status))),
        };
        // Only a valid request occupies a session.
        if let Some(refusal) = start_session().refusal() {
            return Ok(Some(refused(refusal)));
        }
        let mut role = Role::Accepted;
        if let Some(dialer) = http::nonce(&request) {
            let acceptor = random::nonce()?;
            http::add_nonce(&mut response, acceptor);
            role = Role::Peer(Nonces { dialer, acceptor });
        }
        Ok(Some(UpgradeOutcome::Session {
            response,
            rest: self.head.split_off(used),
            role,
        }))
    }
}

fn refused(refusal: Refusal) -> UpgradeOutcome {
    answer(refusal.response(), refusal.status())
}

fn answer(response: Vec<u8>, status: u16) -> UpgradeOutcome {
    let response = http::dated(response);
    UpgradeOutcome::Answer { response, status }
}

/// How a connection ended.
#[derive(Debug)]
pub enum ConnectionOutcome {
    /// It was a session.
    Session,
    /// It got this HTTP status.
    Answered(u16),
    /// It is counted already: by the web server, or by the limits.
    Web,
    /// It failed before it got a response.
    Failed(io::Error),
}

impl ConnectionOutcome {
    /// Counts and logs connections that were not sessions.
    pub fn count(&self, admission: &Admission) {
        match self {
            Self::Session | Self::Web => {}
            Self::Answered(status) => {
                admission.answered(*status);
                tracing::debug!("answered with HTTP {status}");
            }
            Self::Failed(error) => {
                admission.failed();
                tracing::debug!("connection failed: {error}");
            }
        }
    }
}

/// Whether this first byte belongs to plain HTTP, the most frequent mistake (X1.14).
pub fn is_plain_http(first: u8) -> bool {
    first.is_ascii_uppercase()
}

/// Whether this first byte belongs to TLS.
pub fn may_be_tls(first: u8) -> bool {
    first == HANDSHAKE
}

/// The error for a timeout.
pub fn timed_out(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, format!("{what} timed out"))
}

/// For receiving the request head, and for sending the response.
pub const HEAD_TIMEOUT: Duration = Duration::from_secs(10);

/// Limits for reading after the last response: closing a socket with unread data could destroy the response.
pub const LINGER_TIMEOUT: Duration = Duration::from_secs(2);
/// See [`LINGER_TIMEOUT`].
pub const LINGER_BYTES: usize = 256 * 1024;

/// Bytes of ciphertext that rustls may buffer while the socket is full: two records.
pub const TLS_BUFFER: usize = 32 * 1024;

/// The type of the first TLS record (RFC 8446 section 5.1).
const HANDSHAKE: u8 = 22;

#[cfg(test)]
mod tests {
    use super::*;

    const UPGRADE: &str = "GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
        Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\
        Sec-WebSocket-Protocol: mles-websocket\r\n";

    fn open() -> Availability {
        Availability::Open
    }

    fn status(outcome: Option<UpgradeOutcome>) -> Option<u16> {
        match outcome? {
            UpgradeOutcome::Answer { response, status } => {
                let line = format!("HTTP/1.1 {status} ");
                assert!(response.starts_with(line.as_bytes()));
                Some(status)
            }
            UpgradeOutcome::Session { .. } => Some(101),
            UpgradeOutcome::Web { .. } | UpgradeOutcome::Held { .. } => None,
        }
    }

    /// T2: bytes after the request belong to the session, however they arrive.
    #[test]
    fn bytes_after_the_request_belong_to_the_session() {
        let bytes = format!("{UPGRADE}\r\nrest").into_bytes();
        for cut in [1, 50, bytes.len() - 5] {
            let health = Health::default();
            let mut request = RequestHead::default();
            let (first, last) = bytes.split_at(cut);
            let none = request.receive(first, open, open, &health).unwrap();
            assert_eq!(none, None);
            let outcome = request.receive(last, open, open, &health).unwrap();
            let Some(UpgradeOutcome::Session {
                response,
                rest,
                role,
            }) = outcome
            else {
                panic!("{outcome:?}");
            };
            // From RFC 6455 section 1.3.
            let accept = "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=";
            assert!(String::from_utf8(response).unwrap().contains(accept));
            assert_eq!((&rest[..], role), (&b"rest"[..], Role::Accepted));
        }
    }

    /// O1.1
    #[test]
    fn a_nonce_is_answered_with_one() {
        let bytes = format!("{UPGRADE}Mles-Nonce: {:032x}\r\n\r\n", 7);
        let mut request = RequestHead::default();
        let outcome = request.receive(bytes.as_bytes(), open, open, &Health::default());
        let Some(UpgradeOutcome::Session { response, role, .. }) = outcome.unwrap() else {
            panic!("no session");
        };
        let Role::Peer(Nonces { dialer, acceptor }) = role else {
            panic!("{role:?}");
        };
        assert_eq!(dialer, 7);
        let line = format!("Mles-Nonce: {acceptor:032x}\r\n");
        assert!(String::from_utf8(response).unwrap().contains(&line));
    }

    /// X1.9: only a valid upgrade occupies a session.
    #[test]
    fn availability_decides_the_response() {
        let health = Health::default();
        let upgrade = format!("{UPGRADE}\r\n");
        let cases = [
            (
                &upgrade[..],
                Availability::Open,
                Availability::Open,
                Some(101),
                true,
            ),
            (
                &upgrade,
                Availability::Open,
                Availability::Full,
                Some(503),
                true,
            ),
            (
                &upgrade,
                Availability::ShuttingDown,
                Availability::Open,
                Some(503),
                false,
            ),
            (
                "GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n",
                Availability::Full,
                Availability::Open,
                Some(200),
                false,
            ),
            (
                "no request\r\n\r\n",
                Availability::Open,
                Availability::Open,
                Some(400),
                false,
            ),
            (
                "GET / HT",
                Availability::Open,
                Availability::Open,
                None,
                false,
            ),
        ];
        for (bytes, availability, start_session, expected, asked) in cases {
            let entered = std::cell::Cell::new(false);
            let start_session = || {
                entered.set(true);
                start_session
            };
            let mut request = RequestHead::default();
            let outcome =
                request.receive(bytes.as_bytes(), || availability, start_session, &health);
            assert_eq!(status(outcome.unwrap()), expected, "{bytes}");
            assert_eq!(entered.get(), asked, "{bytes}");
        }
        let ended = RequestHead::default().receive(&[], open, open, &health);
        assert_eq!(ended.unwrap_err().kind(), io::ErrorKind::UnexpectedEof);
    }
}
