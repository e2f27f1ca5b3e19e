//! TLS: its versions, and ALPN.

use std::sync::Arc;
use std::time::Instant;

use rustls::pki_types::ServerName;
use rustls::version::{TLS12, TLS13};
use rustls::{ALL_VERSIONS, SupportedProtocolVersion};

use super::{control, lives};
use crate::case::{Case, Judged, Stop, case, holds};
use crate::connection::Connection;
use crate::server_test::{ServerTest, random_digits};
use crate::transcript::{Way, shown};
use crate::wire::{End, Read, client_config};

pub(super) fn cases() -> Vec<Case> {
    [
        case("T1.2/tls-1.2", |test| {
            carries(test, &[&TLS12], HTTP, "over TLS 1.2")
        })
        .title("TLS 1.2 carries a session"),
        case("T1.2/tls-1.3", |test| {
            carries(test, &[&TLS13], HTTP, "over TLS 1.3")
        })
        .title("TLS 1.3 carries a session"),
        case("T1.2/nothing-older", nothing_older)
            .title("a client that knows nothing newer than TLS 1.1 gets no handshake"),
        case("T1.3/selected", alpn_selected)
            .title("http/1.1 is selected if it is among the protocols offered by ALPN"),
        case("T1.3/refused", alpn_refused)
            .title("the handshake fails if http/1.1 is not among the protocols offered by ALPN"),
        case("T1.4/no-alpn", |test| {
            carries(test, ALL_VERSIONS, &[], "without ALPN")
        })
        .title("a client that offers no ALPN gets a session"),
    ]
    .map(|case| case.connections(1))
    .into()
}

const HTTP: &[&str] = &["http/1.1"];

type Versions<'a> = &'a [&'static SupportedProtocolVersion];

/// TLS in these versions and with this offer.
fn shaken(
    test: &ServerTest,
    versions: Versions<'_>,
    alpn: &[&str],
) -> Judged<Result<Connection, End>> {
    let config = client_config(&test.target().trust, versions, alpn);
    let config = config.map_err(Stop::Inconclusive)?;
    let names: Vec<_> = versions.iter().map(|it| it.version).collect();
    test.note(format!("TLS of {names:?}, by ALPN {alpn:?} is offered"));
    test.shake(test.tcp("alice")?, Arc::new(config))
}

fn carries(test: &ServerTest, versions: Versions<'_>, alpn: &[&str], how: &str) -> Judged {
    control(test)?;
    let tls = shaken(test, versions, alpn)?;
    let connection = tls.map_err(|end| Stop::fail(format!("a session {how}"), end.to_string()))?;
    lives(test, test.upgrade(connection, &test.upgrade_request())?.0)
}

fn nothing_older(test: &mut ServerTest) -> Judged {
    control(test)?;
    for (version, name) in [(2, "TLS 1.1"), (1, "TLS 1.0"), (0, "SSL 3.0")] {
        let mut alice = test.tcp("alice")?;
        let hello = old_hello(&test.target().name, version);
        alice.send(&hello, &format!("the hello of a client of {name}"))?;
        let came = first_bytes(test, &mut alice)?;
        // A record of the handshake, not an alert.
        if came.first() == Some(&22) {
            return Err(Stop::fail(
                format!("{name} is not accepted"),
                format!("a record of the handshake: {}", shown(&came)),
            ));
        }
    }
    Ok(())
}

/// The beginning of what comes, or nothing if the connection ends.
fn first_bytes(test: &ServerTest, connection: &mut Connection) -> Judged<Vec<u8>> {
    // Whoever waits for more of the handshake does so at most this long.
    let deadline = Instant::now() + test.limits().handshake_timeout + test.patience();
    let mut buffer = vec![0; 1 << 12];
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        match connection.stream.read(&mut buffer, left) {
            Read::Bytes(count) => {
                buffer.truncate(count);
                test.transcript().add("alice", Way::Came, shown(&buffer));
                return Ok(buffer);
            }
            Read::End(end) => {
                test.transcript().add("alice", Way::Note, end.to_string());
                return Ok(Vec::new());
            }
            Read::Nothing if left.is_zero() => {
                let why = "neither an answer to the hello nor an end has come";
                return Err(Stop::Inconclusive(why.into()));
            }
            Read::Nothing => {}
        }
    }
}

/// A vector of TLS: its length in so many bytes, and what is in it.
fn vector(width: usize, content: &[u8]) -> Vec<u8> {
    let length = content.len().to_be_bytes();
    let mut bytes = length[length.len() - width..].to_vec();
    bytes.extend(content);
    bytes
}

