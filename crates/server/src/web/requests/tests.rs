//! The request loop over real sockets. The expected values come from RFC 9110 and RFC 9112.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::mpsc;

use mles_connection::transport::Tls;

use super::*;
use crate::web::testing::{self, Peer, connect_tls, header, listen, server, tls_server};

const HOST: &str = "HTTP/1.1\r\nHost: mles.example\r\n";

/// Answers with method, path and body of the request.
fn echo(request: &mut Request<'_, '_>) -> Response {
    let mut text = format!("{} {} ", request.head.method(), request.head.path());
    match request.body.read_to_string(&mut text) {
        Ok(_) => Response::text(200, &text),
        Err(error) => Response::text(400, &error.to_string()),
    }
}

/// Answers without reading the body.
fn ignore(_: &mut Request<'_, '_>) -> Response {
    Response::text(200, "ignored")
}

/// Reads a response with `Content-Length`; returns its head and body.
fn response<S: Read + Write>(client: &mut Peer<S>) -> (String, String) {
    let head = client.head();
    let length = header(&head, "content-length").map_or(0, |length| length.parse().unwrap());
    let body = client.exactly(length);
    (head, body)
}

#[test]
fn connection_is_kept() {
    let mut client = Peer::connect(server(echo));
    for path in ["/1", "/2", "/3"] {
        client.send(format!("GET {path} {HOST}\r\n"));
        let (head, body) = response(&mut client);
        assert!(head.starts_with("HTTP/1.1 200 OK\r\n"), "{head}");
        assert_eq!(header(&head, "connection"), None);
        assert!(header(&head, "date").is_some_and(|date| date.ends_with(" GMT")));
        assert_eq!(body, format!("GET {path} \n"));
    }
    client.send(format!("GET /4 {HOST}Connection: close\r\n\r\n"));
    let (head, body) = response(&mut client);
    assert_eq!(header(&head, "connection"), Some("close"));
    assert_eq!((&*body, &*client.rest()), ("GET /4 \n", ""));
}

#[test]
fn pipelined_requests_are_answered_in_order() {
    let mut client = Peer::connect(server(echo));
    client.send(format!(
        "POST /1 {HOST}Content-Length: 5\r\n\r\nfirst\
         GET /2 {HOST}\r\n\
         PUT /3 {HOST}Transfer-Encoding: chunked\r\n\r\n3;a=b\r\nthi\r\n002\r\nrd\r\n0\r\nTrailer: x\r\n\r\n\
         HEAD /4 {HOST}\r\n\
         GET /5 {HOST}\r\n"
    ));
    for expected in ["POST /1 first\n", "GET /2 \n", "PUT /3 third\n"] {
        assert_eq!(response(&mut client).1, expected);
    }
    // The length, but no body.
    assert_eq!(header(&client.head(), "content-length"), Some("9"));
    assert_eq!(response(&mut client).1, "GET /5 \n");
}

#[test]
fn http_1_0() {
    let mut client = Peer::connect(server(echo));
    client.send("GET / HTTP/1.0\r\n\r\n");
    let (head, _) = response(&mut client);
    assert_eq!(header(&head, "connection"), Some("close"));
    assert_eq!(client.rest(), "");
}

#[test]
fn bytes_arrive_one_by_one() {
    let mut client = Peer::connect(server(echo));
    client.0.get_mut().set_nodelay(true).unwrap();
    let request = format!("POST / {HOST}Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n");
    for byte in request.bytes() {
        client.send([byte]);
    }
    assert_eq!(response(&mut client).1, "POST / ab\n");
}

#[test]
fn expect_continue() {
    let request = format!("POST / {HOST}Expect: 100-continue\r\nContent-Length: 2\r\n\r\n");
    let mut client = Peer::connect(server(echo));
    client.send(&request);
    assert_eq!(client.head(), "HTTP/1.1 100 Continue\r\n\r\n");
    client.send("ab");
    assert_eq!(response(&mut client).1, "POST / ab\n");
    // Who sends the body at once needs no answer to it.
    client.send(format!("{request}cd"));
    let (head, body) = response(&mut client);
    assert!(head.starts_with("HTTP/1.1 200"), "{head}");
    assert_eq!(body, "POST / cd\n");
    // The final response tells the client to keep the body; whether it does is unclear.
    let mut client = Peer::connect(server(ignore));
    client.send(&request);
    let (head, _) = response(&mut client);
    assert!(head.starts_with("HTTP/1.1 200"), "{head}");
    assert_eq!(header(&head, "connection"), Some("close"));
}

