//! Publishing and reading with plain HTTP (`spec/http.md`).

use std::io::{BufRead, BufReader, Read, Write};

use black_box::{
    Binary, Client, Launch, Message, PEER_KEY, Response, Server, Signal, TempDir, Tls, header,
    read_head, suite,
};
use serde_json::{Value, json};

mod alerts;
mod feeds;
mod load;
mod manual;
mod mistakes;
mod polls;
mod publishing;
mod senders;
mod strangers;

suite! {
    members_get_what_is_published,
    bodies_in_every_form,
    history_and_following,
    refusals_say_what_to_do,
    keys_and_rights,
    beside_a_site_and_a_proxy,
    behind_a_proxy_each_client_has_its_limits,
    a_peer_gets_it,
    browsers_get_the_page_compressed_and_once,
}

/// Sends a request such as `POST /mles/c`, with more header lines and a body. The connection stays open.
fn try_ask(
    stream: &mut (impl Read + Write),
    request: &str,
    lines: &str,
    body: &[u8],
) -> std::io::Result<Response> {
    let length = body.len();
    let head =
        format!("{request} HTTP/1.1\r\nHost: localhost\r\n{lines}Content-Length: {length}\r\n\r\n");
    stream.write_all(&[head.as_bytes(), body].concat())?;
    response(stream)
}

fn ask(stream: &mut (impl Read + Write), request: &str, lines: &str, body: &[u8]) -> Response {
    try_ask(stream, request, lines, body).unwrap()
}

/// The next response, without a body of unknown length.
fn response(stream: &mut impl Read) -> std::io::Result<Response> {
    let mut response = Response::parse(read_head(stream)?.as_bytes());
    let length = response.field("Content-Length").unwrap_or("0");
    response.body = vec![0; length.parse().unwrap()];
    stream.read_exact(&mut response.body)?;
    Ok(response)
}

/// Returns the answer.
#[track_caller]
fn publish(server: &Server, path: &str, body: impl AsRef<[u8]>) -> Value {
    let response = ask(
        &mut server.tls(),
        &format!("POST {path}"),
        "",
        body.as_ref(),
    );
    assert_eq!(response.status, 200, "{}", response.text());
    serde_json::from_str(response.text()).unwrap()
}

/// A response with lines of JSON.
struct Lines<S> {
    stream: BufReader<S>,
    /// Received, and not taken yet.
    text: Vec<u8>,
}

impl<S: Read + Write> Lines<S> {
    #[track_caller]
    fn open(mut stream: S, path: &str) -> Self {
        let response = ask(&mut stream, &format!("GET {path}"), "", b"");
        assert_eq!(response.status, 200, "{}", response.text());
        assert_eq!(response.field("X-Accel-Buffering"), Some("no"));
        let (stream, text) = (BufReader::new(stream), Vec::new());
        Self { stream, text }
    }

    /// `Ok(None)` at the end of the response, and an error if it is cut off.
    fn line(&mut self) -> std::io::Result<Option<String>> {
        let mut searched = 0;
        loop {
            if let Some(end) = self.text[searched..].iter().position(|byte| *byte == b'\n') {
                let line: Vec<u8> = self.text.drain(..=searched + end).collect();
                return Ok(Some(String::from_utf8(line).unwrap()));
            }
            searched = self.text.len();
            let mut size = String::new();
            self.stream.read_line(&mut size)?;
            let size = usize::from_str_radix(size.trim_end(), 16).map_err(std::io::Error::other)?;
            let mut chunk = vec![0; size + 2];
            self.stream.read_exact(&mut chunk)?;
            if size == 0 {
                assert!(self.text.is_empty());
                return Ok(None);
            }
            self.text.extend(&chunk[..size]);
        }
    }

    fn message(&mut self) -> Option<Value> {
        match self.line().unwrap()?.as_str() {
            "\n" => self.message(),
            line => Some(serde_json::from_str(line).unwrap()),
        }
    }

    #[track_caller]
    fn assert_cut_off(mut self) {
        while let Ok(line) = self.line() {
            assert!(line.is_some(), "the response has its end");
        }
    }
}

fn messages(server: &Server, path: &str) -> Vec<Value> {
    let mut lines = Lines::open(server.tls(), path);
    std::iter::from_fn(|| lines.message()).collect()
}

fn payloads(server: &Server, path: &str) -> Vec<String> {
    let text = |message: &Value| message["payload"].as_str().unwrap().to_owned();
    messages(server, path).iter().map(text).collect()
}

