//! TLS from the client's end.

use std::io;
use std::net::TcpStream;
use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{
    ClientConfig, ClientConnection, ConfigBuilder, DigitallySignedStruct, Error, RootCertStore,
    SignatureScheme, StreamOwned, SupportedProtocolVersion, WantsVerifier,
};

/// A TLS connection over TCP.
pub type Tls = StreamOwned<ClientConnection, TcpStream>;

/// The cryptography of a program without a post-quantum key exchange.
#[must_use]
#[expect(deprecated, reason = "such programs must still connect")]
pub fn classical_provider() -> CryptoProvider {
    CryptoProvider {
        // Like most clients, and unlike the default of rustls, it prefers X25519.
        kx_groups: vec![X25519, SECP256R1, SECP384R1],
        ..rustls::crypto::ring::default_provider()
    }
}

/// A configuration that takes any certificate, offers TLS 1.2 and 1.3, and no ALPN.
#[must_use]
pub fn config() -> Arc<ClientConfig> {
    Arc::new(config_of(rustls::ALL_VERSIONS, &[]))
}

/// A configuration that takes any certificate, with these versions and ALPN protocols.
#[must_use]
pub fn config_of(versions: &[&'static SupportedProtocolVersion], alpn: &[&str]) -> ClientConfig {
    let mut config = builder(versions)
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Anyone(classical_provider())))
        .with_no_client_auth();
    // A resumed session would show the certificate of an earlier connection.
    config.resumption = rustls::client::Resumption::disabled();
    config.alpn_protocols = alpn.iter().map(|name| name.as_bytes().to_vec()).collect();
    config
}

/// A configuration that takes any certificate, and offers these key exchanges in this order.
#[must_use]
pub fn config_with_groups(
    version: &'static SupportedProtocolVersion,
    kx_groups: Vec<&'static dyn rustls::crypto::SupportedKxGroup>,
) -> ClientConfig {
    let provider = CryptoProvider {
        kx_groups,
        ..classical_provider()
    };
    ClientConfig::builder_with_provider(Arc::new(provider))
        .with_protocol_versions(&[version])
        .unwrap()
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Anyone(classical_provider())))
        .with_no_client_auth()
}

/// A configuration that trusts this certificate alone, and checks the name.
#[must_use]
pub fn config_trusting(certificate: CertificateDer<'static>) -> Arc<ClientConfig> {
    let mut roots = RootCertStore::empty();
    roots.add(certificate).unwrap();
    let config = builder(rustls::ALL_VERSIONS)
        .with_root_certificates(roots)
        .with_no_client_auth();
    Arc::new(config)
}

fn builder(
    versions: &[&'static SupportedProtocolVersion],
) -> ConfigBuilder<ClientConfig, WantsVerifier> {
    ClientConfig::builder_with_provider(Arc::new(classical_provider()))
        .with_protocol_versions(versions)
        .unwrap()
}

/// A TLS connection, its handshake complete.
///
/// # Errors
/// The handshake fails.
pub fn connect(tcp: TcpStream, config: &Arc<ClientConfig>) -> io::Result<Tls> {
    connect_to(tcp, config, "localhost")
}

/// The same, to a server of this name.
///
/// # Errors
/// The handshake fails.
pub fn connect_to(mut tcp: TcpStream, config: &Arc<ClientConfig>, name: &str) -> io::Result<Tls> {
    let name = ServerName::try_from(name.to_owned()).unwrap();
    let mut tls = ClientConnection::new(config.clone(), name).unwrap();
    while tls.is_handshaking() || tls.wants_write() {
        tls.complete_io(&mut tcp)?;
    }
    Ok(StreamOwned::new(tls, tcp))
}

/// The first bytes of a client: its hello, which the server answers only when it is complete.
#[must_use]
pub fn hello() -> Vec<u8> {
    let name = ServerName::try_from("localhost").unwrap();
    let mut tls = ClientConnection::new(config(), name).unwrap();
    let mut bytes = Vec::new();
    tls.write_tls(&mut bytes).unwrap();
    bytes
}

/// The certificate that the server has shown.
#[must_use]
pub fn certificate(tls: &Tls) -> CertificateDer<'static> {
    tls.conn.peer_certificates().unwrap()[0].clone()
}

/// Takes any certificate; a test that is about certificates uses [`config_trusting`].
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
