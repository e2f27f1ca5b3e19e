//! The server's TLS driver against a real client, whose records are split, merged and damaged.
//!
//! Each run has new keys, so a recorded handshake would end at its second flight. The input
//! therefore says what happens to the records of a live client.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::sync::{Arc, LazyLock};
use std::time::SystemTime;

use arbitrary::Arbitrary;
use mles_common::tls::client_trust::provider;
use mles_connection::tls::ServerTls;
use mles_server::tls::self_signed::local_certificate;
use mles_server::tls::{CertificateResolver, Identity, server_config, with_resumption};
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, ClientConnection, RootCertStore, ServerConfig};

const HEADER: usize = 5;
const HANDSHAKE: u8 = 22;

static IDENTITY: LazyLock<Identity> = LazyLock::new(|| {
    let created = local_certificate(None, SystemTime::now(), None, &[]);
    created.expect("a certificate").0
});

static SERVER: LazyLock<Arc<ServerConfig>> = LazyLock::new(|| {
    let resolver = Arc::new(CertificateResolver::new(vec![IDENTITY.clone()]));
    with_resumption(&server_config(&resolver)).expect("random numbers")
});

#[derive(Arbitrary, Debug)]
pub struct Run {
    is_tls12: bool,
    is_post_quantum: bool,
    steps: Vec<Step>,
}

#[derive(Arbitrary, Debug)]
enum Step {
    /// Both ends exchange everything that they have.
    Exchange,
    /// The server gets this many bytes, in one piece.
    Deliver(u16),
    /// The server gets this many bytes, one at a time.
    Trickle(u8),
    ClientWrites(u16),
    ServerWrites(u16),
    UpdateKeys,
    ClientCloses,
    ServerCloses,
    /// The server's socket takes only this many more bytes.
    Fill(u8),
    /// Divides the first record that is on its way into records of this size.
    Split(u8),
    /// Joins the first two records.
    Merge,
    Flip {
        at: u16,
        bits: u8,
    },
    Insert {
        at: u16,
        bytes: Vec<u8>,
    },
    /// Puts a record with any type and content first.
    Inject {
        kind: u8,
        content: Vec<u8>,
        times: u8,
    },
    Repeat,
    Drop,
}

/// The server's socket.
#[derive(Default)]
struct Wire {
    arrived: VecDeque<u8>,
    to_client: Vec<u8>,
    room: usize,
}

impl Read for Wire {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.arrived.read(buffer)? {
            0 => Err(ErrorKind::WouldBlock.into()),
            count => Ok(count),
        }
    }
}

impl Write for Wire {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = bytes.len().min(self.room);
        if count == 0 {
            return Err(ErrorKind::WouldBlock.into());
        }
        self.room -= count;
        self.to_client.write(&bytes[..count])
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The plaintext of one direction.
#[derive(Default)]
struct Flow {
    sent: Vec<u8>,
    received: Vec<u8>,
}

impl Flow {
    fn next(&self, count: u16) -> Vec<u8> {
        let positions = self.sent.len()..self.sent.len() + usize::from(count);
        Vec::from_iter(positions.map(|position| (position % 251) as u8))
    }
}

struct Ends {
    client: ClientConnection,
    server: ServerTls,
    wire: Wire,
    /// The client's bytes that have not arrived yet.
    on_the_way: Vec<u8>,
    /// Whether `on_the_way` starts within a record.
    is_within_record: bool,
    up: Flow,
    down: Flow,
    is_open: bool,
    is_client_done: bool,
    /// Whether damage or a close excuses a loss.
    is_disturbed: bool,
}

impl Run {
    /// Panics if an end gets bytes that the other has not sent, or if an intact connection loses any.
    pub fn check(self) {
        let mut ends = Ends::new(&self);
        for step in self.steps.into_iter().take(64) {
            ends.take(step);
        }

        (0..5).for_each(|_| ends.take(Step::Exchange));
        for flow in [&ends.up, &ends.down] {
            assert!(flow.sent.starts_with(&flow.received), "forged plaintext");
            assert!(
                ends.is_disturbed || flow.sent == flow.received,
                "lost plaintext"
            );
        }
        assert!(ends.is_disturbed || ends.is_open, "the handshake is stuck");
    }
}

impl Ends {
    fn new(run: &Run) -> Self {
        let mut provider = Arc::unwrap_or_clone(provider());
        provider
            .kx_groups
            .drain(..usize::from(!run.is_post_quantum));
        let mut roots = RootCertStore::empty();
        roots.add(IDENTITY.certificate().clone()).expect("a root");
        let config = ClientConfig::builder_with_provider(Arc::new(provider))
            .with_protocol_versions(&[if run.is_tls12 { &TLS12 } else { &TLS13 }])
            .expect("a version")
            .with_root_certificates(roots)
            .with_no_client_auth();

        let name = "localhost".try_into().expect("a name");
        Self {
            client: ClientConnection::new(Arc::new(config), name).expect("a client"),
            server: ServerTls::new(SERVER.clone()).expect("a server"),
            wire: Wire {
                room: usize::MAX,
                ..Wire::default()
            },
            on_the_way: Vec::new(),
            is_within_record: false,
            up: Flow::default(),
            down: Flow::default(),
            is_open: false,
            is_client_done: false,
            is_disturbed: false,
        }
    }

