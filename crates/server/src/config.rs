//! The configuration of the server and of the client programs.
//!
//! `settings` has the table of all settings. [`Config::load`] takes each from the command line, the environment or the
//! configuration file, and reports all mistakes at once. It neither prints nor exits: an [`Exit`] has what to print. Files
//! that settings name are read later, by [`KeySource::read`] and [`crate::tls::reload`], and for `--check-config`.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use rustls::pki_types::ServerName;

mod acme;
mod behind_proxy;
mod brief_help;
mod certificates;
mod check;
mod cli;
mod client;
mod document;
pub mod engine_address;
mod explain;
mod history_file;
mod hyphens;
mod invite;
mod key;
mod kind;
mod layer;
mod listen;
mod peering;
mod proxy;
mod push;
mod report;
mod secret;
mod service_links;
mod session_limits;
mod settings;
mod typos;
mod units;
mod warnings;
mod web;

pub use crate::tls::reload::CertificateFiles;
pub use acme::{AcmeConfig, external_key};
pub use behind_proxy::{BehindProxy, PlainAddress};
pub use cli::{command, version_is};
pub use client::{
    CLIENT_COMMANDS, CommandConfig, Format, Publication, PublishInput, Subscription, Task,
};
pub use history_file::{HistoryCommand, HistoryTask};
pub use invite::Invitation;
pub(crate) use key::warnings as key_warnings;
pub use key::{KeySource, MAX_KEY};
pub use listen::Listen;
pub use mles_common::io::file::NamedFile;
pub use mles_common::io::network::Network;
pub use peering::{BRIDGES_MAX, NamedUrl, PEERS_MAX, Peering};
pub use proxy::{Place, ProxyRule, Target};
pub use secret::SecretCommand;
pub use session_limits::budget as session_budget;
pub use warnings::{unknown_variables, variable_warnings};
pub use web::WebConfig;

use check::{Check, Env};
use key::SHARED_KEY;

/// The settings of the server. Their ranges and defaults are in `docs/configuration.md`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// Addresses to accept connections on.
    pub listen: Listen,
    /// The operator's own certificates, the default first. Without one the server is in local mode.
    pub certificates: Vec<CertificateFiles>,
    /// Names and addresses in the certificate of local mode, besides those of this machine.
    pub self_signed: Vec<ServerName<'static>>,
    /// Certificates that the server gets by itself.
    pub acme: Option<AcmeConfig>,
    /// The web server beside the channels.
    pub web: WebConfig,
    /// The proxy in front of this server.
    pub behind_proxy: BehindProxy,
    /// The shared key of the clients (A1.1, A2.1).
    pub key: KeySource,
    /// The file with a key for each person (A4.2).
    pub keys: Option<NamedFile>,
    /// Messages kept per channel (M3.3).
    pub limit: u32,
    /// Bytes kept per channel (M3.6), at most [`Config::history_bytes`].
    pub history_channel_bytes: u64,
    /// Bytes kept in all channels together (M3.7).
    pub history_bytes: u64,
    /// The database that keeps the history when the server restarts.
    pub history_file: Option<PathBuf>,
    /// Largest message in bytes (M4.1).
    pub max_message: usize,
    /// Bytes that may wait for one session (L3.1).
    pub outbox: usize,
    /// Time to read a replay (L3.7).
    pub replay_timeout: Duration,
    /// Time for the TLS handshake.
    pub handshake_timeout: Duration,
    /// Time for the Mles header (H3.1).
    pub header_timeout: Duration,
    /// Silence after which a session is pinged (K1.1).
    pub ping_interval: Duration,
    /// Time in which a session has to answer when another one wants its name (J1.3).
    pub probe_timeout: Duration,
    /// Sessions at once; `None` leaves it to [`mles_connection::admission::limits::descriptors`].
    pub max_sessions: Option<u32>,
    /// Connections at once that are not sessions (yet).
    pub filelimit: u32,
    /// New connections per minute and source, before TLS; `None` is no limit.
    pub rate_limit: Option<NonZeroU32>,
    /// Connections at once per source; `None` is no limit.
    pub per_ip_limit: Option<NonZeroU32>,
    /// Threads that serve connections; `None` is one per core.
    pub threads: Option<u8>,
    /// The network of servers.
    pub peering: Peering,
    /// Push services besides the known ones, each `HOST` or `HOST:PORT` (N1.3).
    pub push_services: Vec<String>,
    /// Format of log lines.
    pub log_format: LogFormat,
    /// Address to serve metrics on, if any.
    pub metrics: Option<SocketAddr>,
}

/// Format of log lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogFormat {
    /// For people.
    Text,
    /// One JSON object per line.
    Json,
}

/// Why the program ends, and what it prints before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exit {
    /// The exit code: 0 for `--help`, `--version` and a configuration without mistakes, 2 for mistakes.
    pub code: u8,
    /// What was asked for, in whole lines.
    pub stdout: String,
    /// Mistakes and warnings, in whole lines that say what to do.
    pub stderr: String,
}

impl Exit {
    /// The end because of these mistakes; one line each, without a line feed.
    pub fn mistakes(lines: &[String]) -> Exit {
        Exit {
            code: 2,
            stdout: String::new(),
            stderr: secret::hide_in(&report::lines("error", lines)),
        }
    }
}

/// An address of the configuration on which the server can't listen now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// The key of the setting that it comes from.
    pub key: &'static str,
    /// The reason, and what to do.
    pub what: String,
    /// Whether this is normal: the port is in use, perhaps by the server itself.
    pub expected: bool,
}

