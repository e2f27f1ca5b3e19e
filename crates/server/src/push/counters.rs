//! The state of push notifications.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;

/// After this many failures in a row, a service counts as refusing everything.
const FAILURES_MAX: u32 = 3;

/// A service that nobody has used for this long is forgotten.
const UNUSED: Duration = Duration::from_secs(7 * 24 * 3600);

/// Set by the threads that send notifications and store subscriptions.
#[derive(Debug, Default)]
pub(crate) struct PushCounters {
    /// Whether this server has the files of push.
    pub is_on: AtomicBool,
    /// Current subscriptions.
    pub subscriptions: AtomicU64,
    /// Whether the last write of their file has failed.
    pub(crate) is_file_outdated: AtomicBool,
    /// Notifications that a service has accepted.
    pub sent: AtomicU64,
    /// Notifications for a device that does not exist any more.
    pub gone: AtomicU64,
    /// Failed attempts that are repeated.
    pub(crate) retried: AtomicU64,
    /// Notifications that a service has refused, or whose last attempt has failed.
    pub failed: AtomicU64,
    /// For each service whose last attempt has failed: the failures in a row, and the time of the last one.
    pub(crate) failing: Mutex<BTreeMap<String, (u32, Instant)>>,
}

impl PushCounters {
    /// The services that accept nothing.
    pub(crate) fn refusing(&self) -> Vec<String> {
        let is_used = self.subscriptions.load(Relaxed) > 0 || !self.is_on.load(Relaxed);
        let mut failing = lock(&self.failing);
        failing.retain(|_, (_, last)| is_used && last.elapsed() < UNUSED);
        let refusing = failing
            .iter()
            .filter(|(_, (count, _))| *count >= FAILURES_MAX);
        refusing.map(|(service, _)| service.clone()).collect()
    }

    /// These services have accepted nothing in the last run.
    pub(crate) fn restore_refusing(&self, services: &[String]) {
        let failed = |service: &String| (service.clone(), (FAILURES_MAX, Instant::now()));
        lock(&self.failing).extend(services.iter().map(failed));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_of_the_last_run_refuses_until_no_subscription_is_left() {
        let (counters, services) = (PushCounters::default(), ["https://a".to_owned()]);
        counters.restore_refusing(&services);
        lock(&counters.failing).insert("https://b".to_owned(), (2, Instant::now()));
        assert_eq!(counters.refusing(), services);
        counters.is_on.store(true, Relaxed);
        assert_eq!(counters.refusing(), [""; 0]);
    }
}
