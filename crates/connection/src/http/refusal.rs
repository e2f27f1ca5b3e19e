//! Why a request is rejected, and what the client can do.

use super::{Answer, Response};

macro_rules! refusals {
    ($($(#[$doc:meta])+ $name:ident: $status:literal $($line:literal)? => $sentence:literal,)+) => {
        /// Why a request is rejected (X1.9).
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum Refusal {
            $($(#[$doc])+ $name,)+
        }

        impl Refusal {
            /// All refusals, in order of declaration.
            #[cfg(test)]
            pub(super) const ALL: &[Self] = &[$(Self::$name,)+];

            /// The status code.
            #[must_use]
            pub const fn status(self) -> u16 {
                match self {
                    $(Self::$name => $status,)+
                }
            }

            /// The body: what to do, without any data of the client.
            #[must_use]
            pub const fn sentence(self) -> &'static str {
                match self {
                    $(Self::$name => $sentence,)+
                }
            }

            /// Header lines that only this refusal has.
            const fn lines(self) -> &'static str {
                match self {
                    $(Self::$name => concat!($($line)?),)+
                }
            }
        }
    };
}

refusals! {
    /// Not HTTP: an invalid byte, a folded line, or a line without a colon (RFC 9112).
    Malformed: 400 => "The request head is not valid HTTP/1.1: send a request line and one unfolded \
        `name: value` line for each header.",
    /// A bare LF or CR (RFC 9112 section 2.2).
    LineEnding: 400 => "End every line of the request head with CR LF, and use neither alone.",
    /// No `Host` in HTTP/1.1 (RFC 9112 section 3.2).
    NoHost: 400 => "Send a Host header: HTTP/1.1 requires it.",
    /// Several `Host` lines.
    RepeatedHost: 400 => "Send the Host header only once.",
    /// `Host` is not a host with an optional port.
    BadHost: 400 => "Send a Host header that holds a host name or address, with an optional port.",
    /// The target is neither a path nor an absolute URL, or contains a space.
    BadTarget: 400 => "Send a request target that starts with a slash, or a complete https:// address, and write each \
        space in it as %20.",
    /// Both `Content-Length` and `Transfer-Encoding` (RFC 9112 section 6.1).
    LengthAndCoding: 400 => "Send either Content-Length or Transfer-Encoding, not both.",
    /// Several `Content-Length` lines (RFC 9112 section 6.3).
    RepeatedLength: 400 => "Send the Content-Length header only once.",
    /// `Content-Length` is not a decimal number below 2^64.
    BadLength: 400 => "Send a Content-Length that is a decimal number.",
    /// An upgrade over HTTP/1.0 (RFC 6455 section 4.2.1).
    UpgradeOverHttp10: 400 => "Ask for a WebSocket in HTTP/1.1: if a proxy is in between, configure it to use HTTP/1.1.",
    /// An upgrade without `Connection: Upgrade` (RFC 6455 section 4.2.1).
    NotConnectionUpgrade: 400 => "Send Connection: Upgrade to get a WebSocket: if a proxy is in between, make it \
        forward that header.",
    /// No valid `Sec-WebSocket-Key`, or several (RFC 6455 section 4.2.1).
    WebSocketKey: 400 => "Send exactly one Sec-WebSocket-Key header, 16 random bytes in base64.",
    /// An upgrade that does not offer the subprotocol (T2.4).
    Subprotocol: 400 => "Offer the WebSocket subprotocol mles-websocket in Sec-WebSocket-Protocol.",
    /// An upgrade that announces a body.
    UpgradeWithBody: 400 => "Ask for a WebSocket without a request body.",
    /// Plain HTTP on the TLS port.
    PlainHttp: 400 => "This port speaks TLS: use https:// or wss:// in place of http:// or ws://.",
    /// A page of another website, on a local server without keys (T2.7).
    Origin: 403 => "This server has no keys, so it admits only pages from its own machine: serve the page from \
        localhost, or give the server keys.",
    /// Unknown path.
    NotFound: 404 => "There is nothing at this address: open / for the page, or connect a WebSocket.",
    /// A link to a private channel whose `#` was encoded (D2.3).
    ChangedLink: 404 => "This link was changed on its way, and others may have seen its secret: ask for a new private channel.",
    /// Unknown path on the metrics port.
    OnlyMetrics: 404 => "There is nothing at this address: ask for /metrics.",
    /// A method other than GET and HEAD.
    Method: 405 "Allow: GET, HEAD\r\n" => "Use GET or HEAD at this address: messages are published at /mles/CHANNEL.",
    /// The head was not complete in time.
    HeadTimeout: 408 => "The request head did not arrive in time: connect again and send it at once.",
    /// A WebSocket version other than 13 (RFC 6455 section 4.4).
    WebSocketVersion: 426 "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" =>
        "Use WebSocket version 13 (RFC 6455).",
    /// More than [`HEAD_MAX`](super::HEAD_MAX) bytes of head.
    HeadTooLong: 431 => "Send a shorter request head: this server takes at most 16 KiB.",
    /// More than [`HEADERS_MAX`](super::HEADERS_MAX) header lines.
    TooManyHeaders: 431 => "Send fewer headers: this server takes at most 100.",
    /// The source of the connection has too many.
    TooMany: 429 "Retry-After: 60\r\n" =>
        "There are too many connections from your address: try again in a minute.",
    /// The session limit is reached.
    Full: 503 "Retry-After: 10\r\n" => "This server has as many sessions as it takes: try again in ten seconds.",
    /// The server is stopping.
    ShuttingDown: 503 "Retry-After: 2\r\n" => "This server is restarting: connect again in two seconds.",
    /// The server has held the request for as long as it can.
    Waiting: 503 "Retry-After: 5\r\n" => "This server is waiting for another server to stop: try again in five seconds.",
    /// An HTTP version other than 1.0 and 1.1.
    Version: 505 => "This server supports only HTTP/1.1: send the request in that version, and offer only http/1.1 in ALPN.",
}

impl Refusal {
    /// The complete response if there is no request to answer.
    #[must_use]
    pub fn response(self) -> Vec<u8> {
        match self.answer(true) {
            Answer::Upgrade { response } | Answer::Close { response, .. } => response,
        }
    }

    /// The response, without the body for HEAD (RFC 9110 section 9.3.2).
    #[must_use]
    pub fn answer(self, with_body: bool) -> Answer {
        Response::from(self).answer(with_body)
    }
}

impl From<Refusal> for Response {
    fn from(refusal: Refusal) -> Self {
        let text = format!("{}\n", refusal.sentence());
        Self::uncached(refusal.status(), refusal.lines(), "text/plain", text)
    }
}
