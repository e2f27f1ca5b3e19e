//! Requests at the port of the channels: the health check, the files of the page, and frames right behind an upgrade.

use std::io::Read;

use black_box::wire::{TEXT, frame};
use black_box::{Binary, Client, Server, header, session_request, suite, upgrade};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../page");

suite! {
    health,
    every_file_of_the_page_arrives_in_each_coding,
    a_client_that_sends_all_at_once,
}

/// The server is well, also with as many sessions as it takes; nobody keeps the answer. A place that is left is free.
fn health(binary: &Binary) {
    let server = Server::start(binary, "--max-sessions 1");
    let member = server.join("alice", "small");
    let response = server.get("/healthz");
    assert_eq!((response.status, response.text()), (200, "ok\n"));
    assert_eq!(response.field("Cache-Control"), Some("no-store"));
    let response = server.request(session_request(&[]));
    assert_eq!(response.status, 503);
    let again = response.field("Retry-After").unwrap().parse::<u32>();
    assert!(again.unwrap() > 0);
    member.leave();
    server.wait_for_number("sessions", 0, "after she left");
    server
        .join("bob", "small")
        .expect([header("alice", "small")]);
}

/// Brotli, gzip and no compression all give the bytes of the source file.
fn every_file_of_the_page_arrives_in_each_coding(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut browser = server.tls();
    let mut get = |path: &str, accepted: &str| {
        let request =
            format!("GET /{path} HTTP/1.1\r\nHost: a\r\nAccept-Encoding: {accepted}\r\n\r\n");
        let mut response = upgrade(&mut browser, request.as_bytes());
        response.body = vec![0; response.field("Content-Length").unwrap().parse().unwrap()];
        browser.read_exact(&mut response.body).unwrap();
        response
    };
    let health = server.get("/healthz");
    let version = health.field("Mles-Page").unwrap();
    let mut files: Vec<_> = std::fs::read_dir(PAGE).unwrap().collect();
    while let Some(entry) = files.pop() {
        let file = entry.unwrap().path();
        if file.is_dir() {
            files.extend(std::fs::read_dir(file).unwrap());
            continue;
        }
        let name = file.strip_prefix(PAGE).unwrap().to_str().unwrap();
        let is_served = match name.split_once('.') {
            Some((stem, _)) if stem.ends_with("testing") || stem.contains("testing/") => false,
            Some((_, "js" | "css" | "html" | "svg" | "png")) => true,
            Some(_) | None => name == "manifest.json",
        };
        if !is_served {
            assert_eq!(server.get(&format!("/{name}")).status, 404, "{name}");
            continue;
        }
        let path = name.replace("index.html", "");
        // The modules of the subfolders are served without their JSDoc.
        let source = match name.contains('/') {
            true => get(&path, "identity").body,
            false => std::fs::read(&file).unwrap(),
        };
        for coding in ["br", "gzip", "identity"] {
            let response = get(&path, coding);
            assert_eq!(response.status, 200, "{name}");
            assert_eq!(response.field("Mles-Page"), Some(version), "{name}");
            let (used, body) = (response.field("Content-Encoding"), &response.body[..]);
            let mut decoder: Box<dyn Read> = match used {
                Some("br") => Box::new(brotli::Decompressor::new(body, 4096)),
                Some("gzip") => Box::new(flate2::read::GzDecoder::new(body)),
                Some(_) | None => Box::new(body),
            };
            let mut decoded = Vec::new();
            decoder.read_to_end(&mut decoded).unwrap();
            assert!(decoded == source, "{name} in {coding}");
            assert!(used.is_none_or(|used| used == coding), "{name}: {used:?}");
        }
    }
    for (accepted, expected) in [
        ("gzip, deflate", Some("gzip")),
        ("gzip, deflate, br, zstd", Some("br")),
        ("br;q=1.0, gzip;q=0.8", Some("br")),
        ("br;q=0.5, gzip", Some("gzip")),
        ("br;q=0, gzip;q=0", None),
        ("deflate", None),
    ] {
        let response = get("app/app.js", accepted);
        assert_eq!(response.field("Content-Encoding"), expected, "{accepted}");
    }
}

/// H2.3: header and messages may come in one piece with the request; none is lost.
pub(crate) fn a_client_that_sends_all_at_once(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut bob = server.join("bob", "eager");
    let messages = || (0..100).map(|number| format!("message {number}"));
    let mut all = session_request(&[]);
    all.extend(frame(TEXT, header("alice", "eager").as_bytes()));
    all.extend(messages().flat_map(|text| frame(TEXT, text.as_bytes())));
    let mut stream = server.tls();
    assert_eq!(upgrade(&mut stream, &all).status, 101);
    bob.expect([header("alice", "eager")]);
    bob.expect(messages());
    Client::on(stream).expect([header("bob", "eager")]);
}
