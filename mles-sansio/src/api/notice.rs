//! Notices for logs, and statistics.

use core::fmt;

use crate::api::{CloseReason, DialFault};
use crate::types::{BridgeId, ConnId, Name, NodeId, PeerId, Source, Violation};

/// An occurrence worth a log line. A notice never contains payloads, `auth` or keys. It does
/// contain uids and channel names, so log it at debug level.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Notice {
    /// A session joined its channel.
    Joined {
        /// The session's connection.
        conn: ConnId,
        /// Its uid.
        uid: Name,
        /// Its channel.
        channel: Name,
    },
    /// A session left its channel, for any reason.
    Left {
        /// The session's connection.
        conn: ConnId,
        /// Its uid.
        uid: Name,
        /// Its channel.
        channel: Name,
    },
    /// A connection was closed because it violated a rule.
    Violated {
        /// The closed connection.
        conn: ConnId,
        /// The violated rule.
        violation: Violation,
    },
    /// A session gets nothing more until it reconnects (L2.4).
    Lagging {
        /// The session's connection.
        conn: ConnId,
        /// The exhausted limit.
        cause: LagCause,
    },
    /// A channel's history expired (L1.3).
    Expired {
        /// The channel.
        channel: Name,
    },
    /// A link to another node opened.
    Linked {
        /// The link's connection.
        conn: ConnId,
        /// The other node.
        node: NodeId,
        /// Whether the other node is this node's upstream.
        upstream: bool,
        /// The entry in the list of peers, if this end dialed.
        peer: Option<PeerId>,
        /// Remote address, as in [`Event::Opened`](crate::Event::Opened).
        source: Source,
    },
    /// A link closed.
    Unlinked {
        /// The link's connection.
        conn: ConnId,
        /// The other node.
        node: NodeId,
        /// Whether the other node was this node's upstream.
        upstream: bool,
        /// The entry in the list of peers, if this end dialed.
        peer: Option<PeerId>,
        /// Remote address.
        source: Source,
        /// Which end closed it, and why.
        why: Parting,
        /// Messages received on joined channels, except those with a time stamp too far ahead.
        received: u64,
        /// Messages sent.
        sent: u64,
    },
    /// A peer can't be linked, and the reason differs from the last one reported. Peers that are
    /// already in this node's tree are not reported.
    PeerTrouble {
        /// The peer.
        peer: PeerId,
        /// The reason.
        trouble: Trouble,
    },
    /// A bridge has a connection, for the first time or again.
    Bridged {
        /// The bridge.
        bridge: BridgeId,
    },
    /// The last connection of a bridge ended.
    Unbridged {
        /// The bridge.
        bridge: BridgeId,
    },
    /// A bridge does not work completely, and the reason differs from the last one reported.
    BridgeTrouble {
        /// The bridge.
        bridge: BridgeId,
        /// The reason.
        trouble: BridgeTrouble,
    },
    /// The root of this node's tree changed.
    Root {
        /// The new root; the node itself if it has no upstream.
        root: NodeId,
        /// Links between this node and the root.
        hops: usize,
    },
    /// A stored entry was rejected at startup.
    NotRestored {
        /// What is wrong with the entry.
        reason: &'static str,
    },
    /// The runtime broke the contract. The event had no effect.
    Breach {
        /// The broken rule of the contract.
        rule: &'static str,
    },
}

/// Which end closed a link, and why.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Parting {
    /// The connection was lost.
    Lost,
    /// This end closed it.
    Here(CloseReason),
    /// The other end closed it with this code; 1005 means none.
    There(u16),
}

impl fmt::Display for Parting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lost => f.write_str("the connection was lost"),
            Self::Here(why) => write!(f, "closed here with {}: {}", why.code(), why.reason()),
            Self::There(code) => {
                write!(f, "closed by the other end with {code}")?;
                // The meaning of the code on a link (spec: peering).
                f.write_str(match code {
                    1000 => ": not needed any more",
                    1012 => ": it is restarting",
                    4002 => ": replaced by a newer link of this node",
                    4003 => ": no answer in time",
                    4005 => ": no answer to pings",
                    4010 => ": the link closed a ring",
                    4012 => ": it rejected a frame of this node",
                    _ => "",
                })
            }
        }
    }
}

/// Why a peer is not linked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Trouble {
    /// The dial failed.
    Dial(DialFault),
    /// The peer closed the connection with this code.
    Refused(u16),
    /// This node closed the connection, because the peer violated a rule.
    Violated(Violation),
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Dial(DialFault::Unreachable) => f.write_str("cannot be reached"),
            Self::Dial(DialFault::Untrusted) => {
                f.write_str("TLS failed, or its certificate is not trusted")
            }
            Self::Dial(DialFault::NotMles) => f.write_str("is not a Mles server"),
            Self::Dial(DialFault::NoPeering) => f.write_str("is a Mles server without peering"),
            Self::Refused(4001) => f.write_str("refused: the peer keys differ"),
            Self::Refused(4002) => f.write_str("refused: replaced by a newer link of this node"),
            Self::Refused(4004) => f.write_str("refused: its limit on links is reached"),
            Self::Refused(4011) => {
                f.write_str("refused: it does not accept peers, or the clocks differ")
            }
            Self::Refused(code) => write!(f, "closed the connection with {code}"),
            Self::Violated(violation) => write!(f, "was rejected: {violation}"),
        }
    }
}

