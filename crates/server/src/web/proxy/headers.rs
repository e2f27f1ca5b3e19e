//! The headers that a request and a response keep on their way (RFC 9110 section 7.6), and those that are added.

use std::net::IpAddr;

use httparse::{Header, Status};
use mles_connection::http::{self, Framing, Head, push_line};

use super::Proxy;
use crate::web::message::{Request, Response};
use crate::web::proxy::rule::ProxyRule;

/// The head of a request for the upstream. `path` includes the query.
pub(super) fn request(
    request: &Request<'_, '_>,
    ProxyRule { prefix, target }: &ProxyRule,
    path: &str,
    is_upgrade: bool,
) -> Vec<u8> {
    let Request { head, client, .. } = request;
    let host = head.values("host").next().map(String::from_utf8_lossy);
    let host = host.filter(|host| !host.is_empty());
    // Programs compare it with `Origin`, and make links of it.
    let shown = host.as_deref().filter(|_| !target.is_site());
    let client = client.to_canonical();
    let node = match client {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => format!("\"[{address}]\""),
    };
    let proto = if request.encrypted { "https" } else { "http" };
    let start = format!(
        "{} {path} HTTP/1.1\r\nHost: {}\r\nX-Forwarded-For: {client}\r\nX-Forwarded-Proto: {proto}\r\n",
        head.method(),
        shown.unwrap_or(&target.host)
    );
    let mut start = start.into_bytes();
    let mut push = |name, value: &str| push_line(&mut start, name, value.as_bytes());
    let cut = prefix.strip_suffix(&*target.base);
    if let Some(cut) = cut.filter(|cut| !cut.is_empty()) {
        push("X-Forwarded-Prefix", cut);
    }
    let mut forwarded = format!("for={node};proto={proto}");
    if let Some(host) = &host {
        push("X-Forwarded-Host", host);
        forwarded = format!("for={node};host=\"{host}\";proto={proto}");
    }
    push("Forwarded", &forwarded);
    // The body is framed again, and never by a line of the client.
    if head.values("transfer-encoding").next().is_some() {
        push("Transfer-Encoding", "chunked");
    } else if let Some(length) = head.content_length() {
        push("Content-Length", &length.to_string());
    }
    if is_upgrade {
        start.extend_from_slice(UPGRADE.as_bytes());
    }
    for (name, value) in head.fields() {
        if !is_replaced(name) && !head.lists("connection", name) {
            push_line(&mut start, name, value);
        }
    }
    start.extend_from_slice(b"\r\n");
    start
}

/// Whether a header of a client does not reach the upstream.
///
/// Interfaces such as CGI and WSGI make one variable of `X_Real_IP` and `X-Real-IP`, so that they are the same here.
fn is_replaced(name: &str) -> bool {
    let name = name.to_ascii_lowercase().replace('_', "-");
    HOP_BY_HOP.contains(&&*name) || REPLACED.contains(&&*name) || name.starts_with("x-forwarded-")
}

/// Headers of a request that the proxy writes itself, or that an upstream must not take from a client.
const REPLACED: [&str; 7] = [
    "content-length",
    "expect",
    "forwarded",
    "host",
    "http2-settings",
    "proxy",
    "x-real-ip",
];

/// Headers that are about one connection.
const HOP_BY_HOP: [&str; 9] = [
    "connection",
    "keep-alive",
    "proxy-authenticate",
    "proxy-authorization",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

/// The head of a response.
pub(super) struct ResponseHead {
    /// Status and header lines for the client.
    pub(super) response: Response,
    /// Bytes of the head as the upstream sent it.
    pub(super) size: usize,
    pub(super) framing: Framing,
    /// The announced length of the body. A response to HEAD has one, but no body.
    pub(super) length: Option<u64>,
    pub(super) keeps_alive: bool,
}

impl ResponseHead {
    /// Parses a response at the start of `received`. Returns `None` if it is incomplete.
    ///
    /// # Errors
    /// A clause for the log.
    pub(super) fn parse(
        upstream: &Proxy,
        request: &Head<'_>,
        received: &[u8],
    ) -> Result<Option<Self>, String> {
        let mut fields = vec![httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut parsed = httparse::Response::new(&mut fields);
        let size = match parsed.parse(received) {
            Ok(Status::Complete(size)) => size,
            Ok(Status::Partial) if received.len() < HEAD_MAX => return Ok(None),
            Ok(Status::Partial) => {
                return Err(format!("its response head exceeds {HEAD_MAX} bytes"));
            }
            Err(error) => return Err(format!("it does not speak HTTP/1.1 ({error})")),
        };
        let (status, minor) = (parsed.code.unwrap_or(0), parsed.version.unwrap_or(0));
        let fields = &*parsed.headers;
        let length = http::response_length(fields)?;
        let is_empty = matches!(status, 204 | 304);
        let length = if is_empty { Some(0) } else { length };
        let framing = match is_empty || status < 200 || request.method() == "HEAD" {
            true => Framing::Length(0),
            false => Framing::of_response(fields, length)?,
        };
        let host = request.values("host").next().unwrap_or_default();
        let host = String::from_utf8_lossy(host);
        let mut response = Response::new(status);
        for Header { name, value } in fields {
            let lower = name.to_ascii_lowercase();
            if HOP_BY_HOP.contains(&&*lower)
                || lower == "content-length"
                || http::lists(fields, "connection", name)
            {
                continue;
            }
            let text = std::str::from_utf8(value).ok();
            let local = text.and_then(|text| match &*lower {
                "location" => upstream.local_location(text, &host),
                "set-cookie" => Some(upstream.local_cookie(text)),
                _ => None,
            });
            let value = local.as_ref().map_or(*value, String::as_bytes);
            response = response.with(name, value);
        }
        Ok(Some(Self {
            response,
            size,
            framing,
            length,
            keeps_alive: minor > 0 && !http::lists(fields, "connection", "close"),
        }))
    }
}

/// The lines that ask for a WebSocket, and those that accept it.
pub(super) const UPGRADE: &str = "Connection: Upgrade\r\nUpgrade: websocket\r\n";

/// Bytes of a response head.
const HEAD_MAX: usize = 64 * 1024;

/// Header lines of a response.
const HEADERS_MAX: usize = 256;
