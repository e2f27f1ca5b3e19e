//! The errors of an endpoint.

use std::{fmt, io};

/// Why a call of an [`Endpoint`](crate::Endpoint) has failed.
#[derive(Debug)]
#[non_exhaustive]
pub enum Error {
    /// The system has no random numbers.
    NoRandomness(io::Error),
    /// The URL of a peer or a bridge is invalid. The text says why.
    InvalidUrl(String),
    /// There are peers to dial, but neither `config.peering.key` nor `config.peering.open` is set.
    NoPeerKey,
    /// With `config.peering.open`, anybody could join as a peer, without your program's decision.
    OpenPeering,
    /// The bytes of a history are incomplete or changed, or from a later version.
    DamagedHistory,
    /// Your function has failed to store the history. The text is that of its error.
    NotStored(String),
    /// The session has ended, or is about to be closed because it reads too slowly.
    NoSession,
    /// A uid or a channel's name is empty or contains U+0000, or together they exceed 4,096 bytes.
    InvalidName,
    /// A message exceeds [`Limits::max_message`](crate::Limits::max_message), or a text is not UTF-8.
    InvalidMessage,
    /// The endpoint is shutting down.
    ShuttingDown,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoRandomness(error) => write!(f, "no random numbers: {error}"),
            Self::InvalidUrl(why) => f.write_str(why),
            Self::NoPeerKey => f.write_str("peers need a key: set config.peering.key"),
            Self::OpenPeering => {
                f.write_str("open peering would bypass the admission: set config.peering.key")
            }
            Self::InvalidName => f.write_str("a name is empty or too long, or contains U+0000"),
            Self::InvalidMessage => {
                f.write_str("the message is too large, or its text is not UTF-8")
            }
            Self::NotStored(why) => write!(f, "cannot store the history: {why}"),
            Self::NoSession => f.write_str("the session has ended"),
            Self::ShuttingDown => f.write_str("the endpoint is shutting down"),
            Self::DamagedHistory => {
                f.write_str("the saved history is damaged, or has an unknown format")
            }
        }
    }
}

impl std::error::Error for Error {}
