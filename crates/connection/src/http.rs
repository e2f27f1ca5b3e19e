//! HTTP/1.1 before the WebSocket: one request and one response for each connection (RFC 9110, RFC 9112, RFC 6455
//! section 4.2; spec: T1, T2, X1).
//!
//! A connection becomes a WebSocket, or gets one file or one sentence and is closed. Request bodies and further requests
//! are for the web server in `mles-server`. Ambiguous requests are rejected.

use httparse::{Error, Header, Status};
use mles_common::http::{elements, parse_nonce, single};
use mles_common::websocket::{self, SUBPROTOCOL};

mod body;
mod encoding;
mod fuzz;
mod health;
mod origin;
mod page;
mod refusal;
mod response;

pub use body::{Framing, response_length};
#[doc(hidden)]
pub use fuzz::fuzz;
pub use health::Health;
pub use mles_common::http::{
    HEAD_MAX, HEADERS_MAX, NONCE, UpgradeError, UpgradeRequest, UpgradeResponse, lists,
    retry_after, values,
};
pub use origin::is_loopback;
pub use refusal::Refusal;
pub use response::{Answer, Response, STATUSES, dated, push_line, reason};

/// A valid request head.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Head<'b> {
    /// Case-sensitive (RFC 9110 section 9.1).
    method: &'b str,
    target: &'b str,
    /// The 0 or 1 in `HTTP/1.x`.
    minor: u8,
    fields: Vec<Header<'b>>,
}

impl<'b> Head<'b> {
    /// The method, in the client's spelling.
    #[must_use]
    pub fn method(&self) -> &'b str {
        self.method
    }

    /// The raw path without the query; `/` for an absolute URL without a path (RFC 9112 section 3.2).
    #[must_use]
    pub fn path(&self) -> &'b str {
        path(self.target).unwrap_or(self.target)
    }

    /// The raw query, without the question mark.
    #[must_use]
    pub fn query(&self) -> Option<&'b str> {
        self.target.split_once('?').map(|(_, query)| query)
    }

    /// All header lines, in order.
    pub fn fields(&self) -> impl Iterator<Item = (&'b str, &'b [u8])> {
        self.fields.iter().map(|field| (field.name, field.value))
    }

    /// Whether this is HTTP/1.1, not 1.0.
    #[must_use]
    pub fn is_http11(&self) -> bool {
        self.minor > 0
    }

    /// Whether the client wants to send another request on this connection.
    #[must_use]
    pub fn keeps_alive(&self) -> bool {
        self.is_http11() && !self.lists("connection", "close")
    }

    /// The announced length of the body.
    #[must_use]
    pub fn content_length(&self) -> Option<u64> {
        self.values("content-length").next().and_then(parse_length)
    }

    /// Whether the client announces a body.
    #[must_use]
    pub fn has_body(&self) -> bool {
        let is_coded = self.values("transfer-encoding").next().is_some();
        is_coded || self.content_length().is_some_and(|length| length > 0)
    }

    /// Whether this is an upgrade that offers the subprotocol of Mles (T2.2).
    #[must_use]
    pub fn is_upgrade_to_mles(&self) -> bool {
        let mut offered = self.elements("sec-websocket-protocol");
        self.is_upgrade() && offered.any(|token| token == SUBPROTOCOL.as_bytes())
    }

    /// Whether this is an upgrade to any WebSocket.
    #[must_use]
    pub fn is_upgrade(&self) -> bool {
        self.method == "GET" && self.lists("upgrade", "websocket")
    }

    /// Whether the target has the secret of a private channel, because something has encoded the `#` of its link (D2.3).
    #[must_use]
    pub fn is_changed_link(&self) -> bool {
        mles_common::secret::has_exposed_secret(self.target)
    }

    /// The values of all header lines with this name, trimmed, in order.
    pub fn values(&self, name: &str) -> impl Iterator<Item = &'b [u8]> {
        values(&self.fields, name)
    }

    /// The elements of comma-separated values (RFC 9110 section 5.6.1).
    pub fn elements(&self, name: &str) -> impl Iterator<Item = &'b [u8]> {
        elements(&self.fields, name)
    }

    /// Whether a list contains this token, in any case.
    #[must_use]
    pub fn lists(&self, name: &str, token: &str) -> bool {
        lists(&self.fields, name, token)
    }

    /// Checks what `httparse` does not.
    fn check(&self) -> Result<(), Refusal> {
        let mut hosts = self.values("host");
        match (hosts.next(), hosts.next()) {
            (None, _) if self.minor == 0 => {}
            (None, _) => return Err(Refusal::NoHost),
            (Some(_), Some(_)) => return Err(Refusal::RepeatedHost),
            (Some(host), None) if !host.iter().all(|&byte| is_host(byte)) => {
                return Err(Refusal::BadHost);
            }
            (Some(_), None) => {}
        }
        let is_asterisk = self.target == "*" && self.method == "OPTIONS";
        if path(self.target).is_none() && !is_asterisk && self.method != "CONNECT" {
            return Err(Refusal::BadTarget);
        }
        let is_coded = self.values("transfer-encoding").next().is_some();
        let mut lengths = self.values("content-length");
        match (lengths.next().map(parse_length), lengths.next()) {
            (None, _) => Ok(()),
            (Some(_), _) if is_coded => Err(Refusal::LengthAndCoding),
            (Some(_), Some(_)) => Err(Refusal::RepeatedLength),
            (Some(None), None) => Err(Refusal::BadLength),
            (Some(Some(_)), None) => Ok(()),
        }
    }
}

