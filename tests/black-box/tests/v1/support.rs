//! The gateway as a process, and a v1 client that shares no code with it.

use std::hash::Hasher;
use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};

use black_box::{Binary, Client, Log, Message, Server, Tool, fingerprint, tcp};
use siphasher::sip::SipHasher24;

const GATEWAY: Binary = Binary { name: "mles-v1" };

pub(crate) const KEY: &str = "hush-v1";

/// Starts the program with arguments and variables as a shell would have them, but without quotes.
pub(crate) fn launch(line: &str) -> Tool {
    let (variables, args): (Vec<_>, Vec<_>) = (line.split(' ').filter(|word| !word.is_empty()))
        .partition(|word| word.starts_with("MLES_"));
    let variables = variables.iter().map(|it| it.split_once('=').unwrap());
    Tool::start(&GATEWAY, &args, &variables.collect::<Vec<_>>())
}

/// A gateway for the channel `lobby`.
pub(crate) struct Gateway {
    pub(crate) process: Tool,
    pub(crate) address: SocketAddr,
}

impl Gateway {
    pub(crate) fn start(server: &Server, more: &str) -> Self {
        let (url, fingerprint) = (server.url(), fingerprint(server));
        Self::of(&format!(
            "{url} --fingerprint {fingerprint} -c lobby {more}"
        ))
    }

    pub(crate) fn of(line: &str) -> Self {
        let listen = match line.contains("--listen") {
            true => "",
            false => "--listen 127.0.0.1:0",
        };
        let process = launch(&format!("MLES_V1_KEY={KEY} {listen} {line}"));
        let line = process.stderr().wait_for("mles-v1 listens on ");
        let address = line.split(' ').nth(3).unwrap().parse().unwrap();
        Self { process, address }
    }

    pub(crate) fn log(&self) -> &Log {
        self.process.stderr()
    }

    /// A connection that has sent these bytes.
    pub(crate) fn open(&self, bytes: &[u8]) -> Device {
        let mut device = Device {
            stream: tcp::connect(self.address),
            frames: Vec::new(),
        };
        device.stream.write_all(bytes).unwrap();
        device
    }

    /// A connection that has sent this first frame, and is on the server.
    pub(crate) fn join_with(&self, first: &[u8]) -> Device {
        let mut device = self.open(&[]);
        device.send(first);
        self.wait_for(&device, "joined");
        device
    }

    pub(crate) fn join(&self, uid: &str) -> Device {
        self.join_with(&frame(uid, ""))
    }

    /// Waits for a line about this connection.
    #[track_caller]
    pub(crate) fn wait_for(&self, device: &Device, part: &str) {
        let address = format!("{} ", device.stream.local_addr().unwrap());
        self.log().wait_for_all(&[&address, part]);
    }

    #[track_caller]
    pub(crate) fn assert_refuses(&self, first: &[u8], why: &str) {
        let mut device = self.open(first);
        self.wait_for(&device, why);
        device.expect_end();
    }
}

/// A v1 client or server.
pub(crate) struct Device {
    pub(crate) stream: TcpStream,
    /// All that it has sent and received, as a v1 server keeps them.
    pub(crate) frames: Vec<Vec<u8>>,
}

impl Device {
    pub(crate) fn send(&mut self, frame: &[u8]) {
        self.stream.write_all(frame).unwrap();
        self.frames.push(frame.to_vec());
    }

    /// The next frame, as `uid:message`.
    pub(crate) fn recv(&mut self) -> String {
        let mut frame = vec![0; 16];
        self.stream.read_exact(&mut frame).unwrap();
        assert_eq!(frame[0], b'M');
        let length = u32::from_be_bytes([0, frame[1], frame[2], frame[3]]);
        frame.resize(16 + length as usize, 0);
        self.stream.read_exact(&mut frame[16..]).unwrap();
        let rest = frame[16..].strip_prefix(b"\xa3\x63uid").unwrap();
        let (uid, rest) = rest[1..].split_at(usize::from(rest[0] - 0x60));
        let rest = rest.strip_prefix(b"\x67channel\x65lobby\x67message");
        let message = match rest.unwrap() {
            [0x40..0x58, message @ ..] | [0x58, _, message @ ..] => message,
            long => long.strip_prefix(b"\x59").unwrap().split_at(2).1,
        };
        let text = format!("{}:{}", uid.escape_ascii(), message.escape_ascii());
        self.frames.push(frame);
        text
    }

    /// These come next, and nothing between them.
    #[track_caller]
    pub(crate) fn expect(&mut self, expected: &[&str]) {
        for expected in expected {
            assert_eq!(self.recv(), *expected);
        }
    }

    #[track_caller]
    pub(crate) fn expect_end(&mut self) {
        match self.stream.read(&mut [0]).map_err(|error| error.kind()) {
            Ok(0) | Err(ErrorKind::ConnectionReset) => {}
            other => panic!("it is not closed: {other:?}"),
        }
    }
}

/// The next message of a v2 member that is not an announcement.
pub(crate) fn next_message(client: &mut Client) -> Message {
    let is_join = |it: &Message| it.to_text().is_ok_and(|it| it.starts_with("{\"uid\""));
    let mut messages = std::iter::repeat_with(|| client.recv());
    messages.find(|it| !is_join(it)).unwrap()
}

pub(crate) fn hash(strings: &[&str]) -> u64 {
    let mut hasher = SipHasher24::new();
    for string in strings {
        hasher.write(&[string.as_bytes(), b"\xff"].concat());
    }
    hasher.finish()
}

/// A frame on `lobby` with the right hash.
pub(crate) fn frame(uid: &str, message: impl AsRef<[u8]>) -> Vec<u8> {
    frame_with(hash(&[KEY, uid, "lobby"]), uid, "lobby", message)
}

pub(crate) fn frame_with(
    hash: u64,
    uid: &str,
    channel: &str,
    message: impl AsRef<[u8]>,
) -> Vec<u8> {
    let parts: [&[u8]; 6] = [
        b"\xa3\x63uid",
        &item(0x60, uid.len(), uid.as_bytes()),
        b"\x67channel",
        &item(0x60, channel.len(), channel.as_bytes()),
        b"\x67message",
        &item(0x40, message.as_ref().len(), message.as_ref()),
    ];
    with_header(hash, &parts.concat())
}

/// The ResyncMsg of a v1 server whose first client was `uid`: its last 100 frames.
pub(crate) fn resync(uid: &str, frames: &[Vec<u8>]) -> Vec<u8> {
    let frames = &frames[frames.len().saturating_sub(100)..];
    let entry = |it: &Vec<u8>| [&b"\xa1\x6bencoded_msg"[..], &item(0x40, it.len(), it)].concat();
    let entries: Vec<_> = frames.iter().flat_map(entry).collect();
    let array = item(0x80, frames.len(), &entries);
    let body = [&b"\xa1\x6eresync_message"[..], &array].concat();
    with_header(hash(&[KEY, uid, "lobby"]), &body)
}

pub(crate) fn with_header(hash: u64, body: &[u8]) -> Vec<u8> {
    let (length, hash) = ((body.len() as u32).to_be_bytes(), hash.to_be_bytes());
    [b"M", &length[1..], &hash[4..], &hash, body].concat()
}

/// CBOR with a length of four bytes.
fn item(kind: u8, length: usize, content: &[u8]) -> Vec<u8> {
    [&[kind | 26][..], &(length as u32).to_be_bytes(), content].concat()
}
