//! A host that polls an endpoint by hand, and its clients.

use std::future::ready;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};

use mles_endpoint::{Endpoint, Limits};
use mles_sansio::{Config, ConnId, Frame, Key, Kind, Notice, Output};

use crate::pipe::{Pipe, pipe};

pub(crate) const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
pub(crate) const ROOMY: usize = 64 << 20;
pub(crate) const UPGRADE: &str = "GET / HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\
    Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\
    Sec-WebSocket-Protocol: mles-websocket\r\n\r\n";

#[derive(Default)]
struct Flag(AtomicBool);

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

pub(crate) struct Host {
    pub(crate) endpoint: Endpoint,
    pub(crate) notices: Vec<Notice>,
    /// All other outputs.
    pub(crate) outputs: Vec<Output>,
    pub(crate) has_stopped: bool,
    is_woken: Arc<Flag>,
}

impl Host {
    /// Its timers never expire.
    pub(crate) fn new(config: Config, limits: Limits) -> Self {
        Self::of(Endpoint::new(config, limits, |_| std::future::pending::<()>()).unwrap())
    }

    pub(crate) fn usual() -> Self {
        Self::new(Config::default(), Limits::default())
    }

    pub(crate) fn of(endpoint: Endpoint) -> Self {
        Self {
            endpoint,
            notices: Vec::new(),
            outputs: Vec::new(),
            has_stopped: false,
            is_woken: Arc::default(),
        }
    }

    /// Polls a new future once and drops it, as `select!` does.
    pub(crate) fn poll(&mut self) -> Poll<Option<Output>> {
        let waker = Waker::from(self.is_woken.clone());
        pin!(self.endpoint.next()).poll(&mut Context::from_waker(&waker))
    }

    /// Runs the endpoint until it waits. Returns whether it had anything to do.
    pub(crate) fn settle(&mut self) -> bool {
        let was_woken = self.is_woken.0.swap(false, Ordering::Relaxed);
        for _ in 0..1_000_000 {
            match self.poll() {
                Poll::Ready(Some(Output::Notice(notice))) => self.notices.push(notice),
                Poll::Ready(Some(output)) => self.outputs.push(output),
                Poll::Ready(None) => {
                    self.has_stopped = true;
                    return was_woken;
                }
                Poll::Pending if self.is_woken.0.swap(false, Ordering::Relaxed) => {}
                Poll::Pending => return was_woken,
            }
        }
        panic!("the endpoint never waits");
    }

    pub(crate) fn accept(&mut self, capacity: usize) -> Pipe {
        let (client, server) = pipe(capacity);
        self.endpoint.accept(LOCALHOST, async { Ok(server) });
        client
    }

    /// Returns the connection and the response.
    pub(crate) fn request(&mut self, request: &str, capacity: usize) -> (Pipe, String) {
        let pipe = self.accept(capacity);
        pipe.put(request.as_bytes());
        self.settle();
        let response = String::from_utf8(pipe.take_all()).unwrap();
        (pipe, response)
    }

    pub(crate) fn join(&mut self, uid: &str) -> Client {
        self.join_through(uid, ROOMY)
    }

    /// Joins with these further fields in the header.
    pub(crate) fn join_with(&mut self, uid: &str, fields: &str) -> Client {
        let client = Client::new(self.request(UPGRADE, ROOMY).0);
        client.send(&Frame::text(format!(
            r#"{{"uid":"{uid}","channel":"lobby",{fields}}}"#
        )));
        self.settle();
        client
    }

    /// The latest session with this uid.
    pub(crate) fn conn_of(&self, name: &str) -> ConnId {
        let joined = self.notices.iter().rev().find_map(|notice| {
            let Notice::Joined { conn, uid, .. } = notice else {
                return None;
            };
            (**uid == *name).then_some(*conn)
        });
        joined.unwrap()
    }

    pub(crate) fn join_through(&mut self, uid: &str, capacity: usize) -> Client {
        let (pipe, response) = self.request(UPGRADE, capacity);
        assert!(response.starts_with("HTTP/1.1 101"), "{response}");

        let client = Client::new(pipe);
        client.send(&header(uid));
        self.settle();
        client
    }
}

