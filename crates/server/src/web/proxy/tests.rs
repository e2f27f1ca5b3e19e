//! The proxy between real sockets. Each upstream is a thread that reads and writes bytes.

use std::io::{Read, Write};
use std::net::SocketAddr;

use mles_connection::http;

use super::*;
use crate::web::testing::{Peer, header, listen, server};

mod failures;
mod rules;
mod streams;

const HOST: &str = "HTTP/1.1\r\nHost: mles.example\r\n";

impl Proxy {
    fn parse(rule: &str) -> Result<Self, String> {
        Self::new(&rule.parse()?)
    }
}

/// A server with these rules.
fn proxy(rules: Vec<Proxy>) -> SocketAddr {
    let proxies = Proxies::of(rules);
    server(move |request| {
        let response = proxies.respond(request);
        response.unwrap_or_else(|| Response::text(404, "No rule."))
    })
}

/// A client of a proxy with one rule, `/api`.
fn client_of(upstream: SocketAddr) -> Peer {
    let rule = Proxy::parse(&format!("/api=http://{upstream}")).unwrap();
    Peer::connect(proxy(vec![rule]))
}

/// An upstream that gives the same response to each request without a body.
fn always(response: &'static str) -> SocketAddr {
    listen(move |socket| {
        let mut client = Peer::new(socket);
        while !client.head().is_empty() {
            client.send(response);
        }
    })
}

/// Reads a chunked body to its end.
fn chunked<S: Read + Write>(peer: &mut Peer<S>) -> Vec<u8> {
    let mut body = Vec::new();
    loop {
        let chunk = chunk(peer);
        if chunk.is_empty() {
            return body;
        }
        body.extend_from_slice(&chunk);
    }
}

fn chunk<S: Read + Write>(peer: &mut Peer<S>) -> Vec<u8> {
    let size = peer.line();
    let size = usize::from_str_radix(size.trim_end(), 16).unwrap();
    let mut bytes = vec![0; size + 2];
    peer.0.read_exact(&mut bytes).unwrap();
    assert!(bytes.ends_with(b"\r\n"));
    bytes.truncate(size);
    bytes
}

#[test]
fn request_and_response() {
    let upstream = listen(|socket| {
        let mut client = Peer::new(socket);
        let request = client.head();
        assert!(
            request.starts_with("GET /users?id=7 HTTP/1.1\r\n"),
            "{request}"
        );
        client.send("HTTP/1.1 200 Fine\r\nContent-Length: 5\r\nX-Own: 1\r\n\r\nhello");
    });
    let mut client = client_of(upstream);
    client.send(format!("GET /api/users?id=7 {HOST}\r\n"));
    let head = client.head();
    assert!(head.starts_with("HTTP/1.1 200 OK\r\n"), "{head}");
    assert_eq!(header(&head, "x-own"), Some("1"));
    assert_eq!(client.exactly(5), "hello");
}

/// An upstream that sends the request head back.
fn mirror() -> SocketAddr {
    listen(|socket| {
        let mut client = Peer::new(socket);
        let head = client.head();
        client.send(format!(
            "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{head}",
            head.len()
        ));
    })
}

/// What the upstream gets of this request.
fn forwarded(request: &str) -> String {
    let mut client = client_of(mirror());
    client.send(request);
    let head = client.head();
    assert!(head.starts_with("HTTP/1.1 200"), "{head}");
    let length = header(&head, "content-length").unwrap();
    client.exactly(length.parse().unwrap())
}

#[test]
fn request_headers() {
    let request = forwarded(
        "GET /api/ HTTP/1.1\r\nHost: mles.example:8443\r\nAccept: a\r\nAccept: b\r\nCookie: c=d\r\n\
        X-Forwarded-For: 192.0.2.1\r\nX_Forwarded_For: 192.0.2.2\r\nX-Forwarded-Proto: gopher\r\n\
        X-Forwarded-Host: evil.example\r\nForwarded: for=192.0.2.3\r\nX-Real-IP: 192.0.2.4\r\n\
        Connection: x-hop, keep-alive\r\nX-Hop: 1\r\nKeep-Alive: 5\r\nTE: trailers\r\n\
        Proxy-Authorization: x\r\nProxy: x\r\nUpgrade: h2c\r\nHTTP2-Settings: x\r\n\r\n",
    );
    let (line, fields) = request.split_once("\r\n").unwrap();
    assert_eq!(line, "GET / HTTP/1.1");
    let mut fields: Vec<_> = fields.trim_end().split("\r\n").collect();
    fields.sort_unstable();
    assert_eq!(
        fields,
        [
            "Accept: a",
            "Accept: b",
            "Cookie: c=d",
            "Forwarded: for=127.0.0.1;host=\"mles.example:8443\";proto=http",
            "Host: mles.example:8443",
            "X-Forwarded-For: 127.0.0.1",
            "X-Forwarded-Host: mles.example:8443",
            "X-Forwarded-Prefix: /api",
            "X-Forwarded-Proto: http",
        ]
    );
}

