//! Compressed files.

use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Barrier;
use std::time::Duration;

use bytes::Bytes;

use super::*;

/// Text that compresses well.
fn text() -> String {
    (0..5000).map(|number| format!("line {number}\n")).collect()
}

pub(super) fn unpack(packed: &[u8]) -> Vec<u8> {
    let mut plain = Vec::new();
    brotli::BrotliDecompress(&mut &*packed, &mut plain).unwrap();
    plain
}

#[test]
fn text_is_compressed_if_the_client_can_read_it() {
    let dir = TestDir::new();
    dir.file("example.org/a.txt", text());
    dir.file("example.org/a.png", text());
    let sites = dir.sites();
    let plain = ask(&sites, "GET /a.txt");
    assert_eq!(plain.header("Content-Encoding"), None);
    assert_eq!(plain.header("Vary"), Some("Accept-Encoding"));
    assert_eq!(plain.body, text().as_bytes());
    for _ in 0..2 {
        let packed = ask(
            &sites,
            "GET /a.txt\nAccept-Encoding: gzip, deflate, br, zstd",
        );
        assert_eq!(packed.header("Content-Encoding"), Some("br"));
        assert_eq!(packed.header("Vary"), Some("Accept-Encoding"));
        assert_ne!(packed.header("ETag"), plain.header("ETag"));
        assert!(packed.body.len() < plain.body.len() / 2);
        assert_eq!(unpack(&packed.body), plain.body);
        let tag = packed.header("ETag").unwrap();
        let again = ask(
            &sites,
            &format!("GET /a.txt\nAccept-Encoding: br\nIf-None-Match: {tag}"),
        );
        assert_eq!((again.status, again.header("ETag")), (304, Some(tag)));
        // A cache may not use it for a client that can't read it.
        let other = ask(&sites, &format!("GET /a.txt\nIf-None-Match: {tag}"));
        assert_eq!(other.status, 200);
        // A client that took the file as it is may go on with it.
        let tag = plain.header("ETag").unwrap();
        let same = ask(
            &sites,
            &format!("GET /a.txt\nAccept-Encoding: br\nIf-Match: {tag}"),
        );
        assert_eq!((same.status, &same.body), (200, &plain.body));
    }
    let picture = ask(&sites, "GET /a.png\nAccept-Encoding: br");
    assert_eq!(
        (picture.header("Content-Encoding"), picture.header("Vary")),
        (None, None)
    );
    let part = ask(&sites, "GET /a.txt\nAccept-Encoding: br\nRange: bytes=5-5");
    assert_eq!(
        (part.status, &part.body[..], part.header("Content-Encoding")),
        (206, &b"0"[..], None)
    );
}

#[test]
fn ready_made_files_come_first() {
    let dir = TestDir::new();
    let source = dir.file("example.org/a.txt", text());
    dir.file("example.org/a.txt.gz", "gz");
    dir.file("example.org/a.txt.zst", "zst");
    let sites = dir.sites();
    let coded = |accepted: &str| {
        let answer = ask(&sites, &format!("GET /a.txt\nAccept-Encoding: {accepted}"));
        assert_eq!(
            answer.header("Content-Type"),
            Some("text/plain; charset=utf-8")
        );
        (
            answer
                .header("Content-Encoding")
                .unwrap_or_default()
                .to_owned(),
            answer.body,
        )
    };
    assert_eq!(coded("gzip"), ("gzip".into(), b"gz".into()));
    assert_eq!(
        coded("gzip, deflate, br, zstd"),
        ("zstd".into(), b"zst".into())
    );
    assert_eq!(coded("br").0, "br");
    dir.file("example.org/a.txt.br", "br");
    assert_eq!(
        coded("gzip, deflate, br, zstd"),
        ("br".into(), b"br".into())
    );
    assert_eq!(coded("gzip, br;q=0.5"), ("gzip".into(), b"gz".into()));
    let part = ask(
        &sites,
        "GET /a.txt\nAccept-Encoding: gzip\nRange: bytes=1-1",
    );
    assert_eq!((part.status, &part.body[..]), (206, &b"z"[..]));
    // They are of an older file now.
    let file = File::options().write(true).open(&source).unwrap();
    let modified = file.metadata().unwrap().modified().unwrap();
    file.set_modified(modified + Duration::from_secs(3600))
        .unwrap();
    assert_eq!(coded("gzip"), (String::new(), text().into()));
    assert_eq!(unpack(&coded("br").1), text().as_bytes());
}

#[test]
fn what_does_not_shrink_is_sent_as_it_is() {
    let dir = TestDir::new();
    let noise: Vec<u8> = (0..500_u32)
        .flat_map(|number| {
            let mut hasher = DefaultHasher::new();
            number.hash(&mut hasher);
            hasher.finish().to_be_bytes()
        })
        .collect();
    dir.file("example.org/a.wasm", &noise);
    let sites = dir.sites();
    for _ in 0..2 {
        let answer = ask(&sites, "GET /a.wasm\nAccept-Encoding: br");
        assert_eq!(answer.header("Content-Encoding"), None);
        assert!(answer.body == noise);
    }
}

#[test]
fn without_memory_nothing_is_compressed() {
    let dir = TestDir::new();
    dir.file("example.org/a.txt", text());
    dir.file("example.org/b.txt", text());
    dir.file("example.org/b.txt.gz", "gz");
    dir.file("example.org/empty", "");
    let sites = Sites::new(&dir.0, &WebConfig::default()).unwrap();
    let answer = ask(&sites, "GET /a.txt\nAccept-Encoding: br");
    assert_eq!(
        (answer.header("Content-Encoding"), &answer.body[..]),
        (None, text().as_bytes())
    );
    assert_eq!(ask(&sites, "GET /b.txt\nAccept-Encoding: gzip").body, b"gz");
    assert_eq!(ask(&sites, "GET /empty").body, b"");
}

/// Each compression makes bytes of its own: if all responses share theirs, there was one.
#[test]
fn a_file_is_compressed_once_for_all_clients() {
    const CLIENTS: usize = 8;
    let dir = TestDir::new();
    dir.file("example.org/a.txt", text());
    let sites = dir.sites();
    let start = Barrier::new(CLIENTS);
    let head = b"GET /a.txt HTTP/1.1\r\nHost: example.org\r\nAccept-Encoding: br\r\n\r\n";
    let (head, _) = parse_head(head).unwrap().unwrap();
    let get = || {
        start.wait();
        let response = with_request(&head, false, |request| sites.respond(request)).unwrap();
        if let Body::File { .. } = response.body {
            return None; // It took too long, on a busy machine.
        }
        let Body::Bytes(bytes) = response.body else {
            panic!("not a file");
        };
        Some(bytes)
    };
    let bodies: Vec<Bytes> = std::thread::scope(|scope| {
        let clients: Vec<_> = (0..CLIENTS).map(|_| scope.spawn(get)).collect();
        clients
            .into_iter()
            .filter_map(|client| client.join().unwrap())
            .collect()
    });
    assert_eq!(unpack(&bodies[0]), text().as_bytes());
    assert!(
        bodies
            .iter()
            .all(|body| body.as_ptr() == bodies[0].as_ptr())
    );
}