impl Config {
    /// The configuration of these arguments (the first is the program's name) and this environment, which is best
    /// given as `&|name| std::env::var_os(name)`: text that is not UTF-8 must not look like "not set".
    ///
    /// For `--check-config`, `look` tries to listen on the addresses.
    ///
    /// # Errors
    /// `--help`, `--version`, `--check-config`, a usage error, or one line for each mistake.
    pub fn load(
        args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
        look: &dyn Fn(&Config) -> Vec<Obstacle>,
    ) -> Result<Config, Exit> {
        let (config, check, only_checks) = Config::read(args, env)?;
        if only_checks {
            let (variables, now) = (std::env::vars_os(), SystemTime::now());
            Err(report::check(&config, check, variables, now, look))
        } else if check.mistakes.is_empty() {
            Ok(config)
        } else {
            Err(Exit::mistakes(&check.mistakes))
        }
    }

    /// The settings with the defaults in place of mistakes, what was found, and whether that is all that is wanted.
    fn read(
        args: impl Iterator<Item = OsString>,
        env: Env<'_>,
    ) -> Result<(Config, Check, bool), Exit> {
        let options = cli::read(args)?;
        let mut check = Check::of_server(&options, env);
        let certificates = check.certificates();
        let self_signed = check.self_signed();
        let acme = check.acme();
        let web = check.web();
        let behind_proxy = check.behind_proxy();
        let mut of_others = ["tls-cert", "tls-key", "domains"].into_iter();
        let local = of_others.all(|key| check.given(key).is_none());
        if !local {
            check.set_default("port", TLS_PORT.to_string());
        }
        let listen = check.listen(local && self_signed.is_empty());
        let key = check.secret(&SHARED_KEY, env);
        let limit = check.number("limit");
        let history_bytes = check.number("history-bytes");
        let config = Config {
            listen,
            certificates,
            self_signed,
            acme,
            web,
            behind_proxy,
            key,
            keys: check.file("keys"),
            limit,
            history_channel_bytes: check.history_channel_bytes(history_bytes),
            history_bytes,
            history_file: check.path("history-file"),
            max_message: check.number("max-message"),
            outbox: check.number("outbox"),
            replay_timeout: check.duration("replay-timeout"),
            handshake_timeout: check.duration("handshake-timeout"),
            header_timeout: check.duration("header-timeout"),
            ping_interval: check.duration("ping-interval"),
            probe_timeout: check.duration("probe-timeout"),
            max_sessions: check.optional_number("max-sessions"),
            filelimit: check.number("filelimit"),
            rate_limit: NonZeroU32::new(check.number("rate-limit")),
            per_ip_limit: NonZeroU32::new(check.number("per-ip-limit")),
            threads: check.optional_number("threads"),
            peering: check.peering(env),
            push_services: check.list("push-service", push::service, String::clone),
            log_format: check.log_format(),
            metrics: check.text("metrics", listen::metrics, SocketAddr::to_string),
        };
        check.ports(&config);
        Ok((config, check, options.get_flag("check-config")))
    }

    /// The settings of the node. Reads the keys, and logs a warning for each that looks mistyped.
    ///
    /// # Errors
    /// A key can't be read; one line that says what to do. So is [`keys`](Self::keys), which takes a
    /// [`Startup`](crate::program::startup::Startup): the node would be open to everybody.
    pub fn node(&self) -> Result<mles_sansio::Config, String> {
        match &self.keys {
            Some(NamedFile { name, .. }) => {
                Err(format!("{name}: this program can't use a key file"))
            }
            None => self.node_without_rules(),
        }
    }

    pub(crate) fn node_without_rules(&self) -> Result<mles_sansio::Config, String> {
        let ([key, peer_key], warnings) = self.secrets();
        let (key, peer_key) = (key?, peer_key?);
        let of_variables = variable_warnings(std::env::vars_os());
        for warning in of_variables.iter().chain(&warnings) {
            tracing::warn!("{warning}");
        }
        Ok(mles_sansio::Config {
            key,
            history_limit: self.limit as usize,
            history_channel_bytes: self.history_channel_bytes,
            history_bytes: self.history_bytes,
            header_timeout: self.header_timeout,
            ping_interval: self.ping_interval,
            probe_timeout: self.probe_timeout,
            replay_timeout: self.replay_timeout,
            store_history: self.history_file.is_some(),
            peering: mles_sansio::peering::Config {
                key: peer_key,
                open: self.peering.open,
                max_payload: self.max_message as u64,
                ..mles_sansio::peering::Config::default()
            },
            bridges: self.peering.bridge_names(),
            ..mles_sansio::Config::default()
        })
    }

    /// The largest size of [`Config::history_file`], in bytes. It may have as much that is not needed any more as the
    /// history itself, in pages that are half full.
    pub(crate) fn history_file_max(&self) -> u64 {
        4 * self.history_bytes + (64 << 20)
    }

    /// Threads that serve connections.
    pub fn io_threads(&self) -> u8 {
        self.threads.unwrap_or_else(|| {
            let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get());
            cores.min(THREADS_MAX.into()) as u8
        })
    }

    /// Whether clients need a key, at least on some channels.
    pub(crate) fn has_keys(&self) -> bool {
        self.key != KeySource::None || self.keys.is_some()
    }

    /// Whether the server makes its own certificate, for this machine.
    pub fn local_mode(&self) -> bool {
        self.certificates.is_empty() && self.acme.is_none()
    }
}

/// The port with a certificate for others: that of HTTPS.
const TLS_PORT: u16 = 443;

/// The most of [`Config::threads`].
pub const THREADS_MAX: u8 = 64;

#[cfg(test)]
mod tests;
