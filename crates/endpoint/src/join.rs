//! What the host knows when it decides about a client.

use std::net::IpAddr;

use http::header::{COOKIE, HOST, ORIGIN};
use http::{HeaderName, HeaderValue, Request};
use mles_connection::http::Head;
use mles_sansio::{ConnId, Name};

/// A client that asks to join a channel. See
/// [`Endpoint::with_admission`](crate::Endpoint::with_admission).
#[derive(Debug)]
#[non_exhaustive]
pub struct Join {
    /// Identifies the session in notices, and for [`Endpoint::revoke`](crate::Endpoint::revoke).
    pub conn: ConnId,
    /// The name under which the client wants to appear. Check that it belongs to the user.
    pub uid: Name,
    /// The channel.
    pub channel: Name,
    /// The address that you have passed to [`Endpoint::accept`](crate::Endpoint::accept).
    pub address: IpAddr,
    /// The request that has opened the WebSocket, with its path, query and headers.
    pub request: Request<()>,
}

impl Join {
    /// The value of a cookie, unless a page of another origin has opened the WebSocket.
    ///
    /// Browsers also send your cookies for such a page, which could then act as your user. The
    /// header `Origin` must therefore be missing, or be `https://` with the host and port of
    /// `Host`. On `localhost`, `http://` counts too. A reverse proxy has to pass `Host` on unchanged.
    #[must_use]
    pub fn cookie(&self, name: &str) -> Option<&str> {
        let headers = self.request.headers();
        let host = headers.get(HOST)?.to_str().ok()?;
        let is_local = mles_connection::http::is_loopback(host);
        let is_own = |origin: &HeaderValue| {
            let origin = origin.as_bytes();
            let plain = origin.strip_prefix(b"http://").filter(|_| is_local);
            let authority = origin.strip_prefix(b"https://").or(plain);
            authority.is_some_and(|authority| authority.eq_ignore_ascii_case(host.as_bytes()))
        };
        if !headers.get_all(ORIGIN).iter().all(is_own) {
            return None;
        }

        let lines = headers.get_all(COOKIE).into_iter();
        let cookies = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
        cookies
            .filter_map(|cookie| str::from_utf8(cookie).ok()?.trim().split_once('='))
            .find_map(|(key, value)| (key == name).then_some(value))
    }
}

/// `None` if the head contains something that the crate `http` does not accept.
pub(crate) fn request_of(head: &Head<'_>) -> Option<Request<()>> {
    let target = match head.query() {
        Some(query) => format!("{}?{query}", head.path()),
        None => head.path().to_owned(),
    };
    let mut request = Request::get(target).body(()).ok()?;
    for (name, value) in head.fields() {
        let name = HeaderName::from_bytes(name.as_bytes()).ok()?;
        let value = HeaderValue::from_bytes(value).ok()?;
        request.headers_mut().try_append(name, value).ok()?;
    }
    Some(request)
}
