//! What the operator sets.

use std::path::PathBuf;

use instant_acme::LetsEncrypt;
use rustls::pki_types::{CertificateDer, DnsName};

/// What to order, and where.
#[derive(Clone)]
pub struct Settings {
    /// The names; each gets its own certificate.
    pub domains: Vec<DnsName<'static>>,
    /// Contacts for the authority, as `mailto:` URLs.
    pub contacts: Vec<String>,
    /// The folder for account and certificates. Without one, each start orders new ones.
    pub cache: Option<PathBuf>,
    /// URL of the authority's directory, such as [`LETS_ENCRYPT`].
    pub directory: String,
    /// Certificates of authorities that may have signed that of the directory's server. Without any, those that this
    /// machine trusts.
    pub trust: Vec<CertificateDer<'static>>,
    /// The kind of certificate, as the authority calls it.
    pub profile: Option<String>,
    /// Identifier and key of an account outside ACME. See [`external_key`](crate::acme::external_key).
    pub external_account: Option<(String, Vec<u8>)>,
}

/// Let's Encrypt: the default authority.
pub const LETS_ENCRYPT: &str = LetsEncrypt::Production.url();
/// Its test system. It has higher limits, and clients refuse its certificates.
pub const LETS_ENCRYPT_STAGING: &str = LetsEncrypt::Staging.url();

impl std::fmt::Debug for Settings {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Without the key of the external account.
        f.debug_struct("Settings")
            .field("domains", &self.domains)
            .field("cache", &self.cache)
            .field("directory", &self.directory)
            .finish_non_exhaustive()
    }
}
