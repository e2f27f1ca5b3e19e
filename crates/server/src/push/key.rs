//! `push.key`: the key pair that identifies this server to push services (RFC 8292).

use std::path::Path;

use data_encoding::{BASE64, BASE64URL_NOPAD};
use mles_common::io::file::replace;
use mles_common::tls::pem::Pem;
use mles_sansio::push::Subscription;
use ring::error::Unspecified;
use ring::hmac;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair, KeyPair};
use rustls::pki_types::PrivateKeyDer;
use serde_json::json;

use crate::push::file;

pub(crate) struct ServerKey {
    pair: EcdsaKeyPair,
    topics: hmac::Key,
}

impl ServerKey {
    /// Creates the file with a new key.
    ///
    /// # Errors
    /// A clause that says what to do.
    pub(crate) fn create(path: &Path) -> Result<Self, String> {
        let shown = path.display();
        let pem = generate().map_err(|_| "the system has no random numbers")?;
        replace(path, &pem).map_err(|error| format!("can't write '{shown}': {error}"))?;
        Self::parse(pem)
    }

    /// Reads the file, in any form that `--tls-key` accepts. Returns `None` if it does not exist.
    ///
    /// # Errors
    /// A clause that says what to do.
    pub(crate) fn read(path: &Path) -> Result<Option<Self>, String> {
        let parse = |bytes| Self::parse(bytes).map_err(|why| file::damaged(path, &why));
        file::read(path)?.map(parse).transpose()
    }

    fn parse(bytes: Vec<u8>) -> Result<Self, String> {
        let key = Pem::new(&bytes).private_key();
        let der = match key.map_err(|damage| damage.to_string())? {
            Some(PrivateKeyDer::Sec1(key)) => pkcs8_of_sec1(key.secret_sec1_der()),
            Some(key) => key.secret_der().to_vec(),
            None => return Err("it contains no private key without a passphrase".into()),
        };
        let pair = EcdsaKeyPair::from_pkcs8(&ES256, &der, &SystemRandom::new());
        Ok(Self {
            pair: pair.or(Err("its key is not an ECDSA key pair on the curve P-256"))?,
            topics: hmac::Key::new(hmac::HMAC_SHA256, &der),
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
    pub(crate) fn topic(&self, subscription: &Subscription, alarm_slot: Option<u8>) -> String {
        let mut names = format!("{}\0{}", subscription.endpoint, subscription.channel);
        names.extend(alarm_slot.map(|slot| format!("\0{slot}"))); // N2.7
        BASE64URL_NOPAD.encode(&hmac::sign(&self.topics, names.as_bytes()).as_ref()[..24])
    }
}

/// Wraps the content of an `EC PRIVATE KEY` block (RFC 5915) as a P-256 key in PKCS #8 (RFC 5208).
fn pkcs8_of_sec1(sec1: &[u8]) -> Vec<u8> {
    // A P-256 key needs less than 256 bytes. Longer keys come out invalid, as they should.
    let element = |tag: u8, content: &[u8]| match content.len() {
        length @ 0..0x80 => [&[tag, length as u8], content].concat(),
        length => [&[tag, 0x81, length as u8], content].concat(),
    };
    let version = element(0x02, &[0]);
    let ec_public_key = element(0x06, &[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01]);
    let p256 = element(0x06, &[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07]);
    let algorithm = element(0x30, &[ec_public_key, p256].concat());
    element(0x30, &[version, algorithm, element(0x04, sec1)].concat())
}

/// A new key pair as PKCS #8 in PEM.
fn generate() -> Result<Vec<u8>, Unspecified> {
    let der = EcdsaKeyPair::generate_pkcs8(&ES256, &SystemRandom::new())?;
    let lines = der.as_ref().chunks(48).map(|it| BASE64.encode(it) + "\n");
    let lines: String = lines.collect();
    Ok(format!("-----BEGIN PRIVATE KEY-----\n{lines}-----END PRIVATE KEY-----\n").into_bytes())
}
