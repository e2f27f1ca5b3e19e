//! One end of a WebSocket: what a case has it say, and what it hears.

mod event;
mod expect;
mod freedom;
mod message;

use std::time::{Duration, Instant};

use crate::connection::Connection;
use crate::throttle::Meter;
use crate::transcript::{Way, shown_frame};
use crate::wire::{Close, Decoder, End, Frame, Opcode, Piece, Read};
use crate::{Judged, Stop};

pub(crate) use event::Arrival;
pub use event::Event;
pub(crate) use expect::missed;
pub use message::{Message, listed};

/// One end of a WebSocket.
#[derive(Debug)]
pub struct Session {
    connection: Connection,
    decoder: Decoder,
    /// Whether this is the client's end, whose frames are masked.
    is_client: bool,
    pub(crate) channel: String,
    /// Whether pings are answered as soon as they are heard. They are, unless a case wants otherwise.
    pub answers_pings: bool,
    /// Whether announcements are heard. If not, everything that reads as an announcement on the session's channel is
    /// passed over: most cases are not about it.
    pub hears_announcements: bool,
    /// What has come of a fragmented message.
    unfinished: Option<(bool, Vec<u8>, usize)>,
    ended: Option<End>,
    /// Whether a close frame has come.
    is_closed: bool,
    /// After how long a silence the other end takes this one for dead (K1.2), if it does.
    pub(crate) dead_after: Option<Duration>,
    /// When something was sent for the last time.
    spoke: Instant,
    /// How long nothing was sent at most.
    silence: Duration,
    /// The payload of the latest ping.
    pub(crate) pinged_with: Vec<u8>,
    /// Counts the messages if a send rate applies to them.
    pub(crate) meter: Option<Meter>,
}

/// The longest frame that is taken from an implementation.
const FRAME_MAX: u64 = 1 << 30;

impl Session {
    pub(crate) fn new(
        connection: Connection,
        early: &[u8],
        is_client: bool,
        channel: &str,
    ) -> Self {
        let mut decoder = Decoder::new(FRAME_MAX);
        decoder.push(early);
        Self {
            connection,
            decoder,
            is_client,
            channel: channel.to_owned(),
            answers_pings: true,
            hears_announcements: false,
            unfinished: None,
            ended: None,
            is_closed: false,
            dead_after: None,
            spoke: Instant::now(),
            silence: Duration::ZERO,
            pinged_with: Vec::new(),
            meter: None,
        }
    }

    /// Whose session it is.
    #[must_use]
    pub fn who(&self) -> &str {
        &self.connection.who
    }

    /// The same, and announcements are heard.
    #[must_use]
    pub fn hearing_announcements(mut self) -> Self {
        self.hears_announcements = true;
        self
    }

    /// Takes the session for one on another channel, as to what reads as an announcement.
    pub fn is_on(&mut self, channel: &str) {
        self.channel = channel.to_owned();
    }

    /// How long something that has to happen at once may take.
    #[must_use]
    pub fn patience(&self) -> Duration {
        self.connection.patience
    }

    /// What has to happen at once may take as long as this from now on.
    #[must_use]
    pub fn patient_for(mut self, time: Duration) -> Self {
        self.connection.patience = time;
        self
    }

