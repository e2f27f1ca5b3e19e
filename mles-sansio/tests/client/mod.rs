//! The rules of a client, each in a test.

mod connections;
pub(crate) mod harness;
mod history;
mod liveness;
mod own_messages;
mod position;
mod replay;
mod step;
mod storage;
