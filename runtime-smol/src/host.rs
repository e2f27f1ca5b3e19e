//! Run a Mles server inside your own program.
//!
//! [`Server`] is the whole server, with history file, HTTP publishing and push notifications. To serve streams that
//! your program has accepted itself, use the crate `mles-endpoint`.

// The items other than `Server` serve a host's streams with the internal crates. New programs use `mles-endpoint`.

use std::io;
use std::marker::PhantomData;
use std::net::IpAddr;
use std::rc::Rc;
use std::time::{Duration, Instant};

use futures_rustls::client::TlsStream;
use mles_connection::connections::Opened;
use mles_connection::http::{Availability, Head, Refusal};
use mles_connection::pending::{Pending, Policy, Progress};
use mles_connection::transport::{self, Tls};
use mles_connection::upgrade::{ConnectionOutcome, LINGER_BYTES, LINGER_TIMEOUT};
use mles_sansio::{ConnId, Event, Role, Source};
use mles_server::config::Config;
use smol::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

pub use crate::deprecated::{AtLast, Entrance, farewell, live, within};
pub use crate::handover::Handover;
use crate::tasks::{Tasks, handshake};
use crate::timers::sleep;
pub use mles_connection::pending::AcceptConfig;
pub use server::Server;
pub use stream::Sniff;
use stream::Woken;

mod server;
mod stream;
mod transport_io;
pub mod turn;

/// The sessions of one thread.
pub struct IoThread<S>(pub(crate) Tasks<Woken<S>>);

/// A connection with an open WebSocket.
pub struct Session<S> {
    conn: ConnId,
    stream: PhantomData<S>,
}

/// A stream after its handshakes.
pub struct Transport<S>(transport::Transport<Woken<S>>);

impl<S: AsyncRead + AsyncWrite + Unpin> IoThread<S> {
    /// `thread` is the number of the I/O thread.
    pub fn new(thread: u8, config: &Config) -> Self {
        Self(Tasks::new(thread, config))
    }

    /// Adds a connection whose WebSocket is open. `rest`: bytes received after the upgrade. The caller then runs the
    /// session with [`run_session`].
    pub fn open(
        &self,
        stream: Transport<S>,
        rest: Vec<u8>,
        role: Role,
        source: Source,
    ) -> Rc<Session<S>> {
        Rc::new(Session {
            conn: self.0.open(Opened::new(role, source, rest), stream.0),
            stream: PhantomData,
        })
    }

    /// Reports an event in the next iteration.
    pub fn report(&self, event: Event) {
        self.0.report(event);
    }
}

impl<S> Session<S> {
    /// The id of the connection.
    pub fn conn(&self) -> ConnId {
        self.conn
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Transport<S> {
    /// A dialed connection.
    pub fn dialed(tls: TlsStream<S>) -> Self {
        let (stream, tls) = tls.into_inner();
        let tls = Tls::Dialed(Box::new(tls));
        Self(transport::Transport::dialed(tls, Woken::new(stream)))
    }

    /// A dialed connection to another thread of this process, without TLS.
    pub fn dialed_here(stream: S) -> Self {
        Self(transport::Transport::dialed(Tls::None, Woken::new(stream)))
    }
}

/// Serves a connection until it is closed. `start_session` tries to start a session. `acknowledge` is called where the
/// client sends twice without a reply in between: the end of its TLS handshake and the request, and its header and a
/// message.
///
/// This is the whole task of the connection. If the task is dropped, the stream is closed and the node gets an event.
pub async fn serve<S: AsyncRead + AsyncWrite + Unpin>(
    io: &IoThread<Sniff<S>>,
    config: &AcceptConfig,
    stream: S,
    source: Source,
    availability: impl Fn() -> Availability,
    start_session: impl Fn() -> Availability,
    acknowledge: impl Fn(&S),
) -> ConnectionOutcome {
    // Boxed and not named, so that the memory of the handshake is freed: a task keeps all variables in scope.
    let accepted = Box::pin(async {
        let policy = Limits {
            availability,
            start_session,
        };
        let deadline = Instant::now() + config.handshake_timeout;
        let stream = Woken::new(Sniff::dialed(stream));
        let mut pending = Pending::new(stream, false, true, deadline);
        let acknowledge = |socket: &mut Woken<Sniff<S>>| acknowledge(&socket.stream.0);
        match handshake(&mut pending, config, &policy, acknowledge).await {
            Progress::Session { rest, role } => {
                Ok(io.open(Transport(pending.into_transport()), rest, role, source))
            }
            Progress::Closed(outcome) => Err(outcome),
            // `AcceptConfig::new` excludes the web server.
            Progress::Web(_) | Progress::Wait(_) | Progress::Yield => Err(ConnectionOutcome::Web),
        }
    });
    let session = match accepted.await {
        Ok(session) => session,
        Err(outcome) => return outcome,
    };
    run_session(io, &session).await;
    ConnectionOutcome::Session
}

/// The limits of a host.
struct Limits<A, E> {
    availability: A,
    start_session: E,
}

impl<A: Fn() -> Availability, E: Fn() -> Availability> Policy for Limits<A, E> {
    fn identify(&self, _: IpAddr) -> bool {
        true
    }

    fn check(&self, _: &Head<'_>) -> Option<Refusal> {
        None
    }

    fn availability(&self) -> Availability {
        (self.availability)()
    }

    fn start_session(&self) -> Availability {
        (self.start_session)()
    }
}

/// Runs a session that was [opened](IoThread::open). It is removed when the future is dropped.
pub async fn run_session<S: AsyncRead + AsyncWrite + Unpin>(
    io: &IoThread<S>,
    session: &Session<S>,
) {
    io.0.run_session(session.conn).await;
}

/// Runs a function when it is dropped, also after a panic.
pub struct OnDrop<F: Fn()>(pub F);

impl<F: Fn()> Drop for OnDrop<F> {
    fn drop(&mut self) {
        (self.0)();
    }
}

/// Sends a last response and closes the connection, then reads for a short time: closing a socket with unread data
/// could destroy the response. Input is read `below` TLS, without decryption. Errors are ignored.
pub async fn lingering_close<S: AsyncWrite + Unpin, R: AsyncRead + Unpin>(
    stream: &mut S,
    response: &[u8],
    below: impl FnOnce(&mut S) -> &mut R,
) {
    let goodbye = async {
        stream.write_all(response).await?;
        stream.close().await?;
        let rest = below(stream).take(LINGER_BYTES as u64);
        smol::io::copy(rest, smol::io::sink()).await
    };
    let _: Option<io::Result<u64>> = timeout(LINGER_TIMEOUT, goodbye).await;
}

/// Limits the duration of a future; `None` if it takes longer.
pub async fn timeout<T>(span: Duration, future: impl Future<Output = T>) -> Option<T> {
    smol::future::or(async { Some(future.await) }, async {
        sleep(span).await;
        None
    })
    .await
}

#[cfg(test)]
mod tests;
