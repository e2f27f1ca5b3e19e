//! The server as the whole process: its log, its panics and its exit status.

use std::io::{self, Write};
use std::process::ExitCode;
use std::sync::Arc;

use mles_common::io::panics::{PanicHandler, with_panic_handler};

use crate::base::{logging, service_manager};
use crate::config::Exit;
use crate::operate::{handover, restart_check};
use crate::settings::warnings::{former_address_warning, unused_config_warning};
use crate::settings::{Settings, changes};

/// Runs `server` with the settings from `load`. An error of `server` is one line that says what to do.
pub fn run(
    load: impl FnOnce() -> Result<Settings, Exit>,
    server: impl FnOnce(Settings) -> Result<(), String>,
) -> ExitCode {
    let env = |name: &str| std::env::var_os(name);
    handover::receive();
    let settings = match load() {
        Ok(settings) => settings,
        Err(exit_now) => {
            handover::report_failure(&exit_now.stderr);
            return quit(&restart_check::answer(exit_now));
        }
    };
    // A runtime may change its copy.
    changes::remember(&settings);
    let filter = std::env::var_os("RUST_LOG");
    let on_panic: PanicHandler = Arc::new(exit_after_panic);
    let start_log = || logging::start(settings.log_format, filter.as_deref());
    let logging = with_panic_handler(on_panic.clone(), start_log);
    let logging = logging.map_err(|error| format!("cannot start a thread: {error}"));
    let unused = unused_config_warning(&settings, &env);
    for warning in unused.into_iter().chain(former_address_warning(&settings)) {
        tracing::warn!("{warning}");
    }
    let ended = logging.and_then(|()| with_panic_handler(on_panic, || server(settings)));
    logging::flush();
    match ended.and_then(|()| handover::execute_if_planned()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(line) => {
            handover::report_failure(&line);
            let _ = writeln!(io::stderr(), "error: {line}");
            ExitCode::FAILURE
        }
    }
}

/// A server without one of its threads would look healthy, so its service manager must restart it.
fn exit_after_panic(failure: String) {
    tracing::error!("{failure}: exiting");
    logging::flush();
    std::process::exit(101);
}

/// Prints what an end by the configuration says, and returns its code.
pub fn quit(exit_now: &Exit) -> ExitCode {
    // A closed pipe is not an error.
    let _ = io::stdout().write_all(exit_now.stdout.as_bytes());
    let _ = io::stderr().write_all(exit_now.stderr.as_bytes());
    ExitCode::from(exit_now.code)
}

/// Prints the banner, and notifies the service manager.
///
/// # Errors
/// One line: stdout can't be written.
pub(super) fn announce_ready(announcement: &str) -> Result<(), String> {
    let mut stdout = io::stdout().lock();
    let written = stdout.write_all(announcement.as_bytes());
    let written = written.and_then(|()| stdout.flush());
    // The reader of the first banner may have gone long before a restart.
    if let Some(error) = written.err().filter(|_| !handover::is_successor()) {
        return Err(format!("cannot write to stdout: {error}"));
    }
    service_manager::ready(announcement.lines().last().unwrap_or_default());
    handover::report_success();
    Ok(())
}
