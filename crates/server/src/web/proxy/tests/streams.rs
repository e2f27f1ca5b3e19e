//! Bodies and WebSockets on their way.

use std::sync::mpsc;
use std::thread;

use super::*;
use crate::web::connection::Connection;
use crate::web::testing::{accept_tls, connect_tls, tls_server, trust};

/// More than sockets hold.
const LARGE: usize = 12_000_000;

/// Bytes that differ from their neighbours for a long way.
fn pattern(length: usize) -> Vec<u8> {
    (0..length)
        .map(|number| (number / 251 + number % 251) as u8)
        .collect()
}

#[test]
fn large_bodies() {
    const LARGE: usize = 3_000_000;
    let upstream = listen(|socket| {
        let mut client = Peer::new(socket);
        let head = client.head();
        let body = match header(&head, "content-length") {
            Some(length) => {
                let mut body = vec![0; length.parse().unwrap()];
                client.0.read_exact(&mut body).unwrap();
                body
            }
            None => chunked(&mut client),
        };
        assert!(body == pattern(LARGE));
        let close_delimited = "HTTP/1.0 200 OK\r\n\r\n";
        client.send(close_delimited);
        client.send(body);
    });
    for is_chunked in [false, true] {
        let mut client = client_of(upstream);
        client.send(format!("POST /api {HOST}"));
        if is_chunked {
            client.send("Transfer-Encoding: chunked\r\n\r\n");
            for piece in pattern(LARGE).chunks(100_000) {
                client.send(format!("{:x}\r\n", piece.len()));
                client.send(piece);
                client.send("\r\n");
            }
            client.send("0\r\n\r\n");
        } else {
            client.send(format!("Content-Length: {LARGE}\r\n\r\n"));
            client.send(pattern(LARGE));
        }
        assert_eq!(header(&client.head(), "transfer-encoding"), Some("chunked"));
        assert!(chunked(&mut client) == pattern(LARGE));
    }
}

#[test]
fn http_1_0_clients_get_no_chunks() {
    let response = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n";
    let mut client = client_of(always(response));
    client.send("GET /api/ HTTP/1.0\r\n\r\n");
    let head = client.head();
    assert_eq!(header(&head, "transfer-encoding"), None);
    assert_eq!(header(&head, "connection"), Some("close"));
    assert_eq!(client.rest(), "hello");
}

/// The upstream sends an event only after the client has seen the one before.
#[test]
fn events_arrive_at_once() {
    let (seen, was_seen) = mpsc::channel::<()>();
    let (ended, has_ended) = mpsc::channel();
    let was_seen = Mutex::new(was_seen);
    let upstream = listen(move |socket| {
        let mut client = Peer::new(socket);
        client.head();
        client.send("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n");
        let was_seen = was_seen.lock().unwrap();
        was_seen.recv().unwrap();
        for end in ["\r\n", ""] {
            client.send(format!("9\r\ndata: 1\n\n{end}"));
            was_seen.recv().unwrap();
        }
        // The end of a chunk may come with the next one.
        client.send("\r\n9\r\ndata: 2\n\n\r\n");
        // The proxy closes the connection after the client.
        ended.send(client.rest()).unwrap();
    });
    let mut client = client_of(upstream);
    client.send(format!("GET /api/ {HOST}\r\n"));
    assert!(client.head().contains("text/event-stream"));
    seen.send(()).unwrap();
    for _ in 0..2 {
        assert_eq!(chunk(&mut client), b"data: 1\n\n");
        seen.send(()).unwrap();
    }
    assert_eq!(chunk(&mut client), b"data: 2\n\n");
    drop(client);
    assert_eq!(has_ended.recv().unwrap(), "");
}

