//! The start of a replay, gaps, deletion and the archive (`spec/history.md`).

mod archives_of_peers;
mod bridges;
mod catch_up;
mod clocks;
mod copies;
mod deletion;
mod feeds;
mod gaps;
mod harness;
mod large_messages;
mod links;
mod prefixes;
mod random_runs;
mod repair;
mod repair_runs;
mod reports;
mod restoring;
mod retention;
mod rule_changes;
mod slowdown;
mod stamps;
mod start;
mod store;
mod versions;

use crate::common::START;