/// Q3.2, Q3.3
fn members_get_what_is_published(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut alice = server.join("alice", "a/b ü");
    let mut curl = server.tls();
    let png = b"\x89PNG\r\n\x1a\n...";
    for (request, body) in [
        ("POST /mles/a%2Fb%20%C3%BC", &b"a=b&c\n"[..]),
        ("PUT /mles/a%2Fb%20%C3%BC/", png),
        ("POST /mles/a%2Fb%20%C3%BC?name=Router", b"up"),
        ("PUT /mles/a%2Fb%20%C3%BC?name=Router", png),
        ("POST /mles/a%2Fb%20%C3%BC?name=alice", b"my script"),
    ] {
        let response = ask(&mut curl, request, "", body);
        assert_eq!(
            (
                response.status,
                response.field("Access-Control-Allow-Origin")
            ),
            (200, Some("*"))
        );
    }
    alice.expect([
        Message::text("a=b&c\n"),
        Message::binary(&png[..]),
        Message::text(header("Router", "a/b ü")),
        Message::text("Router: up"),
        Message::binary([png, &b"\0Router\0mles"[..]].concat()),
        Message::text("alice: my script"),
    ]);
    // A proxy uses one connection for everything.
    assert!(
        ask(&mut curl, "GET /mles/", "", b"")
            .text()
            .contains("<html")
    );
    let mut bob = Client::open(curl);
    bob.join("bob", "a/b ü");
    alice.expect([header("bob", "a/b ü")]);
    server.assert_quiet();
}

/// Q3.1
fn bodies_in_every_form(binary: &Binary) {
    let server = Server::start(binary, "MLES_KEY=k --max-message 100KiB");
    let start = "POST /mles/c?key=k HTTP/1.1\r\nHost: h\r\nConnection: close\r\n";
    let chunked = format!("{start}Transfer-Encoding: chunked\r\n\r\n");
    let too_much = format!(
        "{chunked}{}",
        format!("8000\r\n{}\r\n", "x".repeat(0x8000)).repeat(5)
    );
    for (request, status) in [
        (format!("{chunked}2\r\nch\r\n5\r\nunked\r\n0\r\n\r\n"), 200),
        (
            "POST /mles/c?key=k HTTP/1.0\r\nContent-Length: 3\r\n\r\nold".to_owned(),
            200,
        ),
        (format!("{chunked}2\r\nbroken"), 400),
        (too_much, 413),
        (
            format!("{start}Expect: 100-continue\r\nContent-Length: 200000\r\n\r\n"),
            413,
        ),
        (
            format!("{start}Expect: 100-continue\r\nContent-Length: 2\r\n\r\n").replace("=k", "=x"),
            401,
        ),
    ] {
        assert_eq!(server.request(&request).status, status, "{request:.200}");
    }
    let mut curl = server.tls();
    write!(
        curl,
        "{start}Expect: 100-continue\r\nContent-Length: 90000\r\n\r\n"
    )
    .unwrap();
    assert_eq!(response(&mut curl).unwrap().status, 100);
    let large = "\"ü".repeat(30_000);
    curl.write_all(large.as_bytes()).unwrap();
    assert_eq!(response(&mut curl).unwrap().status, 200);
    let huge = ask(
        &mut server.tls(),
        "PUT /mles/c?key=k",
        "",
        &vec![0; 8 << 20],
    );
    assert_eq!(
        huge.status, 413,
        "for a client that reads only after it has sent all"
    );
    let mut interrupted = server.tls();
    write!(interrupted, "{start}Content-Length: 9\r\n\r\nhalf").unwrap();
    interrupted
        .sock
        .shutdown(std::net::Shutdown::Write)
        .unwrap();
    assert_eq!(response(&mut interrupted).unwrap().status, 400);
    assert_eq!(
        payloads(&server, "/mles/c/messages?key=k"),
        ["chunked", "old", &large]
    );
}

