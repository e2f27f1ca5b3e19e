//! The reading side of a session: turns plaintext into events for the node.
//!
//! Pure: the runtime reads at most [`Inbound::room`] bytes and passes them on. It reports the node's decisions with
//! [`resume`](Inbound::resume), [`set_waiting`](Inbound::set_waiting) and [`begin_close`](Inbound::begin_close).

use mles_common::websocket::{ControlPayload, Incoming, Reader};
use mles_sansio::control::Pace;
use mles_sansio::{ConnId, Ending, Event, HEADER_MAX};

use crate::incoming::turns::{Arrival, SMALL_MESSAGE};

/// The reading side of a session.
#[derive(Debug)]
pub struct Inbound {
    conn: ConnId,
    reader: Reader,
    phase: Phase,
    /// Bytes received before reading was paused.
    rest: Vec<u8>,
    /// A close frame or a fault was read; the rest is ignored.
    finished: bool,
    close_read: bool,
    /// Bytes arrived after the close frame or fault.
    has_trailing_bytes: bool,
    /// Bytes to discard while the session closes.
    discard_budget: usize,
    /// The client sends no frames. Reading only notices the end of the connection.
    pub(crate) is_ignored: bool,
    /// The node has paused the session to slow its client down (V4.7). This is independent of the phase.
    is_throttled: bool,
    /// What the session's send rate permits (A8.2).
    pace: Pace,
    /// `rest` begins with a message that the pace does not permit yet.
    has_held_message: bool,
    /// The incomplete message waits for memory (M4.6).
    pub(crate) lacks_room: bool,
}

/// What a session reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// The first message, from a limited number of bytes.
    First,
    /// Nothing, until the node resumes the session or lets it wait.
    Paused,
    /// A limited number of bytes, to notice the end of the connection (J1.10). An end after more bytes is noticed after
    /// the wait, which has a timeout.
    Waiting,
    /// Everything.
    Open,
    /// The node closes the session. Only the close frame of the other end matters.
    Closing,
    /// Nothing.
    Ended,
}

/// Summary of one read: the node gets a single event for everything but messages.
#[derive(Debug, Default)]
pub struct ReadSummary {
    /// A message is complete, so another one may have begun.
    pub message: bool,
    /// It was the first message: the node decides whether the session may continue.
    pub first: bool,
    /// The latest ping. Answer it after the events (M2.4).
    pub ping: Option<ControlPayload>,
    anything: bool,
    pong: bool,
}

impl Inbound {
    /// `dialed`: this end is the client. `rest`: bytes received after the upgrade.
    pub fn new(conn: ConnId, dialed: bool, rest: Vec<u8>) -> Self {
        Self {
            conn,
            reader: match dialed {
                true => Reader::of_server(HEADER_MAX),
                false => Reader::new(HEADER_MAX),
            },
            phase: FIRST_PHASE,
            rest,
            finished: false,
            close_read: false,
            has_trailing_bytes: false,
            discard_budget: DISCARD_MAX,
            is_ignored: false,
            is_throttled: false,
            pace: Pace::Free,
            has_held_message: false,
            lacks_room: false,
        }
    }

    /// What the session reads now.
    pub fn phase(&self) -> Phase {
        self.phase
    }

    /// Bytes of plaintext to read now, at most `most`.
    pub fn room(&self, most: usize) -> usize {
        let room = match self.phase {
            _ if self.is_throttled() => 0,
            Phase::First | Phase::Open if self.finished => 0, // The node will close the session.
            Phase::First => HEADER_BUFFER_MAX.saturating_sub(self.reader.buffered()),
            Phase::Waiting => HEADER_BUFFER_MAX.saturating_sub(self.rest.len()),
            Phase::Open if self.pace == Pace::Free => most,
            Phase::Open => self.reader.buffered().max(PACED_READ),
            // After a fault, input is discarded for a while: closing a socket with unread bytes could destroy the close
            // frame.
            Phase::Closing => self.discard_budget,
            Phase::Paused | Phase::Ended => 0,
        };
        room.min(most)
    }

