//! The page of the Web that names peers: its way over HTTP, and the list in it.

use std::io::{self, Read, Write};
use std::sync::LazyLock;

use arbitrary::{Arbitrary, Result, Unstructured};
use mles_common::io::address::Address;
use mles_server::config::table::PEERS_MAX;
use mles_server::peers::config::Peering;
use mles_server::peers::fetch;
use mles_server::peers::list::{MAX_LIST, PeerList, PeerSource};
use mles_server::settings::Settings;

use crate::answer::printable;
use crate::node::{List, one_of};

/// One page, and how it arrives.
#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub struct Run {
    /// So many bytes at once, and one.
    pieces: u8,
    answer: Answer,
}

#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
enum Answer {
    /// A whole page, whose length is said, or which ends with the connection.
    Page(bool, List<Line>),
    /// A whole page in chunks of so many bytes, and one.
    Chunks(u8, List<Line>),
    /// Any bytes.
    Raw(Vec<u8>),
}

#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
enum Line {
    /// A peer on this port, with something before and behind it.
    Peer(
        #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &["", "- ", "\t* "]))] &'static str,
        u8,
        #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &["", "\r", " # ours"]))]
        &'static str,
    ),
    /// Printable.
    Comment(#[arbitrary(with = printable)] String),
    /// Any text.
    Other(#[arbitrary(with = line)] String),
}

fn line(u: &mut Unstructured<'_>) -> Result<String> {
    let bytes: Vec<u8> = u.arbitrary()?;
    Ok(String::from_utf8_lossy(&bytes).replace('\n', " "))
}

impl Line {
    fn text(&self) -> String {
        match self {
            Self::Peer(before, port, behind) => {
                format!("{before}wss://mles.example:{}{behind}\n", host_port(*port))
            }
            Self::Comment(text) => format!("#{text}\n"),
            Self::Other(text) => format!("{text}\n"),
        }
    }
}

fn host_port(port: u8) -> u16 {
    1 + u16::from(port)
}

/// The settings of a server that reads such a page.
static PEERING: LazyLock<Peering> = LazyLock::new(|| {
    let line = "mles --port 0 --open-peering --peers-url https://lists.example/peers";
    let words = line.split(' ').map(Into::into);
    let settings = Settings::load(words, &|_| None);
    settings.expect("a configuration").peering
});

impl Run {
    /// Reads it whole and in pieces, and loads the list.
    pub fn check(self) {
        let (bytes, page) = match &self.answer {
            Answer::Raw(bytes) => (bytes.clone(), None),
            Answer::Page(says_length, List(lines)) => {
                let page: String = lines.iter().map(Line::text).collect();
                let length = match says_length {
                    true => format!("Content-Length: {}\r\n", page.len()),
                    false => String::new(),
                };
                let head = format!("HTTP/1.1 200 OK\r\n{length}\r\n");
                ((head + &page).into_bytes(), Some((page, &lines[..])))
            }
            Answer::Chunks(size, List(lines)) => {
                let page: String = lines.iter().map(Line::text).collect();
                let mut bytes = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n".to_vec();
                for chunk in page.as_bytes().chunks(1 + usize::from(*size)) {
                    bytes.extend(format!("{:x}\r\n", chunk.len()).into_bytes());
                    bytes.extend([chunk, b"\r\n"].concat());
                }
                bytes.extend(b"0\r\n\r\n");
                (bytes, Some((page, &lines[..])))
            }
        };
        let whole = fetch(&bytes, usize::MAX);
        let pieces = fetch(&bytes, 1 + usize::from(self.pieces));
        assert_eq!(whole.is_ok(), pieces.is_ok(), "{whole:?}, {pieces:?}");
        if let (Ok(whole), Ok(pieces)) = (&whole, &pieces) {
            assert_eq!(whole, pieces, "pieces make no difference");
        }
        if let Some((page, lines)) = page.filter(|(page, _)| page.len() <= MAX_LIST) {
            assert_eq!(whole.as_deref(), Ok(page.as_bytes()));
            check_list(page.into_bytes(), Some(lines));
        } else if let Ok(page) = whole {
            check_list(page, None);
        }
    }
}

/// The page in this answer, which is read so many bytes at a time.
fn fetch(bytes: &[u8], step: usize) -> Result<Vec<u8>, String> {
    let address = Address::parse_https("https://lists.example/peers").expect("an address");
    fetch::fetch(Connection { bytes, step }, &address, MAX_LIST)
}

/// A connection on which an answer arrives in pieces.
struct Connection<'a> {
    bytes: &'a [u8],
    step: usize,
}

impl Read for Connection<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let step = self.step.min(buffer.len());
        self.bytes.read(&mut buffer[..step])
    }
}

impl Write for Connection<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn check_list(page: Vec<u8>, lines: Option<&[Line]>) {
    let mut list = PeerList::load(&PEERING).expect("settings without a file");
    let (changed, remarks) = list.update(PeerSource::Url, Ok(page.clone()), false);
    for remark in &remarks {
        assert!(!format!("{remark:?}").contains("\\u{1b}"), "{remark:?}");
    }
    let peers = list.peers().to_vec();
    assert_eq!(changed, !peers.is_empty());
    assert!(peers.len() <= PEERS_MAX);
    for (at, peer) in peers.iter().enumerate() {
        assert!(!peers[..at].contains(peer), "each is there once");
        let again = Address::parse(&format!("wss://{peer}"));
        assert_eq!(again.map(|again| again.port), Ok(peer.port));
    }
    let (changed, _) = list.update(PeerSource::Url, Ok(page), false);
    assert!(!changed, "it is the same list");
    let ports = lines.into_iter().flatten().map(|line| match line {
        Line::Peer(_, port, _) => Some(Some(host_port(*port))),
        Line::Comment(_) => Some(None),
        Line::Other(_) => None,
    });
    // With any other text, who knows what is meant.
    if let (Some(_), Some(ports)) = (lines, ports.collect::<Option<Vec<_>>>()) {
        let mut expected: Vec<u16> = Vec::new();
        for port in ports.into_iter().flatten() {
            if !expected.contains(&port) {
                expected.push(port);
            }
        }
        if expected.len() <= PEERS_MAX {
            assert!(peers.iter().map(|peer| peer.port).eq(expected));
        }
    }
}
