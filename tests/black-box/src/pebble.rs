//! A certificate authority that validates names for real: Debian's `pebble`. All of it is on 127.0.0.1, where the names
//! lead, too.

use std::net::TcpStream;
use std::process::{Command, Stdio};

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;

use crate::{Certificate, Log, Process, TempDir, request, tls, unused_port};

/// The place of an authority that may not run yet.
#[derive(Debug)]
pub struct Authority {
    port: u16,
    certificate: Certificate,
    files: TempDir,
}

/// An authority that runs. Dropping it ends it.
#[derive(Debug)]
pub struct Pebble {
    authority: Process,
    _resolver: Process,
    management: u16,
}

impl Authority {
    /// Chooses a port, and makes the certificate of its server.
    #[must_use]
    #[expect(clippy::new_without_default, reason = "it takes a port")]
    pub fn new() -> Self {
        Self {
            port: unused_port(),
            certificate: Certificate::new(&["localhost"]),
            files: TempDir::new(),
        }
    }

    /// The URL of its directory.
    #[must_use]
    pub fn directory(&self) -> String {
        format!("https://localhost:{}/dir", self.port)
    }

    /// The certificate of its server.
    #[must_use]
    pub fn certificate(&self) -> &CertificateDer<'static> {
        &self.certificate.der
    }

    /// The options with which a server orders there.
    #[must_use]
    pub fn options(&self) -> String {
        let ca = self.files.file("ca.pem", &self.certificate.pem);
        format!("--acme-directory {} --acme-ca {ca}", self.directory())
    }

    /// Starts it. It validates names on the ports `tls` and `http`. `settings` are further members of its
    /// configuration, each with a comma before it.
    #[must_use]
    pub fn start(
        &self,
        [tls, http]: [u16; 2],
        settings: &str,
        variables: &[(&str, &str)],
    ) -> Pebble {
        let certificate = self.files.file("cert.pem", &self.certificate.pem);
        let key = self.files.file("key.pem", &self.certificate.key);
        let (port, management) = (self.port, unused_port());
        let config = format!(
            r#"{{"pebble": {{
                "listenAddress": "127.0.0.1:{port}", "managementListenAddress": "127.0.0.1:{management}",
                "certificate": "{certificate}", "privateKey": "{key}",
                "tlsPort": {tls}, "httpPort": {http}, "ocspResponderURL": "" {settings}
            }}}}"#
        );
        let config = self.files.file("config.json", config);
        let names = format!("127.0.0.1:{}", unused_port());
        let resolver = Command::new("pebble-challtestsrv")
            .env_clear()
            .args(["-http01", "", "-https01", "", "-tlsalpn01", ""])
            .args(["-defaultIPv6", "", "-dns01", &names])
            .args(["-management", &format!("127.0.0.1:{}", unused_port())])
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("pebble-challtestsrv runs: it is in Debian's pebble");
        let resolver = Process::of(resolver);
        let pebble = Command::new("pebble")
            .env_clear()
            .env("PEBBLE_VA_NOSLEEP", "1")
            // By default it refuses good nonces at random. Three in a row delay an order by a minute.
            .env("PEBBLE_WFE_NONCEREJECT", "0")
            .envs(variables.iter().copied())
            .args(["-config", &config, "-dnsserver", &names])
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .expect("pebble runs: it is in Debian's pebble");
        let pebble = Pebble {
            authority: Process::of(pebble),
            _resolver: resolver,
            management,
        };
        pebble.log().wait_for("ACME directory available");
        // It says so just before it listens.
        while TcpStream::connect(("127.0.0.1", port)).is_err() {
            std::thread::yield_now();
        }
        pebble
    }
}

impl Pebble {
    /// What it logs.
    #[must_use]
    pub fn log(&self) -> &Log {
        self.authority.stdout()
    }

    /// The root of the certificates that it signs.
    #[must_use]
    pub fn root(&self) -> CertificateDer<'static> {
        let tcp = TcpStream::connect(("127.0.0.1", self.management)).unwrap();
        let stream = tls::connect(tcp, &tls::config()).unwrap();
        let root = b"GET /roots/0 HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
        CertificateDer::from_pem_slice(&request(stream, root).body).unwrap()
    }
}
