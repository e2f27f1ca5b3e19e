//! Shows that the tester is still working while cases wait for a slow implementation.

use std::io::{self, IsTerminal as _, Write as _};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

/// Does the work, and meanwhile shows its state: in a line that is replaced on a terminal, and
/// otherwise in a new line of the output every ten seconds.
pub(crate) fn shown<T>(state: impl Fn() -> String + Send, work: impl FnOnce() -> T) -> T {
    let is_terminal = io::stderr().is_terminal();
    let interval = Duration::from_millis(if is_terminal { 200 } else { 10_000 });
    let (working, ended) = mpsc::channel::<()>();
    let began = Instant::now();
    thread::scope(|scope| {
        scope.spawn(move || {
            while ended.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                let line = format!("{}, after {} s", state(), began.elapsed().as_secs());
                let _ = match is_terminal {
                    true => write!(io::stderr(), "\r\x1b[K{line}"),
                    false => writeln!(io::stdout(), "… {line}"),
                };
            }
            clear();
        });
        let _working = working;
        work()
    })
}

/// Removes the line of progress from a terminal.
pub(crate) fn clear() {
    if io::stderr().is_terminal() {
        let _ = write!(io::stderr(), "\r\x1b[K");
    }
}
