//! A reader: a session whose client gets JSON lines over plain HTTP (spec: Q5).
//!
//! For the node and the outboxes it is a watcher with envelopes, so it shares frames, replays and limits with the other
//! members. Its frames become lines on their way to the socket, piece by piece: a large message needs no more memory than
//! a small one.

use std::{fmt, io};

use mles_sansio::envelope::{self, ENVELOPE_MAX, Enveloped};
use mles_sansio::header::announces;
use mles_sansio::history::Stub;
use mles_sansio::unstable::GAP_NOTICE;
use mles_sansio::unstable::WATCHER_MARK;
use mles_sansio::{ConnId, Ending, Event, Frame, HEADER_MAX, Kind, Name};

use crate::byte_queue::ByteQueue;
use crate::json::line::{Content, Layout, Line, write_payload};
use crate::outbound::FrameSink;
use crate::transport::Tls;

mod feed;
mod shared_lines;
mod translation;

use translation::Translation;
pub use translation::{Excerpt, Translator};

/// Turns the frames of a watcher into the body of a response.
#[derive(Debug)]
pub struct Reader {
    /// The header of the watcher, until the node has it.
    pub(crate) header: Option<Frame>,
    format: Format,
    /// Whether the response goes on after the history.
    pub(crate) follows: bool,
    is_chunked: bool,
    stage: Stage,
    /// The first bytes of the header of the next frame.
    frame_head: Vec<u8>,
    /// The first byte of the current frame, and the bytes of its payload that are still to come.
    current: Option<(u8, usize)>,
    /// The part of its payload that is not converted yet.
    payload: Vec<u8>,
    /// Whether the beginning of its line is written.
    has_begun: bool,
    /// Whether the next line follows a gap.
    has_gap: bool,
    /// Whether the node waits for a pong.
    was_pinged: bool,
    unsent: ByteQueue,
    pub(crate) next_request: Option<NextRequest>,
}

/// Takes the connection back after a complete response.
pub(crate) struct NextRequest(pub(crate) Box<dyn FnOnce(Tls) + Send>);

impl fmt::Debug for NextRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NextRequest").finish_non_exhaustive()
    }
}

/// What the client gets for each message.
#[derive(Debug)]
enum Format {
    /// A line for a message of this channel (Q5.1).
    Channel(Name),
    /// A line with the channel and the cursor (Z4.1).
    Feed,
    Translated(Box<Translation>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Replay,
    Live,
    /// The end of the response is queued. The node is told when it has been sent.
    Complete,
    Reported,
}

impl Reader {
    /// `header` is from [`compose_watcher`](mles_sansio::unstable::compose_watcher), and `head` begins the response.
    #[must_use]
    pub fn new(
        header: Frame,
        channel: Name,
        head: Vec<u8>,
        follows: bool,
        is_chunked: bool,
    ) -> Self {
        let mut unsent = ByteQueue::default();
        unsent.bytes = head;
        Self {
            header: Some(header),
            format: Format::Channel(channel),
            follows,
            is_chunked,
            stage: Stage::Replay,
            frame_head: Vec::new(),
            current: None,
            payload: Vec::new(),
            has_begun: false,
            has_gap: false,
            was_pinged: false,
            unsent,
            next_request: None,
        }
    }

    /// Marks the next message as one that follows a gap.
    pub fn report_gap(&mut self) {
        self.has_gap = true;
    }

    /// Whether the response ends by itself, in a way that allows a further request.
    #[must_use]
    pub fn has_last_chunk(&self) -> bool {
        self.is_chunked && !self.follows
    }

    /// Adds `Connection: close` to the head of the response, unless the head accepts a WebSocket.
    pub fn announce_close(&mut self) {
        if !self.is_websocket() {
            let head = &mut self.unsent.bytes;
            head.truncate(head.len() - "\r\n".len());
            head.extend_from_slice(b"Connection: close\r\n\r\n");
        }
    }

    /// Leaves the connection open after a complete response, and passes it to `serve`.
    pub fn keep_alive(&mut self, serve: impl FnOnce(Tls) + Send + 'static) {
        self.next_request = Some(NextRequest(Box::new(serve)));
    }

    /// Whether the socket has taken the whole response, and is ready for the next request.
    pub(crate) fn is_reusable(&self) -> bool {
        self.stage == Stage::Reported && self.next_request.is_some()
    }

    /// The output for frames, which writes lines to `socket`.
    pub(crate) fn sink<'a>(&'a mut self, socket: &'a mut impl FrameSink) -> impl FrameSink {
        LineSink(self, socket)
    }

    /// What a WebSocket client would answer. `is_flushed`: the socket has taken all lines.
    pub(crate) fn take_answer(&mut self, conn: ConnId, is_flushed: bool) -> Option<Event> {
        if self.stage == Stage::Complete && is_flushed {
            self.stage = Stage::Reported;
            let how = Ending::CloseFrame(1000);
            return Some(Event::Closed { conn, how });
        }
        std::mem::take(&mut self.was_pinged).then_some(Event::Pong { conn })
    }

    /// Queues the lines for a piece of the stream of frames.
    fn convert(&mut self, bytes: &[u8]) {
        // A WebSocket still has to pass its close frame on.
        if !matches!(self.stage, Stage::Complete | Stage::Reported) || self.is_websocket() {
            let lines = self.lines_of(bytes);
            self.queue(&lines);
        }
    }