/// Parses a request head at the start of `buf`. Returns it with its length, or `None` if it is incomplete.
///
/// Call it again with more bytes. The result does not depend on how the bytes arrive. A client that sends single bytes
/// causes quadratic work: at most `HEAD_MAX`² / 2 = 134 million bytes, about 30 ms.
///
/// # Errors
///
/// The rule that is violated (RFC 9112 sections 2 to 6), whatever follows.
pub fn parse_head(buf: &[u8]) -> Result<Option<(Head<'_>, usize)>, Refusal> {
    let buf = &buf[..buf.len().min(HEAD_MAX)];
    let mut fields = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut fields);
    let incomplete = || match buf.len() {
        HEAD_MAX => Err(Refusal::HeadTooLong),
        _ => Ok(None),
    };
    let used = match request.parse(buf) {
        Ok(Status::Complete(used)) => used,
        Ok(Status::Partial) => return incomplete(),
        Err(Error::TooManyHeaders) => return Err(Refusal::TooManyHeaders),
        Err(Error::Version) => return version_error(buf).map_or_else(incomplete, Err),
        Err(Error::NewLine) => return Err(Refusal::LineEnding),
        Err(Error::HeaderName | Error::HeaderValue | Error::Status | Error::Token) => {
            return Err(Refusal::Malformed);
        }
    };
    if !ends_lines_with_crlf(&buf[..used]) {
        return Err(Refusal::LineEnding);
    }
    let (Some(method), Some(target), Some(minor)) = (request.method, request.path, request.version)
    else {
        return Err(Refusal::Malformed);
    };
    let head = Head {
        method,
        target,
        minor,
        fields: request.headers.to_vec(),
    };
    head.check()?;
    Ok(Some((head, used)))
}

/// Why the third word of the request line is no known version. A space in the target has that effect, too. Returns `None`
/// until the line shows the reason.
fn version_error(buf: &[u8]) -> Option<Refusal> {
    let mut separators = buf
        .trim_ascii_start()
        .iter()
        .filter(|byte| b" \r\n".contains(byte));
    Some(match separators.nth(2)? {
        b' ' => Refusal::BadTarget,
        _ => Refusal::Version,
    })
}

