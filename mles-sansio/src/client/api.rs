//! The interface of a client: settings, deliveries and notices.

use core::fmt;
use core::time::Duration;

use super::{Device, HistoryOptions};
use crate::types::{Frame, Key, Kind, Name};

/// Settings of a [`Client`](super::Client).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ClientConfig {
    /// The client's name.
    pub uid: Name,
    /// The channel to join.
    pub channel: Name,
    /// Shared key (A1.1). Without a key, no `auth` is sent (A2.3).
    pub key: Option<Key>,
    /// Limit on unconfirmed messages. Above it, the client refuses to send.
    pub queue_messages: usize,
    /// Limit on unconfirmed messages, in bytes.
    pub queue_bytes: usize,
    /// Number of frames whose digests are remembered, to recognise them in a replay. It has to
    /// exceed the server's history limit per channel.
    pub remember: usize,
    /// Whether to empty a full queue by closing the connection and opening a new one. That confirms
    /// all messages faster than waiting for `settle`, but costs the other members an announcement
    /// each time.
    pub checkpoint: bool,
    /// Whether to retry the first dial if it fails. Otherwise a mistyped address is reported at
    /// once.
    pub patient: bool,
    /// Time from a dial to an open WebSocket.
    pub dial_timeout: Duration,
    /// Base of the delay before the first retry. It doubles with each further retry.
    pub backoff_first: Duration,
    /// Limit up to which it doubles. The actual delay is between a half and the whole of it.
    pub backoff_most: Duration,
    /// The backoff is reset after a connection that lasted this long.
    pub lasting: Duration,
    /// A message counts as accepted when its connection has lasted this long after it was written.
    /// The runtime has to report a
    /// connection as lost when written bytes stay unacknowledged, and sooner than that.
    pub settle: Duration,
    /// Silence after which a replay counts as complete.
    pub quiet: Duration,
    /// Time to wait for the first frame of a replay after a rejoin. The server may first ping the
    /// old session (J1.2).
    pub first_frame: Duration,
    /// Time after which a replay counts as complete in any case. A server gives up then (L3.7).
    /// With [`HistoryOptions`], a server with entries has no such limit.
    pub replay_most: Duration,
    /// Time for the server to answer a close frame.
    pub close_timeout: Duration,
    /// The stale session timeout: how long a server may still consider an ended session alive, and
    /// so refuse the next one (J1.4). A server that does not ping notices the end by silence (K1.2).
    pub rival: Duration,
    /// Close connections that are silent for too long, and confirm messages by pings if the server
    /// [marks the end of a replay](super::ServerFeatures::marks_live). The runtime must send each
    /// [`Ping`](super::ClientOutput::Ping), and report [`Heard`](super::ClientInput::Heard),
    /// [`Pinged`](super::ClientInput::Pinged) and [`Pong`](super::ClientInput::Pong).
    pub keep_alive: bool,
    /// Join as `uid-2`, `uid-3` and so on while the uid is in use (4002), instead of ending.
    /// [`Client::config`](super::Client::config) shows the current uid.
    pub rename_if_taken: bool,
    /// [Skip](super::ClientOutput::Skipped) messages that are too big for the server (1009),
    /// instead of ending.
    pub skip_too_big: bool,
    /// Continue after the server has [rejected](super::ClientOutput::Rejected) a message (E5.3).
    /// Otherwise such a server ends the client with code 4001.
    pub skip_rejected: bool,
    /// Keep the messages that a server with entries has accepted in the last 10 s. If the
    /// connection ends without a close frame, the server may have crashed before it stored them, so
    /// the client sends those that the next server lacks. They take up to
    /// [`ClientConfig::queue_bytes`](Self::queue_bytes) in addition to the queue.
    pub resend_after_crash: bool,
    /// Ask for storage reports (V7), which become [`Stored`](super::ClientOutput::Stored) and
    /// [`NotStored`](super::ClientOutput::NotStored). If the server promises reports, the client
    /// keeps each message until its report, and sends the message again if the next server lacks it.
    ///
    /// The client waits for reports when it finishes, and when the unreported messages exceed both
    /// [`queue_bytes`](Self::queue_bytes) and 4 MiB. It stops waiting after 30 s
    /// without a report. Only a [`patient`](Self::patient) client that has lost its
    /// connection waits longer. A missing report does not change the [`End`].
    pub await_stored: bool,
    /// Use the extension of `spec/history.md`. This enables
    /// [`Deleted`](super::ClientOutput::Deleted) and [`Advanced`](super::ClientOutput::Advanced).
    pub history: Option<HistoryOptions>,
    /// Share the uid with the user's other devices (`spec/devices.md`). Their messages arrive like
    /// those of any other member.
    pub device: Option<Device>,
}

