//! From the server to v1.

use std::collections::{HashMap, VecDeque};
use std::hash::BuildHasher;
use std::io::{self, ErrorKind, Write};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use mles_client::Update;
use mles_client::blocking::{Client, TimedOut};
use mles_client::{Event, Kind, chat};
use mles_common::io::deadline::DeadlineStream;
use mles_common::io::thread::lock;

use super::Connection;
use crate::history::Entry;
use crate::session;
use crate::wire::{Header, encode};

/// Frames after which a connection gets its own join again. A v1 server keeps 100 frames, and reconnects with these alone:
/// one of them has to prove its key.
const PROOF_INTERVAL: u64 = 50;

/// Limit on different expected echoes. Only those of lost messages pile up.
const ECHOES_MAX: usize = 1 << 16;

/// What the reading thread tells the writing one.
#[derive(Default)]
pub(super) struct State {
    is_closed: AtomicBool,
    /// How often the session will receive what guests have sent, by the digest of name and message.
    echoes: Mutex<HashMap<u64, u32>>,
}

impl State {
    pub(super) fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }

    /// Returns whether the connection was open.
    pub(super) fn close(&self) -> bool {
        !self.is_closed.swap(true, Ordering::Relaxed)
    }

    pub(super) fn expect_echo(&self, uid: &str, message: &[u8]) {
        let mut echoes = lock(&self.echoes);
        if echoes.len() == ECHOES_MAX {
            echoes.clear();
        }
        let digest = echoes.hasher().hash_one((uid, message));
        *echoes.entry(digest).or_default() += 1;
    }

    fn take_echo(&self, uid: &str, message: &[u8]) -> bool {
        let mut echoes = lock(&self.echoes);
        let digest = echoes.hasher().hash_one((uid, message));
        let count = echoes.remove(&digest);
        echoes.extend(count.filter(|count| *count > 1).map(|it| (digest, it - 1)));
        count.is_some()
    }
}

impl Connection {
    /// Writes the replay and then what the client receives, until the connection is closed.
    pub(super) fn write(&self, client: &Client, mut replay: VecDeque<Entry>) {
        let mut written = 0;
        while !self.state.is_closed() {
            let next = replay.pop_front();
            let entry = match next.map_or_else(|| self.receive(client), |it| Ok(Some(it))) {
                Ok(Some(entry)) => entry,
                Ok(None) => continue,
                Err(why) => return self.close(&why),
            };
            written += 1;
            match self.write_entry(&entry, written % PROOF_INTERVAL == 0) {
                Ok(()) => {}
                Err(error) if error.kind() == ErrorKind::TimedOut => self.close("it does not read"),
                Err(_) => self.close("the client has left"),
            }
        }
    }

    /// Waits up to a second for an event. The error is the reason to close the connection.
    fn receive(&self, client: &Client) -> Result<Option<Entry>, String> {
        let deadline = Instant::now() + Duration::from_secs(1);
        let update = match client.next_update_until(deadline) {
            Ok(next) => next.ok_or("the session has ended")?,
            Err(TimedOut) => return Ok(None),
        };
        let Update::Status(event) = update else {
            let entry = session::entry(update)?;
            return Ok(entry.filter(|it| !self.state.take_echo(&it.uid, &it.message)));
        };
        match event {
            Event::Ended { why, .. } => return Err(why.to_string()),
            Event::Waiting { why } => self.log("waits", why),
            Event::Resumed { gap_possible: true } => {
                self.log("warning", "it may have missed messages");
            }
            Event::Connected | Event::Resumed { .. } | Event::CaughtUp { .. } => {}
        }
        Ok(None)
    }

    fn write_entry(&self, entry: &Entry, with_proof: bool) -> io::Result<()> {
        let proof = &self.proof;
        let header = Header {
            cid: 0,
            hash: entry.time,
        };
        let line = chat_line(entry);
        let message = line.as_ref().map_or(&entry.message[..], String::as_bytes);
        let mut bytes = encode(header, &entry.uid, &proof.channel, message);
        if with_proof {
            let header = Header {
                cid: proof.hash as u32,
                hash: proof.hash,
            };
            bytes.extend(encode(header, &proof.uid, &proof.channel, &[]));
        }
        let deadline = Instant::now() + self.gateway.settings.timeout;
        DeadlineStream::new(&self.socket, deadline).write_all(&bytes)
    }
}

/// A chat message of v2 begins with its sender's name (`spec/chat.md`). One of v1 does not, and has a line end, without
/// which the v1 client shows nothing.
fn chat_line(entry: &Entry) -> Option<String> {
    let text = str::from_utf8(&entry.message).ok();
    let text = chat::strip_name(text.filter(|_| entry.kind == Kind::Text)?, &entry.uid)?;
    Some(format!("{}\n", text.strip_suffix('\n').unwrap_or(text)))
}
