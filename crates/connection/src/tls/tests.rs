//! Against rustls's client, in memory.

use std::collections::VecDeque;
use std::time::SystemTime;

use ::ring::aead::{AES_128_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use mles_common::tls::client_trust::provider;
use mles_server::tls::self_signed::local_certificate;
use mles_server::tls::{CertificateResolver, server_config, with_resumption};
use rustls::client::UnbufferedClientConnection;
use rustls::crypto::ring;
use rustls::version::{TLS12, TLS13};
use rustls::{
    AlertDescription, ClientConfig, ClientConnection, ConnectionTrafficSecrets, RootCertStore,
};

use super::*;

/// The server's socket. It passes on a few bytes at a time.
struct Wire {
    to_server: VecDeque<u8>,
    to_client: Vec<u8>,
    has_ended: bool,
    /// Bytes for one read or write.
    piece: usize,
    /// Bytes that it takes before it is full.
    room: usize,
}

impl Wire {
    fn new(piece: usize) -> Self {
        Self {
            to_server: VecDeque::new(),
            to_client: Vec::new(),
            has_ended: false,
            piece,
            room: usize::MAX,
        }
    }
}

impl Read for Wire {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = buffer.len().min(self.piece);
        match self.to_server.read(&mut buffer[..count])? {
            0 if !self.has_ended => Err(ErrorKind::WouldBlock.into()),
            count => Ok(count),
        }
    }
}

impl Write for Wire {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = bytes.len().min(self.piece).min(self.room);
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

struct Ends {
    client: ClientConnection,
    wire: Wire,
    server: ServerTls,
}

impl Ends {
    fn new(version: &'static rustls::SupportedProtocolVersion, piece: usize) -> Self {
        Self::offering(version, piece, "http/1.1")
    }

    fn offering(
        version: &'static rustls::SupportedProtocolVersion,
        piece: usize,
        protocol: &str,
    ) -> Self {
        let (identity, _) = local_certificate(None, SystemTime::now(), None, &[]).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(identity.certificate().clone()).unwrap();
        let mut config = ClientConfig::builder_with_provider(provider())
            .with_protocol_versions(&[version])
            .unwrap()
            .with_root_certificates(roots)
            .with_no_client_auth();
        config.alpn_protocols = vec![protocol.into()];
        let name = "localhost".try_into().unwrap();
        let resolver = CertificateResolver::new(vec![identity]);
        Self {
            client: ClientConnection::new(Arc::new(config), name).unwrap(),
            wire: Wire::new(piece),
            server: ServerTls::new(with_resumption(&server_config(&Arc::new(resolver))).unwrap())
                .unwrap(),
        }
    }

    /// After the handshake.
    fn open(version: &'static rustls::SupportedProtocolVersion, piece: usize) -> Self {
        let mut ends = Self::new(version, piece);
        loop {
            ends.client_writes();
            let done = ends.server.handshake(&mut ends.wire);
            ends.client_reads().unwrap();
            match done {
                Ok(()) => break,
                Err(error) => assert_eq!(error.kind(), ErrorKind::WouldBlock),
            }
        }
        assert!(!ends.client.is_handshaking());
        ends
    }

    fn client_writes(&mut self) {
        while self.client.wants_write() {
            self.client.write_tls(&mut self.wire.to_server).unwrap();
        }
    }

    /// What the client has got.
    fn client_reads(&mut self) -> Result<Vec<u8>, rustls::Error> {
        let wire = std::mem::take(&mut self.wire.to_client);
        let (mut wire, mut bytes) = (&wire[..], Vec::new());
        while !wire.is_empty() {
            self.client.read_tls(&mut wire).unwrap();
            self.client.process_new_packets()?;
            // The end of what is there is an error.
            let _ = self.client.reader().read_to_end(&mut bytes);
        }
        Ok(bytes)
    }

