//! Outgoing connections: socket options, and errors that say what to do.

use std::io;
use std::net::TcpStream;
use std::time::Duration;

use rustls::CertificateError;
use socket2::{SockRef, TcpKeepalive};

use crate::http::UpgradeError;
use crate::io::address::Address;
use crate::tls::client_trust::{TrustHints, certificate_error};

mod connect;

pub use connect::{connect, wait};

/// Why a connection failed.
#[derive(Debug)]
pub struct DialError {
    /// Whether a retry is useless.
    pub permanent: bool,
    /// Whether this end has refused the server's certificate.
    pub is_untrusted: bool,
    /// One line that says what to do.
    pub text: String,
}

/// A failed dial, and the delay that the server requests.
#[derive(Debug)]
pub struct DialFailure {
    /// The cause.
    pub error: DialError,
    /// The value of `Retry-After`.
    pub retry_after: Option<Duration>,
}

impl From<DialError> for DialFailure {
    fn from(error: DialError) -> Self {
        Self {
            error,
            retry_after: None,
        }
    }
}

impl DialError {
    /// An error for which a retry is useless.
    pub fn permanent(text: impl ToString) -> Self {
        Self {
            permanent: true,
            is_untrusted: false,
            text: text.to_string(),
        }
    }

    /// An error that may be gone at the next attempt.
    pub fn temporary(text: String) -> Self {
        Self {
            permanent: false,
            is_untrusted: false,
            text,
        }
    }

    /// Name resolution failed.
    pub fn unknown_host(host: &str, error: &io::Error) -> Self {
        Self::temporary(format!(
            "the host '{host}' is not known ({error}): check the address and the network"
        ))
    }

    /// TCP failed.
    pub fn from_tcp(shown: &Address, error: &io::Error) -> Self {
        Self::temporary(if error.kind() == io::ErrorKind::ConnectionRefused {
            format!("nobody listens at {shown}: {CHECK_PORT}")
        } else if error.kind() == io::ErrorKind::TimedOut {
            format!("{shown} does not answer: check the address and the network")
        } else {
            format!("no connection to {shown} ({error}): check the address and the network")
        })
    }

    /// The TLS handshake failed.
    pub fn from_tls(shown: &Address, error: &io::Error, hints: TrustHints) -> Self {
        let inner = error
            .get_ref()
            .and_then(|inner| inner.downcast_ref::<rustls::Error>());
        match inner {
            Some(rustls::Error::InvalidCertificate(error)) => Self {
                permanent: !is_validity_error(error),
                is_untrusted: true,
                text: certificate_error(error, hints),
            },
            Some(rustls::Error::InvalidMessage(_)) => {
                Self::temporary(format!("{shown} does not speak TLS: check the port"))
            }
            None if is_disconnect(error.kind()) => Self::temporary(format!(
                "{shown} hangs up before TLS: it may take no more connections from here (its --per-ip-limit), or not speak TLS, or a firewall may reject a large TLS hello"
            )),
            Some(_) | None => Self::from_tcp(shown, error),
        }
    }

    /// The server answered the upgrade with this HTTP status.
    pub fn from_http_status(shown: &Address, status: u16) -> Self {
        Self {
            // 408, 425 and 429 ask for a retry.
            permanent: !matches!(status, 408 | 425 | 429 | 500..600),
            is_untrusted: false,
            text: match status {
                429 => format!("{shown} is asked too often (HTTP 429): try again later"),
                503 => format!("{shown} is unavailable (HTTP 503): try again later"),
                200 | 400 | 426 => format!(
                    "{shown} answers with HTTP {status}: is it a Mles server? A proxy in front of it has to let WebSockets through"
                ),
                code => format!("{shown} answers with HTTP {code}: is it a Mles server?"),
            },
        }
    }

    /// The upgrade failed.
    pub fn from_upgrade(shown: &Address, error: UpgradeError) -> Self {
        match error {
            UpgradeError::Status(status) => Self::from_http_status(shown, status),
            UpgradeError::Other(what) => Self::not_mles(shown, what),
        }
    }

