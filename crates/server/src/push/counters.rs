//! The state of push notifications.

use std::sync::atomic::{AtomicBool, AtomicU64};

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
}
