//! The freedoms of a sender: TCP lets it split and join its writes anywhere, and RFC 6455 lets it
//! send a message in fragments, and a ping at any time.

use std::time::Instant;

use super::{Arrival, Event, Message, Session, listed, missed};
use crate::case::{Judged, holds};
use crate::random::Random;
use crate::transcript::shown_frame;
use crate::wire::Frame;

/// The longest header of a frame, and the first two bytes of its payload.
const FRAME_START: usize = 16;

impl Session {
    /// Sends a frame with a separate write for each of its first bytes, and for its last byte.
    pub(crate) fn send_in_pieces(&mut self, frame: &Frame) -> Judged {
        let bytes = self.encoded(frame);
        let cuts = Vec::from_iter((1..=FRAME_START).chain([bytes.len() - 1]));
        self.send_cut(&bytes, &cuts, &shown_frame(frame))
    }

    /// Sends messages in fragments and writes that `random` chooses.
    pub(crate) fn send_freely(&mut self, messages: &[Message], random: &mut Random) -> Judged {
        let (mut bytes, mut cuts, mut told) = (Vec::new(), Vec::new(), Vec::new());
        let frames = messages.iter().flat_map(|it| fragments(it, random));
        let frames = Vec::from_iter(frames);
        for (index, frame) in frames.iter().enumerate() {
            let encoded = self.encoded(frame);
            for reach in [FRAME_START, encoded.len()] {
                if random.one_in(8) {
                    cuts.push(bytes.len() + random.below(reach as u64) as usize);
                }
            }
            bytes.extend(encoded);
            told.push(shown_frame(frame));

            let joins_the_next = index + 1 < frames.len() && random.one_in(2);
            if !joins_the_next {
                self.send_cut(&bytes, &cuts, &told.join(", and "))?;
                (bytes, cuts, told) = Default::default();
            }
        }
        Ok(())
    }

    /// Receives these messages, and meanwhile sends a new ping for each pong. Afterwards, no ping
    /// is unanswered.
    pub(crate) fn hears_while_it_pings(&mut self, messages: &[Message]) -> Judged {
        for message in messages {
            let expected = format!("{} receives {message}", self.who());
            let deadline = Instant::now() + self.patience();
            // Pongs may overtake messages (L3.5), so endless pings could hold the message back.
            let last_ping = Instant::now() + self.patience() / 4;
            loop {
                let left = deadline.checked_duration_since(Instant::now());
                match left.map_or(Ok(None), |left| self.arrival(left))? {
                    Some(Arrival::Event(Event::Message(came))) if came.equals(message) => break,
                    Some(Arrival::Pong(_)) if Instant::now() < last_ping => {
                        self.send(&Frame::ping("ping"))?;
                    }
                    Some(Arrival::Ping(_) | Arrival::Pong(_)) => {}
                    other => return Err(missed(expected, other, self.patience())),
                }
            }
        }
        self.send(&Frame::ping("the last ping"))?;
        let further = self.pong(b"the last ping")?;
        let expected = format!("{} receives no further message", self.who());
        holds(further.is_empty(), expected, listed(&further))
    }
}

/// The frames of a message. A fragment may be empty, or end within a character.
fn fragments(message: &Message, random: &mut Random) -> Vec<Frame> {
    let (mut frames, mut last) = (Vec::new(), message.frame());
    while random.one_in(5) {
        let length = random.below(last.payload.len() as u64 + 1) as usize;
        let rest = Frame::continuation(last.payload.split_off(length));
        frames.push(std::mem::replace(&mut last, rest).unfinished());
        if random.one_in(3) {
            frames.push(Frame::ping("between fragments"));
        }
    }
    frames.push(last);
    frames
}
