//! Log lines about subscriptions. They contain counts and causes, but no device (N1.4).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use mles_sansio::push::{Cause, Output};

#[derive(Debug, Default)]
pub(crate) struct Log {
    /// Clients can end subscriptions at any rate, so these wait for [`Log::flush`].
    ended: Mutex<BTreeMap<Cause, usize>>,
    /// The unknown hosts that the log has named.
    hosts: Mutex<(BTreeSet<String>, LogLimit)>,
}

impl Log {
    /// Logs or counts the outputs of one call of the node.
    pub(crate) fn note(&self, outputs: &[Output]) {
        let (mut dormant, mut resumed, mut expiring) = (BTreeMap::new(), 0, 0);
        let mut ended = lock(&self.ended);
        for output in outputs {
            match output {
                Output::Ended(_, cause) => *ended.entry(*cause).or_default() += 1,
                Output::Dormant(_, cause) => *dormant.entry(*cause).or_default() += 1,
                Output::Resumed(_) => resumed += 1,
                Output::Expiring(_) => expiring += 1,
                Output::UnknownService(host) => self.unknown_service(host),
                Output::Subscribed(_) | Output::Renewed(_) | Output::Notify(_) | _ => {}
            }
        }
        drop(ended);
        for (cause, count) in dormant {
            let (count, why) = (subscriptions(count), reason(cause));
            tracing::warn!(
                "{count} dormant: {why}; if that is an error, fix it within 7 days and notifications resume"
            );
        }
        if resumed > 0 {
            tracing::info!("{} resumed", subscriptions(resumed));
        }
        if expiring > 0 {
            tracing::info!(
                "{} will expire in 7 days: the server sends each device a reminder, whose delivery renews it",
                subscriptions(expiring)
            );
        }
    }

    /// Logs the subscriptions that have ended since the last call.
    pub(crate) fn flush(&self) {
        let ended = std::mem::take(&mut *lock(&self.ended));
        for (cause, count) in ended {
            tracing::info!("{} ended: {}", subscriptions(count), reason(cause));
        }
    }

    /// Names each host once.
    pub(crate) fn unknown_service(&self, host: &str) {
        let is_plain = |letter: &char| letter.is_ascii_alphanumeric() || "-.:[]_".contains(*letter);
        let host: String = host.chars().filter(is_plain).take(260).collect();
        let (logged, limit) = &mut *lock(&self.hosts);
        if logged.contains(&host) || !limit.allows(Instant::now()) {
            return;
        }
        if logged.len() >= HOSTS_MAX {
            logged.clear();
        }
        tracing::info!(
            "a device gets no notifications, because its push service is unknown: '{host}'; --push-service adds one"
        );
        logged.insert(host);
    }
}

fn subscriptions(count: usize) -> String {
    match count {
        1 => "1 push subscription".to_owned(),
        _ => format!("{count} push subscriptions"),
    }
}

fn reason(cause: Cause) -> &'static str {
    match cause {
        Cause::TurnedOff => "the user turned notifications off",
        Cause::NoAccess => "the device's key is unknown, has expired, or may not read the channel",
        Cause::UnknownService => "the device's push service is not among those of --push-service",
        Cause::Gone => "the push service no longer knows the device",
        Cause::Expired => "no visit and no delivered notification for 90 days",
        Cause::Limit => {
            "more than 5 devices of one person on a channel, or more than 10,000 in all"
        }
        Cause::Moved => "the device joined the channel at another server",
        Cause::Invalid | _ => "the entry in push.json is invalid",
    }
}

/// Allows a few lines an hour, because clients can cause them.
#[derive(Debug, Default)]
pub(crate) struct LogLimit(Vec<Instant>);

impl LogLimit {
    pub(crate) fn allows(&mut self, now: Instant) -> bool {
        self.0.retain(|at| now - *at < Duration::from_secs(60 * 60));
        let has_room = self.0.len() < LINES_MAX;
        self.0.extend(has_room.then_some(now));
        has_room
    }
}

/// In an hour.
const LINES_MAX: usize = 20;

const HOSTS_MAX: usize = 256;