    /// Continues with bytes received before a pause. Returns whether there were any.
    pub fn read_rest(&mut self, seen: &mut ReadSummary, report: impl FnMut(Event)) -> bool {
        let reads = matches!(self.phase, Phase::First | Phase::Open | Phase::Closing);
        if !reads || self.rest.is_empty() || self.is_throttled() {
            return false;
        }
        let mut rest = std::mem::take(&mut self.rest);
        self.parse(&mut rest, seen, report);
        true
    }

    /// Processes received plaintext, at most [room](Inbound::room) bytes. After [`is_over`](Inbound::is_over) the bytes
    /// are only counted.
    pub fn read(&mut self, bytes: &mut [u8], seen: &mut ReadSummary, report: impl FnMut(Event)) {
        match self.phase {
            Phase::Waiting => self.rest.extend_from_slice(bytes),
            Phase::Closing => {
                self.discard_budget = self.discard_budget.saturating_sub(bytes.len());
                self.parse(bytes, seen, report);
            }
            Phase::First | Phase::Paused | Phase::Open | Phase::Ended => {
                self.parse(bytes, seen, report);
            }
        }
    }

    /// Whether to report activity without a message (K1.3).
    pub fn was_heard(&self, seen: &ReadSummary) -> bool {
        matches!(self.phase, Phase::First | Phase::Open)
            && seen.anything
            && !(seen.message || seen.pong || self.finished)
    }

    fn parse(&mut self, bytes: &mut [u8], seen: &mut ReadSummary, mut report: impl FnMut(Event)) {
        let conn = self.conn;
        let mut at = 0;
        while at < bytes.len() && !self.is_ignored {
            match self.phase {
                Phase::Paused => {
                    self.rest = bytes[at..].to_vec();
                    return;
                }
                Phase::Waiting | Phase::Ended => return,
                Phase::First | Phase::Open | Phase::Closing => {}
            }
            if self.finished {
                self.has_trailing_bytes = true;
                return;
            }
            if self.pace == Pace::Hold && self.begins_message(bytes[at]) {
                self.rest = bytes[at..].to_vec();
                self.has_held_message = true;
                return;
            }
            seen.anything = true;
            let (used, item) = self.reader.read(&mut bytes[at..]);
            at += used;
            let closing = self.phase == Phase::Closing;
            match item {
                Some(Ok(Incoming::Message(frame))) if !closing => {
                    if self.phase == Phase::First {
                        self.phase = Phase::Paused;
                        seen.first = true;
                    }
                    if self.pace == Pace::OneMessage {
                        self.pace = Pace::Hold;
                    }
                    seen.message = true;
                    report(Event::Frame { conn, frame });
                }
                Some(Ok(Incoming::Ping(payload))) => {
                    seen.ping = Some(payload);
                }
                // One pong for each read is enough.
                Some(Ok(Incoming::Pong)) if !closing && !seen.pong => {
                    seen.pong = true;
                    report(Event::Pong { conn });
                }
                Some(Ok(Incoming::Close { code })) => {
                    self.finished = true;
                    self.close_read = true;
                    if !closing {
                        let how = Ending::CloseFrame(code.unwrap_or(NO_CODE));
                        report(Event::Closed { conn, how });
                    }
                }
                Some(Err(fault)) => {
                    self.finished = true;
                    if !closing {
                        report(Event::Faulted { conn, fault });
                    }
                }
                Some(Ok(Incoming::Message(_) | Incoming::Pong)) | None => {}
            }
        }
    }

    /// Whether this next byte begins a message for the node. Control frames have the bit 8 (RFC 6455 section 5.5).
    fn begins_message(&self, byte: u8) -> bool {
        self.phase == Phase::Open && self.reader.is_between_messages() && byte & 8 == 0
    }

    /// Sets how messages are read (A8.2). Returns whether reading continues.
    pub(crate) fn set_pace(&mut self, pace: Pace) -> bool {
        self.pace = pace;
        pace != Pace::Hold && std::mem::take(&mut self.has_held_message)
    }

