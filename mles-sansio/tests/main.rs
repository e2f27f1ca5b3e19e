//! All tests of the core apart from `exhaustive/` are one program, because each test program
//! compiles the shared harnesses again.
//!
//! Each module tests one topic: `cargo test -p core-tests --test core -- rejoins::` runs one of
//! them.
#![expect(clippy::unwrap_used, reason = "a test may panic")]
#![expect(
    clippy::wildcard_enum_match_arm,
    reason = "a test ignores the outputs of other features"
)]

mod access;
mod backbone;
mod bodies;
mod bounded;
mod bridges;
mod client;
mod client_world;
mod common;
mod contract;
mod control;
mod cycles;
mod devices;
mod digest;
#[path = "../../crates/backbone/tests/model/mod.rs"]
mod engine;
mod entries;
mod eviction;
mod feeds;
mod fuzz_bodies;
mod history;
mod large_networks;
mod layers;
mod links;
mod model;
mod net;
mod network;
mod optional_features;
mod properties;
mod publish;
mod push;
mod random_events;
mod recording;
mod rejoins;
mod scenarios;
mod search;
mod step;
mod stored;
mod texts;
mod tour;
mod vectors;
