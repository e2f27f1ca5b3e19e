//! Waits longer for a body that a command is still producing, as in `backup | curl -T -` (spec: Q3.10).

use std::net::TcpStream;
use std::time::Duration;

use mles_connection::http::Head;
use socket2::SockRef;

use crate::web::connection::probe;

/// Changes the read timeout of a socket until it is dropped.
#[derive(Debug)]
pub(super) struct Patience<'s> {
    socket: &'s TcpStream,
    pub(super) before: Option<Duration>,
}

impl<'s> Patience<'s> {
    /// Applies only to a chunked body: a sender that knows the length has the whole body. Check the key first.
    pub(super) fn for_body(head: &Head<'_>, socket: &'s TcpStream) -> Option<Self> {
        head.values("transfer-encoding").next()?;
        probe(&SockRef::from(socket)); // Ends the wait if the sender's machine is gone.
        Self::new(socket, SILENCE_MAX)
    }

    pub(super) fn new(socket: &'s TcpStream, timeout: Duration) -> Option<Self> {
        let before = socket.read_timeout().ok()?;
        socket.set_read_timeout(Some(timeout)).ok()?;
        Some(Self { socket, before })
    }
}

impl Drop for Patience<'_> {
    fn drop(&mut self) {
        // An error means that the connection is broken, which the next read reports.
        let _ = self.socket.set_read_timeout(self.before);
    }
}

/// The longest pause within a chunked body.
const SILENCE_MAX: Duration = Duration::from_secs(24 * 3600);

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use mles_connection::http::parse_head;

    use super::*;

    /// Q3.10
    #[test]
    fn only_a_chunked_body_may_pause_for_a_day() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let socket = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        socket
            .set_read_timeout(Some(Duration::from_secs(60)))
            .unwrap();
        let seconds = || socket.read_timeout().unwrap().unwrap().as_secs();
        for (line, expected) in [
            ("Content-Length: 5", 60),
            ("Transfer-Encoding: chunked", 86_400),
        ] {
            let head = format!("PUT /mles/c HTTP/1.1\r\nHost: h\r\n{line}\r\n\r\n");
            let (head, _) = parse_head(head.as_bytes()).unwrap().unwrap();
            let patience = Patience::for_body(&head, &socket);
            assert_eq!(seconds(), expected, "{line}");
            drop(patience);
            assert_eq!(seconds(), 60, "after {line}");
        }
    }
}
