//! The programs `mles` and `mles-std` as processes: startup, signals, restarts, shutdown and logging.

pub mod banner;
pub(crate) mod changed_settings;
pub(crate) mod handover;
pub mod listen;
pub mod logging;
pub(crate) mod periodic;
pub(crate) mod restart;
pub(crate) mod restart_check;
mod service_manager;
pub mod services;
pub(crate) mod signals;
pub mod startup;
