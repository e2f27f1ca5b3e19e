//! The extension for entries (spec/entries.md).

mod checks;
mod random_runs;
mod users;
