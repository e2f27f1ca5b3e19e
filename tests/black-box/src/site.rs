//! A server that a test plays itself, for programs that dial.

use std::net::{TcpListener, TcpStream};
use std::sync::Arc;

use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ServerConfig, ServerConnection, StreamOwned};

use crate::tls::classical_provider;
use crate::{Certificate, DEADLINE, TempDir};

/// Where programs can dial a test, which answers when it wants to.
#[derive(Debug)]
pub struct Site {
    /// Who dials waits here.
    pub listener: TcpListener,
    /// What it shows.
    pub certificate: Certificate,
    /// Holds the certificate for those that dial.
    files: TempDir,
}

impl Site {
    /// One with a certificate of its own.
    #[must_use]
    #[expect(clippy::new_without_default, reason = "it listens")]
    pub fn new() -> Self {
        Self {
            listener: TcpListener::bind("127.0.0.1:0").unwrap(),
            certificate: Certificate::new(&["localhost"]),
            files: TempDir::new(),
        }
    }

    /// Its name and port.
    #[must_use]
    pub fn host(&self) -> String {
        format!("localhost:{}", self.listener.local_addr().unwrap().port())
    }

    /// A file with its certificate.
    #[must_use]
    pub fn authority(&self) -> String {
        self.files.file("site.pem", &self.certificate.pem)
    }

    /// The next connection. The handshake goes with the first bytes.
    #[must_use]
    pub fn accept(&self) -> StreamOwned<ServerConnection, TcpStream> {
        let (tcp, _) = self.listener.accept().unwrap();
        tcp.set_read_timeout(Some(DEADLINE)).unwrap();
        let key = PrivateKeyDer::from_pem_slice(self.certificate.key.as_bytes()).unwrap();

        // Old servers follow the client's order, but this version of rustls would prefer P-384.
        let mut provider = classical_provider();
        let is_p384 = |name| name == rustls::NamedGroup::secp384r1;
        provider.kx_groups.retain(|group| !is_p384(group.name()));
        let config = ServerConfig::builder_with_provider(Arc::new(provider))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![self.certificate.der.clone()], key)
            .unwrap();
        StreamOwned::new(ServerConnection::new(Arc::new(config)).unwrap(), tcp)
    }
}
