//! The client side of the upgrade to a WebSocket (T2).

use std::fmt;
use std::time::Duration;

use httparse::{EMPTY_HEADER, Header, Response, Status};

use crate::io::address::Address;
use crate::websocket::{self, SUBPROTOCOL};

/// Bytes of a head, with the final empty line.
pub const HEAD_MAX: usize = 16 * 1024;

/// Header lines of a head.
pub const HEADERS_MAX: usize = 100;

/// The header with the nonce of a node (O1.1).
pub const NONCE: &str = "Mles-Nonce";

/// The header of a server that marks the end of a replay (J2.8).
const LIVE: &str = "Mles-Live";

/// The header of a server with entries (E1.2).
const ENTRIES: &str = "Mles-Entries";

/// Parses a nonce: 32 lower-case hexadecimal digits.
#[must_use]
pub fn parse_nonce(value: &[u8]) -> Option<u128> {
    let is_digit = |byte: &u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    if value.len() != 32 || !value.iter().all(is_digit) {
        return None;
    }
    u128::from_str_radix(std::str::from_utf8(value).ok()?, 16).ok()
}

/// A request for a WebSocket.
#[derive(Debug)]
pub struct UpgradeRequest {
    key: String,
    /// The bytes to send.
    pub request: Vec<u8>,
    /// The response so far.
    received: Vec<u8>,
}

impl UpgradeRequest {
    /// Without a nonce, the server treats this end as a client.
    #[must_use]
    pub fn new(address: &Address, nonce: Option<u128>) -> Self {
        let key = websocket::client_key();
        let path = address.path();
        let nonce = nonce.map(|nonce| format!("{NONCE}: {nonce:032x}\r\n"));
        let nonce = nonce.unwrap_or_default();
        let host = host(address);
        let request = format!(
            "GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
             Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {key}\r\nSec-WebSocket-Protocol: {SUBPROTOCOL}\r\n\
             {nonce}\r\n"
        );
        Self {
            key,
            request: request.into_bytes(),
            received: Vec::new(),
        }
    }

    /// Processes received bytes. Returns the response, once it is complete, and the bytes after it.
    ///
    /// # Errors
    ///
    /// The server did not accept the upgrade, or has closed the connection.
    pub fn receive(
        &mut self,
        bytes: &[u8],
    ) -> Result<Option<(UpgradeResponse, Vec<u8>)>, UpgradeError> {
        if bytes.is_empty() {
            return Err(other("it closed the connection"));
        }
        self.received.extend_from_slice(bytes);
        let response = self.parse(&self.received)?;
        Ok(response.map(|response| (response, self.received.split_off(response.used))))
    }

    /// The delay that the server requests, if it has rejected the upgrade.
    #[must_use]
    pub fn retry_after(&self) -> Option<Duration> {
        retry_after(&self.received)
    }

    /// Whether the server has entries, once its response is received (E1.2).
    #[must_use]
    pub fn has_entries(&self) -> bool {
        self.announces(ENTRIES)
    }

    /// Whether the server answers queries, once its response is received (A10.1).
    #[doc(hidden)]
    #[must_use]
    pub fn answers_queries(&self) -> bool {
        self.announces("Mles-Query")
    }

    fn announces(&self, feature: &str) -> bool {
        let mut fields = [EMPTY_HEADER; HEADERS_MAX];
        let mut response = Response::new(&mut fields);
        response.parse(&self.received).is_ok() && single(response.headers, feature) == Some(b"1")
    }

