//! Changes of the connection, and their causes.

use std::fmt;
use std::time::Duration;

use mles_sansio::client::End;

/// A change of the connection. See [`Update::Status`](crate::Update::Status).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The client is connected.
    Connected,
    /// The client is disconnected, and will reconnect.
    Waiting {
        /// The cause and the delay.
        why: Outage,
    },
    /// Follows a reconnect, before the first new message. It also reports any other gap.
    Resumed {
        /// Whether messages may be missing here.
        gap_possible: bool,
    },
    /// All later messages are live.
    CaughtUp {
        /// Number of messages that are sent again.
        resent: u64,
    },
    /// The client has ended. This is the last event.
    Ended {
        /// What has become of the client's messages.
        end: End,
        /// The cause.
        why: Cause,
    },
}

/// Why a client has no connection, and when it tries again. It displays as one line for a person.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    /// Why the last connection or attempt has ended.
    pub cause: Cause,
    /// The time until the next attempt.
    pub retry_in: Duration,
}

/// Why a client waits or has ended. It displays as one line that says what to do.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cause {
    /// The connection can't be opened, for this reason.
    Unreachable(String),
    /// The server's certificate is not trusted, for this reason.
    Untrusted(String),
    /// The server does not answer.
    NoAnswer,
    /// The connection has ended without a close frame.
    Lost,
    /// The server restarts.
    Restarting,
    /// The operator has blocked the client for a while.
    Blocked,
    /// The program has read its messages too slowly.
    TooSlow,
    /// A message is too big for the server, and the client omits it.
    TooBig,
    /// The server closes each connection without a reason, as older servers refuse a client.
    Mute,
    /// The server has closed the connection with this code.
    Closed(u16),
    /// The server does not know the key, or needs one.
    WrongKey {
        /// The setting that supplies the key.
        setting: &'static str,
    },
    /// The server does not know the key of an invitation.
    UnknownInvitation,
    /// The server has refused the client, for this reason.
    Denied(String),
    /// The [`End`] says all that is known.
    Ended(End),
    /// The client's thread has panicked.
    Panicked,
}

impl fmt::Display for Outage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}; trying again in {:.1} s",
            self.cause,
            self.retry_in.as_secs_f64()
        )
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unreachable(text) | Self::Untrusted(text) | Self::Denied(text) => text,
            Self::NoAnswer => "the server does not answer",
            Self::Lost => "the connection is lost",
            Self::Restarting => "the server restarts",
            Self::Blocked => "the operator has blocked this client for a while (4004)",
            Self::TooSlow => "messages were read too slowly",
            Self::TooBig => "a message is too big for the server (1009) and is omitted",
            Self::Mute => "the server closes the connection again and again without a reason: are key, name and channel right?",
            Self::UnknownInvitation => "this key is unknown to the server: copy all of the link, or ask for a new invitation (4001)",
            Self::Panicked => "the client's thread has panicked; please report this bug",
            Self::Closed(4004) => "the server is full, or cannot check this client now (4004)",
Self::Closed(code) => return write!(f, "the server has closed the connection ({code})"),
            Self::WrongKey { setting } => {
                return write!(
                    f,
                    "the key is missing or wrong (4001): give the key of this server with {setting}, or none if it has none"
                );
            }
            Self::Ended(end) => return end.fmt(f),
        })
    }
}
