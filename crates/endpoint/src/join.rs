//! What the host knows when it decides about a client or a message.

use std::net::IpAddr;

use http::header::{AUTHORIZATION, COOKIE, HOST, ORIGIN};
use http::{HeaderName, HeaderValue, Request};
use mles_connection::http::Head;
use mles_sansio::{ConnId, Frame, Name};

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
    /// The address that you have passed to [`Endpoint::accept`](crate::Endpoint::accept) or
    /// [`Handle::upgrade`](crate::Handle::upgrade).
    pub address: IpAddr,
    /// The request that has opened the WebSocket, with its path, query and headers. A router may have
    /// removed the prefix of its route. Clients keep the query of their address, so a token can be there.
    pub request: Request<()>,
}

/// A message of a client, before anybody gets it. See [`Endpoint::filter`](crate::Endpoint::filter).
#[derive(Debug)]
#[non_exhaustive]
pub struct Message<'a> {
    /// The session, as in [`Join::conn`].
    pub conn: ConnId,
    /// The sender.
    pub uid: &'a str,
    /// The channel.
    pub channel: &'a str,
    /// The message. `frame.payload` has its bytes, and `frame.kind` tells whether it is a text.
    pub frame: &'a Frame,
}

impl Join {
    /// The value of a cookie. The endpoint has already refused the cookies of
    /// [other origins](crate::Endpoint::allow_origins).
    #[must_use]
    pub fn cookie(&self, name: &str) -> Option<&str> {
        let lines = self.request.headers().get_all(COOKIE).into_iter();
        let cookies = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
        cookies
            .filter_map(|cookie| str::from_utf8(cookie).ok()?.trim().split_once('='))
            .find_map(|(key, value)| (key == name).then_some(value))
    }
}

/// The origins other than the server's own for which a browser has added its user's credentials to a request.
pub(crate) fn foreign_origins(request: &Request<()>) -> impl Iterator<Item = &str> {
    let headers = request.headers();
    let has_credentials = headers.contains_key(COOKIE) || headers.contains_key(AUTHORIZATION);

    let host = headers.get(HOST).and_then(|host| host.to_str().ok());
    let is_local = host.is_some_and(mles_connection::http::is_loopback);
    let is_own = move |origin: &str| {
        let plain = origin.strip_prefix("http://").filter(|_| is_local);
        let authority = origin.strip_prefix("https://").or(plain);
        authority
            .zip(host)
            .is_some_and(|(authority, host)| authority.eq_ignore_ascii_case(host))
    };

    let origins = headers.get_all(ORIGIN).into_iter();
    let origins = origins.map(|origin| origin.to_str().unwrap_or("null"));
    origins.filter(move |origin| has_credentials && !is_own(origin))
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
