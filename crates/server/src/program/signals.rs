//! The thread that handles signals.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mles_common::io::thread::{SERVICE, spawn};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2};
pub use signal_hook::iterator::Signals;

use crate::observe::metrics::{HistoryFile, Meter};
use crate::program::handover;
use crate::program::restart::Restarter;
use crate::program::services::Watchers;
use crate::program::startup::{self, OnSignal, SHUTDOWN_TIMEOUT, StopSignals};

/// Begins to receive signals. Without a handler, SIGUSR1 and SIGUSR2 would end the process during startup. The others
/// may do that.
///
/// # Errors
/// One line: the system refuses it.
pub fn receive_signals() -> Result<Signals, String> {
    Signals::new([SIGUSR1, SIGUSR2]).map_err(no_signals)
}

/// How the server reacts to signals.
pub(crate) struct Reactions {
    /// Begins the shutdown.
    pub(crate) stop: Box<dyn Fn() + Send>,
    /// The time that clients get for the shutdown.
    pub(crate) stop_timeout: Duration,
    pub(crate) restarter: Option<Arc<Restarter>>,
}

/// Starts the thread. A second signal to stop, or a shutdown that takes too long, ends the process.
pub(crate) fn start(
    signals: Signals,
    watchers: Watchers,
    meter: &Meter,
    reactions: Reactions,
) -> Result<(), String> {
    for signal in [SIGTERM, SIGINT, SIGHUP] {
        signals.add_signal(signal).map_err(no_signals)?;
    }
    if reactions.restarter.is_some() {
        handover::watch_stop_signals().map_err(no_signals)?;
    }
    // Before the server is ready: the terminal may be closed at any time after that.
    let meaning = StopSignals::new();
    let history_file = meter.history_file().clone();
    let handle = move || handle(signals, meaning, &watchers, &reactions, &history_file);
    let spawned = spawn("signals", SERVICE, handle).map(drop);
    spawned.map_err(|error| format!("cannot start a thread: {error}"))
}

fn no_signals(error: io::Error) -> String {
    format!("cannot listen for signals: {error}")
}

fn handle(
    mut signals: Signals,
    mut meaning: StopSignals,
    watchers: &Watchers,
    reactions: &Reactions,
    history_file: &Arc<HistoryFile>,
) {
    for signal in signals.forever() {
        let meant = match signal {
            SIGHUP => {
                watchers.reload();
                meaning.hung_up()
            }
            SIGUSR1 => {
                watchers.log_metrics();
                OnSignal::Ignore
            }
            SIGUSR2 => {
                match &reactions.restarter {
                    Some(restarter) => restarter.restart_aside(),
                    None => tracing::warn!("SIGUSR2: this program can't restart itself"),
                }
                OnSignal::Ignore
            }
            _ => meaning.asked_to_stop(Instant::now()),
        };
        match meant {
            OnSignal::Ignore => {}
            OnSignal::Stop => {
                handover::cancel();
                (reactions.stop)();
                let limit = SHUTDOWN_TIMEOUT.max(reactions.stop_timeout + Duration::from_secs(1));
                let file = history_file.clone();
                let late = move || {
                    std::thread::sleep(limit);
                    exit_now(false, &file)
                };
                if spawn("late", SERVICE, late).is_err() {
                    exit_now(false, history_file);
                }
            }
            OnSignal::Exit => exit_now(true, history_file),
        }
    }
}

/// Exits before the shutdown is complete, and warns if that leaves the history file unfinished.
fn exit_now(asked: bool, history_file: &HistoryFile) -> ! {
    if history_file.state().is_open {
        tracing::warn!(
            "--history-file: the server exits before it has closed the file, which may lack the latest messages; \
             do not copy the file without its -wal file"
        );
    }
    startup::exit_now(asked)
}
