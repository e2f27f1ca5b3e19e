//! What several commands have in common.

pub(crate) mod arguments;
pub(crate) mod brief_help;
pub(crate) mod changes;
pub(crate) mod client;
pub(crate) mod control;
pub(crate) mod filter_names;
pub(crate) mod hyphens;
pub(crate) mod key_file;
pub mod progress;
pub(crate) mod qr_code;
pub(crate) mod server_key;
pub(crate) mod server_location;
