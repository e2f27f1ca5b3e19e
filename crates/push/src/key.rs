//! `push.key`: the key pair that identifies this server to push services (RFC 8292).

use std::io::ErrorKind;
use std::path::Path;

use data_encoding::{BASE64, BASE64URL_NOPAD};
use mles_common::io::file::replace;
use mles_sansio::push::Subscription;
use ring::error::Unspecified;
use ring::hmac;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair};
use rustls::pki_types::PrivatePkcs8KeyDer;
use rustls::pki_types::pem::PemObject;
use serde_json::json;

pub(crate) struct ServerKey {
    pair: EcdsaKeyPair,
    topics: hmac::Key,
}

impl ServerKey {
    /// Reads the file, or creates it. A damaged file stays as it is.
    ///
    /// # Errors
    /// A clause that says what to do.
    pub(crate) fn open(path: &Path, has_subscriptions: bool) -> Result<Self, String> {
        let shown = path.display();
        let pem = match std::fs::read(path) {
            Ok(pem) => pem,
            Err(error) if error.kind() == ErrorKind::NotFound => {
                let pem = generate().map_err(|_| "the system has no random numbers")?;
                replace(path, &pem).map_err(|error| format!("can't write '{shown}': {error}"))?;
                if has_subscriptions {
                    tracing::warn!(
                        "'{shown}' was missing: with the new key, a device gets notifications only after it has opened the page again"
                    );
                }
                pem
            }
            Err(error) => return Err(format!("can't read '{shown}': {error}")),
        };
        Self::parse(&pem).ok_or_else(|| {
            format!("'{shown}' is damaged: restore it from a backup or delete it, and restart")
        })
    }

    fn parse(pem: &[u8]) -> Option<Self> {
        let der = PrivatePkcs8KeyDer::from_pem_slice(pem).ok()?;
        let der = der.secret_pkcs8_der();
        Some(Self {
            pair: EcdsaKeyPair::from_pkcs8(&ES256, der, &SystemRandom::new()).ok()?,
            topics: hmac::Key::new(hmac::HMAC_SHA256, der),
        })
    }

    /// The uncompressed point, in base64url.
    pub(crate) fn public(&self) -> String {
        BASE64URL_NOPAD.encode(self.pair.public_key().as_ref())
    }

    /// The header `Authorization` for one service. `expires` is in seconds since 1970.
    pub(crate) fn authorization(
        &self,
        origin: &str,
        contact: &str,
        expires: u64,
    ) -> Result<String, Unspecified> {
        let header = BASE64URL_NOPAD.encode(br#"{"typ":"JWT","alg":"ES256"}"#);
        let claims = json!({ "aud": origin, "exp": expires, "sub": contact }).to_string();
        let signed = format!("{header}.{}", BASE64URL_NOPAD.encode(claims.as_bytes()));
        let signature = self.pair.sign(&SystemRandom::new(), signed.as_bytes())?;
        let signature = BASE64URL_NOPAD.encode(signature.as_ref());
        Ok(format!("vapid t={signed}.{signature}, k={}", self.public()))
    }

    /// The header `Topic`, with which a push replaces one that waits at the service. The service can neither guess the
    /// channel from it, nor tell which devices share one.
    pub(crate) fn topic(&self, subscription: &Subscription) -> String {
        let names = format!("{}\0{}", subscription.endpoint, subscription.channel);
        BASE64URL_NOPAD.encode(&hmac::sign(&self.topics, names.as_bytes()).as_ref()[..24])
    }
}

/// A new key pair as PKCS #8 in PEM.
fn generate() -> Result<Vec<u8>, Unspecified> {
    let der = EcdsaKeyPair::generate_pkcs8(&ES256, &SystemRandom::new())?;
    let lines = der.as_ref().chunks(48).map(|it| BASE64.encode(it) + "\n");
    let lines: String = lines.collect();
    Ok(format!("-----BEGIN PRIVATE KEY-----\n{lines}-----END PRIVATE KEY-----\n").into_bytes())
}
