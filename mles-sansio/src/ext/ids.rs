//! The ids of groups and nodes that have a meaning for an extension.

use crate::types::{BridgeId, GroupId, NodeId};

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

impl NodeId {
    /// The id by which a damaged archive knows this node: the part that entry ids contain, and zeros (spec: V9.20).
    pub(crate) fn padded(self) -> Option<Self> {
        let server = self.0 >> 80;
        (server != 0).then_some(Self(server << 80))
    }

    /// The id of a backbone, from 64 random bits (G2.1).
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn backbone(random: u64) -> Self {
        Self(BACKBONE << 64 | u128::from(random))
    }

    /// Whether this is the id of a backbone (G2.1).
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_backbone(self) -> bool {
        self.0 >> 64 == BACKBONE
    }
}

/// The upper half of the id of a backbone.
const BACKBONE: u128 = u64::MAX as u128;
