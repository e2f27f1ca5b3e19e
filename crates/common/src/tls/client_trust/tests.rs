use std::time::Duration;

use rustls::pki_types::pem::PemObject;

use super::*;

#[test]
fn certificate_errors_say_what_to_do() {
    let authority = rustls::OtherError(Arc::new(webpki_like::CaUsedAsEndEntity));
    for (error, what) in [
        (
            CertificateError::NotValidForNameContext {
                expected: ServerName::try_from("localhost").unwrap(),
                presented: vec![
                    "DnsName(\"mles.example\")".into(),
                    "IpAddress(10.0.0.1)".into(),
                ],
            },
            "for other names (mles.example, 10.0.0.1): use one",
        ),
        (
            CertificateError::NotValidForNameContext {
                expected: ServerName::try_from("localhost").unwrap(),
                presented: Vec::new(),
            },
            "no subjectAltName",
        ),
        (CertificateError::NotValidYet, "clock is probably slow"),
        (CertificateError::BadSignature, "another key of its CA"),
        (
            CertificateError::Other(authority),
            "give the same file with --ca",
        ),
    ] {
        let line = certificate_error(&error, TrustHints::COMMAND_LINE);
        assert!(line.contains(what), "{line}");
    }
}

/// Stands for an error of webpki, which is private to rustls.
mod webpki_like {
    #[derive(Debug)]
    pub(super) struct CaUsedAsEndEntity;
    impl std::fmt::Display for CaUsedAsEndEntity {
        fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            f.write_str("CaUsedAsEndEntity")
        }
    }
    impl std::error::Error for CaUsedAsEndEntity {}
}

#[test]
fn keys_of_authorities_that_ring_does_not_support() {
    let file = include_bytes!("../../../../server/src/tls/server/tests/uncommon-authorities.pem");
    let all: Vec<_> = CertificateDer::pem_slice_iter(file).flatten().collect();
    // Soon after they were made.
    let now = UnixTime::since_unix_epoch(Duration::from_secs(1_800_000_000));
    let name = ServerName::try_from("localhost").unwrap();
    for pair in all.chunks(2) {
        let trust = Trust::Certificates(vec![pair[1].clone()]);
        let verifier = Verifier::new(&trust, TrustHints::COMMAND_LINE).unwrap();
        let verified = verifier.verify_server_cert(&pair[0], &[], &name, &[], now);
        let error = verified.unwrap_err();
        let Error::InvalidCertificate(error) = error else {
            panic!("{error}");
        };
        let line = certificate_error(&error, TrustHints::COMMAND_LINE);
        assert!(line.contains("can't be checked here"), "{line}");
    }
}

#[test]
fn advice_without_system_certificates() {
    assert_eq!(
        no_authorities(TrustHints::PEERS, |_| false),
        "this machine has no CA certificates: install ca-certificates, or give --peer-ca or --peer-fingerprint"
    );
    assert_eq!(
        no_authorities(TrustHints::COMMAND_LINE, |name| name == "SSL_CERT_DIR"),
        "there are no CA certificates where SSL_CERT_DIR points: unset SSL_CERT_DIR, or give --ca or --fingerprint"
    );
}

#[test]
fn fingerprints() {
    let colons = vec!["aB"; 32].join(":");
    let plain = "Ab".repeat(32);
    for text in [
        &colons,
        &plain,
        &format!(" {colons}\n"),
        &format!("SHA-256 {colons}"),
        &format!("Fingerprint  SHA-256 {colons}"),
        &format!("sha256 Fingerprint={colons}"),
        &format!("SHA256 Fingerprint: {colons}"),
        &format!("SHA256:{colons}"),
        &format!("sha256:{plain}"),
        &colons.replace(':', " "),
        &colons.replace(':', "-"),
        &format!("{}q6s", "q6ur".repeat(10)),
        &format!("sha256//{}q6s=\n", "q6ur".repeat(10)),
    ] {
        assert_eq!(Trust::fingerprint(text), Ok(Trust::Fingerprint([0xab; 32])));
    }
    for text in [
        "",
        "ab",
        &"a".repeat(63),
        &"a".repeat(65),
        &"ab".repeat(33),
        &"xy".repeat(32),
        &format!("sha1 Fingerprint={}", &colons[..59]),
        &format!("SHA256:{}", "q83v".repeat(11)),
        &format!("SHA256:{}", &plain[..58]),
    ] {
        assert!(Trust::fingerprint(text).is_err(), "{text}");
    }
    for before in ["", "SHA1 Fingerprint="] {
        let error = Trust::fingerprint(&format!("{before}{}", &colons[..59])).unwrap_err();
        assert!(error.contains("a SHA-1 fingerprint"), "{error}");
    }
}
