//! An endpoint on streams in memory. `.ci/adapters` runs the conformance tester against it.

#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod admission;
mod deletion;
mod filter;
mod host;
mod journal;
mod load;
mod peers;
mod pipe;
mod router;
mod saving;
mod users;
