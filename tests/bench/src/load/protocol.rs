//! What the clients say inside of the WebSocket, for each protocol.

mod mqtt;
mod nats;

use crate::websocket::{BINARY, PING, TEXT, push_client_frame};

/// A publish/subscribe protocol over WebSockets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Mles,
    /// Mles with envelopes and receipts for all clients.
    Entries,
    Nats,
    /// MQTT 3.1.1, with QoS 0.
    Mqtt,
}

/// A client's place on a channel.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) channel: String,
    /// False for a publisher whose own messages would come back to it. In Mles, they don't.
    pub(crate) subscribes: bool,
}

/// What a server says in NATS or MQTT.
pub(super) enum Input<'a> {
    Message(&'a [u8]),
    /// The answer to the last frame of a join.
    Joined,
    /// With the answer to it.
    Ping(&'static [u8]),
    Error(String),
    Other,
}

impl Member {
    pub(crate) fn new(channel: impl Into<String>) -> Self {
        Self {
            channel: channel.into(),
            subscribes: true,
        }
    }

    /// The members of a channel, the first of which publishes.
    pub(crate) fn with_publisher(channel: String, members: usize) -> impl Iterator<Item = Self> {
        (0..members).map(move |index| Self {
            channel: channel.clone(),
            subscribes: index > 0,
        })
    }
}

impl Protocol {
    /// The name in `Sec-WebSocket-Protocol`.
    pub(super) fn subprotocol(self) -> &'static str {
        match self {
            Self::Mles | Self::Entries => "mles-websocket",
            Self::Nats => "nats",
            Self::Mqtt => "mqtt",
        }
    }

    /// Appends the frames that join a channel. The last one is a ping, which the server answers after the join.
    pub(super) fn push_join(self, out: &mut Vec<u8>, client: usize, member: &Member) {
        match self {
            Self::Mles | Self::Entries => {
                let channel = &member.channel;
                let entries = format!(r#","entries":"token-{client}","sent":0"#);
                let entries = if self == Self::Entries { &entries } else { "" };
                let header =
                    format!(r#"{{"uid":"client-{client}","channel":"{channel}"{entries}}}"#);
                push_client_frame(out, TEXT, &[header.as_bytes()]);
                push_client_frame(out, PING, &[]);
            }
            Self::Nats => push_client_frame(out, BINARY, &[nats::join(member).as_bytes()]),
            Self::Mqtt => push_client_frame(out, BINARY, &[&mqtt::join(client, member)]),
        }
    }

    /// Appends a message.
    pub(super) fn push_message(self, out: &mut Vec<u8>, channel: &str, payload: &[u8]) {
        match self {
            Self::Mles | Self::Entries => push_client_frame(out, BINARY, &[payload]),
            Self::Nats => {
                let command = format!("PUB {channel} {}\r\n", payload.len());
                push_client_frame(out, BINARY, &[command.as_bytes(), payload, b"\r\n"]);
            }
            Self::Mqtt => {
                let head = mqtt::publish(channel, payload.len());
                push_client_frame(out, BINARY, &[&head, payload]);
            }
        }
    }

    /// Parses the first packet of the stream that the WebSocket carries. Returns its length, too. `None` if it is incomplete.
    pub(super) fn parse(self, stream: &[u8]) -> Option<(usize, Input<'_>)> {
        match self {
            // Each frame is a message.
            Self::Mles => Some((stream.len(), Input::Message(stream))),
            Self::Entries => {
                let input = match stream.iter().position(|byte| *byte == b'\n') {
                    Some(end) => Input::Message(&stream[end + 1..]),
                    None => Input::Error("a message without an envelope".to_owned()),
                };
                Some((stream.len(), input))
            }
            Self::Nats => nats::parse(stream),
            Self::Mqtt => mqtt::parse(stream),
        }
    }
}
