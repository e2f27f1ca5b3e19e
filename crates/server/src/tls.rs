//! The server's certificates, and its trust in other servers.

pub(crate) mod config;
mod files;
pub mod peer_trust;
pub mod reload;
pub mod self_signed;
pub(crate) mod server;

pub use mles_common::tls::{Pin, fingerprint, parse_fingerprint, trusted_certificates};
pub use server::{CertificateResolver, Identity, load_identity, server_config, with_resumption};
