//! The certificates that this server accepts from peers and bridges: those of `--peer-ca` and `--peer-fingerprint`, and
//! system roots. The file is read again for each dial, because certificates are renewed.

use std::sync::{Arc, Mutex};

use mles_common::io::file::NamedFile;
use mles_common::io::thread::lock;
use mles_common::tls::client_trust::{Trust, TrustHints, client_config};
use rustls::ClientConfig;
use rustls::pki_types::CertificateDer;

use crate::tls;

/// The checks on peer certificates.
#[derive(Debug)]
pub struct PeerTrust {
    fingerprints: Vec<[u8; 32]>,
    file: Option<NamedFile>,
    current: Mutex<Current>,
}

#[derive(Debug, Default)]
struct Current {
    /// The last valid content of the file.
    certificates: Vec<CertificateDer<'static>>,
    /// The fingerprint for which the main server of an invited replica has last vouched.
    vouched: Option<[u8; 32]>,
    /// The current error of the file, as logged.
    mistake: Option<String>,
    /// The TLS configuration for each [`SystemRoots`], created on demand.
    configs: [Option<Arc<ClientConfig>>; 2],
}

/// Whether the certificates of the operating system count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SystemRoots {
    /// Only without `--peer-ca` and `--peer-fingerprint`: for peers.
    Fallback,
    /// Always: for public servers.
    Always,
}

impl PeerTrust {
    /// Reads the file for the first time.
    ///
    /// # Errors
    /// One line that says what to do: the file can't be used.
    pub fn new(file: Option<NamedFile>, fingerprints: Vec<[u8; 32]>) -> Result<Self, String> {
        let certificates = file.as_ref().map(tls::trusted_certificates).transpose()?;
        let current = Current {
            certificates: certificates.unwrap_or_default(),
            ..Current::default()
        };
        Ok(Self {
            fingerprints,
            file,
            current: Mutex::new(current),
        })
    }

    /// The TLS configuration for a dial.
    ///
    /// # Errors
    /// One line that says what to do: the machine has no certificates.
    pub fn tls(&self, roots: SystemRoots) -> Result<Arc<ClientConfig>, String> {
        let mut current = lock(&self.current);
        if let Some(configs) = &current.configs[roots as usize] {
            return Ok(configs.clone());
        }
        let fingerprints = self.fingerprints.iter();
        let mut trusted: Vec<_> = fingerprints.map(|it| Trust::Fingerprint(*it)).collect();
        if !current.certificates.is_empty() {
            trusted.push(Trust::Certificates(current.certificates.clone()));
        }
        if trusted.is_empty() || roots == SystemRoots::Always {
            trusted.push(Trust::System);
        }
        trusted.extend(current.vouched.map(Trust::Fingerprint));
        let configs = client_config(&Trust::AnyOf(trusted), TrustHints::PEERS)?;
        current.configs[roots as usize] = Some(configs.clone());
        Ok(configs)
    }

    pub(crate) fn vouch(&self, fingerprint: [u8; 32]) {
        let mut current = lock(&self.current);
        current.vouched = Some(fingerprint);
        current.configs = Default::default();
    }

    pub fn vouched(&self) -> Option<[u8; 32]> {
        lock(&self.current).vouched
    }

    /// The file to read with [`tls::trusted_certificates`] before each dial. It may be on a network file system that
    /// hangs.
    pub fn file(&self) -> Option<&NamedFile> {
        self.file.as_ref()
    }

    /// Applies the new content of the file. An error is logged once, and the old certificates stay in use.
    pub fn update(&self, read: Result<Vec<CertificateDer<'static>>, String>) {
        let mut current = lock(&self.current);
        match read {
            Err(mistake) => {
                if current.mistake.as_ref() != Some(&mistake) {
                    tracing::warn!("{mistake}; the old certificates stay in use");
                }
                current.mistake = Some(mistake);
            }
            Ok(certificates) => {
                if certificates != current.certificates {
                    if let Some(file) = &self.file {
                        let (path, count) = (file.path.display(), certificates.len());
                        tracing::info!("reloaded '{path}': {count} certificates");
                    }
                    current.configs = Default::default();
                    current.certificates = certificates;
                }
                current.mistake = None;
            }
        }
    }
}
