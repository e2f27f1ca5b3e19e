//! The options with which the printed commands trust a self-signed certificate, from any machine.

use std::path::PathBuf;

use data_encoding::BASE64;
use mles_common::tls::client_trust::fingerprint;
use rustls::pki_types::CertificateDer;

use crate::config::Settings;
use crate::config::layer::Env;
use crate::installation::{Launcher, SERVICE_DIRECTORY, data_directory, owner};
use crate::tls::self_signed::certificate_in_use;

/// Each text is empty, or begins with a space.
#[derive(Clone, Debug, Default)]
pub(super) struct TrustOptions {
    pub(super) mles: String,
    pub(super) curl: String,
    pub(super) note: Option<&'static str>,
}

impl TrustOptions {
    /// `has_url`: the link has an address from `--url`, which may be that of a proxy.
    pub(super) fn of(settings: &Settings, has_url: bool, env: Env<'_>) -> Self {
        let proxy = &settings.config.behind_proxy;
        let has_proxy = !proxy.plain.is_empty() || !proxy.trusted.is_empty();
        let is_known = settings.file.is_some() && !has_url && !has_proxy;
        if !is_known || !settings.config.local_mode() {
            return Self::default();
        }

        let certificate = certificate(settings, env);
        certificate.as_ref().and_then(Self::pinning).unwrap_or(Self {
            mles: " --insecure".to_owned(),
            curl: " -k".to_owned(),
            note: Some("The server has no certificate yet, so a command with these options accepts any. For safer options, start the server, and add --show to this invitation."),
        })
    }

    fn pinning(certificate: &CertificateDer<'_>) -> Option<Self> {
        let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
        let key_hash = ring::digest::digest(&ring::digest::SHA256, parsed.public_key().raw);
        Some(Self {
            mles: format!(" --fingerprint {}", fingerprint(certificate)),
            curl: format!(
                " -k --pinnedpubkey sha256//{}",
                BASE64.encode(key_hash.as_ref())
            ),
            note: Some(
                "These options name the self-signed certificate, which changes once a year. Then mles invite WHO --show prints the new ones.",
            ),
        })
    }
}

fn certificate(settings: &Settings, env: Env<'_>) -> Option<CertificateDer<'static>> {
    let directory = match Launcher::of(settings.file.as_ref()?, env) {
        Launcher::Service => PathBuf::from(SERVICE_DIRECTORY),
        Launcher::Container | Launcher::Manual => data_directory(env)?,
    };
    let read = || certificate_in_use(&directory, &settings.config.self_signed);
    owner::of_data(&directory).ok()?.act(read)
}
