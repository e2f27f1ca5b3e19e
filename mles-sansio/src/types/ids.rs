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

/// Random values of the two ends of a connection between nodes, sent in the HTTP header
/// `Mles-Nonce` of request and response: 128 bits each, as 32 lower-case hexadecimal digits (O1.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Nonces {
    /// Nonce of the end that dialed.
    pub dialer: u128,
    /// Nonce of the end that accepted.
    pub acceptor: u128,
}
