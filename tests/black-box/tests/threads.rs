//! The threads of a server: those that serve connections end with them, in whatever way a connection ends.

use std::io::Write;
use std::net::{Shutdown, TcpStream};

use black_box::tcp::{is_open, reset};
use black_box::wire::{CLOSE, TEXT, frame};
use black_box::{Binary, Client, Message, Pair, Server, Signal, heavy, pairs};
use black_box::{request, suite, tls};

use super::peering::{lower, upper};

suite! {
    sessions_come_and_go,
    full_sockets,
    connections_that_never_become_sessions,
    displaced_connections,
    metrics_are_asked_for,
}

pairs! {
    links_come_and_go,
}

const COUNT: usize = 20;

/// X1.4, X1.15, L1.1, M4.4, J1.5, X1.7: sessions that end with a close frame, a reset, no word at all, the end of their
/// half, a violation, in the middle of a message, or because another takes their place.
fn sessions_come_and_go(binary: &Binary) {
    type End = fn(Client);
    let ends: [(&str, End); 6] = [
        ("close frame", |member| drop(member.leave())),
        ("reset", Client::reset),
        ("vanished", Client::vanish),
        ("half closed", |mut member| {
            member.stream().conn.send_close_notify();
            member.send_bytes(b"");
            assert!(member.try_next_frame().is_err());
        }),
        ("violation", |mut member| {
            member.send_frame(0x83, b"");
            member.expect_close(1002);
        }),
        ("within a message", |mut member| {
            member.send_bytes(&frame(TEXT, b"never finished")[..9]);
            member.vanish();
        }),
    ];
    let server = Server::start(binary, "--probe-timeout 50ms");
    let before = server.threads();
    let assert_none = |way: &str| {
        server.wait_for_threads(before, way);
        server.wait_for_number("sessions", 0, way);
    };
    for (way, end) in ends {
        server.join_many(COUNT, way).into_iter().for_each(end);
        assert_none(way);
    }
    // These are there until the end, and do not read what they get.
    let mut members = server.join_many(COUNT, "goodbye");
    server.wait_for_threads(before, "a session has no thread of its own");
    for member in &mut members {
        member.send_frame(CLOSE, b"");
    }
    let replaced = server.join_many(COUNT, "replaced");
    drop(server.join_many(COUNT, "replaced"));
    assert_none("replaced, or their close frame is not read");
    drop((members, replaced));
    server.assert_serves();
}

/// X1.15: whoever reads nothing and ends its half of the connection is gone, however much waits for it, and so is its
/// socket.
fn full_sockets(binary: &Binary) {
    let _heavy = heavy();
    let server = Server::start(binary, "");
    let before = server.threads();
    let mut publisher = server.join("publisher", "full");
    let join = |number: u32| server.join_narrow(&number.to_string(), "full");
    let mut members: Vec<_> = (0..10).map(join).collect();
    // The kernel does not take so much for a socket that nobody reads from.
    publisher.send(Message::binary(vec![0; 16 << 20]));
    publisher.settle();
    for member in &mut members {
        member.stream().sock.shutdown(Shutdown::Write).unwrap();
    }
    publisher.leave();
    server.wait_for_threads(before, "full");
    server.wait_for_number("sessions", 0, "full");
    drop(members);
}

fn half_a_hello(server: &Server) -> TcpStream {
    let mut tcp = server.tcp();
    tcp.write_all(&tls::hello()[..99]).unwrap();
    tcp
}

/// X1.9, X1.11, X1.13, X1.14, X1.15, H3.1: connections that end before the join: within the TLS handshake, with an
/// answer, without one, with no header.
fn connections_that_never_become_sessions(binary: &Binary) {
    const HEALTH: &[u8] = b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n";
    let server = Server::start(binary, "--handshake-timeout 1s --header-timeout 1s");
    let before = server.threads();
    let assert_none = |way| {
        server.wait_for_threads(before, way);
        server.wait_for_number("opening", 0, way);
    };
    type Way = fn(&Server);
    let ways: [(&str, Way); 7] = [
        ("half a hello, dropped", |server| drop(half_a_hello(server))),
        ("half a hello, reset", |server| reset(&half_a_hello(server))),
        ("plain HTTP", |server| {
            assert_eq!(request(server.tcp(), HEALTH).status, 400)
        }),
        ("dropped after the handshake", |server| drop(server.tls())),
        ("half a request, reset", |server| {
            let mut stream = server.tls();
            stream.write_all(&HEALTH[..20]).unwrap();
            reset(&stream.sock);
        }),
        ("answered", |server| {
            assert_eq!(server.request(HEALTH).status, 200)
        }),
        ("upgraded, dropped", |server| drop(server.open())),
    ];
    for (way, connect) in ways {
        (0..COUNT).for_each(|_| connect(&server));
        assert_none(way);
    }
    // These stay until the server has let them go.
    let _halves = [(); COUNT].map(|()| half_a_hello(&server));
    assert_none("half a hello, no more");
    let _upgraded = [(); COUNT].map(|()| server.open());
    assert_none("upgraded, no header");
    server.assert_serves();
}

/// X1.12: of more connections than may wait, those that give way leave nothing behind.
fn displaced_connections(binary: &Binary) {
    let _heavy = heavy();
    let server = Server::start(binary, "--filelimit 10");
    let before = server.threads();
    let mut waiting: Vec<_> = (0..250).map(|_| server.tcp()).collect();
    server.assert_serves();
    let most = match binary.has_io_threads() {
        true => before,
        // One for each that waits, and some that are about to end.
        false => before + 50,
    };
    assert!(server.threads() <= most, "{} threads", server.threads());
    // Most have been closed: those that are left are as many as may wait.
    waiting.retain_mut(is_open);
    assert!(waiting.len() <= 10, "{} are left", waiting.len());
    drop(waiting);
    server.wait_for_threads(before, "displaced");
}

/// Who asks for metrics, or connects there and says nothing, leaves no thread behind either.
fn metrics_are_asked_for(binary: &Binary) {
    let server = Server::start(binary, "--metrics 0");
    let address = server.metrics_address();
    let before = server.threads();
    for _ in 0..10 {
        assert_eq!(server.ask_metrics("GET /metrics").status, 200);
    }
    server.wait_for_threads(before, "asked");
    drop([(); 8].map(|()| TcpStream::connect(address).unwrap()));
    server.wait_for_threads(before, "silent");
}

/// X1.15: a link that ends, by whichever end, leaves no thread behind at the server that was dialed, nor one for each
/// try at the one that dials.
fn links_come_and_go(pair: &Pair) {
    let upper = upper(&pair.0);
    let before = upper.threads();
    let link = || lower(&pair.1, &upper);
    for _ in 0..3 {
        drop(link());
        upper.wait_for_threads(before, "the lower one is killed");
    }
    // And the other way round: what dials, dials on.
    let lower = link();
    let linked = lower.threads();
    upper.signal(Signal::KILL);
    lower.log().wait_for_count(4, "nobody listens");
    // Some may be dialing just now.
    let now = lower.threads();
    assert!(now <= linked + 4, "{now} threads, {linked} before");
}
