//! What several commands have in common.

pub(crate) mod arguments;
pub(crate) mod brief_help;
pub(crate) mod changes;
pub(crate) mod client;
pub(crate) mod control;
pub(crate) mod filter_names;
pub(crate) mod hint;
pub(crate) mod hyphens;
#[cfg_attr(
    not(feature = "history"),
    expect(dead_code, reason = "this build makes no backups")
)]
pub(crate) mod installed;
pub mod key_file;
pub(crate) mod key_file_location;
pub mod locked_file;
pub(crate) mod owner;
pub mod progress;
pub(crate) mod qr_code;
pub(crate) mod server_location;
pub mod terminal;
pub(crate) mod unit;
