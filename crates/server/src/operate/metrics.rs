//! The server's metrics: as a line for the log, and for Prometheus. They contain nothing that a client sent.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::sync::Arc;
use std::time::Duration;

use closes::CloseCause;
use mles_connection::admission::counters::ConnectionCounters;
use mles_connection::admission::limits::Limits;
use mles_sansio::{Node, NodeId, Stats};
use rustix::time::ClockId;

mod closes;
mod exposition;
mod meter;

pub(crate) use meter::{Meter, Sources};

use crate::history::base::counters::HistoryFileState;
use crate::push::counters::PushCounters;

/// All metrics at one moment.
#[derive(Clone, Debug)]
pub(crate) struct Snapshot {
    pub(crate) node: NodeCounters,
    pub(crate) counters: ConnectionCounters,
    /// Connections accepted so far.
    pub(crate) accepted: u64,
    /// Connections that are not sessions, or not yet.
    pub(crate) pending: u32,
    /// Connections of each thread.
    pub(crate) threads: Vec<usize>,
    pub(crate) limits: Limits,
    /// The limit on [`Stats::history_bytes`].
    pub(crate) history_limit: u64,
    /// `None` without `--history-file`.
    pub(crate) history_file: Option<HistoryFileState>,
    pub(crate) storage: Option<crate::history::base::health::Report>,
    pub(crate) backups: Option<crate::backup::schedule::Report>,
    pub(crate) protection: Option<crate::replicas::protection::Report>,
    /// `None` without `--keys`.
    pub(crate) keys: Option<crate::keys::Usage>,
    /// `None` without push.
    pub(crate) push: Option<Arc<PushCounters>>,
    /// Start time, since 1970.
    pub(crate) started: Duration,
    pub(crate) uptime: Duration,
    /// `None` where `/proc` is not available.
    pub(crate) process: Option<Process>,
    /// Host names of certificates, and their end since 1970.
    pub(crate) certificates: Vec<(String, Duration)>,
}

/// What the node counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeCounters {
    pub(crate) stats: Stats,
    /// Close frames by cause.
    pub(crate) closes: BTreeMap<CloseCause, u64>,
    /// `None` if the server has no peers; the log line then omits links.
    pub(crate) place: Option<TreePosition>,
    pub(crate) repairs: Vec<mles_sansio::unstable::RepairStatus>,
}

/// The server's position in the tree of servers. The ids change at every start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TreePosition {
    pub(crate) node: NodeId,
    pub(crate) upstream: Option<NodeId>,
    /// The server itself, if it has no upstream.
    pub(crate) root: NodeId,
}

impl TreePosition {
    /// The node's current position.
    pub(crate) fn of(node: &Node) -> Self {
        Self {
            node: node.uid(),
            upstream: node.upstream(),
            root: node.path().first().copied().unwrap_or(node.uid()),
        }
    }
}

/// CPU time and memory used by the process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Process {
    /// Memory in use, in bytes.
    pub(crate) resident: u64,
    /// CPU time of all threads.
    pub cpu: Duration,
}

impl Process {
    /// Reads the values of this process. Its memory comes from `/proc`, see proc(5).
    pub(crate) fn read() -> Option<Process> {
        let statm = std::fs::read_to_string("/proc/self/statm").ok()?;
        let pages: u64 = statm.split(' ').nth(1)?.parse().ok()?;
        let cpu = rustix::time::clock_gettime(ClockId::ProcessCPUTime);
        Some(Process {
            resident: pages * rustix::param::page_size() as u64,
            cpu: cpu.try_into().ok()?,
        })
    }
}

impl Snapshot {
    /// One line of `key=value` pairs: current values, then totals since the start. Unknown values of the process, and
    /// links and bridges of a server without any, are omitted.
    pub(crate) fn line(&self) -> String {
        let (stats, counters) = (&self.node.stats, &self.counters);
        let mut line = format!(
            "stats uptime_seconds={} threads={}",
            self.uptime.as_secs(),
            self.threads.len()
        );
        let mut add = |name: &str, value: u64| write!(line, " {name}={value}").expect(INFALLIBLE);
        if let Some(process) = self.process {
            add("cpu_seconds", process.cpu.as_secs());
            add("resident_bytes", process.resident);
        }
        add("pending", self.pending.into());
        add("pending_limit", self.limits.max_pending.into());
        add("opening", stats.opening);
        add("sessions", stats.sessions);
        add("sessions_limit", self.limits.max_sessions.into());
        add("lagging", stats.lagging);
        add("channels", stats.channels);
        add("history_bytes", stats.history_bytes);
        add("history_limit_bytes", self.history_limit);
        if let Some(file) = self.history_file {
            add("history_file_bytes", file.bytes);
            add("history_file_missed", file.missed);
        }
        add("accepted", self.accepted);
        add("joins", stats.joins);
        add("messages", stats.messages);
        add("message_bytes", stats.message_bytes);
        add("lagged", stats.lagged);
        add("violations", stats.violations);
        add("failed", counters.failed);
        for (reason, count) in counters.refusals() {
            add(&format!("refused_{reason}"), count);
        }
        if self.node.place.is_some() {
            add("links", stats.links);
            add("upstream", stats.upstreams);
            add("hops", stats.hops);
            add("link_received", stats.link_messages);
            add("link_duplicates", stats.link_duplicates);
            add("link_recovered", stats.link_recovered);
            add("link_sent", stats.link_sent);
            add("link_lost", stats.link_too_big + stats.link_dropped);
        }
        if stats.bridge_connections + stats.bridge_messages + stats.bridge_sent > 0 {
            add("bridge_connections", stats.bridge_connections);
            add("bridge_received", stats.bridge_messages);
            add("bridge_sent", stats.bridge_sent);
            add("bridge_lost", stats.bridge_dropped);
        }
        add("breaches", stats.breaches);
        line
    }
}

const INFALLIBLE: &str = "writing to a String does not fail";

#[cfg(test)]
mod tests;
