//! The reply to `status`. Its fields are stable, and a command must work if an older server omits some of them.

use serde::{Deserialize, Serialize};

use crate::replicas::status::SettingsCopyStatus;

/// The state of a server.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    /// `ok`, `warning` or `error`.
    pub state: String,
    /// The version of the running program.
    pub version: String,
    /// The process ID.
    pub pid: u32,
    /// The time since the last start or restart.
    pub uptime_seconds: u64,
    /// The addresses for TLS connections.
    pub listen: Vec<String>,
    /// The configuration file.
    pub config: Option<String>,
    /// The number of sessions.
    pub sessions: u64,
    /// The limit on sessions.
    pub max_sessions: u64,
    /// The number of channels in memory.
    pub channels: u64,
    /// The resident memory of the process.
    pub memory_bytes: Option<u64>,
    /// The memory limit of the process's control group.
    pub memory_limit_bytes: Option<u64>,
    /// The history and its file.
    pub history: HistoryStatus,
    /// Present if the history file has an archive.
    pub archive: Option<ArchiveStatus>,
    /// Present unless the server is a part of another program.
    pub backup: Option<BackupStatus>,
    /// The copies of the settings on this server's invited replicas, or on this replica.
    pub settings_copies: Vec<SettingsCopyStatus>,
    /// Present if the server has a key file.
    pub keys: Option<KeyStatus>,
    /// The default send rate.
    pub send_rate: String,
    /// The certificates in use.
    pub certificates: Vec<CertificateStatus>,
    /// Present if the server has peers or a shared database.
    pub peers: Option<PeerStatus>,
    /// Present if the server sends notifications.
    pub push: Option<PushStatus>,
    /// The first 100 blocks of `mles kick`.
    pub blocks: Vec<BlockStatus>,
    /// The channel on which the server publishes its lasting problems.
    pub problem_channel: Option<String>,
    /// Identifies this server in those alerts.
    pub server_tag: Option<String>,
    /// Whether the server is an invited replica, which admits no client.
    pub is_invited_replica: bool,
    /// What the operator should look at.
    pub problems: Vec<Problem>,
}

/// A part of [`Status`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct HistoryStatus {
    /// The size of the history in memory.
    pub bytes: u64,
    /// The limit on that size.
    pub limit_bytes: u64,
    /// The history file.
    pub file: Option<String>,
    /// The size of that file.
    pub file_bytes: Option<u64>,
    /// The free space on the file's disk.
    pub disk_free_bytes: Option<u64>,
    /// The free space for the archive's payload files, if those are on another disk.
    pub files_disk_free_bytes: Option<u64>,
    /// Whether the file has damage that the server has not repaired yet.
    pub is_damaged: bool,
    /// The damaged files that the server has replaced, and that still exist.
    pub damaged_files: Vec<String>,
}

/// A part of [`Status`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ArchiveStatus {
    /// The size of the kept channels, including large payloads.
    pub bytes: u64,
    /// The limit on that size.
    pub limit_bytes: u64,
    /// The time of the oldest message.
    pub oldest: Option<String>,
    /// The number of places where messages are missing that have not expired.
    pub holes: u64,
    /// The number of messages whose payload files are missing or damaged.
    pub missing_payloads: u64,
    /// The linked peers whose archives repair this one.
    pub peers: Vec<ComparisonStatus>,
    /// What those peers and this archive have of each other. It includes the replicas that are away.
    pub copies: Vec<crate::replicas::status::CopyStatus>,
}

/// A part of [`Status`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ComparisonStatus {
    /// The peer's id, which changes at each start.
    pub node: String,
    /// The peer's IP address.
    pub address: String,
    /// When the last complete comparison of all channels ended.
    pub compared: Option<String>,
    /// Whether a comparison is running.
    pub is_running: bool,
    /// The number of messages that comparisons have copied from the peer, without those that a new link has delivered.
    pub copied: u64,
}

/// A part of [`Status`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct KeyStatus {
    /// The number of keys that work.
    pub valid: u64,
    /// The number of keys that have expired or are revoked.
    pub expired: u64,
}

/// A part of [`Status`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct CertificateStatus {
    /// The certificate's first host name.
    pub name: String,
    /// When the certificate expires.
    pub expires: String,
}

/// A part of [`Status`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PeerStatus {
    /// The number of links to other servers.
    pub links: u64,
    /// Whether one of the links leads upstream.
    pub has_upstream: bool,
}

/// A part of [`Status`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct PushStatus {
    /// The number of subscriptions.
    pub subscriptions: u64,
    /// The number of notifications that could not be delivered.
    pub failures: u64,
}

/// A part of [`Status`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct BlockStatus {
    /// The blocked clients.
    pub filter: super::ClientFilter,
    /// The time until the block ends.
    pub remaining_seconds: u64,
}

/// A part of [`Status`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct BackupStatus {
    /// When the last backup without damage began.
    pub last_good: Option<String>,
    /// Where that backup was written.
    pub folder: Option<String>,
    /// Whether that is on the disk of the server's data.
    pub shares_disk: bool,
    /// Whether that is on a file system that a restart empties.
    pub is_temporary: bool,
    /// Whether the server can't find that backup now.
    pub is_missing: bool,
    /// The directory of the daily backups.
    pub daily: Option<String>,
}

/// A warning or an error.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Problem {
    /// Identifies the kind of problem.
    pub code: String,
    /// `warning` or `error`.
    pub severity: String,
    /// What is wrong, and what to do.
    pub text: String,
}