    /// The response is not one of Mles.
    pub fn not_mles(shown: &Address, error: impl std::fmt::Display) -> Self {
        Self::permanent(format!(
            "{shown} does not speak Mles ({error}): check the address"
        ))
    }
}

/// The text of an error for an address that has worked before, so that the advice does not blame the address.
#[must_use]
pub fn after_connection(text: &str) -> String {
    text.replace(CHECK_PORT, "the server is not running")
        .replace("check the address and the network", "check the network")
}

const CHECK_PORT: &str = "check the port, and whether the server runs";

/// Whether the other end closed the connection.
fn is_disconnect(kind: io::ErrorKind) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    matches!(
        kind,
        UnexpectedEof | ConnectionReset | ConnectionAborted | BrokenPipe
    )
}

/// Whether the certificate is expired or not valid yet. Setting a clock or a renewal can fix that.
fn is_validity_error(error: &CertificateError) -> bool {
    matches!(
        error,
        CertificateError::Expired
            | CertificateError::ExpiredContext { .. }
            | CertificateError::NotValidYet
            | CertificateError::NotValidYetContext { .. }
    )
}

impl From<DialError> for String {
    fn from(error: DialError) -> Self {
        error.text
    }
}

/// Sets TCP_NODELAY, keepalive and a user timeout. A dead connection ends before the client assumes that its messages
/// were accepted.
///
/// # Errors
/// The operating system refuses an option.
pub fn prepare(socket: SockRef<'_>) -> io::Result<()> {
    socket.set_tcp_nodelay(true)?;
    let keepalive = TcpKeepalive::new().with_time(Duration::from_secs(25));
    let keepalive = keepalive
        .with_interval(Duration::from_secs(5))
        .with_retries(4);
    socket.set_tcp_keepalive(&keepalive)?;
    // Data leaves the socket buffer soon, so the user timeout applies to it.
    #[cfg(target_os = "linux")]
    socket.set_tcp_notsent_lowat(UNSENT_MAX)?;
    set_user_timeout(&socket, USER_TIMEOUT)
}

/// Sets the shorter user timeout between servers, which switch to another peer sooner. Call it after [`prepare`].
///
/// # Errors
/// The operating system refuses it.
pub fn prepare_for_server(socket: SockRef<'_>) -> io::Result<()> {
    set_user_timeout(&socket, SERVER_USER_TIMEOUT)
}

/// Closes the connection if written bytes are not acknowledged in time, or not sent because the receive window is
/// closed. Only Linux supports it. It overrides the number of keepalive retries.
#[cfg_attr(
    not(target_os = "linux"),
    expect(unused_variables, reason = "only Linux has it")
)]
fn set_user_timeout(socket: &SockRef<'_>, time: Duration) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(time))?;
    Ok(())
}

/// Bytes in the socket buffer that are not sent yet: several segments on any network.
#[cfg(target_os = "linux")]
const UNSENT_MAX: u32 = 256 << 10;

/// Well below [`ClientConfig::settle`](mles_sansio::client::ClientConfig::settle).
const USER_TIMEOUT: Duration = Duration::from_secs(20);

/// The user timeout between servers.
const SERVER_USER_TIMEOUT: Duration = Duration::from_secs(8);

/// Time for one address of a host to accept a connection.
pub const ADDRESS_TIMEOUT: Duration = Duration::from_secs(5);

/// Ends a connection whose written bytes stay unacknowledged for the usual time plus `extra`. `None` leaves that to the
/// system's default.
pub fn limit_unacknowledged(socket: &TcpStream, extra: Option<Duration>) {
    let time = extra.map_or(Duration::ZERO, |extra| USER_TIMEOUT + extra);
    // It fails only if the connection has ended, or is not TCP.
    let _ = set_user_timeout(&SockRef::from(socket), time);
}
