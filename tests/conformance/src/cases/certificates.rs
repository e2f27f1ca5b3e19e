//! Clients and dialing servers verify the certificate of the other end (T1.7, O1.12).

use std::error::Error;
use std::sync::Arc;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls::ServerConfig;
use rustls::pki_types::PrivateKeyDer;

use crate::case::{Case, Judged, Stop, client_case, dialer_case, holds};
use crate::process::{Accepted, Process, broken};
use crate::wire::classical_provider;

#[derive(Clone, Copy, PartialEq)]
enum Flaw {
    Issuer,
    Name,
    Expiry,
}

pub(super) fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    for (flaw, name, which) in [
        (
            Flaw::Issuer,
            "unknown-ca",
            "from a CA that it does not trust",
        ),
        (Flaw::Name, "other-name", "for another host name"),
        (Flaw::Expiry, "expired", "that has expired"),
    ] {
        let client = client_case(format!("T1.7/client-{name}"), move |client| {
            let config = prepare(&mut client.process, flaw).map_err(broken("no certificate"))?;
            client.start()?;
            is_refused(client.connection(client.patience())?, config)
        });
        let dialer = dialer_case(format!("O1.12/dialer-{name}"), move |dialer| {
            let config = prepare(&mut dialer.process, flaw).map_err(broken("no certificate"))?;
            dialer.start(1, 0)?;
            let accepted = dialer
                .process
                .connects(dialer.patience(), "the server dials");
            is_refused(accepted.map_err(Stop::on_the_way)?, config)
        });
        cases.extend([(client, "client"), (dialer, "server")].map(|(case, who)| {
            case.title(format!("a {who} refuses a certificate {which}"))
                .wrong("The verification of certificates is turned off, or is incomplete.")
        }));
    }
    cases
}

/// Lets the process trust a new CA, and returns a server whose certificate has only this flaw.
fn prepare(process: &mut Process, flaw: Flaw) -> Result<ServerConfig, Box<dyn Error>> {
    let (trusted, unknown) = (authority("Trusted CA")?, authority("Unknown CA")?);
    process.trusted = trusted.pem();
    let name = if flaw == Flaw::Name {
        "other.invalid"
    } else {
        "localhost"
    };
    let mut params = CertificateParams::new([name.to_owned()])?;
    params.use_authority_key_identifier_extension = true;
    if flaw == Flaw::Expiry {
        params.not_after = rcgen::date_time_ymd(2001, 1, 1);
    }
    let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
    let issuer = if flaw == Flaw::Issuer {
        &unknown
    } else {
        &trusted
    };
    let chain = vec![params.signed_by(&key, issuer)?.der().clone()];
    Ok(
        ServerConfig::builder_with_provider(Arc::new(classical_provider()))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(chain, PrivateKeyDer::Pkcs8(key.serialize_der().into()))?,
    )
}

fn authority(name: &str) -> Result<CertifiedIssuer<'static, KeyPair>, rcgen::Error> {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![rcgen::KeyUsagePurpose::KeyCertSign];
    CertifiedIssuer::self_signed(
        params,
        KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?,
    )
}

/// Some TLS libraries complete the handshake before they verify, so only a request is a failure.
fn is_refused(accepted: Accepted, config: ServerConfig) -> Judged {
    accepted.begins_with_tls().map_err(Stop::on_the_way)?;
    let dial = accepted.shake_with(config).and_then(Accepted::request);
    holds(
        dial.is_err(),
        "the connection ends without a request",
        "an upgrade request",
    )
}
