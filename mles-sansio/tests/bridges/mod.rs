//! Bridges to a server without peering, as scenarios (spec/peering.md, section "Bridges").

mod catch_up;
pub(crate) mod harness;
mod interest;
mod messages;
mod random_runs;
mod sessions;
