//! What the node's timers are for.

use crate::types::{BridgeId, ConnId, GroupId};

/// The purpose of a timer, for tests and traces. A runtime needs only the instant.
///
/// Deadlines of the same instant are handled in the order of these variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Deadline {
    /// A connection has not sent its header or its handshake (H3.1, O1.8).
    Header(ConnId),
    /// An incumbent has not answered the ping for this newcomer (J1.3).
    Probe(ConnId),
    /// A session or link is due for a keep-alive check (K1.1, U1.6).
    KeepAlive(ConnId),
    /// A joiner has not received its replay (L3.7).
    Replay(ConnId),
    /// A joiner has waited long enough for older messages.
    History(ConnId, Awaited),
    /// A peer has not answered a turn (G1.7).
    Turn(ConnId),
    /// The next peer is to be dialed (U1.3).
    Dial,
    /// The first recheck of the links is due (C1.2, C1.8, S3.2).
    Recheck,
    /// A bridged channel has a timeout (B1).
    Bridge(BridgeId, GroupId),
    /// A queue may have due work.
    Work(Work),
    /// The history of a channel without members may have expired (L1.3).
    Expiry,
}

/// Where a joiner's older messages have to come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Awaited {
    /// The upstream, or a refill of the window (W1.1, V4.4).
    Upstream,
    /// The archive, during a catch-up (V4.3).
    Archive,
}

/// A queue that may have due work. The variants are only labels: each serves all queues, so those of
/// one instant count as one. Nobody disarms them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Work {
    /// A step has reached its limit on work, such as evictions or replays.
    Unfinished,
    /// A header waits for its check against the rules (A4.5).
    HeaderCheck,
    /// A slowed session may send its next message (A8.2).
    SendRate,
    /// A stub has waited too long for the archive (V1.6).
    LiveStub,
    /// A watched channel may have fallen silent.
    Silence,
    /// A device is due for a notification (N2.2).
    Notification,
}
