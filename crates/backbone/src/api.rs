//! The interface between adapter and runtime.

use std::collections::BTreeMap;
use std::num::NonZeroU64;

use mles_sansio::history::{Deletion, IdRange, Loss};
use mles_sansio::{CloseReason, Entry, EntryId, Frames, Key, Name, NodeId, Nonces, Sent};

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
    /// The engine's clock, in microseconds since 1970. A node that shares no counter refuses the link
    /// if its own clock differs by more than ten minutes (O1.7).
    pub clock: u64,
    /// The largest payload that the engine takes, in bytes.
    pub max_payload: u64,
    /// The requests that the engine executes.
    pub support: Support,
}

/// The requests that an engine executes. Each level includes the earlier ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Support {
    /// Those for messages.
    Messages,
    /// Those for deletions and losses (G2.5).
    History,
    /// Those for the list of channels (G2.10).
    Names,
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
        /// What the channel has lost, read in the same step.
        losses: Losses,
    },
    /// The engine answered [`Action::Check`].
    Checked {
        /// The number of messages ever added to each of the channels; 0 if it has none.
        counts: Vec<(Name, u64)>,
        /// The number of losses ever published on each channel.
        reports: Vec<(Name, u64)>,
        /// The number of deletions ever stored.
        deletions: u64,
    },
    /// A message was added to a subscribed channel, by this server or another.
    Published {
        /// The channel.
        channel: Name,
        /// The number of messages ever added to the channel, this one included.
        count: u64,
        /// The message.
        entry: Entry,
        /// The number that the sender has for the message (E3.6).
        sent: Option<Sent>,
        /// Its date, if that is not its `ts` (V8.2).
        date: Option<NonZeroU64>,
    },
    /// The engine answered [`Action::ReadDeletions`].
    Deletions {
        /// The number of deletions ever stored.
        count: u64,
        /// The deletion log.
        log: Vec<Deletion>,
    },
    /// This server or another one has stored a deletion.
    Deleted {
        /// The number of deletions ever stored, including this one.
        count: u64,
        /// The record.
        deletion: Deletion,
    },
    /// A node has reported a loss on a subscribed channel.
    Reported {
        /// The number of losses ever published on the channel, including this one.
        count: u64,
        /// The node that has reported the loss.
        by: NodeId,
        /// The loss.
        loss: Loss,
    },
    /// The engine answered [`Action::ListChannels`].
    Channels {
        /// A part of the list. A name may occur in several parts.
        names: Vec<Name>,
        /// Selects the next part. It is 0 after the last part.
        cursor: u64,
    },
    /// A channel has a new entry.
    Active(Name),
    /// The engine answered [`Action::ShareCounter`] with the highest counter of all servers.
    Counter(u64),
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
    /// The numbers that the senders have for these entries.
    pub sent: SentById,
    /// The dates that differ from the `ts` of their entries (V8.2).
    pub dates: BTreeMap<EntryId, NonZeroU64>,
    /// The number of messages ever added.
    pub count: u64,
}

/// What the engine has lost of a channel. Each list is sorted by origin.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Losses {
    /// The newest lost message of each origin (V2.1).
    pub recorded: Vec<Loss>,
    /// The last message of each origin at the time when a server that records no losses last added
    /// an entry. Any message up to these may have been evicted without a record.
    pub untracked: Vec<Loss>,
    /// The number of losses ever published on the channel.
    pub reports: u64,
}

/// One thing for the runtime to do.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Action {
    /// Pass frames to the node.
    Send(Frames),
    /// Pass a pong to the node.
    Pong,
    /// Close the node's connection, and that to the engine. The adapter has ended.
    Close(CloseReason),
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
        /// The number that the sender has for the message (E3.6).
        sent: Option<Sent>,
        /// Its date, if that is not its `ts` (V8.2).
        date: Option<NonZeroU64>,
        /// Whether it announces its sender (J3.8).
        announces: bool,
    },
    /// Ask for the counts of some channels, or of none. Answered by [`Event::Checked`].
    Check {
        /// The channels.
        channels: Vec<Name>,
    },
    /// Subscribe to deletions, then read the deletion log. Answered by [`Event::Deletions`].
    ReadDeletions,
    /// Remove the matching entries. Store and publish the record, unless the engine has it.
    Delete(Deletion),
    /// Remove the entries that match earlier deletions.
    Erase {
        /// The channel.
        channel: Name,
        /// The ids, in ascending order. No range contains another one.
        ranges: Vec<IdRange>,
    },
    /// Record and publish losses of the node.
    Report {
        /// The channel.
        channel: Name,
        /// The node.
        by: NodeId,
        /// The losses, all on this channel.
        losses: Vec<Loss>,
    },
    /// Read a part of the list of channels. Answered by [`Event::Channels`].
    ListChannels {
        /// That of the previous part. For 0, subscribe to [`Event::Active`] first.
        cursor: u64,
    },
    /// End the subscription to [`Event::Active`].
    IgnoreChannels,
    /// Raise the stored counter to this value, and answer with [`Event::Counter`] (G2.11).
    ShareCounter(u64),
}