/// Events may be rare. Only the first one has a time limit.
#[test]
fn silence_between_events() {
    let patience = Duration::from_millis(100);
    let upstream = listen(move |socket| {
        let mut client = Peer::new(socket);
        client.head();
        client.0.get_ref().set_nodelay(true).unwrap();
        client.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
        // Some servers send the end of a chunk by itself.
        for part in ["1\r\na", "\r\n", "1\r\nb\r\n", "0\r\n\r\n"] {
            thread::sleep(3 * patience);
            client.send(part);
        }
    });
    let mut rule = Proxy::parse(&format!("/api=http://{upstream}")).unwrap();
    rule.patience = patience;
    let mut client = Peer::connect(proxy(vec![rule]));
    client.send(format!("GET /api/ {HOST}\r\n"));
    client.head();
    assert_eq!(chunked(&mut client), b"ab");
}

/// Connections to the upstream are shared, and no client gets the response to another.
#[test]
fn many_clients() {
    let upstream = listen(|socket| {
        let mut client = Peer::new(socket);
        loop {
            let head = client.head();
            let Some(path) = head.split(' ').nth(1) else {
                return;
            };
            let length = path[1..].parse().unwrap();
            let body = pattern(length);
            if length % 2 == 0 {
                client.send(format!(
                    "HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n"
                ));
                client.send(body);
            } else {
                client.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
                for piece in body.chunks(10_000) {
                    client.send(format!("{:x}\r\n", piece.len()));
                    client.send(piece);
                    client.send("\r\n");
                }
                client.send("0\r\n\r\n");
            }
            if length % 7 == 0 {
                return;
            }
        }
    });
    let address = proxy(vec![Proxy::parse(&format!("/=http://{upstream}")).unwrap()]);
    let clients = (0..8).map(|first| {
        thread::spawn(move || {
            let mut client = Peer::connect(address);
            for number in 0..50 {
                let length = (first * 1_013 + number * 977) % 30_000;
                client.send(format!("GET /{length} {HOST}\r\n"));
                let head = client.head();
                let body = match header(&head, "content-length") {
                    Some(announced) => {
                        assert_eq!(announced, length.to_string());
                        let mut body = vec![0; length];
                        client.0.read_exact(&mut body).unwrap();
                        body
                    }
                    None => chunked(&mut client),
                };
                assert!(body == pattern(length), "{length}");
            }
        })
    });
    for client in clients.collect::<Vec<_>>() {
        client.join().unwrap();
    }
}

const UPGRADE: &str = "Connection: keep-alive, Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\
    Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: chat\r\n\r\n";

const ACCEPTED: &str = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\
    Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\nSec-WebSocket-Protocol: chat\r\n\r\n";

/// Reads an upgrade and accepts it. Bytes follow at once.
fn accept_upgrade(client: &mut Peer) {
    let head = client.head();
    assert!(head.starts_with("GET /chat HTTP/1.1\r\n"), "{head}");
    assert_eq!(header(&head, "connection"), Some("Upgrade"));
    assert_eq!(header(&head, "upgrade"), Some("websocket"));
    assert_eq!(
        header(&head, "sec-websocket-key"),
        Some("dGhlIHNhbXBsZSBub25jZQ==")
    );
    client.send(format!("{ACCEPTED}first"));
}

fn upgrade<S: Read + Write>(client: &mut Peer<S>) {
    client.send(format!("GET /api/chat {HOST}{UPGRADE}early"));
    let head = client.head();
    assert!(
        head.starts_with("HTTP/1.1 101 Switching Protocols\r\n"),
        "{head}"
    );
    assert_eq!(header(&head, "connection"), Some("Upgrade"));
    assert_eq!(header(&head, "upgrade"), Some("websocket"));
    assert_eq!(
        header(&head, "sec-websocket-accept"),
        Some("s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")
    );
    assert_eq!(client.exactly(5), "first");
}

#[test]
fn websocket() {
    let upstream = listen(|socket| {
        let mut client = Peer::new(socket);
        accept_upgrade(&mut client);
        assert_eq!(client.exactly(5), "early");
        for question in ["one", "two"] {
            assert_eq!(client.exactly(3), question);
            client.send(question);
        }
        client.send("last");
    });
    let mut client = client_of(upstream);
    upgrade(&mut client);
    for question in ["one", "two"] {
        client.send(question);
        assert_eq!(client.exactly(3), question);
    }
    assert_eq!(client.rest(), "last");
}

