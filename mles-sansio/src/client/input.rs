//! Everything that a runtime can pass to [`Client::step`](super::Client::step).

use core::time::Duration;

use super::Goodbye;
use crate::types::{ConnId, Frame, Name};

/// One thing that the client has to know.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ClientInput {
    /// The dialed WebSocket is open, with the subprotocol.
    Opened {
        /// The connection.
        conn: ConnId,
        /// What the response to the upgrade announces. `None` if you cannot read that response.
        features: Option<ServerFeatures>,
    },
    /// The dial failed.
    Failed {
        /// The connection.
        conn: ConnId,
        /// Whether a retry is pointless: the certificate is not trusted, or the server does not
        /// speak Mles. It ends a client that was never connected.
        lasting: bool,
        /// The response's HTTP header `Retry-After`. The client accepts five minutes at most.
        retry_after: Option<Duration>,
    },
    /// A complete message arrived.
    Frame {
        /// The connection that it arrived on.
        conn: ConnId,
        /// The message. Text is valid UTF-8.
        frame: Frame,
    },
    /// All frames of [`Send`](super::ClientOutput::Send) for this connection have been written to the transport.
    Written {
        /// The connection.
        conn: ConnId,
    },
    /// The connection ended. The runtime forgets it as soon as it has answered the close frame.
    Closed {
        /// The connection.
        conn: ConnId,
        /// How it ended.
        how: Goodbye,
    },
    /// The user sends a message.
    Send {
        /// The message.
        frame: Frame,
    },
    /// The user sends nothing more. The client ends when all messages are confirmed.
    Finish,
    /// The deadline of [`Client::next_timeout`](super::Client::next_timeout) has passed.
    Timeout,
    /// Join under this uid, such as the name that the key is bound to (A12.1). It is ignored after
    /// the first connection has opened, or if the uid is invalid.
    SetUid(Name),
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
