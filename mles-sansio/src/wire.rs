//! Syntax of client headers, and of frames between nodes.

pub mod auth;
pub(crate) mod ext;
pub mod header;
pub(crate) mod json;
pub(crate) mod link_frame;
