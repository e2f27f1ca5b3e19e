//! An adapter that also carries deletions and losses (`spec/backbones.md`, G2.5 to G2.9).
//!
//! This module's [`Adapter`] wraps [the basic adapter](crate::Adapter), and announces
//! `"history":1` to the node. It needs an engine that also does the following, in one atomic step
//! for each request:
//!
//! | request | the engine |
//! |---|---|
//! | [`Action::ReadDeletions`] | subscribes to deletions, then returns its deletion log |
//! | [`Action::Delete`] | removes the matching entries; stores, counts and publishes a new record |
//! | [`Action::Erase`] | removes the matching entries |
//! | [`Action::Report`] | records, counts and publishes each loss above what it has added or lost |
//! | [`Add`](crate::Action::Add) | records each message that it evicts or does not store as a loss |
//! | [`Read`](crate::Action::Read) | answers with [`Event::Read`] |
//! | [`Check`](crate::Action::Check) | answers with [`Event::Checked`] |
//!
//! With [`Adapter::with_prefixes`], the engine also keeps a list of its channels (G2.10):
//!
//! | request | the engine |
//! |---|---|
//! | [`Action::ListChannels`] | subscribes to [`Event::Active`], then returns a part of the list |
//! | [`Action::IgnoreChannels`] | ends that subscription |
//! | [`Add`](crate::Action::Add) | lists the channel and publishes its name, once a second at least |
//!
//! A deletion changes neither a channel's count nor its highest sequence numbers, so servers with
//! the basic adapter can use the same engine. Each adapter keeps a copy of the deletion log.

use mles_sansio::history::{Deletion, IdRange, Loss};
use mles_sansio::{Name, NodeId};

use crate::Snapshot;

mod adapter;
mod log;
mod losses;
mod names;

pub use adapter::Adapter;
pub use log::{LOG_BYTES, cost};

/// One occurrence for the adapter to handle.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Event {
    /// An event of the basic adapter.
    Basic(crate::Event),
    /// The engine answered [`Read`](crate::Action::Read).
    Read {
        /// The channel.
        channel: Name,
        /// What the engine has of the channel.
        snapshot: Snapshot,
        /// What the channel has lost, read in the same step.
        losses: Losses,
    },
    /// The engine answered [`Check`](crate::Action::Check).
    Checked {
        /// The number of messages ever added to each channel.
        counts: Vec<(Name, u64)>,
        /// The number of losses ever published on each channel.
        reports: Vec<(Name, u64)>,
        /// The number of deletions ever stored.
        deletions: u64,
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
}

impl From<crate::Event> for Event {
    fn from(event: crate::Event) -> Self {
        Self::Basic(event)
    }
}

/// What the engine has lost of a channel. Each list is sorted by origin.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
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
#[non_exhaustive]
pub enum Action {
    /// An action of the basic adapter.
    Basic(crate::Action),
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
}
