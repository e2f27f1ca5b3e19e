//! The requests of a replica, and the replies of its main server.

use ring::hmac;
use serde::{Deserialize, Serialize};

use super::copy::Version;
use crate::replicas::lineage::Lineage;

/// Below the address of the chat page.
pub(crate) const PATH: &str = "/-/replica";
pub(crate) const REQUEST_MAX: u64 = 16 << 10;

#[derive(Serialize, Deserialize)]
#[serde(tag = "request", rename_all = "snake_case")]
pub(super) enum Request {
    /// The reply is the proof of the [`Challenge`].
    Vouch(Challenge),
    /// The reply is [`Terms`].
    Terms { secret: String },
    /// The reply is [`Update`].
    Poll { secret: String, report: Report },
}

/// The part of a [`Request`] that says who sends it. Only a [`Challenge`] has no secret.
#[derive(Deserialize)]
pub(super) struct Credential {
    pub(super) secret: Option<String>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Challenge {
    pub(super) name: String,
    pub(super) nonce: String,
    /// Of the certificate that the replica was shown.
    pub(super) fingerprint: String,
}

impl Challenge {
    /// A replica checks only one proof for each nonce, so the time of that comparison reveals nothing of use.
    pub(super) fn proof(&self, hash: &str) -> Vec<u8> {
        let key = hmac::Key::new(hmac::HMAC_SHA256, hash.as_bytes());
        let text = format!("mles certificate {} {}", self.fingerprint, self.nonce);
        hmac::sign(&key, text.as_bytes()).as_ref().to_vec()
    }
}

/// What the setup of a replica needs.
#[derive(Clone, Serialize, Deserialize)]
pub struct Terms {
    pub peer_key: Vec<u8>,
    pub keep: Vec<String>,
    pub keep_bytes: u64,
    pub max_message: u64,
    pub archive_bytes: u64,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Report {
    /// The copy on the replica's disk.
    pub(super) stored: Option<Version>,
    /// Why the replica could not store the last copy.
    pub(super) failure: Option<String>,
    /// A random number for each start of the replica, unless its system gave none.
    pub(super) run: Option<u64>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Update {
    pub(super) peer_key: Vec<u8>,
    pub(super) verdict: Verdict,
    /// A server that is recovered from the replica continues the main server's backups.
    #[serde(default)]
    pub(super) backups: Lineage,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Verdict {
    Current,
    /// The new copy follows the reply.
    Replace,
    Conflict,
    Failed(String),
}

/// Splits a line of JSON from the bytes that follow it.
pub(super) fn split<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<(T, &'a [u8])> {
    let mut parts = bytes.splitn(2, |byte| *byte == b'\n');
    let head = serde_json::from_slice(parts.next()?).ok()?;
    Some((head, parts.next().unwrap_or_default()))
}
