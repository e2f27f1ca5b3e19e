//! The servers that this one connects to: peers, and servers without peering at the end of a bridge.

pub(crate) mod config;
pub mod dial;
pub mod dialer;
pub(crate) mod explain;
pub mod fetch;
pub(crate) mod https;
pub mod list;
pub mod notices;
pub mod registry;
pub(crate) mod watch;
