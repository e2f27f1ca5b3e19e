//! The log, on stderr. Clients can cause only a limited number of lines.

use std::fmt::Arguments;
use std::io::{self, Write};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;

/// For connections without the key. They can't crowd out the lines about others.
pub(crate) static STRANGERS: Log = Log::new(10);

/// For connections with the key.
pub(crate) static CLIENTS: Log = Log::new(600);

pub(crate) struct Log {
    lines_a_minute: u32,
    /// When the minute began, and its number of lines.
    minute: Mutex<Option<(Instant, u32)>>,
}

impl Log {
    const fn new(lines_a_minute: u32) -> Self {
        Self {
            lines_a_minute,
            minute: Mutex::new(None),
        }
    }

    /// Names from clients have to be written with `{:?}`, which escapes them.
    pub(crate) fn write(&self, line: Arguments<'_>) {
        let mut minute = lock(&self.minute);
        minute.take_if(|(began, _)| began.elapsed() >= Duration::from_secs(60));
        let (_, count) = minute.get_or_insert_with(|| (Instant::now(), 0));
        *count = count.saturating_add(1);
        if *count < self.lines_a_minute {
            always(line);
        } else if *count == self.lines_a_minute {
            always(format_args!(
                "{line} (further such lines are left out for up to a minute)"
            ));
        }
    }
}

/// Writes a line. A broken stderr does not stop the gateway.
pub(crate) fn always(line: Arguments<'_>) {
    let _ = io::stderr().write_all(format!("{line}\n").as_bytes());
}