#[test]
fn body_that_is_not_read() {
    let mut client = Peer::connect(server(ignore));
    client.send(format!("POST / {HOST}Content-Length: 3\r\n\r\nGET"));
    assert_eq!(header(&response(&mut client).0, "connection"), None);
    // It ends somewhere after this: the next request could not be found.
    client.send(format!(
        "POST / {HOST}Content-Length: 100000\r\n\r\nGET / {HOST}\r\n"
    ));
    let (head, body) = response(&mut client);
    assert_eq!(header(&head, "connection"), Some("close"));
    assert_eq!((&*body, &*client.rest()), ("ignored\n", ""));
}

#[test]
fn malformed_bodies() {
    for body in [
        "\r\n\r\n",
        "x\r\n",
        "-1\r\n",
        "0x1\r\na\r\n0\r\n\r\n",
        " 1\r\na\r\n0\r\n\r\n",
        "1\na\r\n0\r\n\r\n",
        "1;\n\r\na\r\n0\r\n\r\n",
        "1\r\nab\r\n0\r\n\r\n",
        "11111111111111111\r\n",
    ] {
        let mut client = Peer::connect(server(echo));
        client.send(format!(
            "POST / {HOST}Transfer-Encoding: chunked\r\n\r\n{body}GET / {HOST}\r\n"
        ));
        let (head, _) = response(&mut client);
        assert!(head.starts_with("HTTP/1.1 400"), "{body:?}: {head}");
        assert_eq!(
            (header(&head, "connection"), &*client.rest()),
            (Some("close"), "")
        );
    }
}

#[test]
fn refused_requests() {
    for (request, status) in [
        ("GET / HTTP/1.1\r\n\r\n", 400),
        (
            "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n",
            400,
        ),
        (
            "GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n",
            400,
        ),
        (
            "GET / HTTP/1.1\r\nHost: a\r\nContent-Length : 1\r\n\r\n",
            400,
        ),
        (
            "GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n",
            501,
        ),
        (
            "GET / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: x\r\n\r\n",
            501,
        ),
        ("GET / HTTP/2.0\r\nHost: a\r\n\r\n", 505),
        (
            &format!("GET /{} HTTP/1.1\r\nHost: a\r\n\r\n", "a".repeat(20_000)),
            431,
        ),
    ] {
        let mut client = Peer::connect(server(echo));
        client.send(format!("{request}GET / {HOST}\r\n"));
        let (head, _) = response(&mut client);
        assert!(
            head.starts_with(&format!("HTTP/1.1 {status} ")),
            "{request}: {head}"
        );
        assert_eq!(
            (header(&head, "connection"), &*client.rest()),
            (Some("close"), "")
        );
    }
}

/// Serves one connection with short timeouts. Returns the client, and what becomes of the request loop.
fn impatient(
    respond: fn(&mut Request<'_, '_>) -> Response,
) -> (Peer, mpsc::Receiver<io::Result<Option<Vec<u8>>>>) {
    let (ended, outcome) = mpsc::channel();
    let short = Duration::from_millis(50);
    let timeouts = Timeouts {
        idle: short,
        head: short,
        stall: short,
    };
    let address = listen(move |socket| {
        let _ = ended.send(testing::serve(&socket, Tls::None, timeouts, &respond));
    });
    (Peer::connect(address), outcome)
}

#[test]
fn silent_clients() {
    let (mut idle, outcome) = impatient(echo);
    assert_eq!(idle.rest(), "");
    drop(idle);
    assert_eq!(outcome.recv().unwrap().unwrap(), None);

    let (mut slow, _outcome) = impatient(echo);
    slow.send("GET / HTTP/1.1\r\n");
    assert!(slow.rest().starts_with("HTTP/1.1 408"));

    let (mut stalled, _outcome) = impatient(echo);
    stalled.send(format!("POST / {HOST}Content-Length: 3\r\n\r\nab"));
    let (head, _) = response(&mut stalled);
    assert!(head.starts_with("HTTP/1.1 400"), "{head}");
    assert_eq!(stalled.rest(), "");
}