/// Whether CR and LF occur only as CR LF: `httparse` accepts a bare LF.
fn ends_lines_with_crlf(head: &[u8]) -> bool {
    let mut after_cr = false;
    head.iter().all(|&byte| {
        let fits = (byte == b'\n') == after_cr;
        after_cr = byte == b'\r';
        fits
    })
}

/// The path of a target in origin-form or absolute-form, without the query.
fn path(target: &str) -> Option<&str> {
    let path_and_query = if target.starts_with('/') {
        target
    } else {
        let (scheme, rest) = target.split_once("://")?;
        let scheme = scheme.to_ascii_lowercase();
        if !matches!(&*scheme, "https" | "http" | "wss" | "ws") {
            return None;
        }
        &rest[rest.find(['/', '?']).unwrap_or(rest.len())..]
    };
    let path = path_and_query.split('?').next().unwrap_or_default();
    Some(if path.is_empty() { "/" } else { path })
}

/// Whether this byte is allowed in `uri-host [":" port]` (RFC 9110 section 7.2).
fn is_host(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"-._~:[]%!$&'()*+,;=".contains(&byte)
}

/// Digits only (RFC 9110 section 8.6).
fn parse_length(value: &[u8]) -> Option<u64> {
    if !value.iter().all(u8::is_ascii_digit) {
        return None;
    }
    std::str::from_utf8(value).ok()?.parse().ok()
}

/// Whether the server accepts a new session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Availability {
    /// It does.
    Open,
    /// The session limit is reached.
    Full,
    /// The server is stopping.
    ShuttingDown,
}

impl Availability {
    /// Why the server rejects a valid upgrade now.
    #[must_use]
    pub fn refusal(self) -> Option<Refusal> {
        match self {
            Self::Open => None,
            Self::Full => Some(Refusal::Full),
            Self::ShuttingDown => Some(Refusal::ShuttingDown),
        }
    }
}

/// Responds to a request. `availability` affects upgrades, and `/healthz` during shutdown; a full server is healthy.
#[must_use]
pub fn respond(head: &Head<'_>, availability: Availability, health: &Health) -> Answer {
    let path = below_page(head).unwrap_or(head.path());
    built_in(head, path, availability, health).answer(head.method != "HEAD")
}

/// Whether a request asks for `/healthz`.
pub(crate) fn is_health_check(head: &Head<'_>) -> bool {
    !head.is_upgrade()
        && matches!(head.method, "GET" | "HEAD")
        && below_page(head).unwrap_or(head.path()) == "/healthz"
}

/// The path after `/mles`, if that is a folder of it. Page and channels are there with and without a web site, so that
/// invitations and scripts stay valid.
#[must_use]
pub fn below_page<'b>(head: &Head<'b>) -> Option<&'b str> {
    let below = head.path().strip_prefix("/mles");
    below.filter(|path| path.starts_with('/'))
}

/// Whether the page has a file at this path of [`built_in`].
#[must_use]
pub fn is_page_file(path: &str) -> bool {
    page::file(path).is_some()
}

/// What a server without any site responds, as if the request was for this path: 101, the page of channels, `/healthz`, or
/// why it refuses.
#[must_use]
pub fn built_in(
    head: &Head<'_>,
    path: &str,
    availability: Availability,
    health: &Health,
) -> Response {
    let response = match path {
        _ if head.is_changed_link() => Err(Refusal::ChangedLink),
        _ if head.is_upgrade() => check_upgrade(head, availability).map(|key| accept(key, health)),
        _ if !matches!(head.method, "GET" | "HEAD") => Err(Refusal::Method),
        "/healthz" if availability == Availability::ShuttingDown => Err(Refusal::ShuttingDown),
        "/healthz" => Ok(health.response()),
        "/push-key" => health.push_key(head).ok_or(Refusal::NotFound), // N1.5
        _ if health.lacks_page => Ok(no_page()),
        _ => page::file(path).ok_or(Refusal::NotFound),
    };
    response.unwrap_or_else(Response::from)
}

