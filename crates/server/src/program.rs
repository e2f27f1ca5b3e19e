//! The programs `mles` and `mles-std` as processes: startup, signals, shutdown and logging.

pub mod banner;
mod changed_settings;
pub mod listen;
pub mod logging;
pub(crate) mod periodic;
mod service_manager;
pub mod services;
pub(crate) mod signals;
pub mod startup;
