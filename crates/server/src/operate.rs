//! What the operator sees of a running server, and does to it.

pub mod control;
pub(crate) mod handover;
pub(crate) mod metrics;
pub(crate) mod restart;
pub(crate) mod restart_check;
pub(crate) mod scrape;
pub(crate) mod stop;
pub(crate) mod watchers;
