//! One client: TLS, WebSocket, and the channel that it joins.

use std::io;

use rustix::event::epoll::EventFlags;
use rustls::client::UnbufferedClientConnection;

use super::protocol::Input;
use super::{Member, Protocol, Role, http};
use crate::certificate::NAME;
use crate::tls::{Scratch, TlsSocket};
use crate::websocket;

/// How far a client is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum State {
    Handshake,
    Upgrade,
    /// The server has accepted the upgrade.
    Open,
    Joined,
}

pub(super) struct Connection {
    tls: TlsSocket<UnbufferedClientConnection>,
    session: Session,
}

/// The layers above TLS.
struct Session {
    /// The client's number.
    client: usize,
    protocol: Protocol,
    member: Member,
    state: State,
    /// An incomplete WebSocket frame that was received.
    frame: Vec<u8>,
    /// An incomplete packet of the protocol that was received.
    packet: Vec<u8>,
    /// Frames to send.
    outgoing: Vec<u8>,
    /// The number of its messages, and of those that a storage report has covered.
    published: u64,
    stored: u64,
    /// Why the session is over.
    error: Option<String>,
}

impl Connection {
    pub(super) fn new(
        client: usize,
        tls: TlsSocket<UnbufferedClientConnection>,
        protocol: Protocol,
        member: Member,
    ) -> Self {
        let session = Session {
            client,
            protocol,
            member,
            state: State::Handshake,
            frame: vec![],
            packet: vec![],
            outgoing: vec![],
            published: 0,
            stored: 0,
            error: None,
        };
        Self { tls, session }
    }

    pub(super) fn state(&self) -> State {
        self.session.state
    }

    /// Whether a message lacks its storage report. The receipts of other protocols follow the write.
    pub(super) fn awaits_storage(&self) -> bool {
        self.session.protocol == Protocol::Keys && self.session.stored < self.session.published
    }

    /// Joins its channel.
    pub(super) fn join(&mut self, scratch: &mut Scratch) -> io::Result<()> {
        let session = &mut self.session;
        let (member, out) = (&session.member, &mut session.outgoing);
        if member.role == Role::HttpPublisher {
            session.state = State::Joined;
        } else if member.role == Role::HttpFollower {
            http::push_follow(out, &member.channel);
        } else {
            session.protocol.push_join(out, session.client, member);
        }
        self.send(scratch)
    }

    /// Queues a message.
    pub(super) fn publish(&mut self, payload: &[u8]) {
        let session = &mut self.session;
        let (member, out) = (&session.member, &mut session.outgoing);
        match member.role.uses_http() {
            true => http::push_post(out, session.protocol, &member.channel, payload),
            false => session
                .protocol
                .push_message(out, member, session.published, payload),
        }
        session.published += 1;
    }

    /// Sends what is queued, with one write.
    pub(super) fn send(&mut self, scratch: &mut Scratch) -> io::Result<()> {
        let outgoing = &mut self.session.outgoing;
        if !outgoing.is_empty() {
            self.tls.send(outgoing, scratch)?;
            outgoing.clear();
        }
        Ok(())
    }

    /// Reads and writes as far as the socket is ready.
    pub(super) fn serve(
        &mut self,
        flags: EventFlags,
        scratch: &mut Scratch,
        receiver: &mut impl FnMut(usize, &[u8]),
    ) -> io::Result<()> {
        if flags.contains(EventFlags::OUT) {
            self.tls.flush()?;
        }
        if !flags.contains(EventFlags::IN) {
            return Ok(());
        }
        let session = &mut self.session;
        let result = self
            .tls
            .receive(scratch, |plaintext| session.receive(plaintext, receiver));
        if let Some(error) = session.error.take() {
            return Err(io::Error::other(error));
        }
        result?;
        if session.state == State::Handshake && self.tls.established {
            session.upgrade();
        }
        self.send(scratch)
    }
}

impl Session {
    fn upgrade(&mut self) {
        if self.member.role.uses_http() {
            self.state = State::Open;
            return;
        }
        self.state = State::Upgrade;
        let request = format!(
            "GET / HTTP/1.1\r\nHost: {NAME}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
             Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\
             Sec-WebSocket-Protocol: {}\r\n\r\n",
            self.protocol.subprotocol()
        );
        self.outgoing.extend_from_slice(request.as_bytes());
    }

    fn receive(&mut self, plaintext: &[u8], receiver: &mut impl FnMut(usize, &[u8])) {
        if self.frame.is_empty() {
            let used = self.process(plaintext, receiver);
            self.frame.extend_from_slice(&plaintext[used..]);
        } else {
            let mut bytes = std::mem::take(&mut self.frame);
            bytes.extend_from_slice(plaintext);
            let used = self.process(&bytes, receiver);
            bytes.drain(..used);
            self.frame = bytes;
        }
    }