/// The upstream reads nothing until all that it sends has arrived, so that one direction is full all the time.
#[test]
fn websocket_with_one_direction_full() {
    let (done, is_done) = mpsc::channel();
    let upstream = listen(move |socket| {
        let mut client = Peer::new(socket);
        accept_upgrade(&mut client);
        client.send(pattern(LARGE));
        let mut received = vec![0; "early".len() + LARGE];
        client.0.read_exact(&mut received).unwrap();
        done.send(received[5..] == pattern(LARGE)).unwrap();
    });
    let mut client = client_of(upstream);
    upgrade(&mut client);
    let mut sender = client.0.get_ref().try_clone().unwrap();
    let sending = thread::spawn(move || sender.write_all(&pattern(LARGE)).unwrap());
    let mut received = vec![0; LARGE];
    client.0.read_exact(&mut received).unwrap();
    assert!(received == pattern(LARGE));
    sending.join().unwrap();
    assert!(is_done.recv().unwrap());
}

#[test]
fn websocket_of_a_client_that_leaves() {
    let (ended, has_ended) = mpsc::channel();
    let upstream = listen(move |socket| {
        let mut client = Peer::new(socket);
        accept_upgrade(&mut client);
        ended.send(client.rest()).unwrap();
    });
    let mut client = client_of(upstream);
    upgrade(&mut client);
    drop(client);
    assert_eq!(has_ended.recv().unwrap(), "early");
}

#[test]
fn websocket_refused() {
    let refusal = "HTTP/1.1 403 Forbidden\r\nContent-Length: 2\r\n\r\nno";
    let mut client = client_of(always(refusal));
    for _ in 0..2 {
        client.send(format!("GET /api/chat {HOST}{UPGRADE}"));
        assert!(client.head().starts_with("HTTP/1.1 403 Forbidden\r\n"));
        assert_eq!(client.exactly(2), "no");
    }
}

/// TLS on both sides, for requests, large bodies and WebSockets.
#[test]
fn tls() {
    const LARGE: usize = 1_000_000;
    let upstream = listen(|socket| {
        let tls = accept_tls(&socket).unwrap();
        let mut client = Peer::new(Connection::new(&socket, tls));
        let head = client.head();
        assert_eq!(header(&head, "x-forwarded-proto"), Some("https"));
        let mut body = vec![0; LARGE];
        if head.starts_with("POST") {
            client.0.read_exact(&mut body).unwrap();
            client.send(format!(
                "HTTP/1.1 200 OK\r\nContent-Length: {LARGE}\r\n\r\n"
            ));
        } else {
            client.send(format!("{ACCEPTED}first"));
            assert_eq!(client.exactly(5), "early");
            client.0.read_exact(&mut body).unwrap();
        }
        client.send(body);
        let _ = crate::web::close(client.0.get_mut(), crate::web::LINGER_TIMEOUT, u64::MAX);
    });
    let rule = Proxy::parse(&format!("/api=https://localhost:{}", upstream.port()));
    let rule = rule.unwrap().trust(&trust()).unwrap();
    let proxies = Proxies::of(vec![rule]);
    let address = tls_server(move |request| proxies.respond(request).unwrap());
    let mut client = Peer::new(connect_tls(address));
    let mut received = vec![0; LARGE];
    for _ in 0..2 {
        client.send(format!("POST /api {HOST}Content-Length: {LARGE}\r\n\r\n"));
        client.send(pattern(LARGE));
        let head = client.head();
        assert!(head.starts_with("HTTP/1.1 200"), "{head}");
        client.0.read_exact(&mut received).unwrap();
        assert!(received == pattern(LARGE));
    }
    upgrade(&mut client);
    client.send(pattern(LARGE));
    client.0.read_exact(&mut received).unwrap();
    assert!(received == pattern(LARGE));
    assert_eq!(client.rest(), "");
}
