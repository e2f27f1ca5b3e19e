//! Files of the public server: accounts and certificates that this server continues to use.
//!
//! They lie directly in the cache folder. A name ends with a hash of the settings that the file belongs to.

use std::fs;
use std::path::{Path, PathBuf};

use data_encoding::BASE64URL_NOPAD;
use instant_acme::LetsEncrypt;
use mles_common::tls::client_trust::contains;
use ring::digest::{SHA256, digest};

/// Contents of the certificate files, in PEM format: key first. Those for other lists of domains come last, without
/// certificates of the staging authority.
pub(crate) fn certificates(cache: &Path, domains: &[&str], directory: &str) -> Vec<Vec<u8>> {
    let exact = file_name(CERTIFICATE, domains, directory);
    let mut found = files(cache, CERTIFICATE, &exact, directory);
    found.retain(|(path, pem)| path.ends_with(&exact) || !is_of_staging(pem));
    found.into_iter().map(|(_, pem)| pem).collect()
}

/// Private keys of accounts, in PKCS#8 DER. Those for other contacts come last.
pub(crate) fn accounts(cache: &Path, contacts: &[&str], directory: &str) -> Vec<Vec<u8>> {
    let exact = file_name(ACCOUNT, contacts, directory);
    let found = files(cache, ACCOUNT, &exact, directory);
    found.into_iter().map(|(_, key)| key).collect()
}

fn files(cache: &Path, kind: &str, exact: &str, directory: &str) -> Vec<(PathBuf, Vec<u8>)> {
    let mut paths = vec![cache.join(exact)];
    // Only these authorities have such files.
    if directory == LetsEncrypt::Production.url() {
        let all = fs::read_dir(cache).into_iter().flatten().flatten();
        let mut others: Vec<_> = all
            .filter(|file| file.file_name().to_string_lossy().starts_with(kind))
            .map(|file| file.path())
            .filter(|path| *path != paths[0])
            .collect();
        others.sort();
        paths.extend(others.into_iter().take(MAX_FILES));
    }
    let read = |path: PathBuf| fs::read(&path).ok().map(|content| (path, content));
    paths.into_iter().filter_map(read).collect()
}

/// The name of the file for these domains or contacts.
fn file_name(kind: &str, parts: &[&str], directory: &str) -> String {
    let text = [parts, &[directory]].concat().join("\0");
    let hash = digest(&SHA256, text.as_bytes());
    format!("{kind}{}", BASE64URL_NOPAD.encode(hash.as_ref()))
}

/// Whether the issuer's name says so. It is readable text in the certificate.
fn is_of_staging(pem: &[u8]) -> bool {
    use rustls::pki_types::{CertificateDer, pem::PemObject};
    CertificateDer::pem_slice_iter(pem)
        .flatten()
        .any(|one| contains(&one, STAGING))
}

const CERTIFICATE: &str = "cached_cert_";
const ACCOUNT: &str = "cached_account_";
const STAGING: &[u8] = b"(STAGING)";
const MAX_FILES: usize = 100;

#[cfg(test)]
mod tests;
