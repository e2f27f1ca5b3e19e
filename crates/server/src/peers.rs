//! The servers that this one connects to: peers, and servers without peering at the end of a bridge.

pub mod backbone_address;
pub mod config;
pub(crate) mod dial;
pub(crate) mod explain;
pub mod fetch;
pub(crate) mod https;
pub mod list;
pub(crate) mod notices;
pub mod registry;
pub(crate) mod watch;