    fn server_reads(&mut self, room: usize) -> (Vec<u8>, io::Result<usize>) {
        let (mut bytes, mut buffer) = (Vec::new(), vec![0; room]);
        loop {
            match self.server.read(&mut self.wire, &mut buffer) {
                Ok(count @ 1..) => bytes.extend_from_slice(&buffer[..count]),
                end => return (bytes, end),
            }
        }
    }
}

fn text(length: usize) -> Vec<u8> {
    (0..length).map(|at| (at * 7 % 251) as u8).collect()
}

fn would_block<T: fmt::Debug>(result: io::Result<T>) {
    assert_eq!(result.unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn bytes_in_both_directions() {
    for version in [&TLS12, &TLS13] {
        for (piece, room) in [(1, 10), (100, 7), (5000, 100_000), (usize::MAX, 3000)] {
            let mut ends = Ends::open(version, piece);
            for length in [1, 3000, 40_000] {
                ends.client.writer().write_all(&text(length)).unwrap();
                ends.client_writes();
                let (read, end) = ends.server_reads(room);
                assert!(read == text(length), "{length} in pieces of {piece}");
                would_block(end);

                let (all, mut taken) = (text(length), 0);
                while taken < length {
                    taken += ends.server.write(&mut ends.wire, &all[taken..]).unwrap();
                }
                assert!(ends.client_reads().unwrap() == all, "{length}, {piece}");
            }
            let ServerTls {
                received,
                plaintext,
                unsent,
                ..
            } = &ends.server;
            let buffers = [received, &plaintext.bytes, &unsent.bytes];
            assert_eq!(buffers.map(Vec::capacity), [0; 3], "idle connections");
        }
    }
}

#[test]
fn bytes_from_the_socket_are_counted() {
    let mut ends = Ends::open(&TLS13, usize::MAX);
    ends.server.take_new_bytes();
    for _ in 0..100 {
        ends.client.writer().write_all(b"1").unwrap();
        ends.client_writes();
    }
    let sent = ends.wire.to_server.len();
    assert!(sent > 2000, "each in a record of its own");
    assert_eq!(ends.server_reads(4096).0.len(), 100);
    assert_eq!(ends.server.take_new_bytes(), sent);
    assert_eq!(ends.server.take_new_bytes(), 0);
}

#[test]
fn a_full_socket() {
    let mut ends = Ends::open(&TLS13, usize::MAX);
    let all = text(5 * TLS_BUFFER);
    let (mut taken, mut read) = (0, Vec::new());
    while taken < all.len() {
        ends.wire.room = 10_000;
        match ends.server.write(&mut ends.wire, &all[taken..]) {
            Ok(count) => taken += count,
            Err(error) => assert_eq!(error.kind(), ErrorKind::WouldBlock),
        }
        assert!(ends.server.unsent.rest().len() < TLS_BUFFER + 100);
        read.extend(ends.client_reads().unwrap());
    }
    assert!(ends.server.wants_write());
    ends.wire.room = 10;
    would_block(ends.server.flush(&mut ends.wire));
    ends.wire.room = usize::MAX;
    ends.server.flush(&mut ends.wire).unwrap();
    read.extend(ends.client_reads().unwrap());
    assert!(read == all);
}

#[test]
fn new_keys() {
    let mut ends = Ends::open(&TLS13, usize::MAX);
    ends.client.refresh_traffic_keys().unwrap();
    ends.client.writer().write_all(b"more").unwrap();
    ends.client_writes();
    assert_eq!(ends.server_reads(100).0, b"more");
    ends.server.write(&mut ends.wire, b"answer").unwrap();
    assert_eq!(ends.client_reads().unwrap(), b"answer");
}

/// A connection after its handshake, whose client can hand out its keys for [`record`].
fn open_with_keys() -> (UnbufferedClientConnection, Wire, ServerTls) {
    let (identity, _) = local_certificate(None, SystemTime::now(), None, &[]).unwrap();
    let mut roots = RootCertStore::empty();
    roots.add(identity.certificate().clone()).unwrap();
    let mut provider = Arc::unwrap_or_clone(provider());
    provider.cipher_suites = vec![ring::cipher_suite::TLS13_AES_128_GCM_SHA256];
    let config = ClientConfig::builder_with_provider(Arc::new(provider));
    let config = config.with_protocol_versions(&[&TLS13]).unwrap();
    let mut config = config.with_root_certificates(roots).with_no_client_auth();
    config.enable_secret_extraction = true;
    let name = "localhost".try_into().unwrap();
    let mut client = UnbufferedClientConnection::new(Arc::new(config), name).unwrap();
    let resolver = CertificateResolver::new(vec![identity]);
    let mut server = ServerTls::new(server_config(&Arc::new(resolver))).unwrap();
    let mut wire = Wire::new(usize::MAX);
    loop {
        let status = client.process_tls_records(&mut wire.to_client);
        let done = status.discard;
        match status.state {
            Ok(ConnectionState::EncodeTlsData(mut message)) => {
                let mut bytes = [0; 4096];
                let count = message.encode(&mut bytes).unwrap();
                wire.to_server.extend(&bytes[..count]);
            }
            Ok(ConnectionState::TransmitTlsData(sent)) => sent.done(),
            Ok(ConnectionState::WriteTraffic(_)) => break,
            Ok(ConnectionState::BlockedHandshake) => would_block(server.handshake(&mut wire)),
            other => panic!("{other:?}"),
        }
        wire.to_client.drain(..done);
    }
    server.handshake(&mut wire).unwrap();
    (client, wire, server)
}

/// A read returns even if a client alternates empty records with new keys, and so stays within the limits of rustls.
#[test]
fn records_without_data() {
    let (client, mut wire, mut server) = open_with_keys();
    let (secrets, mut keys) = client.dangerous_into_kernel_connection().unwrap();
    let (mut number, mut secret) = secrets.tx;
    for _ in 0..WITHOUT_DATA_MAX {
        let empty = record(&secret, number, APPLICATION_DATA, &[]);
        let key_update = record(&secret, number + 1, HANDSHAKE, &[24, 0, 0, 1, 0]);
        wire.to_server.extend([empty, key_update].concat());
        (number, secret) = keys.update_tx_secret().unwrap();
    }
    let before = wire.to_server.len();
    let error = server.read(&mut wire, &mut [0; 4096]).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Interrupted);
    assert!(before - wire.to_server.len() < 2 * WITHOUT_DATA_MAX);
}

#[test]
fn the_server_can_write_between_two_records_of_a_key_update() {
    let (client, mut wire, mut server) = open_with_keys();
    let (secrets, mut keys) = client.dangerous_into_kernel_connection().unwrap();
    let (number, secret) = secrets.tx;
    let mut start = record(&secret, number, HANDSHAKE, &[24, 0, 0, 1]);
    let mut end = record(&secret, number + 1, HANDSHAKE, &[0]);
    server.receive(&mut start).unwrap();
    assert_eq!(server.write(&mut wire, b"between").unwrap(), 7);
    server.receive(&mut end).unwrap();

    let (number, secret) = keys.update_tx_secret().unwrap();
    let mut data = record(&secret, number, APPLICATION_DATA, b"after");
    server.receive(&mut data).unwrap();
    assert_eq!(server.plaintext.rest(), b"after");
}

/// A server that has the first record of a hello of 60,000 bytes.
fn within_a_hello() -> ServerTls {
    let mut server = Ends::new(&TLS13, usize::MAX).server;
    let mut start = [HANDSHAKE, 3, 1, 0, 4, 1, 0, 0xea, 0x60];
    server.receive(&mut start).unwrap();
    server
}

#[test]
fn a_wrong_record_within_a_hello_ends_the_connection() {
    for mut wrong in [[APPLICATION_DATA, 3, 3, 0, 1, 0], [0xff; 6]] {
        let mut server = within_a_hello();
        let error = server.receive(&mut wrong).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidData);
        server.receive(&mut [0]).unwrap_err();
        server.write(&mut Vec::new(), b"more").unwrap_err();
    }
}

#[test]
fn a_hello_in_tiny_records_has_limited_memory() {
    let mut server = within_a_hello();
    let records = || [HANDSHAKE, 3, 1, 0, 1, 0].repeat(INCOMPLETE_MAX / 10);
    server.receive(&mut records()).unwrap();
    let error = server.receive(&mut records()).unwrap_err();
    assert_eq!(error.kind(), ErrorKind::InvalidData);
}

#[test]
fn an_unfinished_handshake_message_fits_the_memory_of_a_session() {
    let (client, _wire, mut server) = open_with_keys();
    let (secrets, _keys) = client.dangerous_into_kernel_connection().unwrap();
    let (number, secret) = secrets.tx;
    let mut part = vec![24, 0, 0xea, 0x60];
    part.resize(16_000, 0);
    server
        .receive(&mut record(&secret, number, HANDSHAKE, &part))
        .unwrap();
    server
        .receive(&mut record(&secret, number + 1, HANDSHAKE, &part))
        .unwrap_err();
}

const HANDSHAKE: u8 = 22;
const APPLICATION_DATA: u8 = 23;

/// A record of TLS 1.3 (RFC 8446 section 5.2).
fn record(secret: &ConnectionTrafficSecrets, number: u64, kind: u8, content: &[u8]) -> Vec<u8> {
    let ConnectionTrafficSecrets::Aes128Gcm { key, iv } = secret else {
        panic!("the client offers one cipher suite")
    };
    let mut nonce: [u8; NONCE_LEN] = iv.as_ref().try_into().unwrap();
    let number = u128::from(number).to_be_bytes();
    let last = &number[number.len() - NONCE_LEN..];
    nonce
        .iter_mut()
        .zip(last)
        .for_each(|(byte, by)| *byte ^= by);
    let mut inner = [content, &[kind]].concat();
    let length = u16::try_from(inner.len() + AES_128_GCM.tag_len()).unwrap();
    let [high, low] = length.to_be_bytes();
    let head = [APPLICATION_DATA, 3, 3, high, low];
    let key = LessSafeKey::new(UnboundKey::new(&AES_128_GCM, key.as_ref()).unwrap());
    let nonce = Nonce::assume_unique_for_key(nonce);
    key.seal_in_place_append_tag(nonce, Aad::from(head), &mut inner)
        .unwrap();
    [&head[..], &inner].concat()
}

#[test]
fn the_end() {
    for version in [&TLS12, &TLS13] {
        let mut ends = Ends::open(version, usize::MAX);
        ends.client.writer().write_all(b"last").unwrap();
        ends.client.send_close_notify();
        ends.client_writes();
        let (read, end) = ends.server_reads(100);
        assert_eq!((&*read, end.unwrap()), (&b"last"[..], 0));
        assert!(ends.server.has_ended());
        ends.server.write(&mut ends.wire, b"answer").unwrap();
        for _ in 0..2 {
            ends.server.queue_close_alert();
        }
        ends.server.flush(&mut ends.wire).unwrap();
        assert!(ends.server.write(&mut ends.wire, b"more").is_err());
        assert_eq!(ends.client_reads().unwrap(), b"answer");
        let state = ends.client.process_new_packets().unwrap();
        assert!(state.peer_has_closed());

        let mut ends = Ends::open(version, usize::MAX);
        ends.wire.has_ended = true;
        let end = ends.server_reads(100).1.unwrap_err();
        assert_eq!(end.kind(), ErrorKind::UnexpectedEof);
    }
}

#[test]
fn mistakes_are_answered_with_an_alert() {
    let mut ends = Ends::open(&TLS13, usize::MAX);
    // A record of application data, not encrypted.
    ends.wire.to_server.extend([23, 3, 3, 0, 20]);
    ends.wire.to_server.extend([0; 20]);
    let end = ends.server_reads(100).1.unwrap_err();
    assert_eq!(end.kind(), ErrorKind::InvalidData);
    let alert = rustls::Error::AlertReceived(AlertDescription::BadRecordMac);
    assert_eq!(ends.client_reads().unwrap_err(), alert);

    // Another protocol than HTTP/1.1 (T1.3).
    for version in [&TLS12, &TLS13] {
        let mut ends = Ends::offering(version, usize::MAX, "h2");
        ends.client_writes();
        let done = ends.server.handshake(&mut ends.wire);
        assert_eq!(done.unwrap_err().kind(), ErrorKind::InvalidData);
        let alert = rustls::Error::AlertReceived(AlertDescription::NoApplicationProtocol);
        assert_eq!(ends.client_reads().unwrap_err(), alert);
    }

    let mut ends = Ends::new(&TLS13, usize::MAX);
    ends.wire
        .to_server
        .extend(b"\x16\x03\x01\x00\x04\x01\x00\x00\x00");
    assert_eq!(
        ends.server.handshake(&mut ends.wire).unwrap_err().kind(),
        ErrorKind::InvalidData
    );
    // A fatal alert (RFC 8446 section 6): decode_error.
    assert_eq!(ends.wire.to_client, [21, 3, 3, 0, 2, 2, 50]);
}

#[test]
fn tickets_leave_with_the_first_response() {
    let mut ends = Ends::open(&TLS13, usize::MAX);
    assert_eq!(ends.client.tls13_tickets_received(), 0);
    ends.server.write(&mut ends.wire, b"response").unwrap();
    assert_eq!(ends.client_reads().unwrap(), b"response");
    assert!(ends.client.tls13_tickets_received() > 0);
}
