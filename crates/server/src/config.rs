//! The settings of the server.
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

mod behind_proxy;
pub(crate) mod check;
mod cli;
pub(crate) mod document;
pub(crate) mod exit;
pub(crate) mod inventory;
pub(crate) mod key_variables;
pub(crate) mod kind;
pub(crate) mod layer;
mod listen;
mod load;
pub(crate) mod page_address;
mod ports;
mod report;
mod server;
mod service_links;
mod session_limits;
pub(crate) mod settings;
#[cfg_attr(
    not(feature = "history"),
    expect(dead_code, reason = "this build makes no backups")
)]
pub(crate) mod settings_text;
mod typos;
pub(crate) mod units;
pub(crate) mod variables;
mod warnings;

pub use behind_proxy::{BehindProxy, PlainAddress};
pub use cli::command;
pub use exit::Exit;
pub use listen::Listen;
pub use mles_common::io::file::NamedFile;
pub use mles_common::io::network::Network;
pub use server::{Config, LogFormat, Obstacle, Settings};
pub use session_limits::budget as session_budget;
pub use settings::{BRIDGES_MAX, PEERS_MAX, THREADS_MAX};
pub(crate) use variables::{HANDOVER_VARIABLE, LISTENING_VARIABLE};
pub use variables::{unknown_variables, variable_warnings};

pub use crate::acme::config::{AcmeConfig, external_key};
pub use crate::cli::erase::EraseCommand;
pub use crate::cli::history::{HistoryCommand, HistoryTask};
pub use crate::cli::invite::{Invitation, InviteCommand};
pub use crate::cli::secret::SecretCommand;
pub use crate::cli::shared::arguments::version_is;
pub use crate::cli::shared::client::common::CommandConfig;
pub use crate::cli::shared::client::task::{Format, Publication, PublishInput, Subscription, Task};
pub use crate::cli::shared::control::{ControlCommand, ControlTask, KeysToRevoke};
pub use crate::keys::config::{KeySource, MAX_KEY};
pub use crate::peers::config::{NamedUrl, Peering};
pub use crate::tls::reload::CertificateFiles;
pub use crate::web::config::WebConfig;
pub use crate::web::proxy::rule::{Place, ProxyRule, Target};

#[cfg(test)]
pub(crate) mod tests;
