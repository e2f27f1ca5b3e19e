//! A response, and how it is written.

use std::time::SystemTime;

use bytes::Bytes;

/// A response. The lines that depend on the connection are added when it is written.
#[derive(Clone, Debug)]
pub struct Response<B = Bytes> {
    /// The status code.
    pub status: u16,
    /// Header lines, each with its end.
    pub lines: Vec<u8>,
    /// The body.
    pub body: B,
}

impl<B: From<Bytes>> Response<B> {
    /// A response without headers and body.
    #[must_use]
    pub fn new(status: u16) -> Self {
        Self {
            status,
            lines: Vec::with_capacity(HEAD_SIZE),
            body: Bytes::new().into(),
        }
    }

    /// A line of plain text, such as the reason for an error.
    #[must_use]
    pub fn text(status: u16, sentence: &str) -> Self {
        Self::uncached(status, "", "text/plain", format!("{sentence}\n"))
    }

    /// Text that must not be cached. `lines` are further header lines.
    #[must_use]
    pub fn uncached(status: u16, lines: &str, media_type: &str, text: String) -> Self {
        let lines = format!(
            "{lines}Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n\
             Content-Type: {media_type}; charset=utf-8\r\n"
        );
        Self {
            status,
            lines: lines.into_bytes(),
            body: Bytes::from(text).into(),
        }
    }
}

impl<B> Response<B> {
    /// Adds a header.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl AsRef<[u8]>) -> Self {
        push_line(&mut self.lines, name, value.as_ref());
        self
    }

    /// Sets the body.
    #[must_use]
    pub fn body(self, body: B) -> Self {
        Self { body, ..self }
    }

    /// The names of all headers.
    pub fn names(&self) -> impl Iterator<Item = &[u8]> {
        let lines = self.lines.split(|&byte| byte == b'\n');
        lines.filter_map(|line| line.split(|&byte| byte == b':').next())
    }

    /// The head without the empty line at its end. `own` are the lines for this connection, and `length` is the number of
    /// bytes of the body.
    pub fn head(&self, own: &str, length: Option<u64>) -> Vec<u8> {
        let status = self.status;
        let start = format!("HTTP/1.1 {status} {}\r\n{own}", reason(status));
        let mut head = Vec::with_capacity(self.lines.len() + HEAD_SIZE);
        head.extend_from_slice(start.as_bytes());
        head.extend_from_slice(&self.lines);
        // The others have no body (RFC 9110 section 8.6).
        if let Some(length) = length.filter(|_| !matches!(status, ..200 | 204 | 304)) {
            push_line(&mut head, "Content-Length", length.to_string().as_bytes());
        }
        head
    }
}

impl Response {
    /// The bytes to send if this is the last response of its connection, without the body for HEAD.
    #[must_use]
    pub fn answer(self, with_body: bool) -> Answer {
        let status = self.status;
        let own = match status {
            101 => "Upgrade: websocket\r\nConnection: Upgrade\r\n",
            426 => "Connection: close, Upgrade\r\n",
            _ => "Connection: close\r\n",
        };
        let mut response = self.head(own, Some(self.body.len() as u64));
        response.extend_from_slice(b"\r\n");
        if with_body {
            response.extend_from_slice(&self.body);
        }
        match status {
            101 => Answer::Upgrade { response },
            _ => Answer::Close { response, status },
        }
    }
}

/// The response to a request, as bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// After `response`, the connection is a WebSocket.
    Upgrade {
        /// The bytes to send.
        response: Vec<u8>,
    },
    /// After `response`, the connection is closed.
    Close {
        /// The bytes to send.
        response: Vec<u8>,
        /// The status code, for the log.
        status: u16,
    },
}

/// Every status but 101 and those of the web server.
pub const STATUSES: [u16; 12] = [200, 204, 400, 403, 404, 405, 408, 426, 429, 431, 503, 505];

/// Adds the `Date` header (RFC 9110 section 6.6.1). The other functions are deterministic.
#[must_use]
pub fn dated(mut response: Vec<u8>) -> Vec<u8> {
    let line = response.iter().position(|byte| *byte == b'\n');
    if let Some(end) = line {
        let date = httpdate::fmt_http_date(SystemTime::now());
        let line = format!("Date: {date}\r\n");
        response.splice(end + 1..end + 1, line.into_bytes());
    }
    response
}

/// The reason phrase of a status. It may be empty (RFC 9112 section 4).
#[must_use]
pub fn reason(status: u16) -> &'static str {
    let known = http::StatusCode::from_u16(status).ok();
    known
        .and_then(|status| status.canonical_reason())
        .unwrap_or_default()
}

/// Adds a header line.
pub fn push_line(lines: &mut Vec<u8>, name: &str, value: &[u8]) {
    for part in [name.as_bytes(), b": ", value, b"\r\n"] {
        lines.extend_from_slice(part);
    }
}

/// Bytes of a usual response head.
const HEAD_SIZE: usize = 512;