#[test]
fn client_that_never_reads() {
    let large = |_: &mut Request<'_, '_>| {
        let zeros = vec![0; 32 * 1024 * 1024];
        Response::new(200).body(Body::Bytes(zeros.into()))
    };
    let (mut client, outcome) = impatient(large);
    client.send(format!("GET / {HOST}\r\n"));
    assert!(outcome.recv().unwrap().is_err());
}

#[test]
fn upgrade_to_mles_after_other_requests() {
    let (ended, outcome) = mpsc::channel();
    let address = listen(move |socket| {
        let _ = ended.send(testing::serve(
            &socket,
            Tls::None,
            Timeouts::STANDARD,
            &echo,
        ));
    });
    let mut client = Peer::connect(address);
    client.send(format!("GET / {HOST}\r\n"));
    response(&mut client);
    let upgrade = format!(
        "GET / {HOST}Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Protocol: mles-websocket\r\n\r\nmore"
    );
    client.send(&upgrade);
    client.0.get_mut().shutdown(Shutdown::Write).unwrap();
    assert_eq!(outcome.recv().unwrap().unwrap(), Some(upgrade.into_bytes()));
}

#[test]
fn files_have_their_announced_length() {
    let path = std::env::temp_dir().join(format!("mles-web-{}", std::process::id()));
    std::fs::write(&path, "0123456789".repeat(20_000)).unwrap();
    let opened = path.clone();
    let address = server(move |request| {
        let file = std::fs::File::open(&opened).unwrap();
        let length = request.head.path()[1..].parse().unwrap();
        Response::new(200).body(Body::File { file, length })
    });
    let mut client = Peer::connect(address);
    for length in [0, 5, 65_535, 65_536, 200_000] {
        client.send(format!("GET /{length} {HOST}\r\n"));
        let (_, body) = response(&mut client);
        assert_eq!(body.len(), length);
        assert!(body.bytes().zip((b'0'..=b'9').cycle()).all(|(a, b)| a == b));
    }
    // The file is shorter than it was.
    client.send(format!("GET /200001 {HOST}\r\n"));
    assert_eq!(header(&client.head(), "content-length"), Some("200001"));
    assert!(client.rest().len() <= 200_000);
    std::fs::remove_file(path).unwrap();
}

/// Counts the TLS records that it reads.
struct Counting {
    socket: TcpStream,
    /// Bytes of the last record that are still to come.
    left: usize,
    records: usize,
}

impl Read for Counting {
    /// Reads at most to the end of a record.
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.left == 0 {
            let mut header = [0; 5];
            self.socket.read_exact(&mut header)?;
            self.left = usize::from(u16::from_be_bytes([header[3], header[4]]));
            self.records += 1;
            buffer[..5].copy_from_slice(&header);
            return Ok(5);
        }
        let most = buffer.len().min(self.left);
        let count = self.socket.read(&mut buffer[..most])?;
        self.left -= count;
        Ok(count)
    }
}

#[test]
fn small_response_is_one_tls_record() {
    let mut first = connect_tls(tls_server(echo));
    write!(first, "GET /1 {HOST}\r\n").unwrap();
    let mut client = Peer::new(first);
    response(&mut client);
    let mut stream = client.0.into_inner();
    write!(stream, "GET /2 {HOST}\r\n").unwrap();
    let mut counting = Counting {
        socket: stream.sock,
        left: 0,
        records: 0,
    };
    let mut plain = [0; 4096];
    let count = loop {
        match stream.conn.reader().read(&mut plain) {
            Ok(count) => break count,
            Err(_) => stream.conn.read_tls(&mut counting).unwrap(),
        };
        stream.conn.process_new_packets().unwrap();
    };
    assert!(plain[..count].ends_with(b"\r\n\r\nGET /2 \n"));
    assert_eq!(counting.records, 1);
}
