//! Clients that mean harm, or are broken: the server lives, its members talk on, its memory stays
//! bounded, and its log stays quiet.

use std::io::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread;

use black_box::tcp::{is_open, reset};
use black_box::wire::{BINARY, PING, TEXT, frame, head};
use black_box::{
    Binary, Client, Records, Server, Talk, header, heavy, session_request, suite, tls,
};

suite! {
    half_open_handshakes,
    an_upload_of_a_gibibyte,
    a_flood_of_pings,
    #[ignore = "slow: run by .ci/run deep"]
    floods_of_nothing,
    resets_everywhere,
}

const MIB: u64 = 1 << 20;

/// Writes the same bytes again and again until they are not taken any more, which is soon.
fn upload(mut stream: impl Write) {
    let block = vec![b'x'; 64 * 1024];
    let mut sent = 0;
    while stream.write_all(&block).is_ok() {
        sent += block.len() as u64;
        assert!(sent < 64 * MIB, "{sent} bytes taken");
    }
}

/// X1.12: a thousand connections that trickle half a hello byte by byte displace each other, and
/// nobody else: members talk, newcomers get in.
pub(crate) fn half_open_handshakes(binary: &Binary) {
    let _heavy = heavy();
    let mut talk = Talk::on(Server::start(binary, ""));
    let hello = tls::hello();
    let mut streams: Vec<_> = (0..1000).map(|_| talk.server.tcp()).collect();
    for byte in &hello[..50] {
        // Evicted connections notice it when they send.
        streams.retain_mut(|stream| stream.write_all(&[*byte]).is_ok());
        talk.round();
    }
    talk.server.assert_serves();
    streams.retain_mut(is_open);
    assert!(streams.len() <= 256, "{} were kept", streams.len());
    talk.end(16 * MIB);
}

/// M4.2, H2.1, X1.7: a gibibyte in a message, in a header, in a request: refused when it is declared, and
/// the connection is gone soon.
fn an_upload_of_a_gibibyte(binary: &Binary) {
    let mut talk = Talk::on(Server::start(binary, ""));
    let server = &talk.server;
    let mut member = server.join("mallory", "uploads");
    member.send_bytes(&head(BINARY, 1 << 30));
    let mut opened = server.open();
    opened.send_bytes(&head(TEXT, 1 << 30));
    let mut posted = server.tls();
    let request = b"POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1073741824\r\n\r\n";
    posted.write_all(request).unwrap();
    let uploads = [member.into_stream(), opened.into_stream(), posted];
    let uploads = uploads.map(|stream| thread::spawn(move || upload(stream)));
    (0..100).for_each(|_| talk.round());
    uploads.into_iter().for_each(|it| it.join().unwrap());
    talk.end(16 * MIB);
}

/// M2.2, L3.5, L3.8: pings of one that never reads, before and after the join.
pub(crate) fn a_flood_of_pings(binary: &Binary) {
    let _heavy = heavy();
    let mut talk = Talk::on(Server::start(binary, "--header-timeout 10m"));
    let mut before = Client::open(talk.server.narrow_tls());
    let mut after = talk.server.join_narrow("mallory", "pings");
    let many = frame(PING, &[b'x'; 125]).repeat(1000);
    for _ in 0..100 {
        before.send_bytes(&many);
        after.send_bytes(&many);
        talk.round();
    }
    // It reads again, and still gets answers.
    after.send_frame(PING, b"the last");
    while after.next_frame() != black_box::Message::Pong("the last".into()) {}
    talk.end(16 * MIB);
}

/// L2.2: who sends what costs it next to nothing, as fast as it can, and reads nothing, delays nobody: members
/// talk meanwhile.
fn floods_of_nothing(binary: &Binary) {
    type Flood = fn(&mut Records) -> std::io::Result<usize>;
    let _heavy = heavy();
    let floods: [(&str, Flood); 3] = [
        ("pings", |records| {
            let many = frame(PING, b"").repeat(2000);
            records.send(&many).map(|()| many.len())
        }),
        ("empty messages", |records| {
            let many = frame(BINARY, b"").repeat(2000);
            records.send(&many).map(|()| many.len())
        }),
        ("records without data", |records| records.send_nothing(30)),
    ];
    let mut talk = Talk::on(Server::start(binary, ""));
    for (kind, flood) in floods {
        let mut records = Records::on(talk.server.tcp());
        records.send(&session_request(&[])).unwrap();
        let join = frame(TEXT, header("mallory", kind).as_bytes());
        records.send(&join).unwrap();
        talk.server
            .log()
            .wait_for(&format!("\"mallory\" on {kind:?}"));
        let sent = Arc::new(AtomicU64::new(0));
        let count = sent.clone();
        // It ends when nobody else looks at the count.
        let flood = thread::spawn(move || {
            while Arc::strong_count(&count) > 1 {
                let bytes = flood(&mut records).expect("it is taken");
                count.fetch_add(bytes as u64, Relaxed);
            }
        });
        let rounds = talk.rounds() + 50;
        while talk.rounds() < rounds || sent.load(Relaxed) < MIB {
            assert!(!flood.is_finished(), "{kind}: not taken any more");
            talk.round();
        }
        drop(sent);
        flood.join().unwrap();
    }
    talk.end(16 * MIB);
}

/// X1.15: five hundred connections reset at every stage, and the channel does not notice.
pub(crate) fn resets_everywhere(binary: &Binary) {
    let _heavy = heavy();
    let mut talk = Talk::on(Server::start(binary, "--probe-timeout 1h"));
    let hello = tls::hello();
    for number in 0..500 {
        match number % 5 {
            0 => reset(&talk.server.tcp()),
            1 => {
                let mut stream = talk.server.tcp();
                stream.write_all(&hello[..number % hello.len()]).unwrap();
                reset(&stream);
            }
            2 => reset(&talk.server.tls().sock),
            3 => talk.server.open().reset(),
            _ => {
                let mut client = talk.server.open();
                client.send(header("alice", "talk"));
                client.send_bytes(&frame(TEXT, b"never finished")[..9]);
                client.reset();
            }
        }
        if number % 10 == 0 {
            talk.round();
        }
    }
    talk.end(16 * MIB);
}
