//! A client: tungstenite over rustls, which nobody here wrote.

use std::collections::VecDeque;
use std::io::{ErrorKind, Write};
use std::net::{Shutdown, TcpStream};
use std::time::Instant;

use tungstenite::protocol::{CloseFrame, Role, WebSocketConfig};
use tungstenite::{Error, Message, WebSocket};

use crate::{DEADLINE, Response, Tls, session_request, upgrade, wire};

/// A WebSocket to the server.
#[derive(Debug)]
pub struct Client {
    socket: WebSocket<Tls>,
    /// Received while something else was waited for.
    early: VecDeque<Message>,
}

impl Client {
    /// Upgrades a TLS connection.
    #[must_use]
    pub fn open(stream: Tls) -> Self {
        Self::open_with(stream, &[]).0
    }

    /// The same, with these lines in the request; gives the answer too.
    #[must_use]
    pub fn open_with(mut stream: Tls, lines: &[&str]) -> (Self, Response) {
        let response = upgrade(&mut stream, &session_request(lines));
        assert_eq!(response.status, 101, "{}", response.head);
        (Self::on(stream), response)
    }

    /// A WebSocket on a connection that somebody upgraded by hand.
    #[must_use]
    pub fn on(stream: Tls) -> Self {
        let config = WebSocketConfig::default()
            .read_buffer_size(16 * 1024)
            .write_buffer_size(0);
        Self {
            socket: WebSocket::from_raw_socket(stream, Role::Client, Some(config)),
            early: VecDeque::new(),
        }
    }

    /// Sends a header and waits until the server has made this session a member.
    pub fn join(&mut self, uid: &str, channel: &str) {
        self.send_and_settle(header(uid, channel));
    }

    /// Waits until the server has processed what was sent, the header included: it answers a ping.
    /// What arrives before that waits to be received.
    pub fn settle(&mut self) {
        self.socket.send(Message::Ping("joined?".into())).unwrap();
        loop {
            match self.socket.read().expect("an answer to the header") {
                Message::Pong(payload) if payload == "joined?" => return,
                Message::Close(close) => panic!("closed instead of joined: {close:?}"),
                message => self.early.push_back(message),
            }
        }
    }

    /// Sends a message.
    pub fn send(&mut self, message: impl Into<Message>) {
        self.socket
            .send(message.into())
            .expect("the server takes it");
    }

    /// Sends a message, and waits until the server has processed it.
    pub fn send_and_settle(&mut self, message: impl Into<Message>) {
        self.send(message);
        self.settle();
    }

    /// Sends messages, one after the other.
    pub fn send_all<M: Into<Message>>(&mut self, messages: impl IntoIterator<Item = M>) {
        messages.into_iter().for_each(|message| self.send(message));
    }

    /// Sends a message, which may fail: the server may have gone.
    ///
    /// # Errors
    /// The connection is closed.
    pub fn try_send(&mut self, message: impl Into<Message>) -> Result<(), Box<Error>> {
        self.socket.send(message.into()).map_err(Box::new)
    }

    /// Sends what a connection that does not block has not taken at first.
    ///
    /// # Errors
    /// The connection is closed, or still does not take it.
    pub(crate) fn try_flush(&mut self) -> Result<(), Box<Error>> {
        self.socket.flush().map_err(Box::new)
    }

    /// The TCP connection below.
    pub(crate) fn socket(&self) -> &TcpStream {
        &self.socket.get_ref().sock
    }

    /// Sends these bytes over TLS, whatever they are.
    pub fn send_bytes(&mut self, bytes: &[u8]) {
        let stream = self.stream();
        stream.write_all(bytes).unwrap();
        stream.flush().unwrap();
    }

    /// Sends a frame made by hand.
    pub fn send_frame(&mut self, first: u8, payload: &[u8]) {
        self.send_bytes(&wire::frame(first, payload));
    }

    /// The next text or binary message. Pings are answered on the way.
    #[must_use]
    pub fn recv(&mut self) -> Message {
        let began = Instant::now();
        loop {
            // A server that has nothing else to say pings now and then.
            assert!(began.elapsed() < DEADLINE, "a message was expected");
            let early = self.early.pop_front();
            match early.unwrap_or_else(|| self.next_frame()) {
                Message::Ping(_) | Message::Pong(_) => {}
                Message::Close(close) => panic!("closed: {close:?}"),
                message => return message,
            }
        }
    }

    /// The next messages, as many as these, which must be these.
    pub fn expect<M: Into<Message>>(&mut self, messages: impl IntoIterator<Item = M>) {
        for (number, message) in messages.into_iter().enumerate() {
            let (message, got) = (message.into(), self.recv());
            assert!(
                got == message,
                "message {number}: {} instead of {}",
                shown(&got),
                shown(&message)
            );
        }
    }