#[test]
fn response_headers() {
    let mut client = client_of(always(
        "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n\
        HTTP/1.1 200 OK\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\nDate: Sun, 06 Nov 1994 08:49:37 GMT\r\n\
        Connection: x-hop\r\nX-Hop: 1\r\nKeep-Alive: timeout=5\r\nServer: s\r\nContent-Length: 2\r\n\r\nok",
    ));
    for _ in 0..2 {
        client.send(format!("GET /api/ {HOST}\r\n"));
        assert_eq!(
            client.head(),
            "HTTP/1.1 200 OK\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\n\
            Date: Sun, 06 Nov 1994 08:49:37 GMT\r\nServer: s\r\nContent-Length: 2\r\n\r\n"
        );
        assert_eq!(client.exactly(2), "ok");
    }
}

#[test]
fn header_values_in_latin_1() {
    let upstream = listen(|socket| {
        let mut client = Peer::new(socket);
        client.head();
        client.send(b"HTTP/1.1 200 OK\r\nX-Name: \xfc\r\nContent-Length: 0\r\n\r\n");
    });
    let mut client = client_of(upstream);
    client.send(format!("GET /api/ {HOST}Connection: close\r\n\r\n"));
    let mut response = Vec::new();
    client.0.read_to_end(&mut response).unwrap();
    let line = b"\r\nX-Name: \xfc\r\n";
    assert!(response.windows(line.len()).any(|window| window == line));
}

/// Whatever a client does, the upstream gets one request that we have framed.
#[test]
fn framing_of_requests() {
    let body = "GET /smuggled HTTP/1.1\r\nHost: a\r\n\r\n";
    let length = body.len();
    for (request, announced) in [
        (
            format!("Content-Length: {length}\r\n\r\n{body}"),
            Some(length),
        ),
        (
            format!("Content-Length: {length}\r\nTransfer_Encoding: chunked\r\n\r\n{body}"),
            Some(length),
        ),
        (
            format!("Content_Length: 1\r\nContent-Length: {length}\r\n\r\n{body}"),
            Some(length),
        ),
        (
            format!("Connection: Content-Length\r\nContent-Length: {length}\r\n\r\n{body}"),
            Some(length),
        ),
        (
            format!(
                "Transfer-Encoding: CHUNKED\r\n\r\n{length:X} ;a=\"\r\n{body}\r\n00\r\nA: b\r\n\r\n"
            ),
            None,
        ),
    ] {
        let upstream = listen(move |socket| {
            let mut client = Peer::new(socket);
            let head = client.head().to_ascii_lowercase();
            let framing: Vec<_> = head
                .lines()
                .filter(|line| line.contains("encoding") || line.contains("length"))
                .collect();
            let received = match announced {
                Some(length) => {
                    assert_eq!(framing, [format!("content-length: {length}")]);
                    client.exactly(length)
                }
                None => {
                    assert_eq!(framing, ["transfer-encoding: chunked"]);
                    String::from_utf8(chunked(&mut client)).unwrap()
                }
            };
            client.send(format!(
                "HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{received}",
                received.len()
            ));
            assert_eq!(client.rest(), "");
        });
        let mut client = client_of(upstream);
        client.send(format!("POST /api {HOST}{request}"));
        let head = client.head();
        assert!(head.starts_with("HTTP/1.1 200"), "{request}: {head}");
        assert_eq!(client.exactly(length), body);
    }
}

