//! The server's end of a connection without TLS, from the PROXY header to the close frame.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use arbitrary::Arbitrary;
use mles_connection::batch::Batch;
use mles_connection::connections::{Connections, Opened};
use mles_connection::http::{Availability, Head, Refusal};
use mles_connection::outbound::SessionLimits;
use mles_connection::pending::{AcceptConfig, Pending, Policy, Progress};
use mles_connection::transport::Socket;
use mles_sansio::{CloseReason, Event, Output, Source};
use mles_server::tls::{CertificateResolver, server_config};

use crate::node::List;

/// What a client sends, and how it arrives.
#[derive(Arbitrary, Clone, Debug)]
pub struct Run {
    /// Bytes that arrive at once, less one.
    pieces: u8,
    /// Bytes that the socket takes at once, less one.
    room: u8,
    from_proxy: bool,
    parts: List<Part>,
}

#[derive(Arbitrary, Clone, Debug)]
enum Part {
    ProxyHeader,
    Upgrade,
    Header,
    /// A frame with this first byte, and zeros.
    Frame(u8, u16),
    Close,
    Raw(Vec<u8>),
}

impl Part {
    fn put(&self, bytes: &mut Vec<u8>) {
        match self {
            Self::ProxyHeader => bytes.extend(b"PROXY TCP4 203.0.113.7 192.0.2.1 56324 443\r\n"),
            Self::Upgrade => bytes.extend(
                b"GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
                  Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\
                  Sec-WebSocket-Protocol: mles-websocket\r\n\r\n",
            ),
            Self::Header => {
                bytes.extend([0x81, 0x80 | 24, 0, 0, 0, 0]);
                bytes.extend(br#"{"uid":"a","channel":"c"}"#.iter().take(24));
            }
            Self::Frame(first, length) => {
                bytes.extend([*first, 0xfe]);
                bytes.extend(length.to_be_bytes());
                bytes.extend(vec![0; 4 + usize::from(*length)]);
            }
            Self::Close => bytes.extend([0x88, 0x80, 0, 0, 0, 0]),
            Self::Raw(raw) => bytes.extend(raw),
        }
    }
}

/// The server's end of a connection in memory.
#[derive(Clone, Default)]
struct Wire(Rc<RefCell<Pipes>>);

#[derive(Default)]
struct Pipes {
    received: VecDeque<u8>,
    sent: Vec<u8>,
    room: usize,
    has_ended: bool,
}

impl Read for Wire {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut pipes = self.0.borrow_mut();
        match pipes.received.read(buffer)? {
            0 if !pipes.has_ended => Err(ErrorKind::WouldBlock.into()),
            count => Ok(count),
        }
    }
}

impl Write for Wire {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut pipes = self.0.borrow_mut();
        let count = bytes.len().min(pipes.room);
        pipes.room -= count;
        pipes.sent.extend(&bytes[..count]);
        match count {
            0 => Err(ErrorKind::WouldBlock.into()),
            count => Ok(count),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Socket for Wire {
    fn shut(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Open;

impl Policy for Open {
    fn identify(&self, _: IpAddr) -> bool {
        true
    }

    fn check(&self, _: &Head<'_>) -> Option<Refusal> {
        None
    }

    fn availability(&self) -> Availability {
        Availability::Open
    }

    fn start_session(&self) -> Availability {
        Availability::Open
    }
}

static CONFIG: LazyLock<AcceptConfig> = LazyLock::new(|| {
    let tls = server_config(&Arc::new(CertificateResolver::new(Vec::new())));
    AcceptConfig::new(tls, Duration::from_secs(3600), Arc::default())
});

impl Run {
    /// Pieces make no difference to what the node hears, and nothing is left in the end.
    pub fn check(self) {
        let (mut first, mut rest) = (Vec::new(), Vec::new());
        if self.from_proxy {
            Part::ProxyHeader.put(&mut first); // It comes at once.
        }
        self.parts.0.iter().for_each(|part| part.put(&mut rest));
        let whole = play(self.from_proxy, &[&first, &rest], usize::MAX);
        let pieces = rest.chunks(1 + usize::from(self.pieces));
        let pieces: Vec<_> = [&first[..]].into_iter().chain(pieces).collect();
        let cut = play(self.from_proxy, &pieces, 1 + usize::from(self.room));
        assert_eq!(whole, cut, "pieces make no difference");
    }
}

/// The status line of the response, and the events that do not depend on the pieces.
fn play(from_proxy: bool, pieces: &[&[u8]], room: usize) -> (Vec<u8>, Vec<Event>) {
    let wire = Wire::default();
    let mut connections = Connections::new(
        0,
        SessionLimits {
            outbox: 1 << 16,
            max_message: 1 << 12,
            budget: 1 << 20,
        },
    );
    let later = Instant::now() + Duration::from_secs(3600);
    let mut pending = Some(Pending::new(wire.clone(), from_proxy, false, later));
    let (mut conn, mut heard) = (None, Vec::new());
    // The end of the stream comes last. Its answers need room.
    for piece in pieces.iter().map(Some).chain([None]) {
        match piece {
            Some(piece) => wire.0.borrow_mut().received.extend(*piece),
            None => wire.0.borrow_mut().has_ended = true,
        }
        // Until nothing happens in several steps.
        let (mut state, mut quiet) = (None, 0);
        while quiet < 4 {
            wire.0.borrow_mut().room = room;
            if let Some(mut waiting) = pending.take() {
                match waiting.ready(&CONFIG, &Open) {
                    Progress::Wait(_) | Progress::Yield => pending = Some(waiting),
                    Progress::Session { rest, role } => {
                        let opened = Opened {
                            reader: None,
                            role,
                            source: Source::default(),
                            rest,
                        };
                        let transport = waiting.into_transport();
                        conn = Some(connections.open(opened, |_| Ok(transport)));
                    }
                    Progress::Web(_) => panic!("there is no web server"),
                    Progress::Closed(_) => {}
                }
            }
            if let Some(conn) = conn {
                connections.run(conn);
                let mut batch = Batch::default();
                connections.take(&mut batch);
                for event in batch.events.drain(..) {
                    match event {
                        Event::Frame { .. } => {
                            connections.execute_output(Output::Resume { conn, link: false });
                        }
                        Event::Closed { .. } | Event::Faulted { .. } => {
                            let why = CloseReason::Answer;
                            connections.execute_output(Output::Close { conn, why });
                        }
                        _ => continue,
                    }
                    heard.push(event);
                }
                connections.finish_batch(&mut batch);
                connections.deliver();
            }
            let pipes = wire.0.borrow();
            let now = (pipes.received.len(), pipes.sent.len(), heard.len());
            quiet = if state == Some(now) { quiet + 1 } else { 0 };
            state = Some(now);
        }
    }
    assert!(
        pending.is_none() && connections.is_empty(),
        "nothing is left"
    );
    let sent = &wire.0.borrow().sent;
    let line = sent.split(|byte| *byte == b'\r').next();
    (line.unwrap_or_default().to_vec(), heard)
}
