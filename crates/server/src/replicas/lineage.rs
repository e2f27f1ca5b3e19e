//! Which backup descends from which. This order needs no clock, and both the rotation and a restore
//! use it.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A version vector: how many backups a server has begun, and each server from which it was
/// restored. A restored server has a new id, because the original may still be running.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage(BTreeMap<String, u32>);

#[cfg_attr(
    not(feature = "history"),
    expect(dead_code, reason = "this build makes no backups")
)]
impl Lineage {
    pub(crate) fn of(server: &str, count: u32) -> Self {
        Self([(server.to_owned(), count)].into())
    }

    /// The manual backups of version 0.4.0 have no lineage.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn count(&self, server: &str) -> Option<u32> {
        self.0.get(server).copied()
    }

    /// A backup has a higher generation than each backup from which it descends.
    pub(crate) fn generation(&self) -> u64 {
        self.0.values().copied().map(u64::from).sum()
    }

    /// Whether `other` is this state, or an earlier one.
    pub fn includes(&self, other: &Self) -> bool {
        other
            .0
            .iter()
            .all(|(server, count)| self.count(server) >= Some(*count))
    }

    pub fn is_related_to(&self, other: &Self) -> bool {
        other.0.keys().any(|server| self.0.contains_key(server))
    }

    pub fn merge(&mut self, other: &Self) {
        for (server, count) in &other.0 {
            let own = self.0.entry(server.clone()).or_default();
            *own = (*own).max(*count);
        }
    }
}
