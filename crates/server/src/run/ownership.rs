//! Waits until no other server uses this server's files, as in a rolling update (spec: V2.6).

use std::io::ErrorKind;
use std::path::Path;
use std::time::{Duration, Instant};

use mles_connection::http::Health;

use super::signals::longest_stop;
use crate::base::service_manager;
use crate::history::base::claim::Owner;
use crate::operate::handover;
use crate::push;
use crate::settings::Settings;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The time between two requests to the service manager for more time.
const EXTEND_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct Ownership {
    pub(super) owner: Owner,
    /// When the server has begun to wait for the files of push.
    push_since: Option<Instant>,
    /// What the server waits for, and when it has last told the service manager.
    announced: Option<(String, Instant)>,
}

impl Ownership {
    /// After a restart, the server still owns its history file, even if another server waits for it.
    pub(super) fn inherit(settings: &Settings) -> Self {
        Self {
            owner: Owner::inherit(handover::take_lock(), settings.history.file.as_deref()),
            ..Self::default()
        }
    }

    /// Returns the time until the next attempt, or `None` if the server can start.
    pub(super) fn try_take(&mut self, settings: &Settings, health: &Health) -> Option<Duration> {
        let history_file = settings.history.file.as_deref();
        let status = history_file
            .filter(|_| cfg!(feature = "history"))
            .and_then(|path| self.awaited_history(path))
            .or_else(|| self.awaited_push(settings))?;

        health.set_waiting(true);
        self.announce(status);
        Some(POLL_INTERVAL)
    }

    fn awaited_history(&self, path: &Path) -> Option<String> {
        // The writer reports any other error, and tries again.
        let error = self.owner.claim(path).err()?;
        (error.kind() == ErrorKind::WouldBlock).then(|| {
            format!(
                "another server uses the history file '{}': waiting until that server has stopped; unless this \
                 server replaces it, set another --history-file",
                path.display()
            )
        })
    }

    /// Unrelated servers can share a data directory, so the wait is only as long as a stop can take.
    fn awaited_push(&mut self, settings: &Settings) -> Option<String> {
        let directory = push::directory_in_use()?;
        let since = *self.push_since.get_or_insert_with(Instant::now);
        (since.elapsed() < longest_stop(settings.stop_timeout)).then(|| {
            format!(
                "another server uses the data directory '{}': waiting for a moment, in case that server is stopping",
                directory.display()
            )
        })
    }

    fn announce(&mut self, status: String) {
        match &self.announced {
            Some((known, at)) if *known == status && at.elapsed() < EXTEND_INTERVAL => return,
            Some((known, _)) if *known == status => {}
            Some(_) | None => tracing::warn!("{status}"),
        }
        service_manager::waiting(&status);
        self.announced = Some((status, Instant::now()));
    }
}