/// The hello of a client that knows the version 3.`minor` at most, which is TLS 1.1 for 2.
fn old_hello(name: &ServerName<'_>, minor: u8) -> Vec<u8> {
    // ECDHE and RSA with AES in CBC and 3DES, as such clients have them.
    const SUITES: [u8; 20] = [
        0xc0, 0x09, 0xc0, 0x0a, 0xc0, 0x13, 0xc0, 0x14, 0x00, 0x33, 0x00, 0x39, 0x00, 0x2f, 0x00,
        0x35, 0x00, 0x0a, 0x00, 0xff,
    ];
    let mut body = vec![3, minor];
    body.extend(format!("{}{}", random_digits(), random_digits()).bytes());
    body.extend(vector(1, &[]));
    body.extend(vector(2, &SUITES));
    body.extend(vector(1, &[0]));
    if minor > 0 {
        let mut extensions = Vec::new();
        if let ServerName::DnsName(name) = name {
            let mut entry = vec![0];
            entry.extend(vector(2, name.as_ref().as_bytes()));
            extensions.extend([0, 0]);
            extensions.extend(vector(2, &vector(2, &entry)));
        }
        // The curves P-256, P-384 and X25519, and points without compression.
        extensions.extend([0, 10]);
        extensions.extend(vector(2, &vector(2, &[0, 23, 0, 24, 0, 29])));
        extensions.extend([0, 11]);
        extensions.extend(vector(2, &vector(1, &[0])));
        body.extend(vector(2, &extensions));
    }
    let mut handshake = vec![1];
    handshake.extend(vector(3, &body));
    let mut record = vec![22, 3, minor.min(1)];
    record.extend(vector(2, &handshake));
    record
}

fn alpn_of(connection: &Connection) -> String {
    let tls = connection.stream.connection();
    match tls.and_then(|tls| tls.alpn_protocol()) {
        Some(name) => format!("{} is selected", String::from_utf8_lossy(name)),
        None => "no protocol is selected".into(),
    }
}

fn alpn_selected(test: &mut ServerTest) -> Judged {
    control(test)?;
    let many = ["h3", "http/1.0", "http/1.1", "x"];
    for version in [&TLS12, &TLS13] {
        for offer in [HTTP, &["h2", "http/1.1"], &["http/1.1", "h2"], &many] {
            let came = match shaken(test, &[version], offer)? {
                Ok(connection) => alpn_of(&connection),
                // Which versions there are is not the point here.
                Err(_) if offer == HTTP => break,
                Err(end) => end.to_string(),
            };
            let expected = format!("of {offer:?}, http/1.1 is selected");
            holds(came == "http/1.1 is selected", expected, came)?;
        }
    }
    Ok(())
}

fn alpn_refused(test: &mut ServerTest) -> Judged {
    control(test)?;
    for offer in [
        &["h2"][..],
        &["http/1.0"],
        &["h2", "HTTP/1.1", "http/1.10"],
        &["mles-websocket"],
    ] {
        for version in [&TLS12, &TLS13] {
            let began = Instant::now();
            match shaken(test, &[version], offer)? {
                Ok(connection) => ends_behind_it(test, connection, offer)?,
                Err(_) if began.elapsed() >= test.patience() => {
                    let why = format!("with the offer of {offer:?} nothing came in time");
                    return Err(Stop::Inconclusive(why));
                }
                Err(_) => {}
            }
        }
    }
    Ok(())
}

/// A handshake that was complete although http/1.1 was not offered: TLS could not have it fail, and nothing is selected;
/// then the connection ends right behind it.
fn ends_behind_it(test: &ServerTest, mut connection: Connection, offer: &[&str]) -> Judged {
    let came = format!("the handshake is complete; {}", alpn_of(&connection));
    let expected = format!(
        "with the offer of {offer:?} the handshake fails, or the connection ends right behind it"
    );
    let tls = connection.stream.connection();
    if tls.is_some_and(|tls| tls.alpn_protocol().is_some()) {
        return Err(Stop::fail(expected, came));
    }
    match connection.rest(test.patience()) {
        Ok((bytes, _)) if bytes.is_empty() => Ok(()),
        Ok((bytes, _)) => Err(Stop::fail(expected, shown(&bytes))),
        Err(_) => Err(Stop::fail(
            expected,
            format!("{came}, and the connection is open"),
        )),
    }
}
