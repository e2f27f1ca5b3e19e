//! Explains to the user why a client waits or has ended.

use std::time::{Duration, Instant};

use mles_sansio::access::Denial;
use mles_sansio::client::{ClientEvent, ClientNotice, End, Goodbye};

use crate::client::Event;
use crate::client::dial::{DialError, after_connection};
use crate::io::text::is_blank;
use crate::tls::client_trust::TrustHints;

/// Remembers how dials and connections have ended.
#[derive(Debug)]
pub(super) struct Explainer {
    pub(super) hints: TrustHints,
    /// The error of the last dial, or why the server has refused the key.
    failure: String,
    /// Consecutive connections that the server closed without a code and without a message.
    mute: u32,
    /// Whether the last close frame said that the operator has blocked the client (A9.2).
    is_blocked: bool,
    /// How and when the last connection ended.
    pub(super) last_closed: Option<(Goodbye, Instant)>,
}

impl Explainer {
    pub(super) fn new() -> Self {
        Self {
            hints: TrustHints::LIBRARY,
            failure: String::new(),
            mute: 0,
            is_blocked: false,
            last_closed: None,
        }
    }

    pub(super) fn note_event(&mut self, event: &ClientEvent) {
        if let ClientEvent::Frame { .. } = event {
            self.mute = 0;
        } else if let ClientEvent::Closed { how, .. } = *event {
            self.mute += u32::from(how == Goodbye::Close(1005));
            self.last_closed = Some((how, Instant::now()));
        }
    }

    pub(super) fn note_dial_error(&mut self, error: DialError) {
        self.failure = match self.last_closed {
            Some((Goodbye::Close(1012), at)) if !error.permanent && at.elapsed() < RESTART_TIME => {
                RESTARTS.to_owned()
            }
            Some(_) => after_connection(&error.text),
            None => error.text,
        };
    }

    pub(super) fn note_close_reason(&mut self, code: u16, reason: &str) {
        if code == 4001 {
            let shown = reason.chars().filter(|c| !is_blank(*c) || *c == ' ');
            self.failure = shown.collect();
        }
        self.is_blocked = code == 4004 && reason == Denial::Blocked.reason();
    }

    /// The event for the user, with an explanation if the client waits or has ended.
    pub(super) fn event(&mut self, notice: ClientNotice) -> Event {
        match notice {
            ClientNotice::Connected => Event::Connected,
            ClientNotice::Waiting { after, delay } => {
                let what = match after {
                    None if self.failure.is_empty() => "the server does not answer".to_owned(),
                    None => std::mem::take(&mut self.failure),
                    Some(Goodbye::Lost) => "the connection is lost".to_owned(),
                    Some(Goodbye::Close(1012)) => RESTARTS.to_owned(),
                    Some(Goodbye::Close(4004)) if self.is_blocked => {
                        "the operator has blocked this client for a while (4004)".to_owned()
                    }
                    Some(Goodbye::Close(4008)) => "messages were read too slowly".to_owned(),
                    // Reported only if the client omits such messages; otherwise it ends.
                    Some(Goodbye::Close(1009)) => {
                        "a message is too big for the server (1009) and is omitted".to_owned()
                    }
                    // Older servers reject a client like this.
                    Some(Goodbye::Close(1005)) if self.mute > 1 => {
                        "the server closes the connection again and again without a reason: are key, name and channel right?".to_owned()
                    }
                    Some(Goodbye::Close(code)) => {
                        format!("the server has closed the connection ({code})")
                    }
                };
                let why = format!("{what}; trying again in {:.1} s", delay.as_secs_f64());
                Event::Waiting { why }
            }
            ClientNotice::Resumed { gap_possible } => Event::Resumed { gap_possible },
            ClientNotice::CaughtUp { resent } => Event::CaughtUp { resent },
            ClientNotice::Ended(end) => {
                let is_orderly = matches!(self.last_closed, Some((Goodbye::Close(1000), _)));
                let why = match end {
                    // The server has announced that the key may only read, and has sent no receipt.
                    End::Refused { code: 4001 } if is_orderly => {
                        Denial::ReadOnly.reason().to_owned()
                    }
                    End::Unreachable if !self.failure.is_empty() => {
                        std::mem::take(&mut self.failure)
                    }
                    End::Refused { code: 4001 } if Denial::is_reason(&self.failure) => {
                        format!("{} (4001)", self.failure) // A7.1
                    }
                    End::Refused { code: 4001 } => format!(
                        "the key is missing or wrong (4001): give the key of this server with {}, or none if it has none",
                        self.hints.key
                    ),
                    End::Unreachable
                    | End::Done
                    | End::Unproved { .. }
                    | End::Assumed { .. }
                    | End::NotStored { .. }
                    | End::Refused { .. } => end.to_string(),
                };
                Event::Ended { end, why }
            }
        }
    }
}

const RESTARTS: &str = "the server restarts";

/// For this long after a server has announced a restart, that restart explains a failed dial.
pub(super) const RESTART_TIME: Duration = Duration::from_secs(30);
