//! Selects the certificate for a connection.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use mles_common::io::thread::lock;
use rustls::client::verify_server_name;
use rustls::pki_types::{DnsName, ServerName};
use rustls::server::{ClientHello, ParsedCertificate, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;

use super::{Identity, since_1970};

/// Selects the first certificate that is valid for the SNI name; the first of all is the default. A replacement applies
/// to new handshakes.
pub struct CertificateResolver {
    identities: Mutex<Arc<[Identity]>>,
    /// Why certificates are not those of their files, for `mles status`.
    pub(crate) file_errors: Mutex<Vec<String>>,
}

impl CertificateResolver {
    /// The first identity is the default. Without any, every handshake fails.
    pub fn new(identities: Vec<Identity>) -> CertificateResolver {
        CertificateResolver {
            identities: Mutex::new(identities.into()),
            file_errors: Mutex::default(),
        }
    }

    /// The current identities.
    pub fn all(&self) -> Arc<[Identity]> {
        lock(&self.identities).clone()
    }

    /// Replaces the identity with this index.
    pub fn replace(&self, number: usize, identity: Identity) {
        if let Some(before) = Arc::make_mut(&mut lock(&self.identities)).get_mut(number) {
            *before = identity;
        }
    }

    /// Keeps the first `kept` identities, and replaces all others.
    pub fn replace_after(&self, kept: usize, others: Vec<Identity>) {
        let mut identities = lock(&self.identities);
        let kept = identities.iter().take(kept).cloned();
        *identities = kept.chain(others).collect();
    }

    /// The end of each certificate since 1970, by host name. Of several for a name, the one that clients get.
    pub(crate) fn ends(&self) -> BTreeMap<String, Duration> {
        let mut ends = BTreeMap::new();
        for identity in self.all().iter() {
            let end = since_1970(identity.ends());
            for name in &identity.host_names {
                ends.entry(name.clone()).or_insert(end);
            }
        }
        ends
    }

    /// The first host name of each certificate, its end, and a warning if that is near or over.
    pub(crate) fn expiries(&self, now: SystemTime) -> Vec<(String, SystemTime, Option<String>)> {
        let all = self.all();
        let expiries = all.iter().map(|it| {
            let name = it.host_names.first().cloned().unwrap_or_default();
            (name, it.ends(), crate::tls::reload::ending(it, now))
        });
        expiries.collect()
    }

    /// Whether a certificate is valid for this host name or address, also by a wildcard.
    pub(crate) fn has_certificate_for(&self, host: &str) -> bool {
        let name = ServerName::try_from(host);
        name.is_ok_and(|name| self.all().iter().any(|identity| identity.is_for(&name)))
    }

    fn choose(&self, name: Option<&str>) -> Option<Arc<CertifiedKey>> {
        let identities = self.all();
        // With one certificate there is nothing to choose.
        let name = name.filter(|_| identities.len() > 1);
        let name = name.and_then(|name| ServerName::try_from(name).ok());
        let named = name.and_then(|name| identities.iter().find(|it| it.is_for(&name)));
        let chosen = named.or(identities.first());
        chosen.map(|identity| identity.certified.clone())
    }
}

impl Identity {
    /// Whether the certificate is valid for this name, as clients check it.
    pub fn is_for(&self, name: &ServerName<'_>) -> bool {
        let parsed = ParsedCertificate::try_from(self.certificate());
        parsed.is_ok_and(|certificate| verify_server_name(&certificate, name).is_ok())
    }
}

/// The names in a certificate (subjectAltName).
pub(super) fn names<'a>(certificate: &X509Certificate<'a>) -> Vec<GeneralName<'a>> {
    let names = certificate.subject_alternative_name().ok().flatten();
    names.map_or_else(Vec::new, |names| names.value.general_names.clone())
}

/// The host names among them, without those that do not belong in a terminal.
pub(super) fn host_names(certificate: &X509Certificate<'_>) -> Vec<String> {
    let host = |name: GeneralName<'_>| {
        let GeneralName::DNSName(name) = name else {
            return None;
        };
        let bare = name.strip_prefix("*.").unwrap_or(name);
        DnsName::try_from(bare).ok().map(|_| name.to_owned())
    };
    names(certificate).into_iter().filter_map(host).collect()
}

impl ResolvesServerCert for CertificateResolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        super::key_groups::note_preference(&hello);
        self.choose(hello.server_name())
    }
}

impl fmt::Debug for CertificateResolver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.all().iter()).finish()
    }
}

#[cfg(test)]
mod tests;
