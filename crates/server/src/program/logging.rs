//! Logging to stderr, and `RUST_LOG`.

mod writer;

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::sync::OnceLock;
use std::time::Duration;

use mles_connection::admission::refusals;
use tracing::Level;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;
use writer::LogWriter;

use crate::config::LogFormat;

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

/// Parses `RUST_LOG`: levels, `target=level`, and `mles` for all our packages, separated by commas.
fn filter(wish: &str) -> Option<Targets> {
    // Quotes remain if the variable is set by a file that no shell reads.
    let around = |c: char| c.is_whitespace() || matches!(c, '"' | '\'');
    let parts = wish.split([',', ';']).map(|part| part.trim_matches(around));
    let parts: Vec<_> = parts.filter(|part| !part.is_empty()).collect();
    if parts.is_empty() {
        return Some(usual());
    }
    // tracing treats an unknown word as a target, which would disable all others.
    let known = |part: &str| {
        part.contains('=') || part.parse::<LevelFilter>().is_ok() || OWN.contains(&part)
    };
    if !parts.iter().all(|part| known(part)) {
        return None;
    }
    let parts: Vec<_> = parts.into_iter().map(of_all).collect();
    parts.join(",").parse().ok()
}

/// Replaces `mles` by the names of all our packages.
fn of_all(part: &str) -> String {
    let all = |level: &str| OWN.map(|package| format!("{package}={level}")).join(",");
    match part.split_once('=') {
        Some(("mles", level)) => all(level),
        // The former name of these packages.
        Some(("runtime_common", level)) => {
            format!("mles_common={level},mles_connection={level},mles_server={level}")
        }
        Some((target, level)) => match FORMER_CRATES
            .iter()
            .find_map(|(name, module)| Some((module, target.strip_prefix(name)?)))
        {
            Some((module, rest)) => format!("mles_server::{module}{rest}={level}"),
            None => part.to_owned(),
        },
        None if part == "mles" => all("trace"),
        None => part.to_owned(),
    }
}

/// Crates of version 0.1, with the modules of this crate that contain their code.
const FORMER_CRATES: [(&str, &str); 6] = [
    ("mles_acme", "acme"),
    ("mles_engine", "backbone"),
    ("mles_history", "history"),
    ("mles_host", "run"),
    ("mles_push", "push"),
    ("mles_web", "web"),
];

/// Target names of our packages, or their beginnings.
const OWN: [&str; 3] = ["mles", "runtime_smol", "runtime_std"];

fn usual() -> Targets {
    Targets::new().with_default(Level::INFO)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rust_log_values() {
        let usual = Some(usual());
        let alike = [
            ("", "info"),
            (" , ", "info"),
            ("info,", "info"),
            ("warn, ", "warn"),
            ("INFO", "info"),
            ("\"warn,mles=debug\"", "warn,mles=debug"),
            ("warn;mles=debug", "warn,mles=debug"),
            ("mles_web::proxy=debug", "mles_server::web::proxy=debug"),
            ("mles", "mles=trace"),
            ("warn,mles", "warn,mles=trace"),
        ];
        assert_eq!(filter(""), usual);
        for (wish, same) in alike {
            assert!(
                filter(wish).is_some() && filter(wish) == filter(same),
                "{wish}"
            );
        }
        let all = filter("mles").unwrap();
        assert!(all.would_enable("mles_server::program", &Level::TRACE));
        assert!(!all.would_enable("other", &Level::ERROR));
        for unknown in ["warning", "info,verbose", "mles,x"] {
            assert_eq!(filter(unknown), None, "{unknown}");
        }
    }
}
