//! What a dead disk would cost a server or its replica (`spec/replicas.md`).

use alloc::vec::Vec;

use crate::types::{EntryId, Name, NodeId, Source};

/// What a server tells a replica about itself, and what a replica tells the server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Profile {
    /// Identifies the server across restarts. Only the first 128 characters are sent.
    pub name: Name,
    /// Whether clients need a key.
    pub is_closed: bool,
    /// The size limit of the archive.
    pub keep_bytes: u64,
    /// Whether that limit has removed messages or payloads. No [`Lack`] reports those.
    pub is_full: bool,
}

/// How well the two ends of a link protect each other.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Protection {
    /// The peer.
    pub node: NodeId,
    /// The address of the peer.
    pub source: Source,
    /// Whether the peer is a replica. If it is not, this server is one.
    pub is_replica: bool,
    /// What the peer says about itself.
    pub profile: Profile,
    /// How much of this server's archive the peer has.
    pub there: Coverage,
    /// How much of the peer's archive this server has.
    pub here: Coverage,
}

/// How much of one archive, the original, another archive contains.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Coverage {
    /// The copy contains all that the original received before this time, except in the `lacking` channels. The time
    /// is in microseconds since 1970. It is `None` until all channels have been compared.
    pub until: Option<u64>,
    /// At least this many channels have changed since then. With 0, the copy is up to date even if `until` is long ago.
    pub backlog: u64,
    /// Whether one of the archives has failed during the last comparison.
    pub is_failing: bool,
    /// The number of channels that the copy cannot hold completely.
    pub lacking: u64,
    /// The first few of those channels.
    pub examples: Vec<(Name, Lack)>,
}

/// Why an archive cannot hold all of a peer's channel.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Lack {
    /// Payloads are larger than the server accepts.
    Payload {
        /// The number of such payloads.
        count: u64,
        /// The id of the largest one.
        id: EntryId,
        /// The size of the largest one, in bytes.
        size: u64,
    },
    /// The archive keeps the channel for a shorter time.
    Retention,
    /// The archive does not keep the channel.
    Channel,
}
