//! Identifiers shared by node and runtime.

use crate::Arc;

/// Identifies a connection. The runtime chooses the id.
///
/// It is unique for the lifetime of the node, for example a counter in the upper half and a slot that is reused in the
/// lower half. The node does not interpret it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConnId(pub u64);

/// A uid or a channel name: UTF-8, not empty, without NUL (H1, H2).
pub type Name = Arc<str>;

/// Remote address of a connection. Only [send rates and blocks](crate::control) interpret it, as an
/// IPv6 address.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Source(pub u128);

/// Identifies an entry in the list of peers. The runtime chooses the id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PeerId(pub u32);

/// Identifies a server without peering that the node is bridged to: its index in
/// [`Config::bridges`](crate::Config::bridges).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BridgeId(pub u32);

/// Identifies one request for a connection to such a server. The node chooses the id and never
/// reuses it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DialId(pub u64);

/// Identifies a channel. To the runtime it is a group of connections: the channel's members.
///
/// The runtime keeps the groups, so that a broadcast is a single output. Ids are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GroupId(pub u64);

impl GroupId {
    /// Stands for the silence alarms among the observers of a channel. The runtime never sees it.
    pub(crate) const SILENCE: Self = Self(1 << 61);

    /// The group of the feeds with one scope. `number` is at least 1.
    pub(crate) fn of_feeds(number: u64) -> Self {
        Self(Self::SILENCE.0 | number)
    }

    /// The second group of a channel: its members that get envelopes (E1.3).
    pub(crate) fn with_envelopes(self) -> Self {
        Self(self.0 | 1 << 63)
    }

    /// The third group of a channel: its members that may not read. It gets no broadcasts (A5.2).
    pub(crate) fn without_read(self) -> Self {
        Self(self.0 | 1 << 62)
    }

    /// The fourth group of a channel: its members that get stubs of large live messages (V1.6).
    pub(crate) fn with_stubs(self) -> Self {
        Self(self.0 | 3 << 62)
    }
}

/// Identifies one channel on one bridge.
pub(crate) type BridgedChannelId = (BridgeId, GroupId);
