//! A request with its body, and a response.

use std::fmt;
use std::fs::File;
use std::io::Read;
use std::net::IpAddr;

use bytes::Bytes;
use mles_connection::http::{self, Head};
use percent_encoding::{AsciiSet, CONTROLS, percent_encode};

use crate::web::buffered::Buffered;
use crate::web::proxy::{Link, UpstreamBody};

/// A request of a client.
pub struct Request<'h, 'b> {
    /// Method, target and headers.
    pub head: &'h Head<'h>,
    /// The address of the client.
    pub client: IpAddr,
    /// Whether the client uses TLS.
    pub encrypted: bool,
    /// The body, without its transfer coding.
    pub body: &'b mut dyn Read,
}

impl fmt::Debug for Request<'_, '_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Request");
        let shown = shown.field("head", self.head).field("client", &self.client);
        shown.finish_non_exhaustive()
    }
}

/// The response to a request. The connection adds `Date` if there is none, `Connection`, and the headers that frame the
/// body.
pub(crate) type Response = http::Response<Body>;

/// The body of a response.
pub enum Body {
    /// Bytes in memory. To a HEAD request, only their number is sent.
    Bytes(Bytes),
    /// A part of a file, from the current position of the file.
    File {
        /// The open file.
        file: File,
        /// Number of bytes to send.
        length: u64,
    },
    /// A body of another server, sent as it arrives.
    Stream(Box<UpstreamBody>),
    /// A connection to another server, which has accepted an upgrade. From now on, bytes are passed on in both
    /// directions.
    Tunnel(Tunnel),
}

/// See [`Body::Tunnel`].
pub struct Tunnel(pub(crate) Box<Buffered<Link>>);

impl Body {
    /// The number of bytes, if it is known before they are sent.
    pub(crate) fn length(&self) -> Option<u64> {
        match self {
            Self::Bytes(bytes) => Some(bytes.len() as u64),
            Self::File { length, .. } => Some(*length),
            Self::Stream(body) => body.length,
            Self::Tunnel(_) => None,
        }
    }
}

impl fmt::Debug for Body {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Bytes(bytes) => write!(f, "Bytes({})", bytes.len()),
            Self::File { length, .. } => write!(f, "File({length})"),
            Self::Stream(body) => write!(f, "Stream({:?})", body.length),
            Self::Tunnel(_) => f.write_str("Tunnel"),
        }
    }
}

impl From<Bytes> for Body {
    fn from(bytes: Bytes) -> Self {
        Self::Bytes(bytes)
    }
}

/// The same response, for the request loop.
pub(crate) fn from_bytes(response: http::Response) -> Response {
    Response {
        status: response.status,
        lines: response.lines,
        body: response.body.into(),
    }
}

/// Whether the method is GET or HEAD.
pub(crate) fn is_read(head: &Head<'_>) -> bool {
    matches!(head.method(), "GET" | "HEAD")
}

/// The query with its question mark; empty if there is none.
pub(crate) fn query(head: &Head<'_>) -> String {
    let query = head.query().map(|query| format!("?{query}"));
    query.unwrap_or_default()
}

/// Adds the slash to the name of a folder, without which relative links in its page lead elsewhere. The address is relative:
/// a proxy may have cut off the beginning of the path.
pub(crate) fn redirect_to_folder(head: &Head<'_>) -> Response {
    let name = head.path().rsplit('/').next().unwrap_or_default();
    let location = location(&format!("./{name}/{}", query(head)));
    Response::text(308, "The address of this folder ends with a slash.").with("Location", location)
}

/// Encodes the characters that a `Location` header must not contain.
pub(crate) fn location(address: &str) -> String {
    percent_encode(address.as_bytes(), INVALID).to_string()
}

/// What an address must not have, beside characters that are not ASCII.
const INVALID: &AsciiSet = &CONTROLS.add(b' ');
