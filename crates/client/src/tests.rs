//! Tests with servers that use tungstenite.

use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use mles_common::tls::client_trust::provider;
use rustls::pki_types::PrivateKeyDer;
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use tungstenite::protocol::CloseFrame;
use tungstenite::protocol::frame::coding::CloseCode;
use tungstenite::{Message, WebSocket};

use mles_common::io::address::Address;
use mles_common::io::thread::lock;

use crate::blocking::Client;
use crate::mailbox::{EVENTS, PATIENCE};
use crate::{End, Error, Event, Frame, Kind, Options, Trust, Update};

mod connections;
mod history;
mod storage;
mod tasks;
mod threads;

/// Timeout for operations that should be immediate, on a busy machine.
const DEADLINE: Duration = Duration::from_secs(30);

type Socket = WebSocket<StreamOwned<ServerConnection, Counted>>;

/// Counts the TLS records that are read.
struct Counted {
    stream: TcpStream,
    /// Header bytes of the next record.
    header: Vec<u8>,
    /// Bytes left of the current record.
    missing: usize,
    records: usize,
}

impl Read for Counted {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.stream.read(buffer)?;
        self.count(&buffer[..count]);
        Ok(count)
    }
}

impl Counted {
    fn count(&mut self, mut bytes: &[u8]) {
        while let [first, rest @ ..] = bytes {
            if self.missing > 0 {
                let skipped = self.missing.min(bytes.len());
                self.missing -= skipped;
                bytes = &bytes[skipped..];
                continue;
            }
            self.header.push(*first);
            bytes = rest;
            if let [_, _, _, high, low] = self.header[..] {
                self.missing = usize::from(u16::from_be_bytes([high, low]));
                self.records += 1;
                self.header.clear();
            }
        }
    }
}

impl Write for Counted {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

/// A server for one connection: its URL, and the result of `serve`. The first message is the client's header.
fn server<T: Send + 'static>(
    serve: impl FnOnce(Socket) -> T + Send + 'static,
) -> (String, JoinHandle<T>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = url(&listener);
    let served = thread::spawn(move || serve(accept(&listener)));
    (url, served)
}

fn url(listener: &TcpListener) -> String {
    format!("wss://127.0.0.1:{}", listener.local_addr().unwrap().port())
}

fn accept(listener: &TcpListener) -> Socket {
    accept_with(listener, &[])
}

/// Announces these features in the response.
fn accept_with(listener: &TcpListener, features: &[&'static str]) -> Socket {
    let key = rcgen::KeyPair::generate().unwrap();
    let params = rcgen::CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
    let certificate = params.self_signed(&key).unwrap().der().clone();
    let key = PrivateKeyDer::try_from(key.serialize_der()).unwrap();
    let config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certificate], key)
        .unwrap();
    let (stream, _) = listener.accept().unwrap();
    let stream = Counted {
        stream,
        header: Vec::new(),
        missing: 0,
        records: 0,
    };
    let tls = ServerConnection::new(Arc::new(config)).unwrap();
    let stream = StreamOwned::new(tls, stream);
    let select = |_: &_, mut response: tungstenite::handshake::server::Response| {
        let token = "mles-websocket".parse().unwrap();
        response
            .headers_mut()
            .insert("Sec-WebSocket-Protocol", token);
        for feature in features {
            response.headers_mut().insert(*feature, 1.into());
        }
        Ok(response)
    };
    tungstenite::accept_hdr(stream, select).unwrap()
}

fn options() -> Options {
    Options::new("alice", "c").trust(Trust::Anyone)
}

/// A close frame.
fn close(code: u16) -> CloseFrame {
    CloseFrame {
        code: CloseCode::from(code),
        reason: "".into(),
    }
}

/// The next message.
#[track_caller]
fn received(client: &Client) -> Frame {
    let deadline = Instant::now() + DEADLINE;
    loop {
        match client.next_update_until(deadline) {
            Ok(Some(Update::Message(message))) => return message.frame,
            Ok(Some(Update::Status(Event::Ended { why, .. }))) => panic!("{why}"),
            Ok(Some(_)) => {}
            other => panic!("{other:?}"),
        }
    }
}

/// The reason for the end.
#[track_caller]
fn ended(client: &Client) -> End {
    let deadline = Instant::now() + DEADLINE;
    loop {
        match client.next_update_until(deadline) {
            Ok(Some(Update::Status(Event::Ended { end, .. }))) => return end,
            Ok(Some(_)) => {}
            other => panic!("{other:?}"),
        }
    }
}
