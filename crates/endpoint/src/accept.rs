//! An accepted connection until it is a session.

use std::cell::Cell;
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::IpAddr;
use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;

use futures_lite::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use mles_common::io::thread::lock;
use mles_connection::admission::{Admission, AdmittedConnection};
use mles_connection::connections::Opened;
use mles_connection::http::{Availability, Head, Health, Refusal, dated};
use mles_connection::pending::{Pending, Policy, Progress};
use mles_connection::transport::{Tls, Transport};
use mles_connection::upgrade::{LINGER_BYTES, is_plain_http, may_be_tls};
use mles_connection::woken::Woken;
use mles_sansio::{Name, Role, Source};

use crate::endpoint::{BoxedStream, Outcome};
use crate::join;
use crate::timer::Sleeper;

/// The time for a TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// Refuses a connection that does not begin with TLS. A person who has typed `http://` gets a
/// response that explains the mistake, as the specification requires.
///
/// Call it in the handshake that you pass to [`Endpoint::accept`](crate::Endpoint::accept), before
/// TLS. Get `first_byte` with your socket's method `peek`. On tokio, pass `(&mut socket).compat()`.
///
/// # Errors
/// The connection does not begin with TLS.
pub async fn expect_tls(
    first_byte: u8,
    mut socket: impl AsyncRead + AsyncWrite + Unpin,
) -> io::Result<()> {
    if may_be_tls(first_byte) {
        return Ok(());
    }

    if is_plain_http(first_byte) {
        let response = dated(Refusal::PlainHttp.response()); // X1.14
        socket.write_all(&response).await?;
        socket.close().await?;

        // Closing a socket with unread bytes could destroy the response.
        let rest = socket.take(LINGER_BYTES as u64);
        futures_lite::io::copy(rest, futures_lite::io::sink()).await?;
    }
    Err(io::Error::new(ErrorKind::InvalidData, "not TLS"))
}

/// What the endpoint shares with the connections that it has accepted.
pub(crate) struct Entrance {
    pub(crate) admission: Admission,
    /// Whether the host decides about clients, and so needs their requests.
    pub(crate) keeps_requests: bool,
    /// Describes the server in responses. It is replaced when the node gets rules.
    pub(crate) health: Mutex<Health>,
}

/// Counts a connection against the limits until it is dropped.
pub(crate) struct Place {
    pub(crate) entrance: Arc<Entrance>,
    pub(crate) connection: AdmittedConnection,
    pub(crate) address: IpAddr,
    /// The uid about which the host was asked.
    pub(crate) uid: Option<Name>,
    /// The latest request, until the host has got it.
    pub(crate) request: Cell<Option<Box<http::Request<()>>>>,
}

impl Place {
    /// Counts a new connection, unless a limit is reached. Also returns the id of a connection in its
    /// handshakes that has to make room.
    pub(crate) fn admit(entrance: &Arc<Entrance>, address: IpAddr) -> Option<(Self, Option<u64>)> {
        let (connection, evicted) = entrance.admission.admit(address).ok()?;
        let place = Self {
            entrance: entrance.clone(),
            connection,
            address,
            uid: None,
            request: Cell::default(),
        };
        Some((place, evicted))
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.entrance.admission.closed(self.connection.id);
    }
}

impl Policy for Place {
    fn identify(&self, _: IpAddr) -> bool {
        true
    }

    fn check(&self, head: &Head<'_>) -> Option<Refusal> {
        if self.entrance.keeps_requests {
            self.request.set(join::request_of(head).map(Box::new));
        }
        None
    }

    fn availability(&self) -> Availability {
        self.entrance.admission.availability()
    }

    fn start_session(&self) -> Availability {
        self.entrance.admission.start_session(&self.connection)
    }
}

/// Runs the host's handshake, and then answers the HTTP request.
pub(crate) async fn open(
    mut place: Place,
    sleeper: Sleeper,
    handshake: impl Future<Output = io::Result<BoxedStream>>,
) -> Outcome {
    let Some(Ok(stream)) = sleeper.within(HANDSHAKE_TIMEOUT, handshake).await else {
        return Outcome::Closed;
    };

    let mut pending = Pending::after_web(Tls::None, Woken::new(stream), Vec::new());
    let mut timer = sleeper.timer();
    let upgrade = poll_fn(|cx| {
        // A shared reference would keep the future from being `Send`.
        let place = &mut place;
        pending.socket().waker.clone_from(cx.waker());
        match pending.ready_without_tls(&lock(&place.entrance.health), place) {
            Progress::Wait(at) if !timer.is_due(at, cx) => {}
            Progress::Wait(_) | Progress::Yield => cx.waker().wake_by_ref(),
            Progress::Session { rest, role } => return Poll::Ready(Some((rest, role))),
            Progress::Web(_) | Progress::Closed(_) => return Poll::Ready(None),
        }
        Poll::Pending
    });
    let Some((rest, role)) = upgrade.await else {
        return Outcome::Closed;
    };

    let opened = Opened::new(role, Source(place.connection.key()), rest);
    Outcome::Session(Box::new((opened, pending.into_transport())), Some(place))
}

/// Waits until the host's router has sent the response, and has released the connection.
pub(crate) async fn open_upgraded(
    place: Place,
    role: Role,
    sleeper: Sleeper,
    upgraded: impl Future<Output = io::Result<BoxedStream>>,
) -> Outcome {
    let stream = match sleeper.within(HANDSHAKE_TIMEOUT, upgraded).await {
        Some(Ok(stream)) => stream,
        Some(Err(error)) => {
            tracing::warn!("the router has not upgraded a connection: {error}");
            return Outcome::Closed;
        }
        None => return Outcome::Closed,
    };

    let opened = Opened::new(role, Source(place.connection.key()), Vec::new());
    let transport = Transport::accepted(Tls::None, Woken::new(stream));
    Outcome::Session(Box::new((opened, transport)), Some(place))
}
