//! Notices a backup whose disk does not answer. While a backup reads the history file, the server
//! cannot shorten its write-ahead log, so such a backup has to end.

use std::fs;
use std::time::{Duration, Instant, SystemTime};

use mles_common::io::thread::{SERVICE, spawn};

/// A slow disk can take minutes to store one large file.
const IDLE_MAX: Duration = Duration::from_secs(30 * 60);

/// When the next backup is due, this much idle time is enough.
const OVERDUE_IDLE_MAX: Duration = Duration::from_secs(5);
const DAY: Duration = Duration::from_secs(24 * 3600);

pub(super) const STALLED: &str = "its disk has stopped responding, so the backup was ended";

/// Watches the main thread of a process.
pub(super) struct Watch {
    process: u32,
    work: Option<String>,
    idle_since: Instant,
    started: SystemTime,
}

impl Watch {
    pub(super) fn new(process: u32) -> Self {
        Self {
            process,
            work: None,
            idle_since: Instant::now(),
            started: SystemTime::now(),
        }
    }

    pub(super) fn has_stalled(&mut self) -> bool {
        let work = self.work_so_far();
        if work.is_none() || work != self.work {
            self.work = work;
            self.idle_since = Instant::now();
        }
        let is_overdue = self.started.elapsed().is_ok_and(|age| age >= DAY);
        self.idle_since.elapsed()
            >= if is_overdue {
                OVERDUE_IDLE_MAX
            } else {
                IDLE_MAX
            }
    }

    /// The thread's CPU time, and the bytes that it has read and written, if the kernel counts those.
    fn work_so_far(&self) -> Option<String> {
        let read = |name| fs::read_to_string(format!("/proc/{0}/task/{0}/{name}", self.process));
        let stat = read("stat").ok()?;
        let times = stat.rsplit_once(") ")?.1.split(' ').skip(11).take(2);
        Some(String::from_iter(times) + &read("io").unwrap_or_default())
    }
}

/// Ends this command if it stalls. Nobody may be watching, as in a cron job.
pub fn exit_if_stalled() -> Result<(), String> {
    let mut watch = Watch::new(std::process::id());
    let wait = move || {
        while !watch.has_stalled() {
            std::thread::sleep(Duration::from_secs(1));
        }
        eprintln!("error: made no backup: {STALLED}");
        std::process::exit(1);
    };
    spawn("watch", SERVICE, wait)
        .map(drop)
        .map_err(|error| format!("cannot start a thread: {error}"))
}