    /// The next messages up to this one, which comes last.
    pub fn recv_until(&mut self, last: impl Into<Message>) -> Vec<Message> {
        let (last, mut got) = (last.into(), Vec::new());
        while got.last() != Some(&last) {
            got.push(self.recv());
        }
        got
    }

    /// The next frame of any kind; it must come within [`crate::DEADLINE`].
    pub fn next_frame(&mut self) -> Message {
        match self.try_next_frame() {
            Ok(message) => message,
            Err(error) => panic!("a frame was expected: {error}"),
        }
    }

    /// The next frame of any kind, or why there is none.
    ///
    /// # Errors
    /// The connection has ended, or time is up.
    pub fn try_next_frame(&mut self) -> Result<Message, Box<Error>> {
        if let Some(message) = self.early.pop_front() {
            return Ok(message);
        }
        self.socket.read().map_err(Box::new)
    }

    /// A close frame of this code must be next, with a reason if it is not 1000; then the end.
    pub fn expect_close(&mut self, code: u16) {
        let close = loop {
            match self.next_frame() {
                Message::Close(close) => break close.expect("a close frame with a code"),
                Message::Ping(_) | Message::Pong(_) => {}
                message => panic!("a close frame was expected: {}", shown(&message)),
            }
        };
        assert_eq!(u16::from(close.code), code, "{close}");
        assert!(!close.reason.is_empty() || code == 1000, "{close}");
        assert!(close.reason.len() <= 123);
        self.expect_end();
    }

    /// The end of the connection comes, and nothing else. (tungstenite answers a close frame
    /// when it is asked for the next one.)
    fn expect_end(&mut self) {
        match self.socket.read() {
            Err(Error::ConnectionClosed | Error::AlreadyClosed | Error::Protocol(_)) => {}
            Err(Error::Io(error)) if error.kind() != ErrorKind::WouldBlock => {}
            other => panic!("the end was expected: {other:?}"),
        }
    }

    /// Sends a close frame of this code.
    pub fn close(&mut self, code: u16) {
        let frame = CloseFrame {
            code: code.into(),
            reason: "".into(),
        };
        let _ = self.socket.close(Some(frame));
        let _ = self.socket.flush();
    }

    /// What has come so far, and comes before the answer to a ping.
    pub fn recv_until_settled(&mut self) -> Vec<Message> {
        self.settle();
        self.early.drain(..).collect()
    }

    /// Closes, and gives what came before the server's answer, which must be 1000.
    pub fn leave(mut self) -> Vec<Message> {
        let mut before: Vec<_> = self.early.drain(..).collect();
        self.close(1000);
        loop {
            match self.next_frame() {
                Message::Close(close) => {
                    assert_eq!(close.map(|close| close.code.into()), Some(1000));
                    self.expect_end();
                    return before;
                }
                message => before.push(message),
            }
        }
    }

    /// A ping must be next. tungstenite answers it when it is next asked to send or receive.
    pub fn expect_ping(&mut self) {
        match self.next_frame() {
            Message::Ping(payload) => assert!(payload.is_empty()),
            message => panic!("a ping was expected: {}", shown(&message)),
        }
    }

    /// The TLS connection below.
    pub fn stream(&mut self) -> &mut Tls {
        self.socket.get_mut()
    }

    /// The TLS connection below, for good. What tungstenite has read ahead is lost.
    #[must_use]
    pub fn into_stream(self) -> Tls {
        self.socket.into_inner()
    }

    /// Ends the connection as a process that is killed does: without a word, with unread data if
    /// there is any.
    pub fn vanish(self) {
        let _ = self.socket.get_ref().sock.shutdown(Shutdown::Both);
    }

    /// Ends the connection with a reset.
    pub fn reset(self) {
        crate::tcp::reset(self.socket());
    }
}

/// A header of this pair. The names need no escapes.
#[must_use]
pub fn header(uid: &str, channel: &str) -> String {
    format!(r#"{{"uid":"{uid}","channel":"{channel}"}}"#)
}

/// The same with this `auth`.
#[must_use]
pub fn header_with_auth(uid: &str, channel: &str, auth: &str) -> String {
    serde_json::json!({"uid": uid, "channel": channel, "auth": auth}).to_string()
}

/// A header with the right `auth`, from `spec/vectors/auth.json`.
pub const ALICE: &str = r#"{"uid":"alice","channel":"example","auth":"cddd69d5f9771d66"}"#;

/// The key with which [`ALICE`] gets in.
pub const ALICES_KEY: &str = "mles-devel-frank";

fn shown(message: &Message) -> String {
    let text = format!("{message:?}");
    match text.char_indices().nth(200) {
        Some((end, _)) => format!("{}… ({} bytes)", &text[..end], message.len()),
        None => text,
    }
}
