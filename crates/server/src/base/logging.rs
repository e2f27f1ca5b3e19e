//! Logging to stderr, and `RUST_LOG`.

mod writer;

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::sync::OnceLock;
use std::time::Duration;

use mles_common::io::text::unquoted;
use mles_connection::admission::refusals;
use tracing::Level;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::prelude::*;
use writer::LogWriter;

/// Format of log lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    /// For people.
    Text,
    /// One JSON object per line.
    Json,
}

static WRITER: OnceLock<LogWriter> = OnceLock::new();

/// Starts logging with the filter in `wish`, the value of `RUST_LOG`.
///
/// # Errors
/// The log thread can't be started.
pub fn start(format: LogFormat, wish: Option<&OsStr>) -> io::Result<()> {
    let filter = filter(&wish.unwrap_or_default().to_string_lossy());
    let writer = LogWriter::start(io::stderr(), is_journal())?;
    let _ = WRITER.set(writer.clone());
    let lines = tracing_subscriber::fmt::layer()
        .with_writer(writer)
        .with_target(false) // The target would differ between runtimes.
        .with_ansi(false);
    let registry = tracing_subscriber::registry().with(filter.clone().unwrap_or_else(usual));
    // A program that has set its own subscriber keeps it.
    match format {
        LogFormat::Text => _ = registry.with(lines).try_init(),
        LogFormat::Json => {
            _ = registry.with(lines.json().flatten_event(true)).try_init();
            refusals::add_json_fields();
        }
    }
    if filter.is_none() {
        tracing::warn!(
            "RUST_LOG is not understood and has no effect: give error, warn, info, debug or \
             trace, or TARGET=LEVEL, separated by commas"
        );
    }
    Ok(())
}

/// Whether stderr is connected to systemd's journal.
fn is_journal() -> bool {
    let journal = std::env::var("JOURNAL_STREAM").unwrap_or_default();
    let stderr = io::stderr().as_fd().try_clone_to_owned().map(File::from);
    let stderr = stderr.and_then(|stderr| stderr.metadata());
    stderr.is_ok_and(|it| journal == format!("{}:{}", it.dev(), it.ino()))
}

/// Waits a limited time until all lines are written. Call it before the process exits.
pub fn flush() {
    if let Some(writer) = WRITER.get() {
        writer.flush(Duration::from_millis(500));
    }
}

/// Parses `RUST_LOG`: levels and `target=level`, separated by commas.
fn filter(wish: &str) -> Option<Targets> {
    // Quotes remain if the variable is set by a file that no shell reads.
    let wish = unquoted(wish);
    if wish.is_empty() {
        return Some(usual());
    }
    // An unknown word, such as `warning`, counts as a target, and would silence the server.
    let is_ours = |target: &str| target.starts_with("mles") || target.starts_with("runtime_");
    // So does an empty directive, or one that begins with a space.
    let directives = wish.split(',').map(str::trim).filter(|it| !it.is_empty());
    let targets: Targets = Vec::from_iter(directives).join(",").parse().ok()?;
    let has_effect =
        targets.default_level().is_some() || targets.iter().any(|(target, _)| is_ours(target));
    has_effect.then_some(targets)
}

fn usual() -> Targets {
    Targets::new().with_default(Level::INFO)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rust_log_values() {
        assert_eq!(filter(""), Some(usual()));
        assert_eq!(filter("\"INFO\""), Some(usual()));
        let ours = filter("warn,mles=debug").unwrap();
        assert!(ours.would_enable("mles_server::run", &Level::DEBUG));
        assert!(!ours.would_enable("other", &Level::INFO));
        for unknown in ["warning", "warn;mles=debug", "mles=verbose"] {
            assert_eq!(filter(unknown), None, "{unknown}");
        }
    }
}
