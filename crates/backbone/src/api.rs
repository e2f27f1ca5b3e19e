//! The interface between adapter and runtime.

use std::collections::BTreeMap;

use mles_sansio::{Closing, Entry, EntryId, Frames, Key, Name, NodeId, Nonces, Sent};

/// The [`Sent`] of those entries of a channel that have one.
pub type SentById = BTreeMap<EntryId, Sent>;

/// What the runtime knows when the connection to the engine is open.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Opening {
    /// The id of the backbone, the same for all servers that use the engine.
    pub backbone: NodeId,
    /// The peer key of the node.
    pub peer_key: Option<Key>,
    /// The nonces of the connection that the node sees.
    pub nonces: Nonces,
    /// The engine's clock, in microseconds since 1970. A node whose own clock differs by more than
    /// ten minutes refuses the link (O1.7).
    pub clock: u64,
    /// The largest payload that the engine takes, in bytes.
    pub max_payload: u64,
}

/// One occurrence for the adapter to handle.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Event {
    /// The node sent a frame.
    Frame(mles_sansio::Frame),
    /// The node sent a ping.
    Ping,
    /// The engine answered [`Action::Read`].
    Read {
        /// The channel.
        channel: Name,
        /// What the engine has of it.
        snapshot: Snapshot,
    },
    /// The engine answered [`Action::Check`].
    Checked {
        /// The number of messages ever added to each of the channels; 0 if it has none.
        counts: Vec<(Name, u64)>,
    },
    /// A message was added to a subscribed channel, by this server or another.
    Published {
        /// The channel.
        channel: Name,
        /// The number of messages ever added to the channel, this one included.
        count: u64,
        /// The message.
        entry: Entry,
    },
    /// The connection to the engine ended, or can't be relied on.
    Lost,
}

/// What the engine has of a channel, all read in one step.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Snapshot {
    /// The highest sequence number of each origin.
    pub have: Vec<(NodeId, u64)>,
    /// Messages and announcements in history order. Those that the node has may be left out.
    pub entries: Vec<Entry>,
    /// The number of messages ever added.
    pub count: u64,
}

/// One thing for the runtime to do.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// Pass frames to the node.
    Send(Frames),
    /// Pass a pong to the node.
    Pong,
    /// Close the node's connection, and that to the engine. The adapter has ended.
    Close(Closing),
    /// Subscribe to the messages of a channel.
    Subscribe {
        /// The channel.
        channel: Name,
    },
    /// End the subscription.
    Unsubscribe {
        /// The channel.
        channel: Name,
    },
    /// Read a channel. Answered by [`Event::Read`].
    Read {
        /// The channel.
        channel: Name,
        /// The highest sequence number of each origin that the node has.
        have: Vec<(NodeId, u64)>,
    },
    /// Add a message to a channel and publish it, unless the engine has it.
    Add {
        /// The channel.
        channel: Name,
        /// The message.
        entry: Entry,
        /// Whether it announces its sender (J3.8).
        announces: bool,
    },
    /// Ask for the counts of some channels, or of none. Answered by [`Event::Checked`].
    Check {
        /// The channels.
        channels: Vec<Name>,
    },
}