pub(crate) fn peering() -> Config {
    let mut config = Config::default();
    config.peering.key = Key::new(b"the secret of all peers");
    config
}

/// Lets `lower` dial `upper`.
pub(crate) fn link(lower: &mut Host, upper: &mut Host) {
    let (near, far) = pipe(ROOMY);
    let near = Mutex::new(Some(near));
    let refused = || io::ErrorKind::ConnectionRefused.into();
    let connect = move |_, _| ready(near.lock().unwrap().take().ok_or_else(refused));
    lower.endpoint.connect(["wss://upper"], connect).unwrap();
    upper.endpoint.accept(LOCALHOST, ready(Ok(far)));
    settle_all(&mut [lower, upper]);
}

pub(crate) fn settle_all(hosts: &mut [&mut Host]) {
    hosts.iter_mut().for_each(|host| _ = host.settle());
    while hosts.iter_mut().any(|host| host.settle()) {}
}

pub(crate) fn header(uid: &str) -> Frame {
    Frame::text(format!(r#"{{"uid":"{uid}","channel":"lobby"}}"#))
}

pub(crate) struct Client {
    pub(crate) pipe: Pipe,
    unparsed: Vec<u8>,
    pub(crate) close_code: Option<u16>,
    pub(crate) close_reason: String,
}

impl Client {
    pub(crate) fn new(pipe: Pipe) -> Self {
        Self {
            pipe,
            unparsed: Vec::new(),
            close_code: None,
            close_reason: String::new(),
        }
    }

    /// The mask consists of zeros.
    pub(crate) fn send(&self, frame: &Frame) {
        let mut bytes = vec![if frame.kind == Kind::Text { 0x81 } else { 0x82 }];
        match frame.payload.len() {
            length @ ..126 => bytes.push(0x80 | length as u8),
            length @ ..65536 => bytes.extend([0xfe, (length >> 8) as u8, length as u8]),
            length => bytes.extend([0xff].into_iter().chain((length as u64).to_be_bytes())),
        }
        bytes.extend([0; 4]);
        self.pipe.put(&bytes);
        self.pipe.put(&frame.payload);
    }

    /// The same as texts.
    pub(crate) fn texts(&mut self) -> Vec<String> {
        let text = |frame: Frame| String::from_utf8(frame.payload.to_vec()).unwrap();
        self.receive().into_iter().map(text).collect()
    }

    /// The messages that have arrived, without announcements.
    pub(crate) fn receive(&mut self) -> Vec<Frame> {
        self.unparsed.append(&mut self.pipe.take_all());
        let (mut rest, mut frames) = (&self.unparsed[..], Vec::new());
        while let Some((opcode, payload, after)) = split_frame(rest) {
            match opcode {
                1 if !payload.starts_with(b"{\"uid\"") || !payload.ends_with(b"}") => {
                    frames.push(Frame::text(payload.to_vec()))
                }
                2 => frames.push(Frame::binary(payload.to_vec())),
                8 => {
                    self.close_code = Some(u16::from_be_bytes([payload[0], payload[1]]));
                    self.close_reason = String::from_utf8(payload[2..].to_vec()).unwrap();
                }
                _ => {}
            }
            rest = after;
        }
        self.unparsed = rest.to_vec();
        frames
    }
}

fn split_frame(bytes: &[u8]) -> Option<(u8, &[u8], &[u8])> {
    let ([first, second], mut rest) = bytes.split_first_chunk()?;
    let mut number = |size: usize| {
        let digits = rest.split_off(..size)?.iter();
        Some(digits.fold(0, |sum, digit| sum << 8 | usize::from(*digit)))
    };
    let length = match *second {
        126 => number(2)?,
        127 => number(8)?,
        short => short.into(),
    };
    let (payload, after) = rest.split_at_checked(length)?;
    Some((first & 0xf, payload, after))
}
