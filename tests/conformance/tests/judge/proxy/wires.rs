//! What hooks know of a connection, and what they can do to it.

use std::collections::HashMap;
use std::net::Shutdown;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use mles_conformance::wire::Frame;
use serde_json::Value;

use super::Side;
use crate::hooks::Direction::{self, Down, Up};
use crate::hooks::{is_data, names, parsed};

/// What one hook notes for another.
#[derive(Default)]
pub(crate) struct Notes {
    pub(crate) flag: bool,
    pub(crate) count: usize,
    pub(crate) text: String,
    pub(crate) value: Value,
    pub(crate) frames: Vec<Frame>,
    pub(crate) since: Option<Instant>,
    turns: HashMap<String, usize>,
}

impl Notes {
    /// How often this key has come, this time included.
    pub(crate) fn turn(&mut self, key: String) -> usize {
        let turn = self.turns.entry(key).or_default();
        *turn += 1;
        *turn
    }
}

/// Both ends of a connection.
pub(crate) struct Wires {
    /// How many connections there were before this one.
    pub(crate) number: usize,
    /// How many data frames the client has sent, the current one included. Behind the header they are counted only if
    /// they have a hook.
    pub(crate) sent: usize,
    /// The first of them, and its names if it has both.
    pub(crate) header: Value,
    pub(crate) uid: String,
    pub(crate) channel: String,
    /// Which session of its pair this is, from 1; 0 before the header.
    pub(crate) turn: usize,
    pub(crate) upgraded: Option<Instant>,
    /// Whether what the server sends is taken although the client does not take it.
    pub(crate) is_greedy: bool,
    /// For the hooks of this connection.
    pub(crate) notes: Notes,
    shared: Arc<Mutex<Notes>>,
    pub(super) client: Side,
    pub(super) server: Side,
    /// The client has been told goodbye by the proxy itself.
    pub(super) closing: bool,
}

impl Wires {
    pub(super) fn new(
        number: usize,
        client: Side,
        server: Side,
        shared: Arc<Mutex<Notes>>,
    ) -> Self {
        Self {
            number,
            sent: 0,
            header: Value::Null,
            uid: String::new(),
            channel: String::new(),
            turn: 0,
            upgraded: None,
            is_greedy: false,
            notes: Notes::default(),
            shared,
            client,
            server,
            closing: false,
        }
    }

    /// Takes note of a frame of the client.
    pub(super) fn count(&mut self, frame: &Frame) {
        self.sent += usize::from(is_data(frame));
        if self.is_header(frame) {
            self.header = parsed(frame);
            (self.uid, self.channel) = names(frame).unwrap_or_default();
            let turn = self
                .shared()
                .turn(format!("{}\0{}", self.uid, self.channel));
            self.turn = turn;
        }
    }

    pub(super) fn takes_from_server(&self) -> bool {
        self.is_greedy || self.client.has_room()
    }

    /// Whether the client's current frame is its header.
    pub(crate) fn is_header(&self, frame: &Frame) -> bool {
        is_data(frame) && self.sent == 1
    }

    /// The time since the upgrade; zero before.
    pub(crate) fn age(&self) -> Duration {
        self.upgraded.map_or(Duration::ZERO, |at| at.elapsed())
    }

    /// The notes for the hooks of all connections through the proxy.
    pub(crate) fn shared(&self) -> MutexGuard<'_, Notes> {
        self.shared.lock().unwrap()
    }

    /// The end that gets what goes in this direction.
    fn side(&mut self, direction: Direction) -> &mut Side {
        match direction {
            Up => &mut self.server,
            Down => &mut self.client,
        }
    }

    pub(crate) fn send(&mut self, direction: Direction, mut frame: Frame) {
        frame.masked = direction == Up;
        self.write(direction, &frame.encode());
    }

    pub(crate) fn send_all(
        &mut self,
        direction: Direction,
        frames: impl IntoIterator<Item = Frame>,
    ) {
        frames.into_iter().for_each(|it| self.send(direction, it));
    }

    pub(crate) fn write(&mut self, direction: Direction, bytes: &[u8]) {
        self.side(direction).send(bytes);
    }

    /// The first that the client gets comes in records of TLS of a few bytes.
    pub(crate) fn use_small_records(&mut self) {
        self.client.has_small_records = true;
    }

    /// The client is closed by this code, and hears no more; to the server it has gone. What the client still sends is
    /// read and forgotten.
    pub(crate) fn close_client(&mut self, code: u16, reason: &str) {
        self.send(Down, Frame::close(code, reason));
        self.closing = true;
        self.end(Down);
        self.end(Up);
    }

    /// The stream in this direction ends, behind what was sent.
    pub(crate) fn end(&mut self, direction: Direction) {
        self.side(direction).finishing = true;
    }

    /// The connection in this direction is gone without a word.
    pub(crate) fn cut(&mut self, direction: Direction) {
        let side = self.side(direction);
        let _ = side.tcp.shutdown(Shutdown::Both);
        side.is_over = true;
    }
}
