//! TLS: the checks on a server's certificate, and PEM files.

#[cfg(feature = "programs")]
pub mod client_trust;
#[cfg_attr(
    not(feature = "programs"),
    expect(dead_code, unreachable_pub, reason = "only pins need the key")
)]
mod der;
pub mod pem;
#[cfg(feature = "programs")]
mod pin;

#[cfg(feature = "programs")]
pub use client_trust::{fingerprint, parse_fingerprint};
#[cfg(feature = "programs")]
pub use der::public_key;
pub use pem::trusted_certificates;
#[cfg(feature = "programs")]
pub use pin::Pin;