impl ClientConfig {
    /// Default settings, without a key and without optional features.
    #[must_use]
    pub fn new(uid: impl Into<Name>, channel: impl Into<Name>) -> Self {
        Self {
            uid: uid.into(),
            channel: channel.into(),
            key: None,
            queue_messages: 16_384,
            queue_bytes: 32 << 20,
            remember: 1024,
            checkpoint: false,
            patient: false,
            dial_timeout: Duration::from_secs(20),
            backoff_first: Duration::from_millis(500),
            backoff_most: Duration::from_secs(30),
            lasting: Duration::from_secs(30),
            settle: Duration::from_secs(30),
            quiet: Duration::from_secs(2),
            first_frame: Duration::from_secs(7),
            replay_most: Duration::from_secs(60),
            close_timeout: Duration::from_secs(15),
            rival: Duration::from_secs(120),
            keep_alive: false,
            rename_if_taken: false,
            skip_too_big: false,
            skip_rejected: false,
            resend_after_crash: false,
            await_stored: false,
            history: None,
            device: None,
        }
    }
}

/// How a connection of a client ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Goodbye {
    /// The server sent a close frame with this code; 1005 if it had none.
    Close(u16),
    /// No close frame: end of stream, reset, timeout, TLS error, or a violation of RFC 6455 by the
    /// server.
    Lost,
}

/// A received frame.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Delivery {
    /// The frame.
    pub frame: Frame,
    /// Whether it is from the history.
    pub age: Age,
    /// The uid that joined, if the frame is an announcement or looks like one (J3.9).
    pub joined: Option<Name>,
}

impl Delivery {
    /// The text of a message. `None` for bytes and announcements.
    #[must_use]
    pub fn text(&self) -> Option<&str> {
        let is_text = self.joined.is_none() && self.frame.kind == Kind::Text;
        is_text.then(|| core::str::from_utf8(&self.frame.payload).ok())?
    }
}

/// Whether a frame is from the history. Without a mark at the end of the replay, a frame that was
/// sent shortly after the join may count as history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Age {
    /// It was part of the replay.
    History,
    /// It arrived after the replay.
    Live,
}

/// Why a message was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Refusal {
    /// The queue is full. Send the message again after [`Room`](super::ClientOutput::Room).
    Full,
    /// The message exceeds the limit on the whole queue, or the server's limit.
    TooBig,
    /// The client has ended, or was asked to.
    Ended,
}

/// A change that the user may want to know.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ClientNotice {
    /// A connection is open and the header was sent. The server has not accepted it yet.
    Connected,
    /// There is no connection. The next dial follows after `delay`.
    Waiting {
        /// How the last connection ended; `None` if the dial failed.
        after: Option<Goodbye>,
        /// Time until the next dial.
        delay: Duration,
    },
    /// Precedes the first new message after a reconnect. With
    /// [`HistoryOptions`], it also reports a gap in the first replay or on an
    /// open connection.
    Resumed {
        /// Whether messages may be missing here, because the history no longer contained them.
        gap_possible: bool,
    },
    /// The replay is complete. Everything after it is live.
    CaughtUp {
        /// Number of messages that are sent again because they were not in the history.
        resent: u64,
    },
    /// The client has ended and won't reconnect.
    Ended(End),
}

/// Why a client has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum End {
    /// It was asked to, and the server accepted all messages.
    Done,
    /// It was asked to, but the server does not confirm the last messages.
    Unproved {
        /// Number of messages that may not have arrived.
        messages: u64,
    },
    /// It was asked to, and all messages count as accepted, but these without proof: their
    /// connection lasted long enough after they were written, but was lost, and the history does
    /// not contain them. They are lost if a proxy accepted them and did not forward them.
    Assumed {
        /// Number of messages without proof.
        messages: u64,
    },
    /// It was asked to, and the server has delivered all messages, but may not have stored some.
    /// A library reports this end in place of [`Done`](Self::Done) after a
    /// [`NotStored`](super::ClientOutput::NotStored).
    NotStored {
        /// Number of messages that may not be stored.
        messages: u64,
    },
    /// The server closed the connection for a reason that rules out a retry.
    Refused {
        /// The close code.
        code: u16,
    },
    /// The connection can't be opened, for the reason in the last `Failed`. A library also reports
    /// this end if its thread has panicked.
    Unreachable,
}

impl fmt::Display for End {
    /// One sentence with the reason and what to do.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Done => f.write_str("all messages were accepted"),
            Self::Unproved { messages } => write!(
                f,
                "the server does not confirm the last messages: {messages} messages may not have reached it"
            ),
            Self::Assumed { messages } => write!(
                f,
                "{messages} messages may be lost: the connection was lost, and the server's history does not contain them"
            ),
            Self::NotStored { messages: 1 } => f.write_str(
                "1 message was delivered, but may not be stored: tell the server's operator before you send it again",
            ),
            Self::NotStored { messages } => write!(
                f,
                "{messages} messages were delivered, but may not be stored: tell the server's operator before you send them again"
            ),
            Self::Refused { code } => f.write_str(super::close_codes::advice(*code)),
            Self::Unreachable => f.write_str("the server can't be reached: check its address"),
        }
    }
}
