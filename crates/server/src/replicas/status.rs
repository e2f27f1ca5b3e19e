//! The part of the reply to `status` that says what a dead disk would cost.

use serde::{Deserialize, Serialize};

/// Another server with an archive.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CopyStatus {
    /// The server's name, or its address if it has not sent a name.
    pub name: String,
    /// `replica`, `upstream` (of this replica) or `peer`.
    pub role: String,
    /// The server's IP address.
    pub address: String,
    /// Whether the server is connected. If it is not, `there` and `here` are from the end of its link.
    pub is_linked: bool,
    /// When the server was last connected.
    pub seen: String,
    /// How much of this archive the server has, if that is known.
    pub there: Option<CoverageStatus>,
    /// How much of the server's archive is here, if that is known.
    pub here: Option<CoverageStatus>,
}

/// How much of an archive its copy contains.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CoverageStatus {
    /// The copy has all messages from before this time, except as `lacking` and `is_full` say.
    pub until: Option<String>,
    /// At least this many channels have changed since then.
    pub backlog: u64,
    /// Whether one of the archives has failed during the last comparison.
    pub(crate) is_failing: bool,
    /// Whether the copy's size limit has removed messages or payloads.
    pub is_full: bool,
    /// The number of channels that the copy cannot hold completely.
    pub lacking: u64,
    /// The first few of those channels.
    pub examples: Vec<LackStatus>,
}

/// A channel that a copy cannot hold completely.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LackStatus {
    /// The channel's name.
    pub channel: String,
    /// `payload`, `retention` or `channel`.
    pub reason: String,
    /// The number of payloads that are too large.
    pub files: Option<u64>,
    /// The ID of the largest one.
    pub id: Option<String>,
    /// Its size in bytes.
    pub size: Option<u64>,
}

/// The state of one copy of the settings.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct SettingsCopyStatus {
    /// The name of the replica.
    pub replica: String,
    /// `current`, `push_pending`, `outdated`, `missing`, `conflict` or `failed`.
    pub state: String,
}
