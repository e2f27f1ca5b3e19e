//! Starts a backup once a day, and knows the state of a server's backups.
//!
//! The backup runs in another process, because closing the history file in this one would release the locks of SQLite.

use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use jiff::Timestamp;
use mles_common::io::thread::lock;

use super::record::{Made, Record};
use crate::cli::shared::terminal::one_line;
use crate::config::inventory::Inventory;
use crate::observe::metrics::Meter;
use crate::program::periodic::{self, Trigger};
use crate::protection::{INCOMPLETE, complete_until};

const HOUR: Duration = Duration::from_secs(3600);
const DAY_SECONDS: i64 = 24 * 3600;

/// Lets the server create its files before the first backup.
const FIRST_PAUSE: Duration = Duration::from_secs(2);

/// The date can jump, and a machine can sleep, so the thread looks at the clock this often.
const PAUSE: Duration = Duration::from_secs(60);

/// A daily backup that has not finished this long after it was due is overdue, in seconds.
const GRACE_SECONDS: i64 = 6 * 3600;

#[derive(Debug)]
pub(crate) struct Backups {
    inventory: Inventory,
    started: Instant,
    /// When and why the last attempt has failed.
    failure: Mutex<Option<(Instant, String)>>,
}

/// For the status and the metrics.
#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    pub(crate) last_good: Option<Made>,
    /// The directory of the daily backups.
    pub(crate) daily: Option<PathBuf>,
    /// The code and the text of a warning.
    pub(crate) problem: Option<(&'static str, String)>,
}

impl Backups {
    pub(crate) fn new(inventory: Inventory) -> Arc<Self> {
        Arc::new(Self {
            inventory,
            started: Instant::now(),
            failure: Mutex::default(),
        })
    }

    /// The trigger retries a failed backup at once.
    pub(crate) fn start(self: Arc<Self>, meter: Arc<Meter>) -> Result<Option<Trigger>, String> {
        let Some(directory) = self.inventory.path("backup").cloned() else {
            return Ok(None);
        };
        let work = move |is_asked| {
            if self.is_due(&directory, is_asked) {
                warn_of_replica(&meter);
                let failure = self.run(&directory).err();
                *lock(&self.failure) = failure.clone().map(|why| (Instant::now(), why));
                match failure {
                    Some(why) => tracing::warn!("--backup: the daily backup has failed: {why}"),
                    None => tracing::info!("saved the daily backup in '{}'", directory.display()),
                }
            }
            PAUSE
        };
        periodic::start("backup", FIRST_PAUSE, work).map(Some)
    }

    fn is_due(&self, directory: &Path, is_asked: bool) -> bool {
        let failed_at = lock(&self.failure).as_ref().map(|(time, _)| *time);
        let may_retry = is_asked || failed_at.is_none_or(|time| time.elapsed() >= HOUR);
        let record = Record::read(&self.inventory);
        may_retry
            && record
                .daily_in(directory)
                .is_none_or(|last| !(0..DAY_SECONDS).contains(&age(last)))
    }

    fn run(&self, directory: &Path) -> Result<(), String> {
        let output = || -> io::Result<_> {
            let line = serde_json::to_string(&self.inventory)? + "\n";
            // This path leads to the running version, even after an upgrade.
            let mut child = Command::new("/proc/self/exe")
                .arg0("mles")
                .args(["backup", "--daily"])
                .arg(directory)
                .stdin(Stdio::piped())
                .stdout(Stdio::null())
                .stderr(Stdio::piped())
                .spawn()?;
            // The child ends when this pipe closes, so it does not outlive the server.
            let mut lifeline = child.stdin.take().expect("stdin is a pipe");
            let _ = lifeline.write_all(line.as_bytes()); // A child that has ended says why.
            child.wait_with_output()
        };
        let output = output().map_err(|error| format!("cannot start a process: {error}"))?;
        if output.status.success() {
            return Ok(());
        }
        let errors = String::from_utf8_lossy(&output.stderr);
        let error = errors.lines().find_map(|line| line.strip_prefix("error: "));
        Err(error.map_or_else(
            || format!("its process has ended with {}", output.status),
            str::to_owned,
        ))
    }

    pub(crate) fn report(&self) -> Report {
        let record = Record::read(&self.inventory);
        let daily = self.inventory.path("backup").cloned();
        Report {
            problem: daily
                .as_ref()
                .and_then(|directory| self.problem(record.daily_in(directory))),
            last_good: record.last_good,
            daily,
        }
    }

    fn problem(&self, last: Option<&Made>) -> Option<(&'static str, String)> {
        let failure = lock(&self.failure).as_ref().map(|(_, why)| why.clone());
        if let Some(why) = failure.or_else(|| last?.incompleteness()) {
            return Some((
                "backup_failed",
                format!("The daily backup has failed: {why}."),
            ));
        }
        let delay = last.map_or(self.started.elapsed().as_secs() as i64, |last| {
            age(last) - DAY_SECONDS
        });
        (delay > GRACE_SECONDS).then(|| {
            let hours = delay / 3600;
            (
                "backup_overdue",
                format!("The daily backup is {hours} h overdue. Check that its disk responds."),
            )
        })
    }
}

/// A backup of an invited replica is only as complete as the replica was before it.
fn warn_of_replica(meter: &Meter) {
    let Some(report) = meter
        .replication()
        .filter(|report| report.own_settings.is_some())
    else {
        return;
    };
    if complete_until(&report.copies()).is_none() {
        tracing::warn!("--backup: {INCOMPLETE}");
    }
    for (_, text) in report.warnings() {
        tracing::warn!("--backup: {}", one_line(&text));
    }
}

/// In seconds. It is negative after the clock was set back.
fn age(backup: &Made) -> i64 {
    Timestamp::now().as_second().saturating_sub(backup.time)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_is_overdue_six_hours_after_it_was_due() {
        let backups = Backups::new(Inventory::default());
        let code_after = |hours: i64| {
            let time = Timestamp::now().as_second() - hours * 3600;
            backups
                .problem(Some(&Made {
                    time,
                    ..Made::default()
                }))
                .map(|(code, _)| code)
        };
        assert_eq!(
            [0, 29, 31].map(code_after),
            [None, None, Some("backup_overdue")]
        );
        assert_eq!(backups.problem(None), None);
    }
}
