//! Continues with the files of the public server.

use data_encoding::BASE64URL_NOPAD;
use mles_server::acme::{Acme, Clock};
use rcgen::{CertificateParams, KeyPair, date_time_ymd};
use ring::digest::{SHA256, digest};

use crate::authority::Response;
use crate::orders::{DAY, Server};

/// Writes a file as the public server names it.
fn keep(server: &Server, kind: &str, parts: &[&str], content: impl AsRef<[u8]>) {
    let parts: String = parts.iter().map(|part| format!("{part}\0")).collect();
    let hash = digest(&SHA256, (parts + &server.settings.directory).as_bytes());
    let name = format!("{kind}{}", BASE64URL_NOPAD.encode(hash.as_ref()));
    let folder = server.settings.cache.as_ref().unwrap();
    std::fs::write(folder.join(name), content).unwrap();
}

#[test]
fn certificate_and_account() {
    let names = ["a.example.org", "b.example.org"];
    let mut server = Server::new(&names);
    // Both names in one certificate, which is two months old.
    let mut params = CertificateParams::new(names.map(str::to_owned)).unwrap();
    params.not_before = date_time_ymd(2026, 12, 1);
    params.not_after = date_time_ymd(2027, 3, 1);
    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
    let certificate = params.self_signed(&key).unwrap();
    let pem = key.serialize_pem() + &certificate.pem();
    keep(&server, "cached_cert_", &names, pem);
    let account = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)
        .unwrap()
        .serialize_der();
    keep(
        &server,
        "cached_account_",
        &["mailto:admin@example.org"],
        account,
    );

    let acme = Acme::open(server.settings.clone(), server.clock.now()).unwrap();
    let identities = acme.identities();
    assert_eq!(identities.len(), 1);
    assert_eq!(identities[0].certificate(), certificate.der());

    // The account is that of the key, and no new one is created.
    server.authority.rule(|request| {
        let is_new = request.payload.get("onlyReturnExisting").is_none();
        (request.to == "new-account" && is_new)
            .then(|| Response::problem(403, "unauthorized", "there is one"))
    });
    let published = server.run(14 * DAY);
    assert!(published.is_empty());
    assert!(server.orders().is_empty());
    let published = server.run(2 * DAY);
    assert_eq!(published.len(), 2);
    assert_eq!(server.authority.requests("new-account").len(), 1);
}