#[test]
fn responses_without_a_body() {
    for (method, response) in [
        ("HEAD", "HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n"),
        (
            "HEAD",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n",
        ),
        ("GET", "HTTP/1.1 204 No Content\r\n\r\n"),
        (
            "GET",
            "HTTP/1.1 304 Not Modified\r\nContent-Length: 1000\r\nETag: \"a\"\r\n\r\n",
        ),
        ("DELETE", "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"),
    ] {
        let mut client = client_of(always(response));
        for _ in 0..2 {
            client.send(format!("{method} /api/a {HOST}\r\n"));
            let head = client.head();
            assert_eq!(head.lines().next(), response.lines().next());
            assert_eq!(header(&head, "connection"), None);
        }
    }
}

#[test]
fn connections_to_the_upstream_are_reused() {
    let upstream = listen(|socket| {
        let port = socket.peer_addr().unwrap().port();
        let mut client = Peer::new(socket);
        loop {
            let head = client.head();
            if let Some(length) = header(&head, "content-length") {
                client.exactly(length.parse().unwrap());
            }
            client.send(format!(
                "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n{port:05}\r\n0\r\n\r\n"
            ));
        }
    });
    let address = proxy(vec![Proxy::parse(&format!("/=http://{upstream}")).unwrap()]);
    let mut ports = Vec::new();
    for request in ["GET /", "POST /", "HEAD /", "GET /"] {
        // Another connection of a client may use it, too.
        let mut client = Peer::connect(address);
        client.send(format!("{request} {HOST}Content-Length: 3\r\n\r\nabc"));
        client.head();
        if !request.starts_with("HEAD") {
            ports.push(chunked(&mut client));
        }
    }
    assert_eq!(ports[0], ports[1]);
}