    /// Processes the complete responses, or the complete chunks of a follower's response. Returns their length.
    fn process_http(&mut self, bytes: &[u8], receiver: &mut impl FnMut(usize, &[u8])) -> usize {
        let mut used = 0;
        while self.member.role == Role::HttpPublisher || self.state != State::Joined {
            match http::parse_head(&bytes[used..]) {
                Ok(Some((head, body))) if used + head + body <= bytes.len() => {
                    used += head + body;
                    self.state = State::Joined;
                    if body > 0 {
                        receiver(self.client, &bytes[used - body..used]);
                    }
                }
                Ok(_) => return used,
                Err(error) => {
                    self.error = Some(error);
                    return bytes.len();
                }
            }
        }
        while let Some((length, content)) = http::parse_chunk(&bytes[used..]) {
            // A line may span chunks, so only its end counts. An empty line is a ping.
            let lines = content.split_inclusive(|byte| *byte == b'\n');
            for line in lines.filter(|it| it.ends_with(b"}\n")) {
                receiver(self.client, line);
            }
            used += length;
        }
        used
    }

    /// Processes the complete WebSocket frames. Returns their length.
    fn process(&mut self, bytes: &[u8], receiver: &mut impl FnMut(usize, &[u8])) -> usize {
        if self.member.role.uses_http() {
            return self.process_http(bytes, receiver);
        }
        let mut used = 0;
        if self.state == State::Upgrade {
            let Some(end) = bytes.windows(4).position(|end| end == b"\r\n\r\n") else {
                return 0;
            };
            if !bytes.starts_with(b"HTTP/1.1 101") {
                let answer = String::from_utf8_lossy(&bytes[..end]);
                let status = answer.lines().next().unwrap_or_default();
                self.error = Some(format!("the server refuses the upgrade: {status}"));
                return bytes.len();
            }
            self.state = State::Open;
            used = end + 4;
        }
        while let Some(frame) = websocket::parse(&bytes[used..]) {
            let payload = &bytes[used + frame.start..used + frame.end];
            match frame.opcode {
                websocket::PONG => self.state = State::Joined,
                websocket::PING => {
                    websocket::push_client_frame(&mut self.outgoing, websocket::PONG, &[payload]);
                }
                websocket::CLOSE => {
                    let code = payload.first_chunk().map(|code| u16::from_be_bytes(*code));
                    let reason = String::from_utf8_lossy(payload.get(2..).unwrap_or_default());
                    let code = code.unwrap_or(1005);
                    self.error = Some(format!("the server closes a session: {code} {reason}"));
                }
                websocket::TEXT if self.wants_text(payload) => receiver(self.client, payload),
                websocket::TEXT if self.member.role == Role::StoringPublisher => {
                    self.read_report(payload)
                }
                websocket::TEXT => {}
                _ => self.unpack(payload, receiver),
            }
            used += frame.end;
        }
        used
    }

    /// In Mles, most text frames are announcements of joins, and receipts.
    fn wants_text(&self, payload: &[u8]) -> bool {
        let is_receipt = || payload.windows(10).any(|it| it == br#""accepted""#);
        self.member.role == Role::Writer && !payload.starts_with(b"{")
            || self.member.role == Role::StoringPublisher && is_receipt()
    }

    fn read_report(&mut self, payload: &[u8]) {
        let notice: serde_json::Value = serde_json::from_slice(payload).unwrap_or_default();
        self.stored = notice["stored"].as_u64().unwrap_or(self.stored);
        if notice["unstored"].is_u64() {
            self.error = Some("the server could not store a message".to_owned());
        }
    }

    /// Processes the payload of a frame.
    fn unpack(&mut self, payload: &[u8], receiver: &mut impl FnMut(usize, &[u8])) {
        let mut kept = std::mem::take(&mut self.packet);
        let mut stream = payload;
        if !kept.is_empty() {
            kept.extend_from_slice(payload);
            stream = &kept;
        }
        while !stream.is_empty()
            && let Some((length, input)) = self.protocol.parse(stream)
        {
            match input {
                Input::Message(payload) => receiver(self.client, payload),
                Input::Joined => self.state = State::Joined,
                Input::Ping(answer) => {
                    websocket::push_client_frame(&mut self.outgoing, websocket::BINARY, &[answer])
                }
                Input::Error(error) => self.error = Some(format!("the server says: {error}")),
                Input::Other => {}
            }
            stream = &stream[length..];
        }
        self.packet = stream.to_vec();
    }
}
