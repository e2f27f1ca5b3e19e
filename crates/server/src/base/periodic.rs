//! A thread that repeats a task. Each task has its own thread, because a file may be on a network file system that hangs.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use mles_common::io::thread::{SERVICE, spawn};

/// Makes a periodic thread work at once. The thread ends when the last clone is dropped.
pub(crate) type Trigger = Sender<()>;

/// Between two checks of the certificate and peer files.
pub(crate) const RELOAD_INTERVAL: Duration = Duration::from_secs(3);

/// Starts a thread that calls `work` after each pause. `work` is told whether the [`Trigger`] has ended the pause, and
/// returns the next pause.
///
/// # Errors
/// One line: the system has no more threads.
pub(crate) fn start(
    name: &str,
    mut pause: Duration,
    mut work: impl FnMut(bool) -> Duration + Send + 'static,
) -> Result<Trigger, String> {
    let (trigger, triggered) = channel();
    let repeat = move || {
        loop {
            pause = match triggered.recv_timeout(pause) {
                Ok(()) => work(true),
                Err(RecvTimeoutError::Timeout) => work(false),
                Err(RecvTimeoutError::Disconnected) => return,
            };
        }
    };
    spawn(name, SERVICE, repeat).map_err(|error| format!("cannot start a thread: {error}"))?;
    Ok(trigger)
}
