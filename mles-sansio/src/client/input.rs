//! Everything that a runtime can pass to [`Client::step`](super::Client::step).

use core::time::Duration;

use super::{ClientEvent, Device, HistoryOptions};
use crate::api::ConnId;

/// One thing that the client has to know. A runtime without optional features needs only
/// [`Event`](Self::Event).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ClientInput {
    /// Something has happened to the connection, the user sends or finishes, or a deadline has
    /// passed.
    Event(ClientEvent),
    /// Use these options from now on. Pass them before the first connection opens.
    SetOptions(ClientOptions),
    /// Use the extension of `spec/history.md`. This has no effect after the first connection has
    /// opened. It enables [`Deleted`](super::ClientOutput::Deleted) and
    /// [`Advanced`](super::ClientOutput::Advanced).
    SetHistory(HistoryOptions),
    /// Share the uid with the user's other devices, from the next connection on
    /// (`spec/devices.md`). Their messages arrive like those of any other member.
    SetDevice(Device),
    /// Join under this uid, such as the name that the key is bound to (A12.1). It is ignored after
    /// the first connection has opened, or if the uid is invalid.
    SetUid(crate::Name),
    /// The dialed WebSocket is open. Pass this instead of [`ClientEvent::Opened`] if you can read
    /// the response to the upgrade.
    Opened {
        /// The connection.
        conn: ConnId,
        /// What the response announces.
        features: ServerFeatures,
    },
    /// The dial has failed. Pass this instead of [`ClientEvent::Failed`] if the response has the
    /// HTTP header `Retry-After`.
    Failed {
        /// The connection.
        conn: ConnId,
        /// Whether a retry is pointless, as in [`ClientEvent::Failed`].
        lasting: bool,
        /// How long the server asks the client to wait. The client accepts five minutes at most.
        retry_after: Duration,
    },
    /// Bytes have arrived on the current connection, for example a part of a message. Pass this
    /// before the input that results from the bytes, and before a timeout. It has no outputs.
    Heard,
    /// The runtime does not read, because its user accepts nothing. Silence then proves nothing,
    /// and a pong may be unread. Pass this before a timeout. It has no outputs.
    ReadingPaused,
    /// The server has sent a ping, which the runtime answers. It has no outputs.
    Pinged,
    /// The server has answered a [`Ping`](super::ClientOutput::Ping).
    Pong {
        /// The connection.
        conn: ConnId,
    },
}

impl From<ClientEvent> for ClientInput {
    fn from(event: ClientEvent) -> Self {
        Self::Event(event)
    }
}

impl From<ClientOptions> for ClientInput {
    fn from(options: ClientOptions) -> Self {
        Self::SetOptions(options)
    }
}

impl From<HistoryOptions> for ClientInput {
    fn from(options: HistoryOptions) -> Self {
        Self::SetHistory(options)
    }
}

/// Optional behaviour of a client. By default, every option is off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct ClientOptions {
    /// Close connections that are silent for too long, and confirm messages by pings if the server
    /// [marks the end of a replay](ServerFeatures::marks_live). The runtime must send each
    /// [`Ping`](super::ClientOutput::Ping), and report [`Heard`](ClientInput::Heard),
    /// [`Pinged`](ClientInput::Pinged) and [`Pong`](ClientInput::Pong).
    pub keep_alive: bool,
    /// Join as `uid-2`, `uid-3` and so on while the uid is in use (4002), instead of ending.
    /// [`Client::config`](super::Client::config) shows the current uid.
    pub rename_if_taken: bool,
    /// [Skip](super::ClientOutput::Skipped) messages that are too big for the server (1009),
    /// instead of ending.
    pub skip_too_big: bool,
    /// Keep the messages that a server with entries has accepted in the last 10 s. If the
    /// connection ends without a close frame, the server may have crashed before it stored them, so
    /// the client sends those that the next server lacks. They take up to
    /// [`ClientConfig::queue_bytes`](super::ClientConfig::queue_bytes) in addition to the queue.
    pub resend_after_crash: bool,
    /// Ask for storage reports (V7), which become [`Stored`](super::ClientOutput::Stored) and
    /// [`NotStored`](super::ClientOutput::NotStored). If the server promises reports, the client
    /// keeps each message until its report, and sends the message again if the next server lacks it.
    ///
    /// The client waits for reports when it finishes, and when the unreported messages exceed both
    /// [`queue_bytes`](super::ClientConfig::queue_bytes) and 4 MiB. It stops waiting after 30 s
    /// without a report. Only a [`patient`](super::ClientConfig::patient) client that has lost its
    /// connection waits longer. A missing report does not change the [`End`](super::End).
    pub await_stored: bool,
    /// Whether the runtime sends a ping ahead of queued frames. The pong would confirm those frames
    /// too early, so the client delays its pings until everything is written.
    pub(crate) pings_overtake: bool,
    /// Whether own messages can be announcements. Only the matching of single frames recognises
    /// those, so the client never matches a replay as a whole.
    pub(crate) sends_announcements: bool,
}

/// The optional features that a server announces in its response to the upgrade.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct ServerFeatures {
    /// The response has the header `Mles-Live: 1`: the server marks the end of a replay (J2.8).
    ///
    /// With a mark, [`Age`](super::Age) is exact. Without a mark, the first pause of a few round
    /// trips ends the history on the first connection. An old message may then count as live, but
    /// a live message hardly ever counts as old. If the runtime never reports features, the client
    /// waits for [`ClientConfig::quiet`](super::ClientConfig::quiet), and live messages count as
    /// history until then.
    pub marks_live: bool,
    /// The response has the header `Mles-Entries: 1`: the server supports entries (E1.2). The client
    /// uses entries only together with the mark.
    pub has_entries: bool,
}