    /// The node accepted the header, or expects none. Returns whether reading continues.
    pub fn resume(&mut self, max_message: usize) -> bool {
        let was_paused = matches!(self.phase, Phase::First | Phase::Paused | Phase::Waiting);
        if was_paused {
            self.phase = Phase::Open;
            self.reader.set_max_message(max_message);
        }
        was_paused
    }

    /// The node neither resumed nor closed the session. Returns whether reading continues.
    pub fn set_waiting(&mut self) -> bool {
        let was_paused = self.phase == Phase::Paused;
        if was_paused {
            self.phase = Phase::Waiting;
        }
        was_paused
    }

    /// Stops or continues reading (V4.7). Returns whether this is a change.
    pub(crate) fn set_throttled(&mut self, is_throttled: bool) -> bool {
        std::mem::replace(&mut self.is_throttled, is_throttled) != is_throttled
    }

    /// Whether input has to stay in the socket. A closing session always reads, to find the close frame.
    pub(crate) fn is_throttled(&self) -> bool {
        (self.is_throttled || self.has_held_message || self.lacks_room)
            && self.phase != Phase::Closing
    }

    /// The node closes the session. Its incomplete message is freed. Returns whether this is new.
    pub fn begin_close(&mut self) -> bool {
        self.reader.skip_message();
        let open = self.phase != Phase::Ended;
        if open {
            self.phase = Phase::Closing;
        }
        open
    }

    /// Ends the session at once.
    pub fn end(&mut self) {
        self.phase = Phase::Ended;
    }

    /// The connection is lost. Returns whether the node must be told.
    pub fn lost(&mut self) -> bool {
        let before = std::mem::replace(&mut self.phase, Phase::Ended);
        !matches!(before, Phase::Closing | Phase::Ended)
    }

    /// Stops reading, and frees the incomplete message.
    pub fn drop_incomplete_message(&mut self) {
        self.finished = true;
        self.reader = Reader::new(0);
    }

    /// Bytes of the incomplete message.
    pub fn buffered(&self) -> usize {
        self.reader.buffered()
    }

    /// The incomplete message, if it is known to be large.
    pub(crate) fn large_arrival(&self, is_relayed: bool) -> Option<Arrival> {
        let arrival = Arrival {
            received: self.reader.received(),
            length: self.reader.announced(),
            most: self.reader.max_message(),
            is_relayed,
            is_paused: self.is_throttled,
        };
        let is_large = arrival.length.unwrap_or(arrival.received) > SMALL_MESSAGE;
        is_large.then_some(arrival)
    }

    /// Whether the close handshake is complete after this end's close frame is sent. After a fault, the close frame of
    /// the other end can't be recognised; the end of the stream tells the client.
    pub fn is_over(&self) -> bool {
        self.phase == Phase::Closing && (self.finished || self.is_ignored)
    }

    /// Whether the socket may be closed: closing it with unread bytes could destroy the close frame (X1.16).
    pub fn may_be_dropped(&self) -> bool {
        self.close_read && (!self.has_trailing_bytes || self.discard_budget == 0)
    }
}

#[cfg(not(feature = "echo"))]
const FIRST_PHASE: Phase = Phase::First;
/// The echo server has no header: the node resumes the session at once.
#[cfg(feature = "echo")]
const FIRST_PHASE: Phase = Phase::Paused;

/// A close frame without a code (RFC 6455 section 7.1.5).
const NO_CODE: u16 = 1005;

/// Bytes before the first message is accepted (H2.2).
const HEADER_BUFFER_MAX: usize = 8 * 1024;

/// Bytes of a read for a session with a send rate, unless its message is larger. The unused bytes are copied after each
/// message.
const PACED_READ: usize = 4096;

/// Bytes to discard from a closing connection.
const DISCARD_MAX: usize = 1 << 20;

#[cfg(test)]
mod tests;
