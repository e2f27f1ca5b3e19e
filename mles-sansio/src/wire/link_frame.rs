//! Syntax of the frames on a link between nodes (spec: O1, F1).

use alloc::vec::Vec;

use super::ext;
use crate::types::{Name, NodeId};
use crate::wire::auth::Auth;

mod compose;
mod parse;
#[cfg(test)]
mod tests;

pub(crate) use parse::hex128;
pub use parse::parse;

/// Size limit of a header frame on a link, in bytes of payload (F1.1).
pub const LINK_HEADER_MAX: usize = 64 * 1024;

/// A header frame on a link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LinkFrame {
    /// Opens a link, and answers that (O1.2, O1.3).
    Handshake(Handshake),
    /// The sender's path changed. With `turn`, the two ends of the link change roles (R1.4, G1.4).
    Path {
        /// The sender.
        uid: NodeId,
        /// The nodes above the sender, root first.
        path: Vec<NodeId>,
        /// Whether the link is turned.
        turn: bool,
    },
    /// The lower end joins a channel, or the upper end replies (C1.4, C1.5).
    Join {
        /// The sender.
        uid: NodeId,
        /// The channel.
        channel: Name,
        /// The highest sequence number known to the sender, per origin.
        have: Vec<(NodeId, u64)>,
        /// What the extensions add.
        ext: ext::Start,
    },
    /// The upper end has sent those of its messages that the lower end lacked (S3.1).
    Done {
        /// The sender.
        uid: NodeId,
        /// The channel.
        channel: Name,
    },
    /// The lower end leaves a channel, or the upper end refuses a join (C1.7, C1.8).
    Leave {
        /// The sender.
        uid: NodeId,
        /// The channel.
        channel: Name,
    },
    /// A frame of an extension.
    Ext(ext::Counter),
    /// Precedes a message: the payload is the next frame (F1.3).
    Message(Label),
}

/// The handshake of a link. Both ends send one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Handshake {
    /// The sender.
    pub uid: NodeId,
    /// Any channel name. The handshake joins no channel.
    pub channel: Name,
    /// The proof of the peer key.
    pub auth: Option<Auth>,
    /// The nodes above the sender, root first.
    pub path: Vec<NodeId>,
    /// The sender's wall clock, in microseconds since 1970.
    pub ts: u64,
    /// The largest payload that the sender accepts, in bytes.
    pub max: u64,
    /// Whether the sender only wants the reply, and no link.
    pub probe: bool,
    /// The extensions that the sender supports.
    pub ext: ext::Offers,
}

/// Identifies the payload that follows on a link.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Label {
    /// The client that sent the message.
    pub uid: Name,
    /// The message's channel.
    pub channel: Name,
    /// The node that accepted the message.
    pub origin: NodeId,
    /// Sequence number given by `origin` on this channel.
    pub seq: u64,
    /// The position that `origin` has given it.
    pub ts: u64,
    /// What the extensions add.
    pub ext: ext::LabelFields,
}