#[test]
fn unix_socket() {
    let path = std::env::temp_dir().join(format!("mles-web-{}.sock", std::process::id()));
    let listener = std::os::unix::net::UnixListener::bind(&path).unwrap();
    let upstream = std::thread::spawn(move || {
        let mut client = Peer::new(listener.accept().unwrap().0);
        let head = client.head();
        client.send("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
        head
    });
    let rule = Proxy::parse(&format!("app=http://unix:{}", path.display())).unwrap();
    let mut client = Peer::connect(proxy(vec![rule]));
    client.send(format!("GET /app/a {HOST}\r\n"));
    assert!(client.head().starts_with("HTTP/1.1 200"));
    assert_eq!(client.exactly(2), "ok");
    std::fs::remove_file(&path).unwrap();
    let head = upstream.join().unwrap();
    assert!(
        head.starts_with("GET /a HTTP/1.1\r\nHost: mles.example\r\n"),
        "{head}"
    );
}

/// Relative links in a page need the slash. The upstream could not tell `/api` from `/api/`.
#[test]
fn the_prefix_alone_gets_a_slash() {
    let mut client = client_of(always("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"));
    for (start, location) in [
        ("GET /api?a=/b", Some("./api/?a=/b")),
        ("HEAD /api", Some("./api/")),
        ("POST /api", None),
        ("GET /api/", None),
    ] {
        client.send(format!("{start} {HOST}\r\n"));
        let head = client.head();
        assert_eq!(header(&head, "location"), location, "{start}: {head}");
        if start.starts_with("GET") {
            let length = header(&head, "content-length").unwrap();
            client.exactly(length.parse().unwrap());
        }
    }
}

/// A browser must neither follow a redirect to the upstream itself nor leave the path.
#[test]
fn locations() {
    let upstream = listen(|socket| {
        let mut client = Peer::new(socket);
        let head = client.head();
        let location = header(&head, "x-location").unwrap();
        client.send(format!(
            "HTTP/1.1 302 Found\r\nLocation: {location}\r\nContent-Length: 0\r\n\r\n"
        ));
    });
    for (rule, location, expected) in [
        ("/api=/base/", "http://OWN/base/login?a=b", "/api/login?a=b"),
        ("/api=/base/", "https://OWN/base", "/api"),
        ("/api=/base/", "http://OWN/base?a", "/api?a"),
        ("/api=/base/", "/base/login", "/api/login"),
        ("/=/base/", "http://OWN/base/login", "/login"),
        ("/=/base/", "http://OWN/base?a", "/?a"),
        ("/=/base/", "http://OWN/base//evil.example/", "unchanged"),
        ("/=/base/", "http://OWN/base/\\evil.example/", "unchanged"),
        ("/api=/base/", "http://OWN/other", "unchanged"),
        ("/api=/base/", "http://OWN/based", "unchanged"),
        ("/api=/base/", "https://other.example/base/", "unchanged"),
        ("/api=/base/", "/login", "unchanged"),
        // The upstream takes its name from `Host`, and some add the port where they listen.
        ("/api=", "https://mles.example/login", "/api/login"),
        ("/api=", "http://MLES.example:PORT/a/", "/api/a/"),
        ("/api=", "https://mles.example", "/api/"),
        ("/api=", "https://mles.example:1/login", "unchanged"),
        (
            "/api=",
            "/login?next=http://a/",
            "/api/login?next=http://a/",
        ),
        ("/api=", "/", "/api/"),
        ("/api=", "/apis", "/api/apis"),
        ("/api=", "//other.example/", "unchanged"),
        ("/api=", "login", "unchanged"),
        ("/=", "/login", "unchanged"),
        // It knows the prefix.
        ("/api=", "/api/login", "unchanged"),
        ("/api=", "http://mles.example/api?a", "/api?a"),
        ("/api=/api", "/api/login", "unchanged"),
        ("/x/api=/api", "/x/api/login", "unchanged"),
    ] {
        let (prefix, base) = rule.split_once('=').unwrap();
        let rule = Proxy::parse(&format!("{prefix}=http://{upstream}{base}")).unwrap();
        let mut client = Peer::connect(proxy(vec![rule]));
        let prefix = prefix.trim_end_matches('/');
        let location = location
            .replace("OWN", &upstream.to_string())
            .replace("PORT", &upstream.port().to_string());
        client.send(format!(
            "GET {prefix}/a {HOST}X-Location: {location}\r\n\r\n"
        ));
        let expected = if expected == "unchanged" {
            &location
        } else {
            expected
        };
        let head = client.head();
        assert_eq!(header(&head, "location"), Some(expected), "{location}");
    }
}

#[test]
fn cookies_for_a_path() {
    let app = Proxy::parse("/app=http://127.0.0.1:1").unwrap();
    for (cookie, expected) in [
        ("a=b; Path=/admin; Secure", "a=b; Path=/app/admin; Secure"),
        (
            "a=b; HttpOnly;path=/admin/",
            "a=b; HttpOnly; Path=/app/admin/",
        ),
        ("a=b; Path=/app", "a=b; Path=/app"),
        ("__Host-a=b; Secure; Path=/", "__Host-a=b; Secure; Path=/"),
        ("path=/b", "path=/b"),
        ("a=b; Path=; Max-Age=1", "a=b; Path=; Max-Age=1"),
    ] {
        assert_eq!(app.local_cookie(cookie), expected);
    }
}

/// Virtual hosts need their own name. Others compare `Host` with `Origin`.
#[test]
fn names_for_the_upstream() {
    for (rule, host, prefix) in [
        (
            "/app=http://app.internal:3000",
            "mles.example",
            Some("/app"),
        ),
        (
            "/app=http://unix:/run/app.sock",
            "mles.example",
            Some("/app"),
        ),
        ("/app=https://app.internal", "app.internal", Some("/app")),
        ("/app=http://app.internal", "app.internal", Some("/app")),
        ("/app=http://app.internal:80/app", "mles.example", None),
        ("/x/app=http://app/app", "mles.example", Some("/x")),
        ("/app=http://127.0.0.1/v1", "mles.example", None),
        ("/=http://[::1]", "mles.example", None),
    ] {
        let rule = rule.parse().unwrap();
        let head = format!("GET /app/ {HOST}X-Forwarded-Prefix: /evil\r\n\r\n");
        let (head, _) = http::parse_head(head.as_bytes()).unwrap().unwrap();
        let request = Request {
            head: &head,
            client: [127, 0, 0, 1].into(),
            encrypted: true,
            body: &mut std::io::empty(),
        };
        let sent = headers::request(&request, &rule, "/", false);
        let sent = String::from_utf8(sent).unwrap();
        assert_eq!(header(&sent, "host"), Some(host), "{rule}");
        assert_eq!(header(&sent, "x-forwarded-prefix"), prefix, "{rule}");
        assert_eq!(
            sent.matches("X-Forwarded-Prefix").count(),
            prefix.iter().len()
        );
    }
}
