//! The JSON forms of the values in events and actions. What an action writes, an event can read.

pub(crate) mod access;
pub(crate) mod archive;
pub(crate) mod message;
pub(crate) mod subscription;
