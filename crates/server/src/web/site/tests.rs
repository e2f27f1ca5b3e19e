//! Sites on real folders.

use std::fs;
use std::io::{Read, empty};
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU32, Ordering};

use mles_connection::http::parse_head;

use super::*;
use crate::web::message::Body;

mod compression;
mod conditions;
mod hostile;
mod paths;
mod policy;

/// A temporary folder, removed when dropped.
struct TestDir(PathBuf);

impl TestDir {
    fn new() -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let number = NEXT.fetch_add(1, Ordering::Relaxed);
        let name = format!("mles-site-{}-{number}", std::process::id());
        let path = std::env::temp_dir().join(name);
        fs::create_dir(&path).unwrap();
        Self(path)
    }

    /// Writes a file and the folders above it.
    fn file(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.0.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, content).unwrap();
        path
    }

    fn sites(&self) -> Sites {
        Sites::new(&self.0, &settings()).unwrap()
    }
}

fn settings() -> WebConfig {
    WebConfig {
        compression_cache: 24,
        ..WebConfig::default()
    }
}

impl Drop for TestDir {
    fn drop(&mut self) {
        // The test may be panicking.
        drop(fs::remove_dir_all(&self.0));
    }
}

/// A response with its body read.
#[derive(Debug)]
struct Answer {
    status: u16,
    headers: Vec<(String, String)>,
    body: Vec<u8>,
}

impl Answer {
    fn of(response: Response) -> Self {
        let mut bytes = Vec::new();
        match response.body {
            Body::Bytes(body) => bytes.extend_from_slice(&body),
            Body::File { file, length } => {
                file.take(length).read_to_end(&mut bytes).unwrap();
                assert_eq!(bytes.len() as u64, length);
            }
            Body::Stream(_) | Body::Tunnel(_) => panic!("a site has no upstream"),
        }
        let lines = String::from_utf8(response.lines).unwrap();
        let lines = lines.lines().map(|line| line.split_once(": ").unwrap());
        Self {
            status: response.status,
            headers: lines
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
            body: bytes,
        }
    }

    /// The value of a header, which must not be repeated.
    fn header(&self, name: &str) -> Option<&str> {
        let mut lines = self
            .headers
            .iter()
            .filter(|line| line.0.eq_ignore_ascii_case(name));
        let value = lines.next().map(|line| line.1.as_str());
        assert!(lines.next().is_none(), "several {name}");
        value
    }
}

/// Sends the start of a request head, to which `Host: example.org` is added.
fn try_ask(sites: &Sites, start: &str) -> Option<Answer> {
    let (line, fields) = start.split_once('\n').unwrap_or((start, ""));
    let host = match fields.to_ascii_lowercase().contains("host:") {
        true => "",
        false => "Host: example.org\r\n",
    };
    let fields: String = fields
        .lines()
        .map(|field| format!("{}\r\n", field.trim()))
        .collect();
    let head = format!("{line} HTTP/1.1\r\n{host}{fields}\r\n");
    let (head, _) = parse_head(head.as_bytes()).unwrap().unwrap();
    with_request(&head, false, |request| sites.respond(request)).map(Answer::of)
}

fn with_request<R>(
    head: &mles_connection::http::Head<'_>,
    encrypted: bool,
    respond: impl FnOnce(&Request<'_, '_>) -> R,
) -> R {
    respond(&Request {
        head,
        client: IpAddr::V4(Ipv4Addr::LOCALHOST),
        encrypted,
        body: &mut empty(),
    })
}

#[track_caller]
fn ask(sites: &Sites, start: &str) -> Answer {
    try_ask(sites, start).expect("a file")
}
