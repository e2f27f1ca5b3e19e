//! `--memory`: one limit from which all budgets follow.
//!
//! The program, the connections, the history and the website's cache have their costs. The remaining memory is divided
//! into equal *shares*, each of which holds at least the largest message:
//!
//! | use | shares | at the limit |
//! |---|---|---|
//! | large arriving messages | 2 | senders wait, and a stalled one gets 4004 or 503 |
//! | outboxes and buffers | 2.5 for each I/O thread | the slowest readers are disconnected |
//! | messages that wait for the archive | 1 | senders are paused, and any excess reduces the first row |
//! | catch-ups from the archive | 3.5, and 1 for the last answer | large messages wait |
//! | pages and downloads | 2, and 1 for the last page | large responses wait, and get 503 after 30 s |
//! | small arriving messages, short-lived copies, and the catch-up of a peer | 1.5 | |
//!
//! `tests/memory/run.py` loads all of them at once. Add each new buffer that grows with load to both places.

use std::fs;
use std::path::Path;

use crate::base::units::{KIB, MIB, show_size};
use crate::config::table::MEMORY_MIN;
use crate::settings::Settings;

mod config;
#[cfg(test)]
mod tests;

/// Code, the caches of SQLite, and the part of the archive's backlog that a small share lacks.
const PROGRAM: u64 = 20 * MIB;
/// The stack and the fixed buffers of an I/O thread.
const THREAD: u64 = MIB;
/// A session whose socket is full.
const SESSION: u64 = 48 * KIB;
/// An HTTP connection with its thread.
const REQUEST: u64 = 160 * KIB;

/// The settings that take memory apart from the shares.
#[derive(Clone, Copy, Debug)]
struct Demand {
    threads: u64,
    sessions: u64,
    requests: u64,
    history: u64,
    cache: u64,
}

impl Demand {
    fn fixed(self) -> u64 {
        // A slow disk holds on to messages that the history has evicted, and a slow client to such files of the cache.
        PROGRAM
            + self.threads * THREAD
            + self.sessions * SESSION
            + self.requests * REQUEST
            + 2 * (self.history + self.cache)
    }

    fn half_shares(self) -> u64 {
        24 + 5 * self.threads
    }

    fn share_of(self, memory: u64) -> u64 {
        2 * memory.saturating_sub(self.fixed()) / self.half_shares()
    }

    /// The memory that leaves shares of this size.
    fn total(self, share: u64) -> u64 {
        (self.fixed() + (share * self.half_shares()).div_ceil(2)).next_multiple_of(MIB)
    }
}

/// Warns if the kernel would kill the server at `limit`, before the budgets are full.
pub(crate) fn warning(settings: &Settings, limit: u64) -> Option<String> {
    let config = &settings;
    let demand = Demand {
        threads: config.io_threads().into(),
        // The default follows from the limit on open files, which is often far above any real load.
        sessions: config.max_sessions.unwrap_or(0).into(),
        requests: config.max_pending.into(),
        history: config.history.bytes,
        cache: u64::from(config.web.compression_cache) * MIB,
    };
    let needed = settings
        .memory
        .unwrap_or_else(|| demand.total(config.max_message as u64));
    let advice = match suggestion(limit - limit / 8) {
        Some(_) if settings.memory.is_some() => "raise that limit, or lower --memory".to_owned(),
        Some(memory) => format!("set --memory {}, or raise that limit", show_size(memory)),
        None => "raise that limit".to_owned(),
    };
    (needed > limit).then(|| {
        let [needed, limit] = [needed, limit / MIB * MIB].map(show_size);
        format!("under load, the server can use about {needed} of memory, but its control group allows {limit}: {advice}")
    })
}

/// A round value for `--memory`, unless too little is available.
fn suggestion(available: u64) -> Option<u64> {
    Some(available - available % (16 * MIB)).filter(|memory| *memory >= MEMORY_MIN)
}

/// The limit for a new server: half of this machine's memory, or what the default size of messages needs.
pub fn for_new_server() -> u64 {
    let info = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let total = info
        .strip_prefix("MemTotal:")
        .and_then(|rest| rest.split_whitespace().next()?.parse::<u64>().ok());
    let limits = [
        total.map(|total| total * KIB / 2),
        group_limit().map(|limit| limit - limit / 8),
    ];
    suggestion(limits.into_iter().flatten().fold(512 * MIB, u64::min)).unwrap_or(MEMORY_MIN)
}

/// The lowest limit of this process's control group and its parents.
pub(crate) fn group_limit() -> Option<u64> {
    group_limit_in(&|path| fs::read_to_string(path).ok())
}

/// A container can see its own group at the root of the hierarchy, which is among the parents.
fn group_limit_in(read: &dyn Fn(&str) -> Option<String>) -> Option<u64> {
    let mut limits = Vec::new();
    for line in read("/proc/self/cgroup")?.lines() {
        let (controllers, group) = line.split_once(':')?.1.split_once(':')?;
        let files: &[&str] = match controllers {
            // Above `memory.high`, the kernel slows the server almost to a halt.
            "" => &["memory.max", "memory.high"],
            _ if controllers.split(',').any(|name| name == "memory") => &["memory.limit_in_bytes"],
            _ => continue,
        };
        let root = Path::new("/sys/fs/cgroup").join(controllers);
        for group in Path::new(group.trim_start_matches('/')).ancestors() {
            let limit = |file| {
                read(root.join(group).join(file).to_str()?)?
                    .trim()
                    .parse::<u64>()
                    .ok()
            };
            limits.extend(files.iter().filter_map(limit));
        }
    }
    limits.into_iter().filter(|limit| *limit < NO_LIMIT).min()
}

/// cgroups v1 shows a missing limit as a huge number: almost 8 TiB with a kernel of 32 bits.
const NO_LIMIT: u64 = 1 << 42;