    /// Whether a close frame, or the end of the connection, has been heard.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        self.ended.is_some() || self.is_closed
    }

    /// Whether the other end has gone, as far as it shows without reading: nothing can be sent to it any more.
    #[must_use]
    pub fn is_gone(&mut self) -> bool {
        const SOON: Duration = Duration::from_millis(100);
        let bytes = Frame::pong("").encode();
        let sent = self.connection.stream.write(&bytes, SOON);
        matches!(sent, Err(Some(_)))
    }

    /// Lets the end here take much at a time again, where it took little that nobody read.
    pub fn widen(&self) {
        const WIDE: usize = 1 << 20;
        let socket = socket2::SockRef::from(self.connection.stream.tcp());
        let _ = socket.set_recv_buffer_size(WIDE);
    }

    /// Sends a frame; masked if this is the client's end, and the frame says nothing else.
    pub fn send(&mut self, frame: &Frame) -> Judged {
        self.send_bytes(&self.encoded(frame), &shown_frame(frame))
    }

    /// Sends frames in one write.
    pub fn send_together(&mut self, frames: &[Frame]) -> Judged {
        let bytes: Vec<_> = frames.iter().map(|frame| self.encoded(frame)).collect();
        let told: Vec<_> = frames.iter().map(shown_frame).collect();
        self.send_bytes(
            &bytes.concat(),
            &format!("{} (in one write)", told.join(", ")),
        )
    }

    fn encoded(&self, frame: &Frame) -> Vec<u8> {
        let mut frame = frame.clone();
        frame.masked &= self.is_client;
        frame.encode()
    }

    /// Sends a text message.
    pub fn say(&mut self, text: &str) -> Judged {
        self.send(&Frame::text(text))
    }

    /// Sends these bytes, whatever they are.
    pub fn send_bytes(&mut self, bytes: &[u8], what: &str) -> Judged {
        self.send_cut(bytes, &[], what)
    }

    fn send_cut(&mut self, bytes: &[u8], cuts: &[usize], what: &str) -> Judged {
        if let Some(meter) = &mut self.meter {
            meter.charge(bytes)?;
        }
        self.silence = self.silence.max(self.spoke.elapsed());
        self.spoke = Instant::now();
        self.connection.send_cut(bytes, cuts, what)
    }

    /// The next event, or nothing in this time. Pings are answered, and pongs are ignored.
    ///
    /// # Errors
    /// What comes is no WebSocket frame that the other end may send.
    pub fn next(&mut self, within: Duration) -> Judged<Option<Event>> {
        self.next_that(within, |_| true)
    }

    /// The next event, ping or pong, or nothing in this time.
    pub(crate) fn arrival(&mut self, within: Duration) -> Judged<Option<Arrival>> {
        let deadline = Instant::now() + within;
        let mut buffer = vec![0; 1 << 16];
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            match self.decoder.next_piece() {
                Ok(Some(Piece::Frame(frame))) => {
                    if let Some(arrival) = self.take(frame)? {
                        return Ok(Some(arrival));
                    }
                    continue;
                }
                Ok(None) => {}
                Ok(Some(Piece::Part { .. })) => return Err(not_rfc6455("a frame above 1 GiB")),
                Err(fault) => return Err(not_rfc6455(fault.0)),
            }
            if let Some(end) = &self.ended {
                return Ok(Some(Arrival::Event(Event::End(end.clone()))));
            }
            match self.connection.stream.read(&mut buffer, left) {
                Read::Bytes(count) => self.decoder.push(&buffer[..count]),
                Read::Nothing if left.is_zero() => return Ok(None),
                Read::Nothing => {}
                Read::End(end) => {
                    self.note(&end.to_string());
                    self.ended = Some(end);
                }
            }
        }
    }

    /// The next event for which this holds, or nothing in this time. Others are passed over.
    pub(crate) fn next_that(
        &mut self,
        within: Duration,
        mut is_it: impl FnMut(&Event) -> bool,
    ) -> Judged<Option<Event>> {
        let is_event = |arrival: &Arrival| matches!(arrival, Arrival::Event(event) if is_it(event));
        Ok(match self.arrival_that(within, is_event)? {
            Some(Arrival::Event(event)) => Some(event),
            Some(Arrival::Ping(_) | Arrival::Pong(_)) | None => None,
        })
    }

    /// The same for events, pings and pongs.
    pub(crate) fn arrival_that(
        &mut self,
        within: Duration,
        mut is_it: impl FnMut(&Arrival) -> bool,
    ) -> Judged<Option<Arrival>> {
        let deadline = Instant::now() + within;
        loop {
            match self.arrival(deadline.saturating_duration_since(Instant::now()))? {
                Some(arrival) if !is_it(&arrival) => {}
                other => return Ok(other),
            }
        }
    }

    /// Goes on only if a session that means to answer pings was not closed because the tester did not get to it.
    fn is_for_something_else(&self, close: &Close) -> Judged {
        let silence = self.spoke.elapsed().max(self.silence);
        let too_long = self.dead_after.filter(|time| silence >= *time * 9 / 10);
        match too_long {
            Some(time) if self.answers_pings && close.code == Some(4005) => {
                Err(Stop::Skip(format!(
                    "{} was closed for a silence of {:.1} s: what the case does takes longer than that here (ping-interval)",
                    self.who(),
                    time.as_secs_f32()
                )))
            }
            _ => Ok(()),
        }
    }

    fn take(&mut self, frame: Frame) -> Judged<Option<Arrival>> {
        let transcript = self.connection.transcript.clone();
        transcript.add(&self.connection.who, Way::Came, shown_frame(&frame));
        if frame.masked == self.is_client {
            let what = if frame.masked {
                "a masked frame"
            } else {
                "a frame without a mask"
            };
            return Err(not_rfc6455(what));
        }
        if frame.reserved != 0 {
            return Err(not_rfc6455("a frame with reserved bits set"));
        }
        if frame.opcode.is_control() && (!frame.fin || frame.payload.len() > 125) {
            return Err(not_rfc6455(
                "a control frame that is fragmented or too long",
            ));
        }
        Ok(match frame.opcode {
            Opcode::PING => {
                self.pinged_with.clone_from(&frame.payload);
                if self.answers_pings {
                    self.send(&Frame::pong(frame.payload.clone()))?;
                }
                Some(Arrival::Ping(frame.payload))
            }
            Opcode::PONG => Some(Arrival::Pong(frame.payload)),
            Opcode::CLOSE => {
                self.is_closed = true;
                let close = frame.as_close();
                self.is_for_something_else(&close)?;
                Some(Arrival::Event(Event::Close(close)))
            }
            Opcode::TEXT | Opcode::BINARY | Opcode::CONTINUATION => {
                let begun = self.unfinished.take();
                let (text, mut payload, frames) = match (begun, frame.opcode) {
                    (None, Opcode::CONTINUATION) => {
                        return Err(not_rfc6455("a continuation of nothing"));
                    }
                    (Some(begun), Opcode::CONTINUATION) => begun,
                    (Some(_), _) => {
                        return Err(not_rfc6455("a new message within a fragmented one"));
                    }
                    (None, opcode) => (opcode == Opcode::TEXT, Vec::new(), 0),
                };
                payload.extend(frame.payload);
                if !frame.fin {
                    self.unfinished = Some((text, payload, frames + 1));
                    return Ok(None);
                }
                if text && std::str::from_utf8(&payload).is_err() {
                    return Err(not_rfc6455("a text message that is not UTF-8"));
                }
                let message = Message {
                    text,
                    payload,
                    frames: frames + 1,
                };
                if !self.hears_announcements && message.announces_on(&self.channel) {
                    return Ok(None);
                }
                Some(Arrival::Event(Event::Message(message)))
            }
            other => return Err(not_rfc6455(&format!("a frame with {other}"))),
        })
    }

    /// Says goodbye, waits for the answer at most as long as patience goes, and ends the connection. What comes of it is
    /// of no interest.
    pub fn leave(mut self) {
        if self.send(&Frame::close(1000, "")).is_ok() {
            let _ = self.close_frame("");
        }
        self.connection.stream.finish();
    }

    /// Ends the connection as a process that is killed does.
    pub fn vanish(self) {
        self.note("ends the connection without a close frame");
        self.connection.stream.cut();
    }

    /// The connection below.
    pub fn connection(&mut self) -> &mut Connection {
        &mut self.connection
    }

    /// Adds a line to the transcript.
    pub fn note(&self, what: &str) {
        self.connection.transcript.add(self.who(), Way::Note, what);
    }
}

fn not_rfc6455(what: &str) -> Stop {
    Stop::fail("frames that RFC 6455 allows", what)
}
