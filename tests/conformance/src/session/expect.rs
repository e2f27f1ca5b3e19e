//! Waits for what a case expects to arrive, and describes what has come instead.

use std::fmt;
use std::time::Duration;

use super::{Arrival, Event, Message, Session};
use crate::case::{IN_A_VALID_SESSION, holds};
use crate::transcript::shown;
use crate::wire::{Close, End};
use crate::{Judged, Stop};

impl Session {
    /// The next message.
    pub fn message(&mut self, expected: &str) -> Judged<Message> {
        match self.next(self.patience())? {
            Some(Event::Message(message)) => Ok(message),
            other => {
                let expected = format!("{} receives {expected}", self.who());
                Err(match other {
                    Some(end) if self.is_client => Stop::closed(&expected, &end),
                    _ => missed(expected, other, self.patience()),
                })
            }
        }
    }

    /// Fails if the server has closed this session, which is valid. Discards the messages that have arrived.
    pub(crate) fn is_still_open(&mut self) -> Judged {
        match self.next_that(Duration::ZERO, Event::is_last)? {
            Some(end) => Err(Stop::closed(&format!("{} can send", self.who()), &end)),
            None => Ok(()),
        }
    }

    /// The next message is this text.
    pub fn hears(&mut self, text: &str) -> Judged {
        self.hears_message(&Message::text(text))
    }

    /// The next message is this one.
    pub fn hears_message(&mut self, message: &Message) -> Judged {
        let came = self.message(&message.to_string())?;
        holds(
            came.equals(message),
            format!("{} receives {message}", self.who()),
            came.to_string(),
        )
    }

    /// The next messages are these.
    pub fn hears_all(&mut self, messages: &[Message]) -> Judged {
        messages
            .iter()
            .try_for_each(|message| self.hears_message(message))
    }

    /// What comes before this text.
    pub fn until(&mut self, marker: &str) -> Judged<Vec<Message>> {
        let mut before: Vec<Message> = Vec::new();
        loop {
            let message = match self.message(&format!("text {marker:?} at last")) {
                Ok(message) => message,
                Err(stop) => return Err(stop.after(&before, marker)),
            };
            if message.equals(&Message::text(marker)) {
                return Ok(before);
            }
            before.push(message);
        }
    }

    /// Waits for a pong with this payload, and gives the messages that came before.
    pub fn pong(&mut self, payload: &[u8]) -> Judged<Vec<Message>> {
        let expected = format!("{} receives pong {}", self.who(), shown(payload));
        let (mut before, mut another) = (Vec::new(), None);
        let came = self.arrival_that(self.patience(), |arrival| {
            match arrival {
                Arrival::Pong(came) if came == payload => return true,
                // Anybody may send one that nothing has asked for (RFC 6455, 5.5.3).
                Arrival::Pong(_) => another = Some(arrival.clone()),
                Arrival::Event(Event::Message(message)) => before.push(message.clone()),
                Arrival::Ping(_) | Arrival::Event(_) => {}
            }
            arrival.is_last()
        })?;
        match (came, another) {
            (Some(Arrival::Pong(_)), _) => Ok(before),
            (None, Some(other)) => Err(Stop::fail(expected, format!("{other}, and no other"))),
            (other, _) => Err(missed(expected, other, self.patience())),
        }
    }

    /// Waits for a ping.
    pub fn ping(&mut self) -> Judged {
        let is_it = |arrival: &Arrival| matches!(arrival, Arrival::Ping(_)) || arrival.is_last();
        match self.arrival_that(self.patience(), is_it)? {
            Some(Arrival::Ping(_)) => Ok(()),
            other => Err(missed(
                format!("{} receives a ping", self.who()),
                other,
                self.patience(),
            )),
        }
    }

    /// Waits for a close frame with this code. What else comes before is passed over.
    pub fn closed(&mut self, code: u16) -> Judged<Close> {
        let expected = format!("{} is closed with {code}", self.who());
        let close = self.close_frame(&expected)?;
        holds(close.code == Some(code), expected, close.to_string()).map(|()| close)
    }

    /// Waits for a close frame of any code.
    pub fn close_frame(&mut self, expected: &str) -> Judged<Close> {
        match self.next_that(self.patience(), Event::is_last)? {
            Some(Event::Close(close)) => Ok(close),
            Some(end) => Err(Stop::fail(
                expected,
                format!("{end}, without a close frame"),
            )),
            None => Err(missed(expected, None::<Event>, self.patience())),
        }
    }

    /// Waits for the end of the connection. A close frame before it is passed over, a message is not.
    pub fn ends(&mut self, within: Duration) -> Judged<End> {
        let is_it = |event: &Event| matches!(event, Event::End(_) | Event::Message(_));
        let came = match self.next_that(within, is_it)? {
            Some(Event::End(end)) => return Ok(end),
            Some(message) => message.to_string(),
            None => format!("it is open after {:.1} s", within.as_secs_f32()),
        };
        Err(Stop::fail(
            format!("{}'s connection ends", self.who()),
            came,
        ))
    }

    /// For this time, no event comes.
    pub fn hears_nothing(&mut self, time: Duration) -> Judged {
        match self.next(time)? {
            None => Ok(()),
            came => Err(missed(
                format!("{} receives nothing", self.who()),
                came,
                time,
            )),
        }
    }
}

impl Stop {
    /// The server has ended a valid session. That is a failure in any case, also during its
    /// preparation, unless the server shuts down or is full, or the tester has been too slow.
    pub(crate) fn closed(expected: &str, end: &Event) -> Self {
        const PERMITTED: [Option<u16>; 4] = [Some(1012), Some(4003), Some(4004), Some(4008)];
        let is_permitted = matches!(end, Event::Close(close) if PERMITTED.contains(&close.code));
        let session = if is_permitted { "" } else { IN_A_VALID_SESSION };
        Self::fail(format!("{expected}{session}"), end.to_string())
    }

    /// The same, which says so if what was waited for has come as binary.
    fn after(self, before: &[Message], marker: &str) -> Self {
        let mut before = before.iter();
        let alike = before.find(|message| message.payload == marker.as_bytes());
        match (self, alike) {
            (Self::Fail { expected, came }, Some(alike)) => {
                Self::fail(expected, format!("{alike}, which is not text, then {came}"))
            }
            (stop, _) => stop,
        }
    }
}

/// The failure that something else has come than was expected, or nothing in this time.
pub(crate) fn missed(
    expected: impl Into<String>,
    came: Option<impl fmt::Display>,
    within: Duration,
) -> Stop {
    let nothing = format!("nothing within {:.1} s", within.as_secs_f32());
    Stop::fail(expected, came.map_or(nothing, |came| came.to_string()))
}
