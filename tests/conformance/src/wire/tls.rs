//! TLS: whom the tester trusts, and what it shows.

use std::path::PathBuf;
use std::sync::{Arc, LazyLock};

use mles_common::io::file::NamedFile;
use mles_common::tls::trusted_certificates;
use rcgen::{CertifiedKey, KeyPair};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::{
    ClientConfig, ClientConnection, DigitallySignedStruct, Error, RootCertStore, ServerConfig,
    SignatureScheme, SupportedProtocolVersion,
};

/// The tester's cryptography.
#[expect(
    deprecated,
    reason = "the protocol requires no post-quantum key exchange"
)]
pub(crate) fn classical_provider() -> CryptoProvider {
    CryptoProvider {
        // Like most clients, and unlike the default of rustls, it prefers X25519.
        kx_groups: vec![X25519, SECP256R1, SECP384R1],
        ..rustls::crypto::ring::default_provider()
    }
}

/// Whose certificates are believed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Trust {
    /// Those that the system trusts.
    #[default]
    System,
    /// Those in this file, in PEM.
    File(PathBuf),
    /// Any: for a server with a certificate that it has made itself.
    Anyone,
}

/// What a client's end of a connection uses.
///
/// # Errors
/// The certificates to be trusted cannot be read.
pub fn client_config(
    trust: &Trust,
    versions: &[&'static SupportedProtocolVersion],
    alpn: &[&str],
) -> Result<ClientConfig, String> {
    let builder = ClientConfig::builder_with_provider(Arc::new(classical_provider()))
        .with_protocol_versions(versions)
        .map_err(|error| error.to_string())?;
    let mut config = match trust {
        Trust::Anyone => builder
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(Anyone(classical_provider())))
            .with_no_client_auth(),
        Trust::System => {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
            builder.with_root_certificates(roots).with_no_client_auth()
        }
        Trust::File(path) => {
            let mut roots = RootCertStore::empty();
            for certificate in trusted_certificates(&NamedFile::new("--ca", path))? {
                let added = roots.add(certificate);
                added.map_err(|error| format!("--ca: '{}': {error}", path.display()))?;
            }
            builder.with_root_certificates(roots).with_no_client_auth()
        }
    };
    config.alpn_protocols = alpn.iter().map(|name| name.as_bytes().to_vec()).collect();
    Ok(config)
}

/// The certificate and key of the tester's own servers.
static IDENTITY: LazyLock<Result<CertifiedKey<KeyPair>, rcgen::Error>> = LazyLock::new(|| {
    // Every client supports this curve.
    let signing_key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
    let params = rcgen::CertificateParams::new(["localhost".into(), "127.0.0.1".into()])?;
    let cert = params.self_signed(&signing_key)?;
    Ok(CertifiedKey { cert, signing_key })
});

/// That certificate in PEM; empty if it could not be made.
#[must_use]
pub fn certificate() -> String {
    IDENTITY.iter().map(|pair| pair.cert.pem()).collect()
}

/// What a server's end of a connection uses.
///
/// # Errors
/// The certificate could not be made.
pub fn server_config(
    versions: &[&'static SupportedProtocolVersion],
    alpn: &[&str],
) -> Result<ServerConfig, Error> {
    let pair = IDENTITY.as_ref();
    let pair = pair.map_err(|error| Error::General(error.to_string()))?;
    let key = PrivateKeyDer::Pkcs8(pair.signing_key.serialize_der().into());
    let mut config = ServerConfig::builder_with_provider(Arc::new(classical_provider()))
        .with_protocol_versions(versions)?
        .with_no_client_auth()
        .with_single_cert(vec![pair.cert.der().clone()], key)?;
    config.alpn_protocols = alpn.iter().map(|name| name.as_bytes().to_vec()).collect();
    Ok(config)
}

/// The first bytes of a client: its hello, which a server answers only when it is complete.
#[must_use]
pub fn hello() -> Vec<u8> {
    let mut bytes = Vec::new();
    let config = client_config(&Trust::Anyone, rustls::ALL_VERSIONS, &[]);
    let name = ServerName::try_from("localhost");
    if let (Ok(config), Ok(name)) = (config, name)
        && let Ok(mut tls) = ClientConnection::new(Arc::new(config), name)
    {
        let _ = tls.write_tls(&mut bytes);
    }
    bytes
}

/// Takes any certificate, if the handshake is signed with its key.
#[derive(Debug)]
struct Anyone(CryptoProvider);

impl ServerCertVerifier for Anyone {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.0.signature_verification_algorithms;
        rustls::crypto::verify_tls12_signature(message, certificate, signed, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.0.signature_verification_algorithms;
        rustls::crypto::verify_tls13_signature(message, certificate, signed, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.signature_verification_algorithms.supported_schemes()
    }
}
