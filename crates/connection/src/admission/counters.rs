//! Counters for the metrics.

use std::collections::BTreeMap;

use super::limits::Refused;

/// Counters of connections that did not become sessions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectionCounters {
    rate_limit: u64,
    per_ip_limit: u64,
    max_pending: u64,
    max_sessions: u64,
    /// Connections that closed before they got a response.
    pub failed: u64,
    /// HTTP responses by status.
    pub answers: BTreeMap<u16, u64>,
}

impl ConnectionCounters {
    /// Counts a refusal. An eviction counts as [`Refused::NotPending`].
    pub fn refused(&mut self, why: Refused) {
        *match why {
            Refused::Rate => &mut self.rate_limit,
            Refused::PerIp => &mut self.per_ip_limit,
            Refused::NotPending => &mut self.max_pending,
            Refused::Sessions => &mut self.max_sessions,
        } += 1;
    }

    /// Counts a response with this status.
    pub fn answered(&mut self, status: u16) {
        *self.answers.entry(status).or_default() += 1;
    }

    /// Counts a connection that closed before its response.
    pub fn failed(&mut self) {
        self.failed += 1;
    }

    /// Refusals by option.
    pub fn refusals(&self) -> [(&'static str, u64); 4] {
        [
            ("rate_limit", self.rate_limit),
            ("per_ip_limit", self.per_ip_limit),
            ("filelimit", self.max_pending),
            ("max_sessions", self.max_sessions),
        ]
    }
}
