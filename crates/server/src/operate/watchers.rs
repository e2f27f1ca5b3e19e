//! The threads that watch files, as signals and commands see them.

use crate::base::periodic::Trigger;

/// Controls the threads, which end when the last clone is dropped.
#[derive(Clone, Debug)]
pub(crate) struct Watchers {
    pub(crate) reloads: Vec<Trigger>,
    pub(crate) keys: Option<Trigger>,
    pub(crate) metrics: Trigger,
}

impl Watchers {
    /// Makes each thread read its file at once.
    pub(crate) fn reload(&self) {
        for trigger in &self.reloads {
            let _ = trigger.send(()); // The thread may have ended.
        }
    }

    /// Returns false if no thread reads the key file again, as with a pipe.
    pub(crate) fn reload_keys(&self) -> bool {
        self.keys
            .as_ref()
            .is_some_and(|trigger| trigger.send(()).is_ok())
    }

    pub(crate) fn log_metrics(&self) {
        let _ = self.metrics.send(());
    }
}
