//! The types and the pure logic of the extensions, in one module for each topic.
//!
//! Code that needs the state of a channel, a session, a link or the node is in the folder `ext` of that layer.

pub mod access;
pub mod alert;
pub(crate) mod clock;
pub mod control;
pub mod envelope;
pub mod feed;
pub mod history;
pub(crate) mod ids;
pub mod publish;
pub mod push;
pub mod silence;
pub(crate) mod wire;
