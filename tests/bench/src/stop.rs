//! Ctrl-C and SIGTERM end a measurement like an error, so that everything that was started ends, too.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock};

use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};

static REQUESTED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

/// Begins to handle the signals.
pub(crate) fn on_signals() -> io::Result<()> {
    for signal in [SIGINT, SIGTERM, SIGHUP] {
        signal_hook::flag::register(signal, REQUESTED.clone())?;
    }
    Ok(())
}

/// An error, once a signal has come.
pub(crate) fn check() -> io::Result<()> {
    if REQUESTED.load(Ordering::Relaxed) {
        return Err(io::Error::other("stopped by a signal"));
    }
    Ok(())
}