/// Why a bridge does not work completely. It may concern a single channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum BridgeTrouble {
    /// The dial failed.
    Dial(DialFault),
    /// The server closed a connection with this code, which rules out a retry.
    Refused(u16),
    /// This node closed the connection, because the server violated a rule.
    Violated(Violation),
    /// More channels are in use than a bridge may have connections (B1.2).
    Channels,
    /// The same message keeps arriving (B1.9).
    Loop,
}

impl fmt::Display for BridgeTrouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Dial(fault) => Trouble::Dial(*fault).fmt(f),
            Self::Refused(4001) => f.write_str(
                "refused this server's shared key: the key is wrong, has expired, or lacks read+write for a channel; \
                 the other server's log names the reason",
            ),
            Self::Refused(1005) => f.write_str(
                "closes connections without a reason: check the key of its clients",
            ),
            Self::Refused(code) => write!(f, "refused with {code}"),
            Self::Violated(violation) => write!(f, "was rejected: {violation}"),
            Self::Channels => f.write_str("does not get all channels: the limit is reached"),
            Self::Loop => f.write_str(
                "keeps sending the same message: check whether another server of this network is bridged to it",
            ),
        }
    }
}

/// Why a session is lagging.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum LagCause {
    /// Its outbox is full (L3.3).
    Outbox,
    /// It did not receive its replay in time (L3.7).
    ReplayTimeout,
    /// The byte budget is exhausted, and its replay pins evicted history (L3.9).
    HistoryBudget,
}

impl fmt::Display for LagCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Outbox => "outbox full",
            Self::ReplayTimeout => "replay not taken in time",
            Self::HistoryBudget => "history budget exceeded by its replay",
        })
    }
}

/// Counters since the node was created, and gauges of the current state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stats {
    /// Gauge: connections without a valid header, or waiting for an incumbent.
    pub opening: u64,
    /// Gauge: members of channels, including lagging ones.
    pub sessions: u64,
    /// Gauge: lagging sessions.
    pub lagging: u64,
    /// Gauge: channels with members or history.
    pub channels: u64,
    /// Gauge: bytes of the history budget in use.
    pub history_bytes: u64,
    /// Gauge: links to other nodes.
    pub links: u64,
    /// Gauge: 1 if the node has an upstream, else 0.
    pub upstreams: u64,
    /// Gauge: links between this node and the root. In a ring that is not cut yet, the length of
    /// the ring.
    pub hops: u64,
    /// Joins.
    pub joins: u64,
    /// Messages accepted from clients.
    pub messages: u64,
    /// Payload bytes of these messages.
    pub message_bytes: u64,
    /// Sessions that became lagging.
    pub lagged: u64,
    /// Connections closed for a violation.
    pub violations: u64,
    /// Links opened, including those still open.
    pub links_opened: u64,
    /// Joins on an upstream link after which the channel was synchronised (S3.1).
    pub link_resyncs: u64,
    /// Joins on an upstream link that were refused (C1.8).
    pub link_refusals: u64,
    /// New messages from an upstream before the channel was synchronised: what this node had
    /// missed.
    pub link_recovered: u64,
    /// Messages received over links on joined channels.
    pub link_messages: u64,
    /// Of those, new ones.
    pub link_accepted: u64,
    /// Of those, duplicates.
    pub link_duplicates: u64,
    /// Messages received over links on channels that were not joined there.
    pub link_ignored: u64,
    /// Messages skipped because their time stamp was too far ahead.
    pub link_ahead: u64,
    /// Messages sent over links.
    pub link_sent: u64,
    /// Messages not sent because they exceed the other node's size limit.
    pub link_too_big: u64,
    /// Messages not retained for a link because its limit was reached.
    pub link_dropped: u64,
    /// Gauge: connections of bridges.
    pub bridge_connections: u64,
    /// Messages received over bridges.
    pub bridge_messages: u64,
    /// Of those, duplicates.
    pub bridge_known: u64,
    /// Of those, messages dropped because they kept arriving.
    pub bridge_repeats: u64,
    /// Messages sent over bridges, including retries.
    pub bridge_sent: u64,
    /// Messages not sent over a bridge because its queue was full or they were too long.
    pub bridge_dropped: u64,
    /// Events for connections that the node no longer knows. They are caused by races and harmless.
    pub stale: u64,
    /// Events with which the runtime broke the contract.
    pub breaches: u64,
}
