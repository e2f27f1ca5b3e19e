//! One session of the floor: upgrade, header, messages.

use std::io::{self, ErrorKind};

use data_encoding::BASE64;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use rustix::event::epoll::EventFlags;
use rustls::server::UnbufferedServerConnection;

use crate::tls::{Scratch, TlsSocket};
use crate::websocket;

pub(super) enum State {
    Upgrade,
    Header,
    Joined(usize),
}

/// What a session has received. The answer is the number of its channel.
pub(super) enum Input<'a> {
    /// The name of the channel that it wants to join.
    Join(&'a str),
    /// The number of its channel, and a message as it was received.
    Message(usize, u8, [u8; 4], &'a [u8]),
}

pub(super) struct Session {
    pub(super) tls: TlsSocket<UnbufferedServerConnection>,
    pub(super) state: State,
    /// Plaintext that is not processed yet.
    received: Vec<u8>,
}

impl Session {
    pub(super) fn new(tls: TlsSocket<UnbufferedServerConnection>) -> Self {
        Self {
            tls,
            state: State::Upgrade,
            received: vec![],
        }
    }

    /// Reads and writes as far as the socket is ready.
    pub(super) fn serve(
        &mut self,
        flags: EventFlags,
        scratch: &mut Scratch,
        mut handle: impl FnMut(Input<'_>) -> usize,
    ) -> io::Result<()> {
        if flags.contains(EventFlags::OUT) {
            self.tls.flush()?;
        }
        if !flags.contains(EventFlags::IN) {
            return Ok(());
        }
        let mut received = std::mem::take(&mut self.received);
        self.tls
            .receive(scratch, |plaintext| received.extend_from_slice(plaintext))?;
        let mut answer = vec![];
        let used = self.process(&received, &mut answer, &mut handle)?;
        if used < received.len() {
            received.drain(..used);
            self.received = received;
        }
        if !answer.is_empty() {
            self.tls.send(&answer, scratch)?;
        }
        Ok(())
    }

    /// Processes what is complete. Returns its length.
    fn process(
        &mut self,
        received: &[u8],
        answer: &mut Vec<u8>,
        handle: &mut impl FnMut(Input<'_>) -> usize,
    ) -> io::Result<usize> {
        let mut used = 0;
        if matches!(self.state, State::Upgrade) {
            let Some(end) = received.windows(4).position(|end| end == b"\r\n\r\n") else {
                return Ok(0);
            };
            *answer = upgrade(&received[..end]).ok_or(ErrorKind::InvalidData)?;
            self.state = State::Header;
            used = end + 4;
        }
        while let Some(frame) = websocket::parse(&received[used..]) {
            let payload = &received[used + frame.start..used + frame.end];
            let mask = frame.mask.ok_or(ErrorKind::InvalidData)?;
            match (frame.opcode, &self.state) {
                (websocket::PING, _) => push_message(answer, websocket::PONG, mask, payload),
                (websocket::TEXT, State::Header) => {
                    let mut header = payload.to_vec();
                    websocket::mask(&mut header, mask);
                    let header: serde_json::Value = serde_json::from_slice(&header)?;
                    let name = header["channel"].as_str().ok_or(ErrorKind::InvalidData)?;
                    self.state = State::Joined(handle(Input::Join(name)));
                }
                (websocket::TEXT | websocket::BINARY, State::Joined(channel)) => {
                    handle(Input::Message(*channel, frame.opcode, mask, payload));
                }
                _ => return Err(ErrorKind::InvalidData.into()),
            }
            used += frame.end;
        }
        Ok(used)
    }
}

/// Appends an unmasked frame with the payload of a masked one.
pub(super) fn push_message(out: &mut Vec<u8>, opcode: u8, mask: [u8; 4], payload: &[u8]) {
    websocket::push_header(out, opcode, payload.len(), None);
    let start = out.len();
    out.extend_from_slice(payload);
    websocket::mask(&mut out[start..], mask);
}

/// The answer to a WebSocket upgrade.
fn upgrade(request: &[u8]) -> Option<Vec<u8>> {
    let mut lines = str::from_utf8(request).ok()?.lines();
    let key = lines.find_map(|line| line.strip_prefix("Sec-WebSocket-Key: "))?;
    let key = format!("{key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11");
    let accept = BASE64.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, key.as_bytes()).as_ref());
    let answer = format!(
        "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
         Sec-WebSocket-Accept: {accept}\r\nSec-WebSocket-Protocol: mles-websocket\r\n\r\n"
    );
    Some(answer.into_bytes())
}