fn no_page() -> Response {
    let text = "This Mles server has no web page: connect a WebSocket.\n";
    Response::uncached(404, "", "text/plain", text.to_owned())
}

/// Responds to a request on the metrics port. `metrics` returns the text.
#[must_use]
pub fn respond_with_metrics(head: &Head<'_>, metrics: impl FnOnce() -> String) -> Answer {
    let response = match head.path() {
        _ if !matches!(head.method, "GET" | "HEAD") => Refusal::Method.into(),
        "/metrics" => Response::uncached(200, "", "text/plain; version=0.0.4", metrics()),
        _ => Refusal::OnlyMetrics.into(),
    };
    response.answer(head.method != "HEAD")
}

/// Accepts a WebSocket, without extensions (T2.6).
fn accept(key: &[u8], health: &Health) -> Response {
    let response = Response::new(101)
        .with("Sec-WebSocket-Accept", websocket::accept_key(key))
        .with("Sec-WebSocket-Protocol", SUBPROTOCOL)
        .with("Mles-Live", "1") // J2.8
        .with("Mles-Entries", "1"); // E1.2
    match health.has_keys {
        true => response.with("Mles-Query", "1"), // A10.1
        false => response,
    }
}

/// Checks an upgrade (RFC 6455 section 4.2.1, T2) and returns the client's key. Availability comes last: errors that a
/// retry can't fix are reported first (X1.17).
fn check_upgrade<'b>(head: &Head<'b>, availability: Availability) -> Result<&'b [u8], Refusal> {
    let key = websocket_key(head)?;
    // T2.2: case-sensitive.
    if !head.is_upgrade_to_mles() {
        return Err(Refusal::Subprotocol);
    }
    if head.has_body() {
        return Err(Refusal::UpgradeWithBody);
    }
    availability.refusal().map_or(Ok(key), Err)
}

/// The response that accepts a WebSocket without a subprotocol.
///
/// # Errors
///
/// The request is not a valid upgrade.
pub fn accept_plain_websocket(head: &Head<'_>) -> Result<Vec<u8>, Refusal> {
    let key = websocket::accept_key(websocket_key(head)?);
    if head.has_body() {
        return Err(Refusal::UpgradeWithBody);
    }
    let (Answer::Upgrade { response } | Answer::Close { response, .. }) = Response::new(101)
        .with("Sec-WebSocket-Accept", key)
        .answer(false);
    Ok(response)
}

fn websocket_key<'b>(head: &Head<'b>) -> Result<&'b [u8], Refusal> {
    if head.minor == 0 {
        return Err(Refusal::UpgradeOverHttp10);
    }
    if !head.lists("connection", "upgrade") {
        return Err(Refusal::NotConnectionUpgrade);
    }
    // T1.5, X1.17
    if single(&head.fields, "sec-websocket-version") != Some(b"13") {
        return Err(Refusal::WebSocketVersion);
    }
    let key = single(&head.fields, "sec-websocket-key").filter(|key| is_key(key));
    key.ok_or(Refusal::WebSocketKey)
}

/// The nonce of a request. Only nodes send one.
#[must_use]
pub fn nonce(head: &Head<'_>) -> Option<u128> {
    single(&head.fields, NONCE).and_then(parse_nonce)
}

/// Adds this server's nonce to the response of an [`Answer::Upgrade`].
pub fn add_nonce(response: &mut Vec<u8>, nonce: u128) {
    let end = response.len().saturating_sub(2);
    response.truncate(end);
    response.extend_from_slice(format!("{NONCE}: {nonce:032x}\r\n\r\n").as_bytes());
}

/// Whether this is the base64 form of 16 bytes.
fn is_key(key: &[u8]) -> bool {
    let is_digit = |&byte: &u8| byte.is_ascii_alphanumeric() || byte == b'+' || byte == b'/';
    key.len() == 24 && key.ends_with(b"==") && key[..22].iter().all(is_digit)
}

#[cfg(test)]
mod tests;
