//! The error of a read, from the local file or from an archive server.

use std::fmt;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;

/// Why the file can't be read now.
#[derive(Debug)]
pub(crate) enum Unavailable {
    Busy,
    Failed(String),
}

impl Unavailable {
    /// Warns of a failure, at most once a minute.
    pub(crate) fn log(&self) {
        static WARNED_AT: Mutex<Option<Instant>> = Mutex::new(None);
        let mut warned_at = lock(&WARNED_AT);
        if warned_at.is_none_or(|at| at.elapsed() >= Duration::from_secs(60)) {
            *warned_at = Some(Instant::now());
            tracing::warn!("--keep: can't read the archive: {self}");
        }
    }
}

impl fmt::Display for Unavailable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Busy => f.write_str("too many requests are waiting for it"),
            Self::Failed(why) => f.write_str(why),
        }
    }
}
