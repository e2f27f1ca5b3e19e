//! No case passes against a server that says nothing, however far it lets the tester get.

use std::cmp::Reverse;
use std::io::{self, Read as _, Write as _};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use mles_conformance::report::Status;
use mles_conformance::wire::{Decoder, Frame, Piece, Request, Response, complete};
use mles_conformance::{Case, Subject, run_one};
use rustls::{ServerConnection, StreamOwned};

use crate::choice::slice;
use crate::hooks::http::is_detection;
use crate::hooks::parsed;
use crate::listener::Listener;
use crate::proxy::Entry;
use crate::right::{limits, target};
use crate::{assert_none, at_a_time, passed, server_cases};

/// Where a server stops to say anything.
#[derive(Clone, Copy, Debug)]
enum Silent {
    /// It accepts connections.
    FromTheStart,
    /// It completes the handshake of TLS.
    AfterTls,
    /// It upgrades, and reads whatever comes. It also claims to have every extension.
    AfterTheUpgrade,
}

fn serve(mut tcp: TcpStream, silent: Silent) -> io::Result<()> {
    if matches!(silent, Silent::FromTheStart) {
        return io::copy(&mut tcp, &mut io::sink()).map(drop);
    }
    let mut stream = StreamOwned::new(ServerConnection::new(Entry::default().tls).unwrap(), tcp);
    let (mut head, mut buffer) = (Vec::new(), [0; 1 << 14]);
    while complete(&head).is_none() {
        match stream.read(&mut buffer)? {
            0 => return Ok(()),
            count => head.extend(&buffer[..count]),
        }
    }
    if let (Silent::AfterTheUpgrade, Ok(Some((request, _)))) = (silent, Request::parse(&head)) {
        if request.all("Upgrade").next().is_some() {
            let response = Response::upgraded(&request).with("Mles-Entries", "1");
            stream.write_all(&response.encode())?;
            answer_detection(&mut stream)?;
        } else if is_detection(&request.target) {
            let response = Response::refusal(200, r#"{"id":"000000000000.1"}"#);
            stream.write_all(&response.encode())?;
        }
        stream.flush()?;
    }
    io::copy(&mut stream, &mut io::sink()).map(drop)
}

/// Reads the first frame, and answers it if it only detects the history extension.
fn answer_detection(stream: &mut (impl io::Read + io::Write)) -> io::Result<()> {
    stream.flush()?;
    let (mut decoder, mut buffer) = (Decoder::lenient(1 << 12), [0; 1 << 12]);
    let header = loop {
        match decoder.next_piece() {
            Ok(Some(Piece::Frame(frame))) => break parsed(&frame),
            Ok(Some(Piece::Part { .. })) | Err(_) => return Ok(()),
            Ok(None) => match stream.read(&mut buffer)? {
                0 => return Ok(()),
                count => decoder.push(&buffer[..count]),
            },
        }
    };
    let text = |name: &str| header[name].as_str().unwrap_or_default();
    if is_detection(text("channel")) {
        let answer = "{\"accepted\":0,\"start\":0,\"keep\":\"1y\"}\n";
        for text in [text("entries"), answer, text("live")] {
            let mut frame = Frame::text(text);
            frame.masked = false;
            stream.write_all(&frame.encode())?;
        }
    }
    Ok(())
}

/// The times are short: most cases wait for something until they are over.
const SET: &str =
    "probe-timeout=1s header-timeout=1s handshake-timeout=1s ping-interval=1s replay-timeout=1s";

#[test]
fn nothing_passes_with_a_silent_server() {
    const TOGETHER: usize = 150;
    const ALL: [Silent; 3] = [
        Silent::FromTheStart,
        Silent::AfterTls,
        Silent::AfterTheUpgrade,
    ];
    let servers = ALL.map(|silent| {
        let listener = Listener::start(move |tcp, _, _| serve(tcp, silent));
        let subject = |key: Option<&str>| {
            let mut target = target(listener.addresses[0], SET);
            target.patience = Duration::from_millis(300);
            target.key = key.map(str::to_owned);
            target.peer_key = key.map(str::to_owned);
            target.shutdown = Some("true".to_owned());
            Subject::Server(Arc::new(target))
        };
        (silent, [subject(Some("key")), subject(None)], listener)
    });
    let limits = limits(SET);
    let lasts = |case: &Case| (case.lasts)(&limits);
    let mut cases = slice(server_cases(), |case| (case, lasts(case)));
    cases.sort_by_cached_key(|case| Reverse(lasts(case)));
    let each = |case| servers.iter().map(move |server| (case, server));
    let trials: Vec<_> = cases.iter().flat_map(each).collect();
    let wrong = at_a_time(TOGETHER, &trials, |(case, (silent, subjects, _))| {
        let verdicts = subjects.iter().map(|subject| run_one(subject, case));
        let mut said = verdicts.filter(|verdict| verdict.status() != Status::Skip);
        passed(
            &said.next()?,
            &format!("a server that is silent {silent:?}"),
        )
    });
    assert_none(&wrong);
}
