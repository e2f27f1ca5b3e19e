//! What the node's timers are for. A runtime sees each as the nearest [`Timer`], which cannot grow.

use crate::api::{BridgeId, ConnId, GroupId, Timer};

/// Deadlines of the same instant are handled in the order of these variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Deadline {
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
    Work(Work),
    /// The history of a channel without members may have expired (L1.3).
    Expiry,
    /// The trusted time needs an update (V8.1).
    Clock,
}

/// Where a joiner's older messages have to come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Awaited {
    /// The upstream, or a refill of the window (W1.1, V4.4).
    Upstream,
    /// The archive, during a catch-up (V4.3).
    Archive,
}

/// A queue that may have due work. The variants are only labels: each serves all queues, so those of
/// one instant count as one. Nobody disarms them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Work {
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
}

impl Deadline {
    pub(crate) fn timer(self) -> Timer {
        match self {
            Self::Header(conn) => Timer::Header(conn),
            Self::Probe(conn) => Timer::Probe(conn),
            Self::KeepAlive(conn) => Timer::KeepAlive(conn),
            Self::Replay(conn) => Timer::Replay(conn),
            Self::History(conn, _) => Timer::History(conn),
            Self::Turn(conn) => Timer::Turn(conn),
            Self::Dial => Timer::Dial,
            Self::Recheck => Timer::Review,
            Self::Bridge(bridge, group) => Timer::Bridge(bridge, group),
            Self::Work(_) | Self::Clock => Timer::Relief,
            Self::Expiry => Timer::Expiry,
        }
    }
}
