//! TLS: the checks on a server's certificate, and PEM files.

pub mod client_trust;
pub mod pem;
mod pin;

pub use client_trust::{fingerprint, parse_fingerprint};
pub use pem::trusted_certificates;
pub use pin::Pin;
