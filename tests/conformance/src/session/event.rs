//! What a session receives.

use std::fmt;

use super::Message;
use crate::transcript::shown;
use crate::wire::{Close, End};

/// What a session hears.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A message.
    Message(Message),
    /// A ping.
    Ping(Vec<u8>),
    /// A pong.
    Pong(Vec<u8>),
    /// A close frame.
    Close(Close),
    /// The end of the connection.
    End(End),
}

impl Event {
    /// Whether it ends the session: a close frame, or the end of the connection.
    pub(crate) fn is_last(&self) -> bool {
        matches!(self, Self::Close(_) | Self::End(_))
    }

    /// Whether it is neither a ping nor a pong, which may come at any time.
    pub(crate) fn is_news(&self) -> bool {
        !matches!(self, Self::Ping(_) | Self::Pong(_))
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Message(message) => message.fmt(f),
            Self::Ping(payload) => write!(f, "ping {}", shown(payload)),
            Self::Pong(payload) => write!(f, "pong {}", shown(payload)),
            Self::Close(close) => close.fmt(f),
            Self::End(end) => end.fmt(f),
        }
    }
}
