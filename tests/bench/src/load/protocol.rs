//! What the clients say inside of the WebSocket, for each protocol.

mod mqtt;
mod nats;

use mles_sansio::{Key, auth};

use crate::websocket::{BINARY, PING, TEXT, push_client_frame};

/// The key of all clients, on a server that has a key file.
pub(crate) const KEY: &str = "kq3v7xw2m5rap3vux7qdkfm2ab";

/// A publish/subscribe protocol over WebSockets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Protocol {
    Mles,
    /// Mles with envelopes and receipts for all clients.
    Entries,
    /// The same with a key.
    Keys,
    /// Only its HTTP API.
    Ntfy,
    /// With `receipts`, the server answers each message with `+OK`.
    Nats {
        receipts: bool,
    },
    /// MQTT 3.1.1. With `receipts`, clients publish with QoS 1. Deliveries always use QoS 0.
    Mqtt {
        receipts: bool,
    },
}

/// A client's place on a channel.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) channel: String,
    pub(crate) role: Role,
}

/// What a client does, and what it passes to the receiver of a measurement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// It passes on each message.
    Subscriber,
    /// It does not subscribe, so that its own messages do not come back. In Mles, they never do.
    Publisher,
    /// It sends and passes on text frames.
    Writer,
    /// It passes on the server's answer to its join, and the receipt for each message. In Mles, it also
    /// asks for storage reports.
    StoringPublisher,
    /// It passes on all stored messages.
    LateSubscriber,
    /// It publishes with HTTP requests, and passes on each response.
    HttpPublisher,
    /// It passes on each line of an HTTP response.
    HttpFollower,
}

impl Role {
    pub(super) fn uses_http(self) -> bool {
        matches!(self, Self::HttpPublisher | Self::HttpFollower)
    }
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
        Self::with_role(channel, Role::Subscriber)
    }

    pub(crate) fn with_role(channel: impl Into<String>, role: Role) -> Self {
        let channel = channel.into();
        Self { channel, role }
    }

    /// The members of a channel, the first of which publishes.
    pub(crate) fn with_publisher(channel: String, members: usize) -> impl Iterator<Item = Self> {
        (0..members).map(move |index| Self {
            channel: channel.clone(),
            role: if index > 0 {
                Role::Subscriber
            } else {
                Role::Publisher
            },
        })
    }
}

impl Protocol {
    /// The name in `Sec-WebSocket-Protocol`.
    pub(super) fn subprotocol(self) -> &'static str {
        match self {
            Self::Mles | Self::Entries | Self::Keys | Self::Ntfy => "mles-websocket",
            Self::Nats { .. } => "nats",
            Self::Mqtt { .. } => "mqtt",
        }
    }

    /// Appends the frames that join a channel. The last one is a ping, which the server answers after the join.
    pub(super) fn push_join(self, out: &mut Vec<u8>, client: usize, member: &Member) {
        match self {
            Self::Mles | Self::Entries | Self::Keys | Self::Ntfy => {
                let (uid, channel) = (format!("client-{client}"), &member.channel);
                let mut header = format!(r#"{{"uid":"{uid}","channel":"{channel}""#);
                if self != Self::Mles {
                    header += &format!(r#","entries":"token-{client}","sent":0"#);
                }
                if self == Self::Keys {
                    let hash = auth::hash(&uid, channel, Key::new(KEY.as_bytes()).as_ref());
                    header += &format!(r#","auth":"{hash:016x}""#);
                }
                if member.role == Role::LateSubscriber {
                    header += r#","start":1"#;
                }
                if member.role == Role::StoringPublisher {
                    header += r#","stored":true"#;
                }
                header.push('}');
                push_client_frame(out, TEXT, &[header.as_bytes()]);
                push_client_frame(out, PING, &[]);
            }
            Self::Nats { receipts } => {
                push_client_frame(out, BINARY, &[nats::join(member, receipts).as_bytes()])
            }
            Self::Mqtt { .. } => push_client_frame(out, BINARY, &[&mqtt::join(client, member)]),
        }
    }

    /// Appends the message with this number.
    pub(super) fn push_message(
        self,
        out: &mut Vec<u8>,
        member: &Member,
        number: u64,
        payload: &[u8],
    ) {
        let channel = &member.channel;
        match self {
            Self::Mles | Self::Entries | Self::Keys | Self::Ntfy => {
                let opcode = if member.role == Role::Writer {
                    TEXT
                } else {
                    BINARY
                };
                push_client_frame(out, opcode, &[payload]);
            }
            Self::Nats { .. } => {
                let command = nats::publish(member, payload.len());
                push_client_frame(out, BINARY, &[command.as_bytes(), payload, b"\r\n"]);
            }
            Self::Mqtt { receipts } => {
                let head = mqtt::publish(channel, receipts.then_some(number), payload.len());
                push_client_frame(out, BINARY, &[&head, payload]);
            }
        }
    }

    /// Parses the first packet of the stream that the WebSocket carries. Returns its length, too. `None` if it is incomplete.
    pub(super) fn parse(self, stream: &[u8]) -> Option<(usize, Input<'_>)> {
        match self {
            // Each frame is a message.
            Self::Mles | Self::Ntfy => Some((stream.len(), Input::Message(stream))),
            Self::Entries | Self::Keys => {
                let input = match stream.iter().position(|byte| *byte == b'\n') {
                    Some(end) => Input::Message(&stream[end + 1..]),
                    None => Input::Error("a message without an envelope".to_owned()),
                };
                Some((stream.len(), input))
            }
            Self::Nats { .. } => nats::parse(stream),
            Self::Mqtt { .. } => mqtt::parse(stream),
        }
    }
}
