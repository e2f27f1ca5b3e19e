//! The extension for entries (spec/entries.md).

mod checks;
mod client;
mod random_runs;
mod refusals;
mod server;
mod users;
