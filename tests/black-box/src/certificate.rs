//! Certificates and keys, as an operator has them.

use rcgen::{CertificateParams, KeyPair};
use rustls::pki_types::CertificateDer;

use crate::TempDir;

/// A certificate that has signed itself, and its key.
#[derive(Debug)]
pub struct Certificate {
    /// The certificate in PEM.
    pub pem: String,
    /// The key in PEM.
    pub key: String,
    /// The certificate in DER.
    pub der: CertificateDer<'static>,
}

impl Certificate {
    /// One for these names.
    #[must_use]
    pub fn new(names: &[&str]) -> Self {
        Self::changed(names, |_| ())
    }

    /// The same, with other parameters.
    #[must_use]
    pub fn changed(names: &[&str], change: impl FnOnce(&mut CertificateParams)) -> Self {
        let names: Vec<_> = names.iter().map(|name| (*name).to_owned()).collect();
        let mut params = CertificateParams::new(names).unwrap();
        change(&mut params);
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
        let certificate = params.self_signed(&key).unwrap();
        Self {
            pem: certificate.pem(),
            key: key.serialize_pem(),
            der: certificate.der().clone(),
        }
    }

    /// Its SHA-256 fingerprint, as the programs write it.
    #[must_use]
    pub fn fingerprint(&self) -> String {
        fingerprint_of(&self.der)
    }

    /// Writes `NAME.cert` and `NAME.key`, each in one step, the key first; gives the arguments that name them.
    pub fn put(&self, dir: &TempDir, name: &str) -> [String; 4] {
        let key = dir.replace(&format!("{name}.key"), &self.key);
        let certificate = dir.replace(&format!("{name}.cert"), &self.pem);
        ["--tls-cert".into(), certificate, "--tls-key".into(), key]
    }

    /// Writes both into one file, in one step; gives the arguments that name it.
    pub fn put_as_one(&self, dir: &TempDir, name: &str) -> [String; 4] {
        let path = dir.replace(name, self.pem.clone() + &self.key);
        ["--tls-cert", &path, "--tls-key", &path].map(str::to_owned)
    }
}

/// The SHA-256 fingerprint of a certificate in DER.
#[must_use]
pub fn fingerprint_of(certificate: &[u8]) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, certificate);
    let pairs = digest.as_ref().iter().map(|byte| format!("{byte:02X}"));
    pairs.collect::<Vec<_>>().join(":")
}
