//! What a store gives to a new node.

use alloc::vec::Vec;

use super::{Deletion, GeneralLoss, Loss, StoredStamps, TrustedTime};
use crate::api::{Name, Sent};
use crate::silence::Watch;

/// Everything that earlier runs have stored besides their messages. See
/// [`Node::restore`](crate::Node::restore).
#[derive(Clone, Debug, Default)]
pub struct StoredState {
    /// From [`Output::Deleted`](super::Output::Deleted), oldest first.
    pub deletions: Vec<Deletion>,
    /// From [`Node::losses`](crate::Node::losses), and the messages that the store has missed.
    pub losses: Vec<Loss>,
    /// The losses that can concern any channel, oldest first (V2.5).
    #[doc(hidden)]
    pub general_losses: Vec<GeneralLoss>,
    /// The last archived message of each sender, with its channel, oldest first (V7.4).
    pub senders: Vec<(Name, Sent)>,
    /// From [`silence::Output::Watching`](crate::silence::Output::Watching).
    pub watches: Vec<Watch>,
    /// With this value, the node protects dates from a wrong clock (V8). The runtime then also gets
    /// a [`DateCorrection`](crate::DateCorrection) for all channels, and the node always has a
    /// timer, which updates the trusted time every ten minutes.
    #[doc(hidden)]
    pub time: Option<StoredTime>,
    /// With this value, a feed gets late messages even after a restart (Z3.5). The runtime stores
    /// [`Node::stamps`](crate::Node::stamps) with its first write, and again after the shutdown. An
    /// archive also has to implement [`Rows::scan_late`](super::Rows::scan_late) and
    /// [`Rows::removed_stamp`](super::Rows::removed_stamp).
    #[doc(hidden)]
    pub stamps: Option<StoredStamps>,
}

/// What a store knows of the time. The default describes an empty store.
#[derive(Clone, Copy, Debug, Default)]
pub struct StoredTime {
    /// The last [`Output::TrustedTime`](super::Output::TrustedTime).
    pub trusted: Option<TrustedTime>,
    /// The latest date in the archive, or 0.
    pub newest: u64,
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