    fn take(&mut self, step: Step) {
        while self.client.wants_write() {
            self.client
                .write_tls(&mut self.on_the_way)
                .expect("a vector");
        }
        match step {
            Step::Exchange => {
                self.wire.room = usize::MAX;
                self.deliver(usize::MAX);
            }
            Step::Deliver(count) => self.deliver(count.into()),
            Step::Trickle(count) => (0..count).for_each(|_| self.deliver(1)),
            Step::ClientWrites(count) => {
                let bytes = self.up.next(count);
                let count = self.client.writer().write(&bytes).unwrap_or(0);
                self.up.sent.extend(&bytes[..count]);
            }
            Step::ServerWrites(count) if self.is_open && count > 0 => {
                let bytes = self.down.next(count);
                let count = self.server.write(&mut self.wire, &bytes).unwrap_or(0);
                self.down.sent.extend(&bytes[..count]);
            }
            Step::ServerWrites(_) => {}
            Step::Fill(room) => self.wire.room = room.into(),
            Step::Split(size) => self.split(usize::from(size).max(1)),
            disturbance => {
                self.is_disturbed = true;
                self.disturb(disturbance);
            }
        }
    }

    fn disturb(&mut self, step: Step) {
        let first = self.record_at(0).unwrap_or_default();
        let length = self.on_the_way.len();
        match step {
            // rustls limits the number of updates between two messages.
            Step::UpdateKeys => _ = self.client.refresh_traffic_keys(),
            Step::ClientCloses => {
                self.client.send_close_notify();
                self.is_client_done = true;
            }
            Step::ServerCloses => self.server.queue_close_alert(),
            Step::Merge => {
                if let Some(second) = self.record_at(first.len()).filter(|_| !first.is_empty()) {
                    let merged = record(first[0], &[&first[HEADER..], &second[HEADER..]].concat());
                    self.on_the_way.splice(..first.len() + second.len(), merged);
                }
            }
            Step::Flip { at, bits } if length > 0 => {
                self.on_the_way[usize::from(at) % length] ^= bits
            }
            Step::Insert { at, bytes } => {
                let at = usize::from(at) % (length + 1);
                self.on_the_way.splice(at..at, bytes);
            }
            Step::Inject {
                kind,
                content,
                times,
            } => {
                self.on_the_way
                    .splice(..0, record(kind, &content).repeat(times.into()));
            }
            Step::Repeat => _ = self.on_the_way.splice(..0, first),
            Step::Drop => _ = self.on_the_way.drain(..first.len()),
            _ => {}
        }
    }

    fn record_at(&self, start: usize) -> Option<Vec<u8>> {
        let rest = self.on_the_way.get(start..)?;
        let length = u16::from_be_bytes([*rest.get(3)?, *rest.get(4)?]);
        Some(rest.get(..HEADER + usize::from(length))?.to_vec())
    }

    /// Any client may divide its hello. To divide an encrypted record is damage.
    fn split(&mut self, size: usize) {
        if let Some(first) = self.record_at(0) {
            let is_hello = first[0] == HANDSHAKE && self.client.protocol_version().is_none();
            self.is_disturbed |= !is_hello || self.is_within_record;
            let parts = first[HEADER..].chunks(size);
            let records = Vec::from_iter(parts.flat_map(|part| record(first[0], part)));
            self.on_the_way.splice(..first.len(), records);
        }
    }

    fn deliver(&mut self, count: usize) {
        let count = count.min(self.on_the_way.len());
        self.wire.arrived.extend(self.on_the_way.drain(..count));
        self.is_within_record = !self.on_the_way.is_empty();

        // The calls go on after an error, because a runtime can write before it notices.
        self.is_open = self.is_open || self.server.handshake(&mut self.wire).is_ok();
        let mut buffer = [0; 4096];
        while self.is_open {
            match self.server.read(&mut self.wire, &mut buffer) {
                Ok(count @ 1..) => self.up.received.extend(&buffer[..count]),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Ok(0) | Err(_) => break,
            }
        }
        _ = self.server.flush(&mut self.wire);

        let records = std::mem::take(&mut self.wire.to_client);
        let mut rest = &records[..];
        // A debug build of rustls asserts that the client sends no second alert.
        while !rest.is_empty()
            && !self.is_client_done
            && self.client.read_tls(&mut rest).is_ok_and(|count| count > 0)
        {
            self.is_client_done = self.client.process_new_packets().is_err();
            _ = self.client.reader().read_to_end(&mut self.down.received);
        }
    }
}

fn record(kind: u8, content: &[u8]) -> Vec<u8> {
    let [high, low] = (content.len() as u16).to_be_bytes();
    [&[kind, 3, 3, high, low], content].concat()
}
