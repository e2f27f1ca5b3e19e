//! What is read from a certificate.

use std::ops::Range;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::tls::{Identity, reload};
use ring::digest::{SHA256, digest};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, DnsName, PrivateKeyDer, ServerName};

/// Reads a private key and a certificate chain that is valid for the name. The error is a clause.
pub(crate) fn identity(
    pem: &[u8],
    name: &DnsName<'static>,
    now: SystemTime,
) -> Result<Identity, String> {
    let chain = CertificateDer::pem_slice_iter(pem).collect::<Result<_, _>>();
    let chain = chain.map_err(|error| format!("its certificate is damaged: {error}"))?;
    let key = PrivateKeyDer::from_pem_slice(pem);
    let key = key.map_err(|error| format!("its private key is damaged: {error}"))?;
    let identity = Identity::new(chain, key, now)
        .map_err(|error| format!("its certificate can't be used: {error:?}"))?;
    match identity.is_for(&ServerName::DnsName(name.clone())) {
        true => Ok(identity),
        false => Err("its certificate is for other names".to_owned()),
    }
}

/// In Unix time.
pub(crate) fn validity(identity: &Identity) -> Range<u64> {
    let validity = identity.validity();
    unix(validity.start)..unix(validity.end)
}

/// Seconds. Times before 1970 become 1970.
pub(crate) fn unix(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH)
        .map_or(0, |time| time.as_secs())
}

/// Such as `2026-12-18 09:30 UTC`.
pub(crate) fn date(unix: u64) -> String {
    // X.509 years have four digits.
    reload::date(UNIX_EPOCH + Duration::from_secs(unix.min(253_402_300_799)))
}

/// A number that is random, but belongs to the certificate.
pub(crate) fn seed(certificate: &CertificateDer<'_>) -> u32 {
    let hash = digest(&SHA256, certificate);
    u32::from_be_bytes(std::array::from_fn(|index| hash.as_ref()[index]))
}

#[cfg(test)]
mod tests;
