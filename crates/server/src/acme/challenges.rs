//! Responses to the challenges by which the authority validates names.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};

use mles_common::io::thread::lock;
use rcgen::{CertificateParams, CustomExtension, DistinguishedName};
use rustls::ServerConfig;
use rustls::crypto::ring::sign::any_ecdsa_type;
use rustls::pki_types::PrivateKeyDer;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;

use crate::tls::self_signed::new_key;
use crate::tls::server::note_preference;

/// The current answers. The server on port 443 uses [`Challenges::server_config`], that on port 80
/// [`Challenges::http_answer`].
#[derive(Debug, Default)]
pub struct Challenges {
    /// Text by token.
    http: Mutex<HashMap<String, String>>,
    /// Certificate by name.
    tls: Mutex<HashMap<String, Arc<CertifiedKey>>>,
}

impl Challenges {
    /// The body of the response to a request for this path, as `text/plain` or `application/octet-stream`. `None` if
    /// the path is not that of a current challenge. `path` is the request's, without a query.
    pub fn http_answer(&self, path: &str) -> Option<String> {
        let token = path.strip_prefix("/.well-known/acme-challenge/")?;
        lock(&self.http).get(token).cloned()
    }

    /// A configuration that also answers TLS-ALPN-01 (RFC 8737). All other handshakes are as with `config`.
    ///
    /// A connection with the protocol [`ACME_TLS`] has no HTTP: close it after the handshake.
    pub fn server_config(self: &Arc<Self>, config: &ServerConfig) -> Arc<ServerConfig> {
        let mut config = config.clone();
        config.cert_resolver = Arc::new(Resolver {
            challenges: self.clone(),
            others: config.cert_resolver,
        });
        config.alpn_protocols.push(ACME_TLS.to_vec());
        Arc::new(config)
    }

    /// Answers HTTP-01 until the result is dropped.
    pub(crate) fn serve_http(&self, token: &str, text: &str) -> Served<'_> {
        lock(&self.http).insert(token.to_owned(), text.to_owned());
        Served(self, token.to_owned())
    }

    /// Answers TLS-ALPN-01 until the result is dropped. `digest` is that of the key authorization.
    pub(crate) fn serve_tls(&self, name: &str, digest: &[u8]) -> Result<Served<'_>, String> {
        let certificate = certificate(name, digest)
            .map_err(|error| format!("can't make the certificate of the challenge: {error}"))?;
        lock(&self.tls).insert(name.to_owned(), Arc::new(certificate));
        Ok(Served(self, name.to_owned()))
    }
}

/// Removes the answer when dropped.
pub(crate) struct Served<'a>(&'a Challenges, String);

impl Drop for Served<'_> {
    fn drop(&mut self) {
        lock(&self.0.http).remove(&self.1);
        lock(&self.0.tls).remove(&self.1);
    }
}

/// Has the certificate of the challenge, and else what `others` selects.
#[derive(Debug)]
struct Resolver {
    challenges: Arc<Challenges>,
    others: Arc<dyn ResolvesServerCert>,
}

impl ResolvesServerCert for Resolver {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        // With another protocol besides, rustls selects that.
        let is_challenge = hello
            .alpn()
            .is_some_and(|protocols| protocols.eq([ACME_TLS]));
        if !is_challenge {
            return self.others.resolve(hello);
        }
        note_preference(&hello);
        let name = hello.server_name()?.to_ascii_lowercase();
        lock(&self.challenges.tls).get(&name).cloned()
    }
}

fn certificate(name: &str, digest: &[u8]) -> Result<CertifiedKey, Box<dyn std::error::Error>> {
    let mut params = CertificateParams::new([name.to_owned()])?;
    params.distinguished_name = DistinguishedName::new();
    params.custom_extensions = vec![CustomExtension::new_acme_identifier(digest)];
    let key = new_key()?;
    let certificate = params.self_signed(&key)?;
    let key = PrivateKeyDer::try_from(key.serialize_der())?;
    // `CertifiedKey::from_der` refuses the extension of the challenge.
    let key = any_ecdsa_type(&key)?;
    Ok(CertifiedKey::new(vec![certificate.der().clone()], key))
}

/// The protocol (ALPN) of TLS-ALPN-01.
pub const ACME_TLS: &[u8] = b"acme-tls/1";

#[cfg(test)]
mod tests;
