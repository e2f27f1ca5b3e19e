//! Upstreams that are away, silent, broken, or refuse a request.

use std::net::{Shutdown, TcpListener};
use std::os::unix::net::UnixListener;
use std::sync::atomic::{AtomicUsize, Ordering};

use mles_connection::http;

use super::*;
use crate::web::testing::accept_tls;

/// Sends a request; returns the status of the response.
fn status(client: &mut Peer, request: &str) -> String {
    client.send(request);
    let head = client.head();
    head.split(' ').nth(1).unwrap_or_default().to_owned()
}

#[test]
fn nobody_listens() {
    let mut client = client_of(([127, 0, 0, 1], black_box::unused_port()).into());
    assert_eq!(status(&mut client, &format!("GET /api/ {HOST}\r\n")), "502");
    // The connection of the client is still good.
    let rule = Proxy::parse("/api=http://unix:/nonexistent/app.sock").unwrap();
    let mut client = Peer::connect(proxy(vec![rule]));
    assert_eq!(status(&mut client, &format!("POST /api {HOST}\r\n")), "502");
}

#[test]
fn upstream_without_a_response() {
    let (closed, silent) = (listen(drop), TcpListener::bind("127.0.0.1:0").unwrap());
    let mut client = client_of(closed);
    assert_eq!(status(&mut client, &format!("GET /api/ {HOST}\r\n")), "502");

    let rule = format!("/api=http://{}", silent.local_addr().unwrap());
    let mut rule = Proxy::parse(&rule).unwrap();
    rule.patience = Duration::from_millis(50);
    let mut client = Peer::connect(proxy(vec![rule]));
    assert_eq!(status(&mut client, &format!("GET /api/ {HOST}\r\n")), "504");
}

#[test]
fn malformed_responses() {
    for response in [
        "SSH-2.0-x\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab",
        "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\n",
        "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n\r\n",
        "HTTP/1.1 200",
    ] {
        let upstream = listen(move |socket| {
            let mut client = Peer::new(socket);
            client.head();
            client.send(response);
        });
        let mut client = client_of(upstream);
        assert_eq!(
            status(&mut client, &format!("GET /api/ {HOST}\r\n")),
            "502",
            "{response}"
        );
    }
}

/// A client must not take a part of a response for the whole.
#[test]
fn response_that_breaks_off() {
    for response in [
        "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nhello",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\nx\r\n",
    ] {
        let upstream = listen(move |socket| {
            let mut client = Peer::new(socket);
            client.head();
            client.send(response);
        });
        let mut client = client_of(upstream);
        assert_eq!(status(&mut client, &format!("GET /api/ {HOST}\r\n")), "200");
        let rest = client.rest();
        assert!(!rest.ends_with("0\r\n\r\n") && rest.len() < 15, "{rest:?}");
    }
}

/// The upstream answers one request on each connection and closes it when the second one arrives.
#[test]
fn reused_connection_is_dead() {
    let requests = Arc::new(AtomicUsize::new(0));
    let counted = requests.clone();
    let upstream = listen(move |socket| {
        let mut client = Peer::new(socket);
        client.head();
        counted.fetch_add(1, Ordering::Relaxed);
        client.send("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
        if !client.head().is_empty() {
            counted.fetch_add(1, Ordering::Relaxed);
        }
    });
    let mut client = client_of(upstream);
    let get = format!("GET /api/ {HOST}\r\n");
    assert_eq!(status(&mut client, &get), "200");
    assert_eq!(status(&mut client, &get), "200");
    assert_eq!(requests.load(Ordering::Relaxed), 3, "one was sent twice");
    // It may have had an effect already.
    let post = format!("POST /api {HOST}Content-Length: 1\r\n\r\na");
    assert_eq!(status(&mut client, &post), "502");
    assert_eq!(requests.load(Ordering::Relaxed), 4, "it was sent once");
}

/// The upstream closes the connection right after a response that does not say so.
#[test]
fn idle_connection_was_closed() {
    let (closed, is_closed) = std::sync::mpsc::channel();
    let upstream = listen(move |socket| {
        let mut client = Peer::new(socket);
        client.head();
        client.send("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
        drop(client);
        closed.send(()).unwrap();
    });
    let mut client = client_of(upstream);
    for _ in 0..3 {
        assert_eq!(status(&mut client, &format!("POST /api {HOST}\r\n")), "200");
        is_closed.recv().unwrap();
    }
}

const REFUSAL: &str = "HTTP/1.1 413 Content Too Large\r\nContent-Length: 2\r\n\r\nno";

/// Sends a body that is too large, until it is refused. Calls `stalled` when nothing moves any more.
fn upload(mut client: Peer, stalled: impl FnOnce() + Send + 'static) {
    client.send(format!(
        "POST /api {HOST}Content-Length: 1000000000\r\n\r\n"
    ));
    let mut sender = client.0.get_ref().try_clone().unwrap();
    let stall = Duration::from_millis(200);
    sender.set_write_timeout(Some(stall)).unwrap();
    std::thread::spawn(move || {
        while sender.write_all(&[0; 100_000]).is_ok() {}
        stalled();
    });
    let head = client.head();
    assert!(head.starts_with("HTTP/1.1 413"), "{head}");
    assert_eq!(header(&head, "connection"), Some("close"));
    assert_eq!(client.exactly(2), "no");
    client.0.get_ref().shutdown(Shutdown::Both).unwrap();
}

/// The upstream refuses an upload after its head, and reads no more of it.
#[test]
fn upload_is_refused() {
    let upstream = listen(|socket| {
        let mut client = Peer::new(socket);
        client.head();
        client.send(REFUSAL);
        std::thread::park();
    });
    upload(client_of(upstream), || {});
}

/// As above, but the upstream thinks for a while. Unlike TCP, a Unix socket takes nothing more when it is full.
#[test]
fn upload_is_refused_late() {
    let path = std::env::temp_dir().join(format!("mles-web-late-{}.sock", std::process::id()));
    let listener = UnixListener::bind(&path).unwrap();
    let (stalled, has_stalled) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        let mut client = Peer::new(listener.accept().unwrap().0);
        client.head();
        has_stalled.recv().unwrap();
        client.send(REFUSAL);
        std::thread::park();
    });
    let rule = Proxy::parse(&format!("/api=http://unix:{}", path.display())).unwrap();
    let client = Peer::connect(proxy(vec![rule]));
    upload(client, move || stalled.send(()).unwrap());
    std::fs::remove_file(path).unwrap();
}

