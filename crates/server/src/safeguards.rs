//! The services that protect a server's data. The metrics and the status read their state.

use std::sync::{Arc, Mutex, OnceLock};

use mles_common::io::thread::lock;

use crate::backup::schedule::Backups;
use crate::replicas::invited::{Follower, Replicas};
use crate::replicas::protection::{Monitor, Report};

#[derive(Debug, Default)]
pub(crate) struct Safeguards {
    /// Empty if the server is a part of another program.
    pub(crate) backups: OnceLock<Arc<Backups>>,
    /// Empty without the setting `replicas`.
    pub(crate) invited: OnceLock<Arc<Replicas>>,
    /// `None` unless this server is an invited replica.
    pub(crate) follower: Mutex<Option<Arc<Follower>>>,
    /// Empty without an archive.
    pub(crate) protection: OnceLock<Arc<Monitor>>,
}

impl Safeguards {
    /// The state of all copies of the archive and the settings. It may wait for the disk.
    pub(crate) fn replication(&self) -> Option<Report> {
        let mut report = self.protection.get().map(|monitor| monitor.report());
        if let Some(follower) = &*lock(&self.follower) {
            report.get_or_insert_default().own_settings = Some(follower.state());
        }
        if let Some(replicas) = self.invited.get() {
            let report = report.get_or_insert_default();
            match replicas.states() {
                Ok(states) => report.invited = states,
                Err(why) => report.list_error = Some(why),
            }
        }
        report
    }
}
