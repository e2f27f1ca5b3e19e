//! Bridges to a server without peering, as scenarios (spec/bridges.md).

mod catch_up;
pub(crate) mod harness;
mod interest;
mod marker;
mod messages;
mod random_runs;
mod sessions;
