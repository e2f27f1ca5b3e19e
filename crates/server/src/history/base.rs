//! The types that all layers share. Nothing here needs SQLite.

pub(crate) mod changes;
pub(crate) mod claim;
pub(crate) mod counters;
#[cfg_attr(
    not(feature = "history"),
    expect(dead_code, reason = "the writer's side is not there")
)]
pub mod health;
#[cfg_attr(
    not(feature = "history"),
    expect(dead_code, reason = "the writer's side is not there")
)]
pub mod location;
pub(crate) mod node_setup;
pub mod platform;
pub mod progress;
pub(crate) mod selection;
pub(crate) mod unavailable;
