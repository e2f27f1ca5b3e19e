//! The thread that handles signals.

use std::io::{self, IsTerminal};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use mles_common::io::thread::{SERVICE, spawn};
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2};
use signal_hook::flag::register_conditional_shutdown;
use signal_hook::iterator::Signals;

use crate::base::logging;
use crate::history::base::counters::HistoryFile;
use crate::operate::handover;
use crate::operate::metrics::Meter;
use crate::operate::restart::Restarter;
use crate::operate::watchers::Watchers;

/// The signals of a server that is starting.
#[derive(Debug)]
pub(crate) struct EarlySignals {
    signals: Signals,
    /// While it is set, SIGTERM and SIGINT end the process at once.
    is_starting: Arc<AtomicBool>,
}

/// Begins to receive signals. Without a handler, SIGUSR1 and SIGUSR2 would end the process during startup, and the
/// first process of a container would ignore SIGTERM.
///
/// # Errors
/// One line: the system refuses it.
pub(crate) fn receive_signals() -> Result<EarlySignals, String> {
    let is_starting = Arc::new(AtomicBool::new(true));
    for signal in [SIGTERM, SIGINT] {
        register_conditional_shutdown(signal, 0, is_starting.clone()).map_err(no_signals)?;
    }

    let signals = Signals::new([SIGUSR1, SIGUSR2]).map_err(no_signals)?;
    // In a terminal, SIGHUP means that nobody could stop the server later. Otherwise it is a reload.
    if !io::stderr().is_terminal() {
        signals.add_signal(SIGHUP).map_err(no_signals)?;
    }
    Ok(EarlySignals {
        signals,
        is_starting,
    })
}

/// The time after which a stopping server exits, even if it has not finished.
pub(super) fn longest_stop(stop_timeout: Duration) -> Duration {
    SHUTDOWN_TIMEOUT.max(stop_timeout + Duration::from_secs(1))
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
    early: EarlySignals,
    watchers: Watchers,
    meter: &Meter,
    reactions: Reactions,
) -> Result<(), String> {
    let signals = early.signals;
    for signal in [SIGTERM, SIGINT, SIGHUP] {
        signals.add_signal(signal).map_err(no_signals)?;
    }
    early.is_starting.store(false, Ordering::SeqCst);
    if reactions.restarter.is_some() {
        handover::watch_stop_signals().map_err(no_signals)?;
    }
    // Before the server is ready: the terminal may be closed at any time after that.
    let meaning = StopSignals::new();
    let history_file = meter.sources.history_file.clone();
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
                let limit = longest_stop(reactions.stop_timeout);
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
    match asked {
        true => tracing::warn!("second signal: exiting at once"),
        false => tracing::info!("some clients did not finish in time"),
    }
    logging::flush();
    std::process::exit(0)
}

/// Interprets signals.
#[derive(Debug)]
struct StopSignals {
    /// Whether stderr is a terminal at startup.
    in_terminal: bool,
    stopping_since: Option<Instant>,
}

/// The action for a signal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum OnSignal {
    /// Nothing.
    Ignore,
    /// Begin the shutdown.
    Stop,
    /// Exit at once.
    Exit,
}

impl StopSignals {
    /// For a server that starts now.
    fn new() -> Self {
        Self {
            in_terminal: io::stderr().is_terminal(),
            stopping_since: None,
        }
    }

    /// SIGHUP: a reload, or a shutdown if the terminal was closed, because nobody could stop the server later.
    fn hung_up(&mut self) -> OnSignal {
        match self.in_terminal && !io::stderr().is_terminal() && self.stopping_since.is_none() {
            true => self.asked_to_stop(Instant::now()),
            false => OnSignal::Ignore,
        }
    }

    /// SIGTERM or SIGINT. Shells and `timeout` may send the signal twice; that counts as one.
    fn asked_to_stop(&mut self, now: Instant) -> OnSignal {
        let since = *self.stopping_since.get_or_insert(now);
        if since == now {
            OnSignal::Stop
        } else if now - since < SAME_REQUEST {
            OnSignal::Ignore
        } else {
            OnSignal::Exit
        }
    }
}

/// Repeated signals within this time count as one.
const SAME_REQUEST: Duration = Duration::from_millis(500);

/// For the close frames, the files and the last notifications. The whole shutdown takes less than 5 s, unless
/// `--stop-timeout` is longer.
pub(super) const SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(4500);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_signals_within_500_ms_count_once() {
        let start = Instant::now();
        let mut signals = StopSignals::new();
        for (millis, expected) in [
            (0, OnSignal::Stop),
            (1, OnSignal::Ignore),
            (400, OnSignal::Ignore),
            (600, OnSignal::Exit),
        ] {
            let now = start + Duration::from_millis(millis);
            assert_eq!(signals.asked_to_stop(now), expected, "{millis}");
        }
    }
}
