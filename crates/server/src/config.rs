//! The table of settings, and its parser.
//!
//! [`check::Check`] takes each setting from the command line, the environment or the configuration file, and collects
//! all errors. It neither prints nor exits: an [`Exit`] contains what to print. Each feature converts its own values,
//! in the `config.rs` of its folder.

pub mod check;
pub mod document;
pub mod exit;
pub mod inventory;
pub mod key_variables;
pub mod kind;
pub(crate) mod layer;
pub mod options;
mod service_links;
pub mod settings_text;
pub mod table;
mod typos;
pub mod variables;

pub use exit::Exit;
