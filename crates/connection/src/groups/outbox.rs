//! The queue of one connection: control frames, and units that are sent before the log.
//!
//! A *unit* is queued as a whole: one frame, or two that belong together. Control frames are sent only between units.
//! WebSocket would also allow them between the two frames, but one kind of boundary is simpler.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use mles_common::websocket::put_wait_ping;
use mles_common::websocket::{self, ControlPayload};
use mles_sansio::Frame;

use crate::byte_queue::ByteQueue;
use crate::frame_log::encoded_len;

#[derive(Clone, Copy, Debug)]
pub(super) enum Ping {
    Empty,
    /// The client's message waits for memory (M4.6).
    Wait,
}

/// At most one ping and one pong are due, and one of each is being sent.
#[derive(Debug, Default)]
pub(super) struct Control {
    pub(super) ping: Option<Ping>,
    /// Boxed, because an idle connection has none.
    pub(super) pong: Option<Box<ControlPayload>>,
    /// Encoded frames that are being sent.
    pub(super) leaving: ByteQueue,
}

/// Units and replays, in order.
#[derive(Debug, Default)]
pub(super) struct DirectQueue {
    items: VecDeque<Item>,
    /// The first item is the rest of a unit.
    begun: bool,
    /// Bytes of that unit that are sent. They stay in memory with its rest.
    sent: u32,
    /// Bytes of complete units: they count towards the outbox. Replays don't.
    waiting: u64,
}

#[derive(Debug)]
enum Item {
    /// A part of a unit, not empty; `last` ends the unit.
    Piece {
        bytes: Bytes,
        last: bool,
    },
    Replay(Replay),
}

/// Frames of the history. `offset` encoded bytes of the frame at `index` are sent.
#[derive(Debug)]
struct Replay {
    frames: Arc<[Frame]>,
    index: usize,
    offset: usize,
}

impl Control {
    pub(super) fn is_due(&self) -> bool {
        self.ping.is_some() || self.pong.is_some()
    }

    /// Encodes the frames that are due, unless others are being sent.
    pub(super) fn start(&mut self) {
        if !self.leaving.rest().is_empty() {
            return;
        }
        if let Some(payload) = self.pong.take() {
            websocket::put_pong(&mut self.leaving.bytes, &payload);
        }
        match self.ping.take() {
            Some(Ping::Empty) => websocket::put_ping(&mut self.leaving.bytes),
            Some(Ping::Wait) => put_wait_ping(&mut self.leaving.bytes),
            None => {}
        }
    }
}

impl DirectQueue {
    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Bytes that count towards the outbox.
    pub(super) fn waiting(&self) -> u64 {
        self.waiting
    }

    /// Bytes of memory, without replays, which belong to the history.
    pub(super) fn memory_bytes(&self) -> u64 {
        let length = |item: &Item| match item {
            Item::Piece { bytes, .. } => bytes.len() as u64,
            Item::Replay(_) => 0,
        };
        self.items.iter().map(length).sum()
    }

    /// Bytes that are sent, but cannot be freed yet.
    pub(super) fn pinned_bytes(&self) -> u64 {
        if self.begun { self.sent.into() } else { 0 }
    }

    /// Number of complete units, at most two.
    pub(super) fn units_up_to_two(&self) -> usize {
        let last = |item: &&Item| matches!(item, Item::Piece { last: true, .. });
        let begun = usize::from(self.begun);
        self.items.iter().filter(last).take(2 + begun).count() - begun
    }

    /// Whether the first item is partly sent.
    pub(super) fn has_begun(&self) -> bool {
        match self.items.front() {
            Some(Item::Replay(replay)) => replay.offset > 0,
            Some(Item::Piece { .. }) | None => self.begun,
        }
    }

    /// Queues a unit.
    pub(super) fn push(&mut self, pieces: impl IntoIterator<Item = Bytes>) {
        self.waiting += self.append(pieces);
    }

    /// Queues the rest of a unit that is partly sent.
    pub(super) fn push_rest(&mut self, pieces: impl IntoIterator<Item = Bytes>, sent: u64) {
        self.sent = u32::try_from(sent).unwrap_or(u32::MAX);
        debug_assert!(self.is_empty(), "only the first unit can have begun");
        self.begun = self.append(pieces) > 0;
    }

    pub(super) fn push_replay(&mut self, frames: Arc<[Frame]>) {
        self.items.push_back(Item::Replay(Replay {
            frames,
            index: 0,
            offset: 0,
        }));
    }

