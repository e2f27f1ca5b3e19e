//! Requests and answers as bytes.

use std::io::{self, Read, Write};

/// An HTTP answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    /// Its status.
    pub status: u16,
    /// Its head, from the status line to the empty line.
    pub head: String,
    /// What comes after it.
    pub body: Vec<u8>,
}

impl Response {
    /// Parses a whole answer.
    #[must_use]
    pub fn parse(bytes: &[u8]) -> Self {
        let shown = String::from_utf8_lossy(bytes);
        let end = bytes.windows(4).position(|part| part == b"\r\n\r\n");
        let (head, body) =
            bytes.split_at(end.unwrap_or_else(|| panic!("no answer: {shown:?}")) + 4);
        let head = String::from_utf8(head.to_vec()).unwrap();
        let status = head.strip_prefix("HTTP/1.1 ");
        let status = status.and_then(|rest| rest.get(..3)?.parse().ok());
        Self {
            status: status.unwrap_or_else(|| panic!("no status: {shown:?}")),
            head,
            body: body.to_vec(),
        }
    }

    /// The value of a header field, which must not be there twice.
    #[must_use]
    pub fn field(&self, name: &str) -> Option<&str> {
        let lines = self.head.lines().filter_map(|line| line.split_once(':'));
        let mut named = lines.filter(|(it, _)| it.eq_ignore_ascii_case(name));
        let (_, value) = named.next()?;
        assert_eq!(named.next(), None, "{name} twice");
        Some(value.trim())
    }

    /// The body as text.
    #[must_use]
    pub fn text(&self) -> &str {
        std::str::from_utf8(&self.body).unwrap()
    }
}

/// Sends a request, or whatever these bytes are, and reads the answer to the end of the connection.
pub fn request(mut stream: impl Read + Write, request: &[u8]) -> Response {
    stream.write_all(request).unwrap();
    stream.flush().unwrap();
    let mut answer = Vec::new();
    let read = stream.read_to_end(&mut answer);
    read.expect("an answer and an orderly end");
    Response::parse(&answer)
}

/// Sends a request and reads the head of the answer alone; what follows stays in the stream.
pub fn upgrade(stream: &mut (impl Read + Write), request: &[u8]) -> Response {
    stream.write_all(request).unwrap();
    stream.flush().unwrap();
    Response::parse(read_head(stream).expect("a whole head").as_bytes())
}

/// Sends a request without a body, such as `GET /`, and reads the whole answer. The connection stays open.
pub fn exchange(stream: &mut (impl Read + Write), host: &str, request: &str) -> Response {
    let request = format!("{request} HTTP/1.1\r\nHost: {host}\r\n\r\n");
    let mut response = upgrade(stream, request.as_bytes());
    let length = response.field("Content-Length").expect("a length");
    response.body = vec![0; length.parse().unwrap()];
    stream.read_exact(&mut response.body).unwrap();
    response
}

/// Reads the head of a request or an answer, and no byte more.
///
/// # Errors
/// The connection ends before the head does.
pub fn read_head(stream: &mut impl Read) -> io::Result<String> {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        stream.read_exact(&mut byte)?;
        head.push(byte[0]);
    }
    String::from_utf8(head).map_err(io::Error::other)
}

/// The request for a session, with these lines besides.
#[must_use]
pub fn session_request(lines: &[&str]) -> Vec<u8> {
    let mut request =
        "GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
         Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\
         Sec-WebSocket-Protocol: mles-websocket\r\n"
            .to_owned();
    for line in lines {
        request += &format!("{line}\r\n");
    }
    (request + "\r\n").into_bytes()
}

/// Reads a request for a session, as its server, and grants it without a line more than that takes. Gives the head.
pub fn grant_session(stream: &mut (impl Read + Write)) -> String {
    let head = read_head(stream).expect("a whole head");
    let mut lines = head.lines();
    let key = lines.find_map(|line| line.strip_prefix("Sec-WebSocket-Key: "));
    let accept = tungstenite::handshake::derive_accept_key(key.unwrap().as_bytes());
    let answer = format!(
        "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
         Sec-WebSocket-Accept: {accept}\r\nSec-WebSocket-Protocol: mles-websocket\r\n\r\n"
    );
    stream.write_all(answer.as_bytes()).unwrap();
    stream.flush().unwrap();
    head
}
