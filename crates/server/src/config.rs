//! The settings of the server and of the commands.
//!
//! `settings` has the table of all settings. [`Settings::load`] takes each from the command line, the environment or the
//! configuration file, and reports all errors at once. It neither prints nor exits: an [`Exit`] contains what to print.
//! Files that settings name are read later, and for `--check-config`.
//!
//! A feature with settings of its own parses them in the `config.rs` of its folder. A layer imports only from the layers to its
//! right:
//!
//! ```text
//! load ─► cli, report ─► server ─► config.rs of each feature ─► check ─► document, layer ─► settings ─► kind, units
//! ```

mod arguments;
mod behind_proxy;
mod brief_help;
pub(crate) mod check;
mod cli;
mod client;
mod control;
mod document;
mod erase;
mod exit;
mod filter_names;
pub(crate) mod grant;
pub(crate) mod history_file;
mod hyphens;
pub(crate) mod invite;
mod key_file_location;
pub(crate) mod key_variables;
pub(crate) mod kind;
pub(crate) mod layer;
mod listen;
mod load;
mod page_address;
mod ports;
mod report;
mod secret;
mod server;
mod server_location;
mod service_links;
mod session_limits;
pub(crate) mod settings;
mod typos;
pub(crate) mod units;
mod variables;
mod warnings;

pub use arguments::version_is;
pub use behind_proxy::{BehindProxy, PlainAddress};
pub use cli::command;
pub use client::CLIENT_COMMANDS;
pub use client::common::CommandConfig;
pub use client::task::{Format, Publication, PublishInput, Subscription, Task};
pub use control::{ControlCommand, ControlTask, KeysToRevoke};
pub use erase::EraseCommand;
pub use exit::Exit;
pub use history_file::{HistoryCommand, HistoryTask};
pub use invite::{Invitation, InviteCommand};
pub use listen::Listen;
pub use mles_common::io::file::NamedFile;
pub use mles_common::io::network::Network;
pub use secret::SecretCommand;
pub use server::{Config, LogFormat, Obstacle, Settings};
pub use session_limits::budget as session_budget;
pub use settings::{BRIDGES_MAX, PEERS_MAX, THREADS_MAX};
pub(crate) use variables::{HANDOVER_VARIABLE, LISTENING_VARIABLE};
pub use variables::{unknown_variables, variable_warnings};

pub use crate::acme::config::{AcmeConfig, external_key};
pub use crate::backbone::address as engine_address;
pub use crate::keys::config::{KeySource, MAX_KEY};
pub use crate::peers::config::{NamedUrl, Peering};
pub use crate::tls::reload::CertificateFiles;
pub use crate::web::config::WebConfig;
pub use crate::web::proxy::rule::{Place, ProxyRule, Target};

#[cfg(test)]
mod tests;