    /// Parses the response at the start of `buf`; `None` if it is incomplete. Call it again with more bytes.
    ///
    /// # Errors
    ///
    /// The server did not accept the upgrade.
    pub fn parse(&self, buf: &[u8]) -> Result<Option<UpgradeResponse>, UpgradeError> {
        let mut fields = [EMPTY_HEADER; HEADERS_MAX];
        let mut response = Response::new(&mut fields);
        let buf = &buf[..buf.len().min(HEAD_MAX)];
        let used = match response.parse(buf) {
            Ok(Status::Complete(used)) => used,
            Ok(Status::Partial) if buf.len() < HEAD_MAX => return Ok(None),
            Ok(Status::Partial) => return Err(other("the head of its response is too long")),
            Err(error) => return Err(other(format!("it does not speak HTTP ({error})"))),
        };
        match response.code {
            Some(101) => {}
            Some(code) => return Err(UpgradeError::Status(code)),
            None => return Err(other("it does not speak HTTP")),
        }
        let value = |name: &str| single(response.headers, name);
        let accept = websocket::accept_key(self.key.as_bytes());
        let is_websocket = |value: &[u8]| value.eq_ignore_ascii_case(b"websocket");
        let mut extensions = values(response.headers, "sec-websocket-extensions");
        if !value("upgrade").is_some_and(is_websocket)
            || !lists(response.headers, "connection", "upgrade")
            || value("sec-websocket-accept") != Some(accept.as_bytes())
            || extensions.next().is_some()
        {
            return Err(other("its response is not a valid WebSocket upgrade"));
        }
        if value("sec-websocket-protocol") != Some(SUBPROTOCOL.as_bytes()) {
            return Err(other(format!("it did not choose {SUBPROTOCOL}")));
        }
        Ok(Some(UpgradeResponse {
            nonce: value(NONCE).and_then(parse_nonce),
            marks_live: value(LIVE) == Some(b"1"),
            used,
        }))
    }
}

/// The value of `Host`, without the default port: some servers know only their name.
#[must_use]
pub fn host(address: &Address) -> String {
    let host = address.to_string();
    host.strip_suffix(":443").unwrap_or(&host).to_owned()
}

/// The delay that a rejecting server requests (RFC 9110 section 10.2.3). Dates are ignored: they need a correct clock.
#[must_use]
pub fn retry_after(head: &[u8]) -> Option<Duration> {
    let mut fields = [EMPTY_HEADER; HEADERS_MAX];
    let mut response = Response::new(&mut fields);
    response.parse(head).ok()?;
    let seconds = values(response.headers, "retry-after").next()?;
    let seconds = std::str::from_utf8(seconds).ok()?.parse().ok()?;
    Some(Duration::from_secs(seconds))
}

/// An accepted upgrade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UpgradeResponse {
    /// The nonce of the other end, if valid.
    pub nonce: Option<u128>,
    /// Whether the server marks the end of a replay (J2.8).
    pub marks_live: bool,
    /// Length of the head.
    pub used: usize,
}

/// Why the upgrade failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UpgradeError {
    /// The HTTP status of the response.
    Status(u16),
    /// Another error, as a clause.
    Other(String),
}

fn other(what: impl Into<String>) -> UpgradeError {
    UpgradeError::Other(what.into())
}

impl fmt::Display for UpgradeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Status(503) => f.write_str("it is unavailable (HTTP 503)"),
            Self::Status(code) => write!(f, "it answers with HTTP {code}"),
            Self::Other(what) => f.write_str(what),
        }
    }
}

/// The values of all header lines with this name, in order.
pub fn values<'b>(fields: &[Header<'b>], name: &str) -> impl Iterator<Item = &'b [u8]> {
    let named = move |field: &&Header<'b>| field.name.eq_ignore_ascii_case(name);
    fields.iter().filter(named).map(|field| field.value)
}

/// The value of a header that occurs exactly once.
#[must_use]
pub fn single<'b>(fields: &[Header<'b>], name: &str) -> Option<&'b [u8]> {
    let mut values = values(fields, name);
    values.next().filter(|_| values.next().is_none())
}

/// The elements of comma-separated values (RFC 9110 section 5.6.1).
pub fn elements<'b>(fields: &[Header<'b>], name: &str) -> impl Iterator<Item = &'b [u8]> {
    let elements = |value: &'b [u8]| value.split(|&byte| byte == b',');
    values(fields, name)
        .flat_map(elements)
        .map(<[u8]>::trim_ascii)
}

/// Whether a list header has this token, in any case (RFC 9110 section 5.6.1).
#[must_use]
pub fn lists(fields: &[Header<'_>], name: &str, token: &str) -> bool {
    elements(fields, name).any(|element| element.eq_ignore_ascii_case(token.as_bytes()))
}