/// Q5.1, Q5.2, Q5.3
fn history_and_following(binary: &Binary) {
    let server = Server::start(binary, "--ping-interval 100ms");
    assert!(messages(&server, "/mles/c/messages").is_empty());
    let first = publish(&server, "/mles/c", "one");
    let second = publish(&server, "/mles/c?name=cam", b"\xff\x00");
    let expected = [
        json!({"id": first["id"], "time": first["time"], "uid": "http", "kind": "text", "payload": "one", "replay": true}),
        json!({"id": second["id"], "time": second["time"], "uid": "cam", "kind": "binary", "base64": "/wA=", "replay": true}),
    ];
    assert_eq!(messages(&server, "/mles/c/messages"), expected);
    assert_eq!(messages(&server, "/mles/c/messages?last=1"), expected[1..]);
    let since = format!("/mles/c/messages?since={}", first["id"].as_str().unwrap());
    assert_eq!(messages(&server, &since), expected[1..]);
    let head = server.request("HEAD /mles/c/messages?follow HTTP/1.1\r\nHost: h\r\n\r\n");
    assert_eq!((head.status, head.text()), (200, ""));
    // As `nc -N` asks.
    let (mut netcat, mut old) = (server.tls(), Vec::new());
    write!(netcat, "GET /mles/c/messages?last=1 HTTP/1.0\r\n\r\n").unwrap();
    netcat.sock.shutdown(std::net::Shutdown::Write).unwrap();
    netcat.read_to_end(&mut old).unwrap();
    let old = Response::parse(&old);
    assert_eq!(
        serde_json::from_str::<Value>(old.text()).unwrap(),
        expected[1]
    );

    let mut follower = Lines::open(server.tls(), "/mles/c/messages?follow&last=0");
    // More than the pings that a session may leave unanswered.
    for _ in 0..6 {
        assert_eq!(follower.line().unwrap().unwrap(), "\n");
    }
    let mut alice = server.join("alice", "c");
    alice.send("two");
    let live = follower.message().unwrap();
    assert_eq!(
        [&live["uid"], &live["payload"], &live["replay"]],
        [&json!("alice"), &json!("two"), &json!(false)]
    );
    alice.leave();
    drop(Lines::open(server.tls(), "/mles/c/messages?follow"));
    server.wait_for_number("sessions", 1, "only the follower is left");
    server.signal(Signal::TERM);
    follower.assert_cut_off();
}

/// Q1.1, Q1.2, Q1.4, Q5.4
fn refusals_say_what_to_do(binary: &Binary) {
    let server = Server::start(binary, "--max-sessions 1");
    let _follower = Lines::open(server.tls(), "/mles/c/messages?follow");
    for (request, lines, body, status, part) in [
        ("POST /mles/c", "", "", 400, "empty"),
        ("POST /mles/c?name=<b>%0Ab", "", "hi", 400, "?name="),
        ("POST /mles/<b>%FF", "", "hi", 400, "UTF-8"),
        ("GET /mles/c/messages?since=<b>", "", "", 400, "?since="),
        ("POST /mles/", "", "hi", 404, "/mles/CHANNEL"),
        ("PUT /mles/c/<b>.jpg", "", "hi", 404, "%2F"),
        ("POST /mles/c/messages", "", "hi", 405, "without /messages"),
        ("DELETE /mles/c", "", "", 405, "POST or PUT"),
        (
            "POST /mles/c",
            "Content-Encoding: gzip\r\n",
            "hi",
            415,
            "Content-Encoding",
        ),
        ("GET /mles/c/messages", "", "", 503, "try again"),
        ("GET /mles/c", "", "", 303, "curl -d"),
        ("OPTIONS /mles/c", "", "", 204, ""),
    ] {
        let response = ask(&mut server.tls(), request, lines, body.as_bytes());
        assert_eq!(response.status, status, "{request}");
        assert!(
            response.text().contains(part) && !response.text().contains("<b>"),
            "{response:?}"
        );
        assert_eq!(response.field("Access-Control-Allow-Origin"), Some("*"));
    }
    for (path, location) in [
        ("/mles/a+b%20%22", "./#channel=a%2Bb%20%22"),
        ("/mles/garden/", "../#channel=garden"),
    ] {
        let response = ask(&mut server.tls(), &format!("GET {path}"), "", b"");
        assert_eq!(response.field("Location"), Some(location));
    }
    assert_eq!(server.number("messages"), 0);
}

/// Q2.1, Q2.3, Q2.4
fn keys_and_rights(binary: &Binary) {
    let dir = TempDir::new();
    let (write, read) = ("t6zkt6zkt6zkt6zkt6zk", "m5ram5ram5ram5ram5ra");
    let sensor = format!("sensor {write} write c name=attic\n");
    let keys = dir.file("keys", format!("{sensor}hall {read} read c\n"));
    let server = Server::start(binary, &format!("RUST_LOG=debug --keys {keys}"));
    let mut follower = Lines::open(server.tls(), &format!("/mles/c/messages?follow&key={read}"));
    let bearer = |key| format!("Authorization: Bearer {key}\r\n");
    let basic = data_encoding::BASE64.encode(format!("x:{write}").as_bytes());
    for (request, lines, status) in [
        ("POST /mles/c", String::new(), 401),
        ("POST /mles/c?key=guess", bearer(write), 401),
        ("POST /mles/c", bearer(read), 403),
        ("POST /mles/d", bearer(write), 403),
        ("POST /mles/c?name=cellar", bearer(write), 403),
        ("GET /mles/c/messages", bearer(write), 403),
        ("GET /mles/c/messages", String::new(), 401),
        (
            "POST /mles/c",
            format!("Authorization: Basic {basic}\r\n"),
            200,
        ),
    ] {
        let response = ask(
            &mut server.tls(),
            request,
            &lines,
            status.to_string().as_bytes(),
        );
        assert_eq!(response.status, status, "{request} {lines}");
        assert_eq!(
            response.field("WWW-Authenticate"),
            (status == 401).then_some("Bearer")
        );
        assert_eq!(
            response.field("Connection"),
            (status != 200).then_some("close")
        );
    }
    let message = follower.message().unwrap();
    assert_eq!([&message["uid"], &message["payload"]], ["attic", "200"]);
    server.log().wait_for(": wrong key (4001)");
    server.log().wait_for("the key of hall may only read");
    dir.replace("keys", sensor);
    follower.assert_cut_off();
    for secret in [write, read, "guess"] {
        assert_eq!(server.log().count(secret), 0);
    }
}

