//! What a client is asked to do.

use std::ffi::OsString;
use std::time::Duration;

use mles_common::io::file::NamedFile;

/// What a client does on its channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Task {
    /// Chat.
    Talk {
        /// Whether messages have no names at a terminal, too.
        plain: bool,
    },
    /// Send.
    Pub(Publication),
    /// Receive.
    Sub(Subscription),
}

/// What `mles pub` sends, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Publication {
    /// The content.
    pub(crate) source: PublishInput,
    /// Whether the messages are binary.
    pub(crate) binary: bool,
    /// Whether each message begins with the name.
    pub(crate) names: bool,
    /// Time without the server after which it gives up, if any.
    pub(crate) timeout: Option<Duration>,
}

/// What `mles sub` prints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Subscription {
    /// Messages after which it ends.
    pub(crate) count: Option<u64>,
    /// How they are printed.
    pub(crate) format: Format,
    /// Whether the history is left out.
    pub(crate) live: bool,
    /// Whether it ends after the history.
    pub(crate) history: bool,
    /// Whether the sender's name is separated from the message.
    pub(crate) names: bool,
    /// Time after which it ends, if any.
    pub(crate) timeout: Option<Duration>,
}

/// What `mles pub` sends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PublishInput {
    /// This message.
    Message(OsString),
    /// Each line of stdin.
    Lines,
    /// A file, as one message.
    File(NamedFile),
    /// All of stdin, as one message.
    Stdin,
}

/// How `mles sub` prints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    /// Each message and a line feed.
    Lines,
    /// The bytes of the messages, with nothing between them.
    Raw,
    /// One JSON object per line.
    Json,
}
