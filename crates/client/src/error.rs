//! Errors of the client.

use std::fmt;

use mles_sansio::client::End;

use crate::Cause;

/// Why an operation failed. The text is one line that says what to do.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Error {
    /// The address or an option is invalid.
    Invalid(String),
    /// The server can't be reached, or is not trusted.
    Unreachable(String),
    /// The server has rejected the client.
    Refused {
        /// The close code, such as 4001 for a wrong key and 4002 for a name in use.
        code: u16,
        /// What to do.
        text: String,
    },
    /// The message is larger than the client's queue.
    TooBig(String),
    /// Messages may not have arrived: the server has not confirmed them.
    Unconfirmed {
        /// Their number.
        messages: u64,
        /// What has happened.
        text: String,
    },
    /// All messages were delivered, but the server may not have stored some, for example because its disk is full.
    /// Members who were online have them, so sending them again repeats them.
    NotStored {
        /// The number of messages that may not be stored.
        messages: u64,
        /// What has happened.
        text: String,
    },
    /// The client is finishing, or has ended without an error. After a failure, [`Client::send`](crate::Client::send)
    /// returns that failure instead, such as [`Refused`](Self::Refused).
    Ended,
    /// The operating system has no thread or no file descriptor, or the client's thread has panicked.
    System(String),
}

impl Error {
    /// The result of a client that has ended.
    pub(crate) fn of(end: End, why: &Cause) -> Result<(), Self> {
        let text = why.to_string();
        Err(match end {
            End::Done => return Ok(()),
            End::Refused { code } => Self::Refused { code, text },
            End::NotStored { messages } => Self::NotStored { messages, text },
            End::Unreachable => Self::Unreachable(text),
            End::Unproved { messages } | End::Assumed { messages } => {
                Self::Unconfirmed { messages, text }
            }
        })
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Invalid(text)
            | Self::Unreachable(text)
            | Self::Refused { text, .. }
            | Self::Unconfirmed { text, .. }
            | Self::NotStored { text, .. }
            | Self::TooBig(text)
            | Self::System(text) => text,
            Self::Ended => "the client has ended",
        })
    }
}

impl std::error::Error for Error {}
