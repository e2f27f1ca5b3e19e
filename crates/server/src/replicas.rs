//! Replicas. The core copies the archive itself.
//!
//! | module | job |
//! |---|---|
//! | `bundle` | the small files that replicas and backups copy: settings, keys, certificates and push data |
//! | `lineage`, `backup_record` | what a server and its replicas remember of backups |
//! | `invited` | copies the bundle to invited replicas |
//! | `protection`, `status` | how complete each copy of the archive is |

use std::sync::Arc;

use invited::{Follower, Replicas};
use protection::{Monitor, Report};

pub mod backup_record;
pub mod bundle;
pub mod invited;
pub mod lineage;
pub mod protection;
pub mod status;

/// The services that keep a server's copies current.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replication {
    /// `None` without the setting `replicas`.
    pub(crate) invited: Option<Arc<Replicas>>,
    /// `None` unless this server is an invited replica.
    pub(crate) follower: Option<Arc<Follower>>,
    /// `None` without an archive.
    pub(crate) monitor: Option<Arc<Monitor>>,
}

impl Replication {
    /// The state of all copies of the archive and the settings. It may wait for the disk.
    pub(crate) fn report(&self) -> Option<Report> {
        let mut report = self.monitor.as_deref().map(Monitor::report);
        if let Some(follower) = &self.follower {
            report.get_or_insert_default().own_settings = Some(follower.state());
        }
        if let Some(replicas) = &self.invited {
            let report = report.get_or_insert_default();
            match replicas.states() {
                Ok(states) => report.invited = states,
                Err(why) => report.list_error = Some(why),
            }
        }
        report
    }
}
