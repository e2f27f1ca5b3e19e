//! Syntax of client headers, of envelopes, and of frames between nodes.

pub mod auth;
pub(crate) mod device;
pub mod envelope;
pub mod header;
pub mod history_frame;
pub(crate) mod json;
pub mod link_frame;
pub mod prefix_frame;
pub(crate) mod push;
pub(crate) mod query;
pub(crate) mod repair_frame;
pub(crate) mod replay;
