//! Collects the numbers of the node, the admission and the process.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use mles_common::io::thread::lock;
use mles_connection::admission::Admission;
use mles_sansio::access::Denial;
use mles_sansio::unstable::RepairStatus;
use mles_sansio::{CloseReason, Name, Node};

use super::{NodeCounters, Process, Snapshot, TreePosition};
use crate::backup::schedule::Backups;
use crate::base::periodic::Trigger;
use crate::history::base::counters::HistoryFile;
use crate::keys::{KeyCounters, Usage};
use crate::push::counters::PushCounters;
use crate::replicas::Replication;
use crate::settings::Settings;
use crate::tls::CertificateResolver;

/// The parts of a server that count, or that have a state to report.
#[derive(Debug)]
pub(crate) struct Sources {
    pub(crate) admission: Arc<Admission>,
    pub(crate) history_file: Arc<HistoryFile>,
    pub(crate) certificates: Arc<CertificateResolver>,
    pub(crate) keys: Option<Arc<KeyCounters>>,
    pub(crate) push: Arc<PushCounters>,
    /// `None` if the server is a part of another program.
    pub(crate) backups: Option<Arc<Backups>>,
    pub(crate) replication: Replication,
}

/// The source of all metrics.
#[derive(Debug)]
pub(crate) struct Meter {
    pub(crate) sources: Sources,
    history_limit: u64,
    has_history_file: bool,
    peering: bool,
    started: Duration,
    /// After the last iteration of the node. Readers and the node never wait for each other.
    node: Mutex<NodeCounters>,
    /// Wakes the thread that monitors the replicas when a link begins, ends, or finishes its first comparison.
    on_link_change: Option<Trigger>,
}

impl Meter {
    /// For a server that starts now.
    pub(crate) fn new(
        settings: &Settings,
        sources: Sources,
        on_link_change: Option<Trigger>,
    ) -> Self {
        let now = SystemTime::now().duration_since(UNIX_EPOCH);
        Self {
            sources,
            history_limit: settings.history.bytes,
            has_history_file: settings.history.file.is_some(),
            peering: settings.peering.is_on(),
            started: now.unwrap_or_default(),
            node: Mutex::default(),
            on_link_change,
        }
    }

    /// Counts a use of the key file's line with this `who`, or a refusal.
    pub(crate) fn count_key_use(&self, who: Option<&Name>, is_refused: bool) {
        if let Some(keys) = &self.sources.keys {
            keys.count(who, is_refused);
        }
    }

    /// `None` without a key file.
    pub(crate) fn key_usage(&self) -> Option<Usage> {
        self.sources.keys.as_deref().map(KeyCounters::usage)
    }

    /// Copies the counters of the node.
    pub(crate) fn update(&self, node: &Node) {
        let stats = node.stats();
        self.sources.admission.health.update(&stats);
        let mut counters = lock(&self.node);
        counters.stats = stats;
        counters.place = self.peering.then(|| TreePosition::of(node));
        let phase = |link: &RepairStatus| (link.node, link.compared_at.is_some());
        if let Some(trigger) = &self.on_link_change
            && node
                .internals()
                .repairs()
                .map(|link| phase(&link))
                .ne(counters.repairs.iter().map(phase))
        {
            let _ = trigger.send(());
        }
        counters.repairs.clear();
        counters.repairs.extend(node.internals().repairs());
    }

    /// Counts a session that the node closes.
    pub(crate) fn count_close(&self, why: &CloseReason) {
        if let CloseReason::Denied(refusal) = why {
            self.count_key_use(refusal.who.as_ref(), true);
            if refusal.denial == Denial::TooManyFeeds {
                crate::base::refusals::Cause::Feeds.count();
            }
        }
        *lock(&self.node).closes.entry(why.into()).or_default() += 1;
    }

    /// A snapshot that includes the state of the history file's disk, and so may wait for that disk.
    pub(crate) fn snapshot_with_storage(&self) -> Snapshot {
        let storage = self
            .has_history_file
            .then(|| self.sources.history_file.report(&Default::default()));
        Snapshot {
            storage,
            backups: self
                .sources
                .backups
                .as_ref()
                .map(|backups| backups.report()),
            ..self.snapshot()
        }
    }

    /// The text for Prometheus. It may wait for the disk.
    pub(crate) fn exposition(&self) -> String {
        let snapshot = Snapshot {
            protection: self.sources.replication.report(),
            ..self.snapshot_with_storage()
        };
        snapshot.exposition()
    }

    /// Current number of links to other servers.
    pub(crate) fn links(&self) -> u64 {
        lock(&self.node).stats.links
    }

    /// All current values.
    pub(crate) fn snapshot(&self) -> Snapshot {
        // A statement of its own releases the lock before the rest is collected.
        let node = lock(&self.node).clone();
        Snapshot {
            node,
            counters: self.sources.admission.counters(),
            accepted: self.sources.admission.accepted(),
            pending: self.sources.admission.pending(),
            threads: self.sources.admission.connections_by_thread(),
            limits: self.sources.admission.limits,
            history_limit: self.history_limit,
            history_file: self
                .has_history_file
                .then(|| self.sources.history_file.state()),
            storage: None,
            backups: None,
            protection: self
                .sources
                .replication
                .monitor
                .as_ref()
                .map(|monitor| monitor.report()),
            keys: self.key_usage(),
            push: Some(self.sources.push.clone()).filter(|it| it.is_on.load(Ordering::Relaxed)),
            started: self.started,
            uptime: self.sources.admission.uptime(),
            process: Process::read(),
            certificates: Vec::from_iter(self.sources.certificates.ends()),
        }
    }
}
