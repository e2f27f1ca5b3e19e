//! The errors of an endpoint.

use std::{fmt, io};

/// Why a call of an [`Endpoint`](crate::Endpoint) has failed. The call has changed nothing.
#[derive(Debug)]
#[non_exhaustive]
pub enum Error {
    /// The system has no random numbers.
    NoRandomness(io::Error),
    /// The URL of a peer or a bridge is invalid. The text says why.
    InvalidUrl(String),
    /// There are peers to dial, but neither `config.peering.key` nor `config.peering.open` is set.
    NoPeerKey,
    /// The bytes are not the complete result of [`Endpoint::save`](crate::Endpoint::save).
    DamagedHistory,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoRandomness(error) => write!(f, "no random numbers: {error}"),
            Self::InvalidUrl(why) => f.write_str(why),
            Self::NoPeerKey => f.write_str("peers need a key: set config.peering.key"),
            Self::DamagedHistory => {
                f.write_str("the saved history is damaged, or has an unknown format")
            }
        }
    }
}

impl std::error::Error for Error {}
