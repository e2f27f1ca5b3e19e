//! One node with peers that the test plays. These tests cover what the vectors do not: blocked links,
//! restored history, counters and limits of memory and work.

mod batches;
mod bounded;
mod channels;
mod clocks;
mod floods;
pub(crate) mod frames;
pub(crate) mod harness;
mod joiners;
mod middle;
mod tree;
mod upstream;
