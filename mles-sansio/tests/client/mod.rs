//! The rules of a client, each in a test.

mod connections;
pub(crate) mod harness;
mod liveness;
mod own_messages;
mod replay;
mod step;
