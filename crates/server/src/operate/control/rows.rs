//! The rows of the lists. With `--json`, the commands print them as they are.

use serde::{Deserialize, Serialize};

/// A session, a follower or an HTTP sender.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientRow {
    /// The first column of the key file.
    pub who: Option<String>,
    /// The client's name.
    pub uid: String,
    /// The client's channel.
    pub channel: String,
    /// The client's IP address.
    pub address: String,
    /// `websocket`, `follower` or `http`.
    pub via: String,
    /// The time of the join, or of the first message over HTTP.
    pub connected: String,
    /// The number of messages that the client has sent.
    pub messages: u64,
    /// The bytes of their payloads.
    pub bytes: u64,
    /// `ok`, `slowed` or `lagging`.
    pub state: String,
}

/// A channel in memory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelRow {
    /// The channel's name.
    pub channel: String,
    /// The number of its sessions.
    pub sessions: u64,
    /// The number of its messages in memory.
    pub messages: u64,
    /// The bytes of their payloads.
    pub bytes: u64,
    /// The number of its archived messages, if this server archives the channel and can read the archive.
    pub archived: Option<u64>,
}

/// A message. A large message has neither `payload` nor `base64`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageRow {
    /// The message's ID.
    pub id: String,
    /// When a server accepted the message.
    pub time: String,
    /// The first column of the key file, if this server accepted the message.
    pub who: Option<String>,
    /// The sender's name.
    pub uid: String,
    /// `text` or `binary`.
    pub kind: String,
    /// The content of a text message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub payload: Option<String>,
    /// The content of a binary message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
    /// The bytes of the content.
    pub size: u64,
}
