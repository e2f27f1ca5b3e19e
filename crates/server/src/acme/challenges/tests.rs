use mles_common::tls::client_trust::provider;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::ring::kx_group::{SECP384R1, X25519};
use rustls::crypto::{CryptoProvider, SupportedKxGroup};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ResolvesServerCertUsingSni;
use rustls::{
    ClientConfig, ClientConnection, DigitallySignedStruct, Error, ServerConnection, SignatureScheme,
};

use super::*;
use crate::tls::server::{CertificateResolver, server_config};

/// Accepts every certificate.
#[derive(Debug)]
struct Anyone;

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
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        vec![SignatureScheme::ECDSA_NISTP256_SHA256]
    }
}

fn client(provider: Arc<CryptoProvider>, protocols: &[&[u8]]) -> Result<ClientConnection, Error> {
    let mut client = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Anyone))
        .with_no_client_auth();
    client.alpn_protocols = protocols.iter().map(|name| name.to_vec()).collect();
    let name = ServerName::try_from("a.example.org").unwrap();
    ClientConnection::new(Arc::new(client), name)
}

fn round_trip(client: &mut ClientConnection, server: &mut ServerConnection) -> Result<(), Error> {
    let mut bytes = Vec::new();
    client.write_tls(&mut bytes).unwrap();
    server.read_tls(&mut bytes.as_slice()).unwrap();
    server.process_new_packets()?;
    bytes.clear();
    server.write_tls(&mut bytes).unwrap();
    client.read_tls(&mut bytes.as_slice()).unwrap();
    client.process_new_packets()?;
    Ok(())
}

/// The certificate that a client with these protocols gets.
fn shown(config: &Arc<ServerConfig>, protocols: &[&[u8]]) -> Result<Vec<u8>, Error> {
    let mut client = client(provider(), protocols)?;
    let mut server = ServerConnection::new(config.clone())?;
    while client.is_handshaking() || server.is_handshaking() {
        round_trip(&mut client, &mut server)?;
    }
    assert_eq!(client.alpn_protocol(), protocols.first().copied());
    Ok(client.peer_certificates().unwrap()[0].to_vec())
}

#[test]
fn only_the_authority_gets_the_certificate_of_the_challenge() {
    let mut usual = ResolvesServerCertUsingSni::new();
    let key = new_key().unwrap();
    let params = CertificateParams::new(["a.example.org".to_owned()]).unwrap();
    let own = params.self_signed(&key).unwrap().der().to_vec();
    let key = PrivateKeyDer::try_from(key.serialize_der()).unwrap();
    let certified = CertifiedKey::from_der(vec![own.clone().into()], key, &provider()).unwrap();
    usual.add("a.example.org", certified).unwrap();
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(usual));
    config.alpn_protocols = vec![b"http/1.1".to_vec()];

    let challenges = Arc::new(Challenges::default());
    let config = challenges.server_config(&config);
    let http: &[u8] = b"http/1.1";
    for protocols in [&[][..], &[http], &[http, ACME_TLS]] {
        assert_eq!(shown(&config, protocols), Ok(own.clone()));
    }
    shown(&config, &[ACME_TLS]).unwrap_err();

    let digest = [7; 32];
    let served = challenges.serve_tls("a.example.org", &digest).unwrap();
    let certificate = shown(&config, &[ACME_TLS]).unwrap();
    assert!(certificate.windows(32).any(|part| part == digest));
    assert_eq!(shown(&config, &[b"http/1.1"]), Ok(own));
    drop(served);
    shown(&config, &[ACME_TLS]).unwrap_err();
}

#[test]
fn visitors_do_not_change_the_key_exchange_of_a_challenge() {
    let challenges = Arc::new(Challenges::default());
    let no_certificate_yet = server_config(&Arc::new(CertificateResolver::new(Vec::new())));
    let config = challenges.server_config(&no_certificate_yet);
    let _served = challenges.serve_tls("a.example.org", &[7; 32]).unwrap();
    let connect = |groups: [&'static dyn SupportedKxGroup; 2], protocol: &[u8]| {
        let provider = CryptoProvider {
            kx_groups: groups.to_vec(),
            ..Arc::unwrap_or_clone(provider())
        };
        let client = client(Arc::new(provider), &[protocol]).unwrap();
        (client, ServerConnection::new(config.clone()).unwrap())
    };
    let visit = |groups| {
        let (mut visitor, mut server) = connect(groups, b"http/1.1");
        round_trip(&mut visitor, &mut server).unwrap_err();
    };

    let (mut authority, mut server) = connect([X25519, SECP384R1], ACME_TLS);
    visit([SECP384R1, X25519]);
    while authority.is_handshaking() || server.is_handshaking() {
        round_trip(&mut authority, &mut server).unwrap();
        visit([X25519, SECP384R1]);
    }
    let group = server.negotiated_key_exchange_group().unwrap();
    assert_eq!(group.name(), X25519.name());
}

#[test]
fn the_page_is_there_during_the_challenge() {
    let challenges = Challenges::default();
    let path = "/.well-known/acme-challenge/token";
    assert_eq!(challenges.http_answer(path), None);
    let served = challenges.serve_http("token", "token.thumbprint");
    assert_eq!(
        challenges.http_answer(path).as_deref(),
        Some("token.thumbprint")
    );
    assert_eq!(challenges.http_answer("/token"), None);
    assert_eq!(challenges.http_answer("/.well-known/acme-challenge/"), None);
    drop(served);
    assert_eq!(challenges.http_answer(path), None);
}
