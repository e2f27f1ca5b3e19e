//! Certificates from an ACME authority (RFC 8555) such as Let's Encrypt: ordered, kept and renewed without the operator.
//!
//! # For the servers
//!
//! - The listeners must be open before [`Acme::run`]: the authority connects within seconds.
//! - With `--tls-cert` besides, its certificates come first in the resolver: pass their number to
//!   [`replace_after`](crate::tls::CertificateResolver::replace_after).
//! - The authority connects from several addresses at once, so limits for each source do not concern it.
//! - After a handshake with the protocol [`ACME_TLS`] the connection carries nothing: close it.
//!
//! # What it does
//!
//! - Each name has a certificate and a key (ECDSA P-256) of its own, so a wrong name does not affect the others.
//! - The authority connects to port 443 (TLS-ALPN-01), and after a failure to port 80 (HTTP-01). The method that worked is
//!   the first one the next time.
//! - It renews a certificate when a third of its life is left, or half of a life below 10 days, or when the authority says
//!   so (RFC 9773). It asks again when the authority says, or after 6 hours.
//! - After a failure it waits 1, 10 and 100 minutes, and then a day; at most 100 minutes if the authority can't be reached.
//!   With a certificate, it waits at most an eighth of that one's life. It waits longer if the authority says so. A
//!   restart changes nothing. A message in `ask` shortens the wait: to 12 minutes after a failed validation, when Let's
//!   Encrypt allows the next one, and else to a minute.
//! - While the clock is wrong it orders nothing, and shows the certificates that there are.
//!
//! # Files
//!
//! The folder [`Settings::cache`] has a folder for each authority, such as `acme-v02.api.letsencrypt.org-a1b2c3d4`: the host
//! of the directory's URL, a port after a hyphen, and the first 8 digits of the SHA-256 hash of the whole URL. Only the user
//! of the server can read it. Every later version reads these files:
//!
//! | file | content |
//! |---|---|
//! | `account.json` | `version`, `directory` (URL), `account` (URL), `key` (PKCS#8 in base64url), `contacts` |
//! | `account-before.json` | the account before, if the authority does not know it any more. Nothing reads it |
//! | `NAME.pem` | the private key, then the certificate and those of its issuers. Other programs can use it |
//! | `NAME.state.json` | `version` (2), `method` that worked, `failure` and `renewal`. Times are in Unix seconds. Without this file nothing is lost but the waiting time after a failure |
//!
//! Readers ignore unknown fields, and take missing ones as empty.
//!
//! It also reads the files of the public server, directly in the folder, and never changes them:
//!
//! | file | content | the name ends with the SHA-256 hash, in base64url, of |
//! |---|---|---|
//! | `cached_account_…` | private key, PKCS#8 | each contact and a zero byte, then the directory's URL |
//! | `cached_cert_…` | private key and certificates, PEM | each domain and a zero byte, then the directory's URL |
//!
//! Of all certificates for a name it uses the one that lasts longest. So nothing is ordered after a switch until a
//! certificate is due for renewal.

mod account;
mod certificate;
mod challenges;
mod clock;
pub(crate) mod config;
mod failure;
mod http;
mod legacy;
mod name;
mod order;
mod plan;
mod service;
mod settings;
mod store;

pub use challenges::{ACME_TLS, Challenges};
pub use clock::{Clock, Wake};
pub use config::external_key;
pub use service::Acme;
pub(crate) use service::OrderStates;
pub use settings::{LETS_ENCRYPT, LETS_ENCRYPT_STAGING, Settings};