    fn lines_of(&mut self, mut bytes: &[u8]) -> String {
        let is_websocket = self.is_websocket();
        let mut lines = String::new();
        while (self.stage != Stage::Complete || is_websocket)
            && let Some((first, left)) = self.current.take().or_else(|| self.next_frame(&mut bytes))
        {
            let (part, rest) = bytes.split_at(left.min(bytes.len()));
            self.payload.extend_from_slice(part);
            bytes = rest;
            match self.format {
                Format::Translated(_) => self.translate(first, part.len() == left, &mut lines),
                Format::Channel(_) | Format::Feed => {
                    self.convert_payload(first, part.len() == left, &mut lines);
                }
            }
            if part.len() < left {
                self.current = Some((first, left - part.len()));
                break;
            }
        }
        lines
    }

    fn queue(&mut self, lines: &str) {
        let out = &mut self.unsent.bytes;
        if !self.is_chunked {
            return out.extend_from_slice(lines.as_bytes());
        }
        if !lines.is_empty() {
            let size = format!("{:x}\r\n", lines.len());
            out.reserve(size.len() + lines.len() + 2);
            for part in [&size, lines, "\r\n"] {
                out.extend_from_slice(part.as_bytes());
            }
        }
        // Q5.3: after a close frame this is missing, so the client knows that it was cut off.
        if self.stage == Stage::Complete {
            out.extend_from_slice(b"0\r\n\r\n");
        }
    }

    /// Consumes the header of a frame. Returns its first byte and the length of its payload once it is complete.
    fn next_frame(&mut self, bytes: &mut &[u8]) -> Option<(u8, usize)> {
        loop {
            self.frame_head.push(*bytes.split_off_first()?);
            let length = match self.frame_head[1..] {
                [short @ ..126] => usize::from(short),
                [126, high, low] => usize::from(u16::from_be_bytes([high, low])),
                [127, a, b, c, d, e, f, g, h] => {
                    u64::from_be_bytes([a, b, c, d, e, f, g, h]) as usize
                }
                _ => continue,
            };
            let first = self.frame_head[0];
            self.frame_head.clear();
            return Some((first, length));
        }
    }

    fn convert_payload(&mut self, first: u8, is_whole: bool, lines: &mut String) {
        let kind = match first {
            TEXT => Kind::Text,
            BINARY => Kind::Binary,
            PING => {
                self.was_pinged = true;
                return lines.push('\n'); // Q5.2
            }
            _ => return self.payload.clear(),
        };
        if !self.has_begun && (is_whole || self.payload.len() > ENVELOPE_MAX + HEADER_MAX) {
            self.begin_line(kind, lines);
        }
        if !self.has_begun {
            return;
        }
        let used = write_payload(kind, &self.payload, is_whole, lines);
        self.payload.drain(..used);
        if is_whole {
            self.end_line(Content::Payload(kind), lines);
        }
    }

    fn end_line(&mut self, content: Content, lines: &mut String) {
        let mut line = Line::new(Layout::Http, content);
        line.is_replay = self.stage == Stage::Replay;
        line.follows_gap = std::mem::take(&mut self.has_gap);
        line.end(lines);
        (self.has_begun, self.payload) = (false, Vec::new());
    }

    /// Writes a line up to the message itself, unless the frame is the token, the mark, a notice or a join.
    fn begin_line(&mut self, kind: Kind, lines: &mut String) {
        let payload = std::mem::take(&mut self.payload).into();
        let whole = Frame { kind, payload };
        let Format::Channel(channel) = &self.format else {
            return self.begin_feed_line(&whole, lines);
        };
        let Some(Enveloped::Entry { envelope, frame }) = envelope::split(&whole) else {
            self.has_gap |= whole.payload == GAP_NOTICE;
            if whole.payload == WATCHER_MARK {
                self.end_replay();
            }
            return;
        };
        if announces(&frame, &envelope.uid, channel) {
            return; // Q5.1
        }
        let stub = frame
            .payload
            .is_empty()
            .then(|| Stub::parse(&whole))
            .flatten();
        let content = match stub {
            Some((stub, kind)) => Content::Stub(kind, stub),
            None => Content::Payload(kind),
        };
        Line::of_envelope(Layout::Http, content, &envelope).begin(lines);
        if stub.is_some() {
            return self.end_line(content, lines);
        }
        self.begin_payload(frame);
    }

    fn end_replay(&mut self) {
        self.stage = match self.follows {
            true => Stage::Live,
            false => Stage::Complete,
        };
    }

    /// `frame` contains the part of the payload that has arrived.
    fn begin_payload(&mut self, frame: Frame) {
        (self.has_begun, self.payload) = (true, frame.payload.into());
    }
}

struct LineSink<'a, S>(&'a mut Reader, &'a mut S);

impl<S: FrameSink> LineSink<'_, S> {
    fn write_unsent(&mut self) -> io::Result<()> {
        let Self(reader, socket) = self;
        while !reader.unsent.rest().is_empty() {
            let taken = socket.write(reader.unsent.rest())?;
            reader.unsent.advance(taken);
        }
        Ok(())
    }
}

impl<S: FrameSink> FrameSink for LineSink<'_, S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.write_unsent()?;
        let part = &bytes[..bytes.len().min(PIECE)];
        if let Some((taken, output)) = self.0.convert_shared(part) {
            let sent = match output.is_empty() {
                true => 0,
                false => match self.1.write(&output) {
                    Err(error) if error.kind() == io::ErrorKind::WouldBlock => 0,
                    written => written?,
                },
            };
            self.0.unsent.bytes.extend_from_slice(&output[sent..]);
            return Ok(taken);
        }
        self.0.convert(part);
        Ok(part.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.write_unsent()?;
        self.1.flush()
    }
}

/// The first byte of an unfragmented frame (RFC 6455 section 5.2).
const TEXT: u8 = 0x81;
const BINARY: u8 = 0x82;
const PING: u8 = 0x89;

/// Bytes of frames that are converted at once.
const PIECE: usize = 16 * 1024;

#[cfg(test)]
mod tests;
