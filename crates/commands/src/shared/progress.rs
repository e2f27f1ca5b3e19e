//! Shows the progress of a long command on one line of a terminal. Scripts and logs get nothing.

use std::io::{self, IsTerminal, Write};
use std::sync::Mutex;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use mles_server::base::terminal::one_line;
use mles_server::history::base::progress::{OnProgress, Progress};

const REDRAW_INTERVAL: Duration = Duration::from_millis(250);
const CLEAR_LINE: &str = "\r\x1b[K";

/// Whether [`with_progress`] shows anything.
pub(crate) fn is_shown() -> bool {
    io::stderr().is_terminal() && std::env::var_os("TERM").is_none_or(|name| name != "dumb")
}

/// Runs `work`, which must print nothing to the terminal, and then clears the line.
pub(crate) fn with_progress<T>(first_stage: &str, work: impl FnOnce(OnProgress<'_>) -> T) -> T {
    if !is_shown() {
        return work(&drop);
    }
    let (start, current) = (Instant::now(), &Mutex::new(Progress::begin(first_stage)));
    let draw = move |progress: &Progress| {
        let (text, seconds) = (progress.to_string(), start.elapsed().as_secs());
        print(&format!("{} ({seconds} s)", one_line(&text)));
    };
    let result = std::thread::scope(|scope| {
        let (_running, ended) = channel::<()>();
        // Without the thread, the line still shows each stage.
        let _ = std::thread::Builder::new().spawn_scoped(scope, move || {
            while ended.recv_timeout(REDRAW_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                draw(&lock(current));
            }
        });
        work(&|progress| {
            let mut current = lock(current);
            if progress.stage() != current.stage() {
                draw(&progress);
            }
            *current = progress;
        })
    });
    print("");
    result
}

fn print(line: &str) {
    let _ = io::stderr().write_all(format!("{CLEAR_LINE}{line}").as_bytes());
}
