//! The settings of the adapters, from the variables that the conformance tester sets.

use std::env::var;
use std::sync::Arc;

use mles_endpoint::Limits;
use mles_sansio::{Config, Key};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore, ServerConfig};

pub(crate) type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

pub(crate) struct Settings {
    pub(crate) listen: String,
    pub(crate) config: Config,
    pub(crate) limits: Limits,
    pub(crate) peers: Vec<String>,
    pub(crate) server_tls: Arc<ServerConfig>,
    pub(crate) client_tls: Arc<ClientConfig>,
}

impl Settings {
    pub(crate) fn from_environment() -> Result<Self> {
        let key = |name| Key::new(var(name).ok()?.as_bytes());
        let mut config = Config::default();
        (config.key, config.peering.key) = (key("MLES_KEY"), key("MLES_PEER_KEY"));
        config.bridges = list("MLES_BRIDGE").into_iter().map(Into::into).collect();

        let mut limits = Limits::default();
        if let Ok(count) = var("MLES_MAX_SESSIONS") {
            limits.max_sessions = count.parse()?;
        }

        Ok(Self {
            listen: var("MLES_LISTEN").unwrap_or_else(|_| "127.0.0.1:8077".into()),
            config,
            limits,
            peers: list("MLES_PEER"),
            server_tls: server_tls()?.into(),
            client_tls: client_tls()?.into(),
        })
    }
}

fn list(name: &str) -> Vec<String> {
    let text = var(name).unwrap_or_default();
    text.split_terminator(',').map(Into::into).collect()
}

#[expect(deprecated, reason = "ring has no post-quantum key exchange")]
fn provider() -> Arc<CryptoProvider> {
    rustls::crypto::ring::default_provider().into()
}

fn server_tls() -> Result<ServerConfig> {
    let file = |name| var(name).map_err(|_| format!("set {name} to a PEM file"));
    let chain = CertificateDer::pem_file_iter(file("MLES_CERT")?)?;
    let chain = chain.collect::<std::result::Result<_, _>>()?;
    let key = PrivateKeyDer::from_pem_file(file("MLES_CERT_KEY")?)?;

    let mut tls = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(chain, key)?;
    tls.alpn_protocols = vec![b"http/1.1".into()];
    Ok(tls)
}

fn client_tls() -> Result<ClientConfig> {
    let mut roots = RootCertStore::empty();
    if let Ok(file) = var("MLES_PEER_CA") {
        for certificate in CertificateDer::pem_file_iter(file)? {
            roots.add(certificate?)?;
        }
    }

    Ok(ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth())
}
