//! Finds the cause for which a client waits or has ended.

use std::time::{Duration, Instant};

use mles_common::dial::{DialError, after_connection};
use mles_common::io::text::is_blank;
use mles_common::tls::client_trust::TrustHints;
use mles_sansio::access::Denial;
use mles_sansio::client::{ClientInput, ClientNotice, End, Goodbye};

use crate::{Cause, Event, Outage};

/// Remembers how dials and connections have ended.
#[derive(Debug)]
pub(super) struct Explainer {
    hints: TrustHints,
    has_key: bool,
    /// The number of refused messages, and the reason for the last one.
    rejections: Option<(u64, String)>,
    /// Why the last dial has failed.
    dial_failure: Option<Cause>,
    /// Why the server has refused the key, in its own words.
    denial: String,
    /// Consecutive connections that the server closed without a code and without a message.
    mute: u32,
    /// Whether the last close frame said that the operator has blocked the client (A9.2).
    is_blocked: bool,
    /// How and when the last connection ended.
    pub(super) last_closed: Option<(Goodbye, Instant)>,
}

impl Explainer {
    pub(super) fn new(hints: TrustHints, has_key: bool) -> Self {
        Self {
            hints,
            has_key,
            rejections: None,
            dial_failure: None,
            denial: String::new(),
            mute: 0,
            is_blocked: false,
            last_closed: None,
        }
    }

    pub(super) fn note_input(&mut self, input: &ClientInput) {
        if let ClientInput::Frame { .. } = input {
            self.mute = 0;
        } else if let ClientInput::Closed { how, .. } = *input {
            self.mute += u32::from(how == Goodbye::Close(1005));
            self.last_closed = Some((how, Instant::now()));
        }
    }

    pub(super) fn note_dial_error(&mut self, error: DialError) {
        self.dial_failure = Some(match self.last_closed {
            Some((Goodbye::Close(1012), at)) if !error.permanent && at.elapsed() < RESTART_TIME => {
                Cause::Restarting
            }
            _ if error.is_untrusted => Cause::Untrusted(error.text),
            Some(_) => Cause::Unreachable(after_connection(&error.text)),
            None => Cause::Unreachable(error.text),
        });
    }

    pub(super) fn note_close_reason(&mut self, code: u16, reason: &str) {
        if code == 4001 {
            self.denial = printable(reason);
        }
        self.is_blocked = code == 4004 && reason == Denial::Blocked.reason();
    }

    /// Returns the reason as the user gets it.
    pub(super) fn note_rejection(&mut self, reason: &str) -> String {
        let reason = if reason.is_empty() {
            "no reason is known".to_owned()
        } else {
            printable(reason)
        };
        let earlier = self.rejections.take().map_or(0, |(count, _)| count);
        self.rejections = Some((earlier + 1, reason.clone()));
        reason
    }

    /// The event for the user.
    pub(super) fn event(&mut self, notice: ClientNotice) -> Event {
        match notice {
            ClientNotice::Connected => Event::Connected,
            ClientNotice::Waiting { after, delay } => Event::Waiting {
                why: Outage {
                    cause: self.cause_of_outage(after),
                    retry_in: delay,
                },
            },
            ClientNotice::Resumed { gap_possible } => Event::Resumed { gap_possible },
            ClientNotice::CaughtUp { resent } => Event::CaughtUp { resent },
            ClientNotice::Ended(End::Done | End::NotStored { .. }) if self.rejections.is_some() => {
                let text = match self.rejections.take().unwrap_or_default() {
                    (1, reason) => format!("the server has refused a message: {reason}"),
                    (count, reason) => format!(
                        "the server has refused {count} messages, the last one for this reason: {reason}"
                    ),
                };
                Event::Ended {
                    end: End::Refused { code: 4001 },
                    why: Cause::Denied(text),
                }
            }
            ClientNotice::Ended(end) => Event::Ended {
                end,
                why: self.cause_of_end(end),
            },
        }
    }

    /// `after` is `None` if a dial has failed.
    fn cause_of_outage(&mut self, after: Option<Goodbye>) -> Cause {
        match after {
            None => self.dial_failure.take().unwrap_or(Cause::NoAnswer),
            Some(Goodbye::Lost) => Cause::Lost,
            Some(Goodbye::Close(1012)) => Cause::Restarting,
            Some(Goodbye::Close(4004)) if self.is_blocked => Cause::Blocked,
            Some(Goodbye::Close(4008)) => Cause::TooSlow,
            // Reported only if the client omits such messages; otherwise it ends.
            Some(Goodbye::Close(1009)) => Cause::TooBig,
            Some(Goodbye::Close(1005)) if self.mute > 1 => Cause::Mute,
            Some(Goodbye::Close(code)) => Cause::Closed(code),
        }
    }

    fn cause_of_end(&mut self, end: End) -> Cause {
        let is_orderly = matches!(self.last_closed, Some((Goodbye::Close(1000), _)));
        match end {
            // The server has announced that the key may only read, and has sent no receipt.
            End::Refused { code: 4001 } if is_orderly => {
                let denial = if self.has_key {
                    Denial::ReadOnly
                } else {
                    Denial::AdmittedToRead
                };
                Cause::Denied(denial.reason().to_owned())
            }
            End::Refused { code: 4001 } if Denial::is_reason(&self.denial) => {
                Cause::Denied(format!("{} (4001)", self.denial)) // A7.1
            }
            End::Refused { code: 4001 } => Cause::WrongKey {
                setting: self.hints.key,
            },
            End::Unreachable => self.dial_failure.take().unwrap_or(Cause::Ended(end)),
            End::Done
            | End::Unproved { .. }
            | End::Assumed { .. }
            | End::NotStored { .. }
            | End::Refused { .. } => Cause::Ended(end),
        }
    }
}

fn printable(text: &str) -> String {
    text.chars()
        .filter(|c| !is_blank(*c) || *c == ' ')
        .collect()
}

/// For this long after a server has announced a restart, that restart explains a failed dial.
pub(super) const RESTART_TIME: Duration = Duration::from_secs(30);
