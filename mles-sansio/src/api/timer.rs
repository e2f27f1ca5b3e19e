//! The purposes of timers.

use crate::api::{BridgeId, ConnId, GroupId};

/// Purpose of a deadline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    /// A connection has not sent its header (H3.1).
    Header(ConnId),
    /// An incumbent has not answered the ping for this newcomer (J1.3).
    Probe(ConnId),
    /// A session or link is due for a keep-alive check (K1.1).
    KeepAlive(ConnId),
    /// A joiner has not received its replay (L3.7).
    Replay(ConnId),
    /// A joiner has waited long enough for the upstream's history (W1.1).
    History(ConnId),
    /// A peer has not answered a turn (G1.7).
    Turn(ConnId),
    /// The next peer is to be dialed (U1.3).
    Dial,
    /// A channel on the links is due for a recheck (C1.2, C1.8, S3.2).
    Review,
    /// A bridged channel has a timeout (B1).
    Bridge(BridgeId, GroupId),
    /// Work that exceeded the limit for one event continues, such as evictions (M3.7) and the
    /// checks of headers (A4.5). Or a device is due for a notification (N2.2), or a slowed session
    /// for its next message (A8.2), or a channel may have fallen silent, or a stub has waited too long
    /// for the archive (V1.6). It also updates the trusted time (V8.1).
    Relief,
    /// The history of a channel without members may have expired (L1.3).
    Expiry,
}
