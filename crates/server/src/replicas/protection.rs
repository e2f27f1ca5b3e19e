//! What a dead disk would cost this server or its replicas (`spec/replicas.md`).
//!
//! | module | job |
//! |---|---|
//! | `partners` | the linked servers, and those that are away |
//! | `record` | the file that lists the replicas across restarts |
//! | `report` | the figures and the problems for the status and the metrics |

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use mles_common::io::thread::lock;
use mles_sansio::history::Input;
use mles_sansio::unstable::protection::Profile;
use partners::Partner;
use record::Record;
pub(crate) use report::Report;
pub use report::{INCOMPLETE, complete_until};

use crate::base::inbox::Inbox;
use crate::base::node_handle::NodeHandle;
use crate::base::periodic;
use crate::base::periodic::Trigger;
use crate::history::base::counters::HistoryFile;
use crate::history::config::ArchiveSettings;

mod partners;
pub mod record;
mod report;
#[cfg(test)]
mod tests;

/// How often the thread asks the node. A new link ends the longer pause.
const LINKED_PAUSE: Duration = Duration::from_secs(1);
const IDLE_PAUSE: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(crate) struct Monitor {
    node: NodeHandle,
    history: Arc<HistoryFile>,
    path: PathBuf,
    /// The node's thread updates it, so nobody may wait for the disk or the node with this lock.
    report: Arc<Mutex<Report>>,
    /// The content of the file. A file that could not be read is not overwritten.
    saved: Mutex<Result<Record, String>>,
}

impl Monitor {
    /// `None` without an archive. `invited_as` is the name in an invited replica's invitation.
    pub(crate) fn new(
        archive: &ArchiveSettings,
        history_file: Option<&Path>,
        invited_as: Option<&str>,
        history: &Arc<HistoryFile>,
        inbox: &Inbox,
    ) -> Option<Arc<Self>> {
        if archive.retentions.keeps_nothing() || archive.server.is_some() {
            return None;
        }
        let path = record::path(history_file?);
        let saved = Record::read(&path);
        let mut record = saved.clone().unwrap_or_default();
        if invited_as.is_some() && record.is_invited == Some(false) {
            // The replicas of a former main server now belong to its successor.
            record.replicas.clear();
        }
        let name = invited_as.map(str::to_owned).or(record.name);
        let mut own = Profile::default();
        own.name = name.unwrap_or_else(|| record::default_name(&path)).into();
        own.is_closed = archive.is_closed;
        own.keep_bytes = archive.bytes;
        let report = Report {
            own,
            is_replica: archive.is_replica,
            is_invited: invited_as.is_some(),
            partners: record.replicas.into_iter().map(Partner::from).collect(),
            record_error: saved.as_ref().err().cloned(),
            ..Report::default()
        };
        Some(Arc::new(Self {
            node: NodeHandle::new(inbox.clone()),
            history: history.clone(),
            path,
            report: Arc::new(Mutex::new(report)),
            saved: Mutex::new(saved),
        }))
    }

    /// The node needs this before its first link.
    pub(crate) fn description(&self) -> Input {
        Input::Describe(Box::new(lock(&self.report).own.clone()))
    }

    pub(crate) fn start(self: Arc<Self>) -> Result<Trigger, String> {
        periodic::start("replicas", LINKED_PAUSE, move |_| {
            // The status reports both errors.
            let _ = self.refresh().and_then(|()| self.save());
            let is_linked = lock(&self.report)
                .partners
                .iter()
                .any(|partner| partner.is_linked);
            if is_linked { LINKED_PAUSE } else { IDLE_PAUSE }
        })
    }

    /// The state at the last refresh, without the copies of the settings.
    pub(crate) fn report(&self) -> Report {
        lock(&self.report).clone()
    }

    /// Waits for the node, but not for the disk.
    pub(crate) fn refresh(&self) -> Result<(), String> {
        self.update_profile();
        let report = self.report.clone();
        self.node.inspect(move |node, now| {
            let mut report = lock(&report);
            let linked = partners::linked(node, report.is_replica, now.unix);
            partners::update(&mut report.partners, linked);
        })
    }

    fn update_profile(&self) {
        let mut report = lock(&self.report);
        if let Some(archive) = &self.history.health().archive
            && (archive.has_evicted || archive.is_refusing) != report.own.is_full
        {
            report.own.is_full = !report.own.is_full;
            self.node
                .inbox
                .send(Input::Describe(Box::new(report.own.clone())));
        }
    }

    /// Returns whether the replica was known.
    pub(crate) fn forget(&self, name: &str) -> Result<bool, String> {
        self.refresh()?;
        let mut report = lock(&self.report);
        let is_meant = |partner: &Partner| partner.is_replica_named(name);
        let Some(index) = report.partners.iter().position(is_meant) else {
            return Ok(false);
        };
        if report.partners[index].is_linked {
            return Err(
                "the replica is still connected: stop it, and repeat the command".to_owned(),
            );
        }
        report.partners.remove(index);
        drop(report);
        self.save().map(|()| true)
    }

    fn save(&self) -> Result<(), String> {
        let mut saved = lock(&self.saved);
        let saved = saved.as_mut().map_err(|why| why.clone())?;
        let current = Record::of(&self.report());
        let mut result = Ok(());
        if current.supersedes(saved) {
            result = current.write(&self.path).map(|()| *saved = current);
        }
        lock(&self.report).record_error = result.clone().err();
        result
    }
}
