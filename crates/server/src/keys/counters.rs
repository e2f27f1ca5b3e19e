//! How the lines of the key file are used, for the metrics.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use mles_common::io::thread::lock;
use mles_sansio::Name;
use mles_sansio::access::Rules;

/// Written by the node's thread, and by the thread that reads the file.
#[derive(Debug, Default)]
pub(crate) struct KeyCounters(pub(super) Mutex<Usage>);

/// The values at one moment.
#[derive(Clone, Debug, Default)]
pub(crate) struct Usage {
    /// Joins and refusals by `who`, of those that have any.
    pub(crate) by_who: BTreeMap<Name, [u64; 2]>,
    pub(crate) rules: usize,
    /// Whether the file has an error, so that former rules are in use.
    pub(crate) is_outdated: bool,
    /// The rules that were last sent to the node.
    pub(crate) applied: Arc<Rules>,
    /// The [digest](super::digest) of their text.
    pub(crate) digest: String,
    /// How often the server has finished a look at the file.
    pub(crate) checks: u64,
}

impl KeyCounters {
    /// Counts a use of the line with this `who`, or a refusal.
    pub(crate) fn count(&self, who: Option<&Name>, is_refused: bool) {
        if let Some(who) = who {
            let mut usage = lock(&self.0);
            usage.by_who.entry(who.clone()).or_default()[usize::from(is_refused)] += 1;
        }
    }

    pub(crate) fn usage(&self) -> Usage {
        lock(&self.0).clone()
    }
}
