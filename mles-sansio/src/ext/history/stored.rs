//! What a store gives to a new node.

use alloc::string::String;
use alloc::vec::Vec;

use super::{Deletion, GeneralLoss, Loss};
use crate::access::Upgrade;
use crate::silence::Watch;
use crate::types::{Name, Sent};

/// Everything that earlier runs have stored besides their messages. See
/// [`Node::restore`](crate::Node::restore).
#[derive(Clone, Debug, Default)]
pub struct StoredState {
    /// From [`Output::Deleted`](super::Output::Deleted), oldest first.
    pub deletions: Vec<Deletion>,
    /// From [`Node::losses`](crate::Node::losses), and the messages that the store has missed.
    pub losses: Vec<Loss>,
    /// The losses that can concern any channel, oldest first (V2.5).
    ///
    /// [Unstable](crate::unstable).
    pub general_losses: Vec<GeneralLoss>,
    /// The last archived message of each sender, with its channel, oldest first (V7.4).
    pub senders: Vec<(Name, Sent)>,
    /// From [`silence::Output::Watching`](crate::silence::Output::Watching).
    pub watches: Vec<Watch>,
    /// Without it, the restored messages begin to age with this run.
    ///
    /// [Unstable](crate::unstable).
    pub time: StoredTime,
    /// With this value, a feed gets late messages even after a restart (Z3.5). The runtime stores
    /// [`Internals::stamps`](crate::unstable::Internals::stamps) with its first write, and again after the shutdown. An
    /// archive also has to implement [`Rows::scan_late`](super::Rows::scan_late) and
    /// [`Rows::removed_stamp`](super::Rows::removed_stamp).
    ///
    /// [Unstable](crate::unstable).
    pub stamps: Option<StoredStamps>,
}

/// What a store knows of the time. The default describes an empty store.
#[derive(Clone, Debug, Default)]
pub struct StoredTime {
    /// The highest position in the store, or 0.
    pub highest: u64,
    /// Oldest first. The last one has the running time of all earlier runs.
    pub notes: Vec<TimeNote>,
    /// Decides what the `from` of an older key means.
    pub upgrade: Upgrade,
}

/// After this much running time, the counter had reached this position. Both are in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TimeNote {
    /// The sum over all runs.
    pub running: u64,
    /// The counter may have been higher.
    pub position: u64,
}

impl TimeNote {
    /// No counter gets this far.
    pub const LATEST: u64 = crate::ext::clock::LATEST;
}

/// What became of the messages that [`Node::restore`](crate::Node::restore) has read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Restored {
    /// The number of all messages.
    pub read: u64,
    /// The number of messages with an empty name or an invalid number.
    pub invalid: u64,
    /// Whether the limit on all histories has evicted a message (M3.7).
    pub has_evicted: bool,
}

/// What a store knows of the order of arrival. See [`StoredState::stamps`](crate::history::StoredState::stamps).
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct StoredStamps {
    /// The last stored result of [`Internals::stamps`](crate::unstable::Internals::stamps). It is empty if no run has stored one.
    pub state: String,
    /// Whether its run has had a failure, or has ended without storing the result from after its shutdown.
    pub is_outdated: bool,
    /// The highest stamp in the archive, or 0.
    pub highest: u64,
}