/// Q1.2
fn beside_a_site_and_a_proxy(binary: &Binary) {
    let site = TempDir::new();
    site.file("index.html", "the site");
    std::fs::create_dir_all(site.path().join("mles/c")).unwrap();
    site.file("mles/notes", "a file");
    site.file("mles/c/messages", "a file, too");
    let unused = black_box::unused_port();
    let root = site.path().display();
    let server = Server::start(
        binary,
        &format!("--wwwroot {root} --proxy /mles/api=http://127.0.0.1:{unused}"),
    );
    let mut curl = server.tls();
    assert_eq!(ask(&mut curl, "POST /mles/notes", "", b"hi").status, 200);
    assert_eq!(ask(&mut curl, "GET /mles/notes", "", b"").text(), "a file");
    assert_eq!(
        ask(&mut curl, "GET /mles/c/messages", "", b"").text(),
        "a file, too"
    );
    assert_eq!(ask(&mut curl, "GET /mles/garden", "", b"").status, 303);
    assert_eq!(ask(&mut curl, "POST /notes", "", b"hi").status, 405);
    assert_eq!(
        ask(&mut server.tls(), "POST /mles/api", "", b"hi").status,
        502
    );
    assert_eq!(
        Lines::open(curl, "/mles/notes/messages").message().unwrap()["payload"],
        "hi"
    );

    let covered = Server::start(binary, &format!("--proxy /=http://127.0.0.1:{unused}"));
    covered.wait_for_warning(&["--proxy", "publishing with curl"]);
}

/// Q5.4
fn behind_a_proxy_each_client_has_its_limits(binary: &Binary) {
    let server = Server::start(
        binary,
        "--trusted-proxy 127.0.0.1 --trusted-proxy ::1 --per-ip-limit 1",
    );
    let from = |client| format!("X-Forwarded-For: 192.0.2.{client}\r\n");
    let mut follower: Tls = server.tls();
    assert_eq!(
        ask(&mut follower, "GET /mles/c/messages?follow", &from(1), b"").status,
        200
    );
    let mut proxy = server.tls();
    for (client, status) in [(2, 200), (3, 200), (1, 429)] {
        assert_eq!(
            ask(&mut proxy, "POST /mles/c", &from(client), b"hi").status,
            status
        );
    }
}

/// Q3.4
fn a_peer_gets_it(binary: &Binary) {
    let upper = Launch::new(binary).env(PEER_KEY.0, PEER_KEY.1).start();
    let lower = Launch::new(binary).below(&[&upper]).start();
    lower.wait_for_number("links", 1, "after the start");
    let mut follower = Lines::open(upper.tls(), "/mles/c/messages?follow");
    let answer = publish(&lower, "/mles/c", "hi");
    assert_eq!(follower.message().unwrap()["id"], answer["id"]);
    publish(&upper, "/mles/d", "from above");
    assert_eq!(payloads(&lower, "/mles/d/messages"), ["from above"]);
}

fn browsers_get_the_page_compressed_and_once(binary: &Binary) {
    let server = Server::start(binary, "");
    let plain = server.get("/mles/mles.js");
    let (mut browser, accept) = (server.tls(), "Accept-Encoding: gzip, deflate, br\r\n");
    let packed = ask(&mut browser, "GET /mles/mles.js", accept, b"");
    assert_eq!(packed.field("Content-Encoding"), Some("br"));
    assert!(packed.body.len() < plain.body.len() / 2);
    let known = format!(
        "{accept}If-None-Match: {}\r\n",
        packed.field("ETag").unwrap()
    );
    assert_eq!(
        ask(&mut browser, "GET /mles/mles.js", &known, b"").status,
        304
    );
    assert_eq!(
        ask(&mut browser, "GET /mles/start.js", &known, b"").status,
        200
    );
    assert_eq!(ask(&mut browser, "GET /mles.js", "", b"").body, plain.body);
}
