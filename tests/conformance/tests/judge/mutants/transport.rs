//! Transport (client.md, section 2).

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::thread;

use rustls::version::{TLS12, TLS13};

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        enters("serves without TLS whoever does not begin it", || Entry {
            serves_plain: true,
            ..Entry::default()
        })
        .noticed_by("T1.1"),
        enters("knows TLS 1.3 only", || {
            Entry::new(&[&TLS13], &["http/1.1"])
        })
        .noticed_by("T1.2/tls-1.2"),
        enters("knows TLS 1.2 only", || {
            Entry::new(&[&TLS12], &["http/1.1"])
        })
        .noticed_by("T1.2/tls-1.3"),
        enters("answers a client of TLS 1.1", || Entry {
            first: Some(answers_old),
            ..Entry::default()
        })
        .noticed_by("T1.2/nothing-older"),
        enters("does not know ALPN", || {
            Entry::new(rustls::ALL_VERSIONS, &[])
        })
        .noticed_by("T1.3"),
        enters("wants ALPN", || Entry {
            // The protocols stand in the hello as they are.
            first: Some(|client| !hello(client).windows(8).any(|part| part == b"http/1.1")),
            ..Entry::default()
        })
        .noticed_by("T1.4"),
        enters("drops who comes over IPv6", || Entry {
            first: Some(|client| client.local_addr().unwrap().is_ipv6()),
            ..Entry::default()
        })
        .noticed_by("T3"),
        mutant("takes every version for 13", || {
            request(|request, _| *request = request.clone().replace("Sec-WebSocket-Version", "13"))
        })
        .noticed_by("T1.5/other-versions"),
        mutant("keeps a later header for itself", || {
            loses(Up, |frame, wires| wires.sent > 1 && names(frame).is_some())
        })
        .noticed_by("T1.6 M1.1/looks-like-a-header"),
        mutant("finds the subprotocol however it is written", || {
            finds_the_subprotocol(|offer| offer.to_lowercase().contains("mles-websocket"))
        })
        .noticed_by("T2.2/case-counts T2.2/whole-token"),
        mutant("selects nothing", || {
            response(|response, _| *response = response.clone().without(PROTOCOL))
        })
        .noticed_by("T2.3"),
        mutant("does not care for the subprotocol", || {
            finds_the_subprotocol(|_| true)
        })
        .noticed_by("T2.4"),
    ]
}

const PROTOCOL: &str = "Sec-WebSocket-Protocol";

/// The first bytes of a client, which stay to be read.
pub(crate) fn hello(client: &TcpStream) -> Vec<u8> {
    let mut bytes = vec![0; 1 << 12];
    let mut count = client.peek(&mut bytes).unwrap_or(0);
    // Behind the head of its record, whose length ends it.
    for _ in 0..100 {
        let length = match bytes[..count] {
            [_, _, _, high, low, ..] => usize::from(u16::from_be_bytes([high, low])),
            _ => 1,
        };
        if count == 0 || count >= length + 5 || count == bytes.len() {
            break;
        }
        thread::sleep(Duration::from_millis(10));
        count = client.peek(&mut bytes).unwrap_or(0);
    }
    bytes.truncate(count);
    bytes
}

/// Answers the hello of a client that knows TLS 1.1 at most.
fn answers_old(mut client: &TcpStream) -> bool {
    let hello = hello(client);
    if hello.get(9..11) != Some(&[3, 2]) {
        return false;
    }
    let _ = client.read(&mut vec![0; hello.len()]);
    let mut answer = vec![22, 3, 2, 0, 42, 2, 0, 0, 38, 3, 2];
    answer.extend([7; 32]);
    answer.extend([0, 0, 0x2f, 0]);
    let _ = client.write_all(&answer);
    true
}

/// Takes an offer for that of `mles-websocket` if it is such, and else for none.
fn finds_the_subprotocol(is_there: fn(&str) -> bool) -> Hooks {
    request(move |request, _| {
        let offer: Vec<_> = request.all(PROTOCOL).collect();
        *request = match is_there(&offer.join(",")) {
            true => request.clone().replace(PROTOCOL, "mles-websocket"),
            false => request.clone().without(PROTOCOL),
        };
    })
}