/// The upstream answers before it has the whole request, and reads on.
#[test]
fn response_begins_early() {
    const LENGTH: usize = 10_000_000;
    let upstream = listen(|socket| {
        let mut client = Peer::new(socket);
        client.head();
        client.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n");
        client.exactly(LENGTH);
        client.send("1\r\nb\r\n0\r\n\r\n");
    });
    let mut client = client_of(upstream);
    client.send(format!("POST /api {HOST}Content-Length: {LENGTH}\r\n\r\n"));
    client.send(vec![b'a'; LENGTH]);
    assert!(client.head().starts_with("HTTP/1.1 200"));
    assert_eq!(chunked(&mut client), b"ab");
}

#[test]
fn request_body_breaks_off() {
    let (closed, is_closed) = std::sync::mpsc::channel();
    let upstream = listen(move |socket| {
        let mut client = Peer::new(socket);
        client.head();
        closed.send(client.rest()).unwrap();
    });
    let mut client = client_of(upstream);
    client.send(format!(
        "POST /api {HOST}Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n"
    ));
    client.0.get_mut().shutdown(Shutdown::Write).unwrap();
    // Without the last chunk, the upstream does not take it for whole.
    assert_eq!(is_closed.recv().unwrap(), "00005\r\nhello\r\n");
}

/// What is logged while a rule answers some requests.
fn log_of(rule: &Proxy, requests: usize) -> String {
    let (writer, log) = (Arc::new(Mutex::new(Vec::new())), tracing_subscriber::fmt());
    let log = log.with_writer(Writer(writer.clone())).with_ansi(false);
    // If there is only one subscriber, and another thread logs a line first, tracing asks that thread alone.
    let _another = tracing::Dispatch::new(tracing_subscriber::registry());
    tracing::subscriber::with_default(log.finish(), || {
        for _ in 0..requests {
            let (head, _) = http::parse_head(b"GET /api/ HTTP/1.1\r\nHost: a\r\n\r\n")
                .unwrap()
                .unwrap();
            let response = rule.respond(&mut Request {
                head: &head,
                client: [127, 0, 0, 1].into(),
                encrypted: false,
                body: &mut std::io::empty(),
            });
            assert_eq!(response.unwrap().status, 502);
        }
    });
    let log = writer.lock().unwrap().clone();
    String::from_utf8(log).unwrap()
}

#[derive(Clone)]
struct Writer(Arc<Mutex<Vec<u8>>>);

impl Write for Writer {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

impl<'w> tracing_subscriber::fmt::MakeWriter<'w> for Writer {
    type Writer = Self;

    fn make_writer(&'w self) -> Self {
        self.clone()
    }
}

#[test]
fn log_names_rule_and_cause() {
    let rule = "/api=http://unix:/nonexistent/app.sock";
    let log = log_of(&Proxy::parse(rule).unwrap(), 3);
    assert_eq!(log.lines().count(), 1, "{log}");
    assert!(
        log.contains(&format!("proxy {rule}: No such file or directory")),
        "{log}"
    );

    let upstream = listen(|mut socket| {
        // A TLS alert: bad_certificate.
        let _ = socket.read(&mut [0; 4096]);
        let _ = socket.write_all(&[21, 3, 3, 0, 2, 2, 42]);
    });
    let rule = Proxy::parse(&format!("/api=https://{upstream}")).unwrap();
    assert!(log_of(&rule, 1).contains("BadCertificate"));

    let upstream = listen(|socket| {
        let _ = accept_tls(&socket);
    });
    let rule = Proxy::parse(&format!("/api=https://localhost:{}", upstream.port())).unwrap();
    let log = log_of(&rule, 1);
    assert!(log.contains("let this system trust its CA"), "{log}");
}