    fn append(&mut self, pieces: impl IntoIterator<Item = Bytes>) -> u64 {
        let mut length = 0;
        for bytes in pieces.into_iter().filter(|bytes| !bytes.is_empty()) {
            length += bytes.len() as u64;
            let last = false;
            self.items.push_back(Item::Piece { bytes, last });
        }
        if length > 0
            && let Some(Item::Piece { last, .. }) = self.items.back_mut()
        {
            *last = true;
        }
        length
    }

    /// The next bytes. With `one`, they end with the first frame.
    pub(super) fn next<'a>(&'a self, one: bool, scratch: &'a mut Vec<u8>) -> &'a [u8] {
        match self.items.front() {
            Some(Item::Piece { bytes, .. }) if one || bytes.len() > RECORD / 2 => bytes,
            // Small pieces, such as receipts, share a TLS record.
            Some(Item::Piece { .. }) => {
                scratch.clear();
                for item in &self.items {
                    match item {
                        Item::Piece { bytes, .. } if scratch.len() + bytes.len() <= RECORD => {
                            scratch.extend_from_slice(bytes);
                        }
                        Item::Piece { .. } | Item::Replay(_) => break,
                    }
                }
                scratch
            }
            Some(Item::Replay(replay)) => replay.next(one, scratch),
            None => &[],
        }
    }

    /// `taken` bytes from `next` were written. Returns whether a replay is complete.
    pub(super) fn advance(&mut self, mut taken: usize) -> bool {
        loop {
            if !self.begun {
                self.begin();
            }
            match self.items.front_mut() {
                Some(Item::Piece { bytes, last }) => {
                    let sent = bytes.split_to(taken.min(bytes.len())).len();
                    taken -= sent;
                    self.sent = self.sent.saturating_add(sent as u32);
                    if bytes.is_empty() {
                        self.begun = !*last;
                        self.items.pop_front();
                    }
                    if taken == 0 {
                        return false;
                    }
                }
                Some(Item::Replay(replay)) => {
                    let over = replay.advance(taken);
                    if over {
                        self.items.pop_front();
                    }
                    return over;
                }
                None => return false,
            }
        }
    }

    /// The first unit no longer counts as waiting.
    fn begin(&mut self) {
        self.sent = 0;
        for item in &self.items {
            let Item::Piece { bytes, last } = item else {
                return;
            };
            self.begun = true;
            self.waiting -= bytes.len() as u64;
            if *last {
                return;
            }
        }
    }

    /// Drops everything but the rest of the unit in progress.
    pub(super) fn drop_waiting(&mut self) {
        let kept = match self.items.front() {
            Some(Item::Piece { .. }) if self.begun => {
                let last = |item: &Item| matches!(item, Item::Piece { last: true, .. });
                self.items.iter().position(last).map_or(0, |last| last + 1)
            }
            Some(Item::Replay(replay)) if replay.offset > 0 => {
                let (rest, sent) = (replay.rest_of_frame(), replay.offset as u64);
                self.items.clear();
                self.push_rest(rest, sent);
                self.items.len()
            }
            Some(_) | None => 0,
        };
        self.items.truncate(kept);
        self.waiting = 0;
    }
}

impl Replay {
    /// The rest of the frame in progress.
    fn rest_of_frame(&self) -> [Bytes; 2] {
        let frame = &self.frames[self.index];
        let (head, used) = websocket::encode_header(frame.kind, frame.payload.len());
        [
            Bytes::copy_from_slice(&head[self.offset.min(used)..used]),
            frame.payload.slice(self.offset.saturating_sub(used)..),
        ]
    }

    /// Encodes the next frames into `scratch`, up to the size of a TLS record. A large payload is returned as it is.
    fn next<'a>(&'a self, one: bool, scratch: &'a mut Vec<u8>) -> &'a [u8] {
        scratch.clear();
        let mut offset = self.offset;
        for frame in &self.frames[self.index..] {
            let (head, used) = websocket::encode_header(frame.kind, frame.payload.len());
            scratch.extend_from_slice(&head[offset.min(used)..used]);
            let payload = &frame.payload[offset.saturating_sub(used)..];
            if scratch.is_empty() && payload.len() > RECORD {
                return payload;
            }
            let room = RECORD.saturating_sub(scratch.len());
            scratch.extend_from_slice(&payload[..payload.len().min(room)]);
            if payload.len() >= room || one {
                break;
            }
            offset = 0;
        }
        scratch
    }

    /// `taken` bytes were written. Returns whether the replay is complete.
    fn advance(&mut self, taken: usize) -> bool {
        self.offset += taken;
        while let Some(frame) = self.frames.get(self.index) {
            let whole = encoded_len(frame) as usize;
            if self.offset < whole {
                return false;
            }
            self.offset -= whole;
            self.index += 1;
        }
        true
    }
}

/// The maximum size of a TLS record.
const RECORD: usize = 16 * 1024;
