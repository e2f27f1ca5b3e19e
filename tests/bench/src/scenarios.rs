//! What is measured.

mod connect;
mod fanout;
mod hello;
mod join;
mod stored;
mod within;

use std::time::Duration;
use std::{fmt, io};

use serde::Serialize;

use crate::load::Clients;
use crate::meter::{Meter, Usage};
use crate::servers::{FLOOR, JETSTREAM, NTFY};
pub(crate) use fanout::Traffic;
pub(crate) use join::Joins;
pub(crate) use within::THREADS;

/// A scenario with its sizes.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(tag = "scenario", rename_all = "lowercase")]
pub(crate) enum Case {
    /// Messages of one member to all others of its channel.
    Fanout(Traffic),
    /// The same on many channels at once.
    Channels {
        channels: usize,
        #[serde(flatten)]
        traffic: Traffic,
    },
    /// A short message from time to time.
    Hello { receivers: usize },
    /// Joins of a channel with a history.
    Join(Joins),
    /// Handshakes and joins of empty channels.
    Connect { connections: usize },
    /// Sessions on which nothing happens.
    Idle { sessions: usize },
    /// Messages that are stored and confirmed.
    Store,
    /// A new client gets all stored messages.
    CatchUp { messages: u64 },
    /// Stored messages over HTTPS.
    Post { connections: usize },
    /// Texts to clients that follow a channel over HTTPS.
    Follow { in_flight: u64 },
    /// The work of the node's thread in the scenario `Channels`.
    Node {
        channels: usize,
        #[serde(flatten)]
        traffic: Traffic,
    },
}

/// The result of one measurement of one server.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct Sample {
    /// The main figure, in the unit of the case.
    pub(crate) value: Option<f64>,
    /// Deliveries, joins or connections per second.
    pub(crate) per_second: Option<f64>,
    /// Memory of the server before the first connection, in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) resident_at_rest: Option<u64>,
    #[serde(flatten)]
    pub(crate) usage: Usage,
}

impl Sample {
    /// The value is the server's CPU time for each of `count` pieces of work, in microseconds.
    fn of_work(usage: Usage, count: u64) -> Self {
        Self {
            value: usage.server_cpu.map(|seconds| seconds * 1e6 / count as f64),
            per_second: Some(count as f64 / usage.seconds),
            resident_at_rest: None,
            usage,
        }
    }
}

impl Case {
    /// Connections at a time.
    pub(crate) fn connections(self) -> usize {
        match self {
            Self::Fanout(traffic) => traffic.members,
            Self::Channels { channels, traffic } | Self::Node { channels, traffic } => {
                channels * traffic.members
            }
            Self::Store | Self::CatchUp { .. } => 2,
            Self::Post { connections } => connections,
            Self::Follow { .. } => 2 * (within::FOLLOWERS + 1),
            Self::Hello { receivers } => receivers + 1,
            Self::Join(_) => 6,
            Self::Connect { connections } => connections + 32,
            Self::Idle { sessions } => sessions + 32,
        }
    }

    /// About how long a measurement takes.
    pub(crate) fn duration(self, time: Duration) -> Duration {
        // A connection takes about 1 ms, and the replay of a history another 2 ms.
        let milliseconds = |count: usize| Duration::from_millis(count as u64);
        let preparation = milliseconds(self.connections());
        match self {
            Self::Fanout(_)
            | Self::Channels { .. }
            | Self::Node { .. }
            | Self::Post { .. }
            | Self::Follow { .. } => preparation + time * 5 / 4,
            Self::Store => time + 2 * stored::WRITING,
            Self::CatchUp { messages } => Duration::from_micros(messages * 12) + stored::WRITING,
            Self::Hello { .. } => preparation + time,
            Self::Join(sizes) => milliseconds(sizes.joins * 4),
            Self::Connect { .. } | Self::Idle { .. } => preparation,
        }
    }

    /// The unit of the main figure.
    pub(crate) fn unit(self) -> &'static str {
        match self {
            Self::Fanout(_) | Self::Channels { .. } => "CPU µs per delivery",
            Self::Hello { .. } => "µs until the last one has it",
            Self::Join(_) => "CPU µs per join, beyond the handshake",
            Self::Connect { .. } => "CPU µs per connection",
            Self::Idle { .. } => "bytes per session",
            Self::Store | Self::CatchUp { .. } | Self::Post { .. } => "CPU µs per message",
            Self::Follow { .. } => "× the CPU time for sessions",
            Self::Node { .. } => "% of the CPU time",
        }
    }

    /// The name of the server that the others are compared with.
    pub(crate) fn reference(self) -> Option<&'static str> {
        match self {
            Self::Fanout(_)
            | Self::Channels { .. }
            | Self::Hello { .. }
            | Self::Connect { .. }
            | Self::Idle { .. } => Some(FLOOR),
            Self::Store | Self::CatchUp { .. } => Some(JETSTREAM),
            Self::Post { .. } => Some(NTFY),
            Self::Join(_) | Self::Follow { .. } | Self::Node { .. } => None,
        }
    }

    /// Measures a server, for about this time if the case has no number of its own.
    pub(crate) fn measure(
        self,
        clients: &mut Clients,
        meter: Meter,
        time: Duration,
    ) -> io::Result<Sample> {
        match self {
            Self::Fanout(traffic) => traffic.measure(clients, meter, time, 1),
            Self::Channels { channels, traffic } => traffic.measure(clients, meter, time, channels),
            Self::Hello { receivers } => hello::measure(clients, meter, time, receivers),
            Self::Join(sizes) => sizes.measure(clients, meter),
            Self::Connect { connections } => connect::connect(clients, meter, connections),
            Self::Idle { sessions } => connect::idle(clients, meter, sessions),
            Self::Store => stored::publish(clients, meter, time),
            Self::CatchUp { messages } => stored::catch_up(clients, meter, messages),
            Self::Post { connections } => stored::post(clients, meter, time, connections),
            Self::Follow { in_flight } => within::followers(clients, meter, time, in_flight),
            Self::Node { channels, traffic } => {
                within::node_share(clients, meter, time, (channels, traffic))
            }
        }
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Fanout(traffic) => write!(f, "{traffic}"),
            Self::Channels { channels, traffic } => write!(f, "{channels} channels × {traffic}"),
            Self::Hello { receivers } => write!(f, "\"Hello World!\" to {receivers}"),
            Self::Join(it) => write!(f, "join with a history of {} × {} B", it.messages, it.bytes),
            Self::Connect { .. } => write!(f, "TLS handshake and join"),
            Self::Idle { sessions } => write!(f, "{sessions} idle sessions"),
            Self::Store => write!(
                f,
                "store {} B, confirmed after the write",
                stored::STORED_BYTES
            ),
            Self::CatchUp { messages } => write!(f, "catch up with {messages} messages"),
            Self::Post { connections: 1 } => {
                write!(f, "store {} B over HTTPS, 1 connection", stored::POST_BYTES)
            }
            Self::Post { connections } => write!(
                f,
                "store {} B over HTTPS, {connections} connections",
                stored::POST_BYTES
            ),
            Self::Follow { in_flight } => write!(
                f,
                "{} HTTP followers, {} B, {in_flight} in flight",
                within::FOLLOWERS,
                within::TEXT_BYTES
            ),
            Self::Node { channels, .. } => write!(f, "the node's thread on {channels} channels"),
        }
    }
}
