//! The settings of the server's certificates.

use mles_common::io::address::Address;
use rustls::pki_types::ServerName;

use crate::config::check::Check;
use crate::tls::reload::CertificateFiles;
use crate::tls::self_signed;

impl Check {
    /// Certificates with their keys; none if it is unknown which files belong together.
    pub(crate) fn certificates(&mut self) -> Vec<CertificateFiles> {
        let (certs, keys) = (self.files("tls-cert"), self.files("tls-key"));
        for (key, other, what) in [
            ("tls-cert", "tls-key", "private key"),
            ("tls-key", "tls-cert", "certificate"),
        ] {
            if let Some(add) = self.given(key).map(|raw| raw.file_beside(other)) {
                self.needs(key, other, &format!("the {what} too: add {add}"));
            }
        }
        // Without files, a setting is missing or a name is wrong.
        if certs.len() != keys.len() && !certs.is_empty() && !keys.is_empty() {
            let (of_certs, of_keys) = (self.name("tls-cert"), self.name("tls-key"));
            let (certs, keys) = (certs.len(), keys.len());
            self.mistakes.push(format!(
                "{of_certs} and {of_keys} don't match, {certs} and {keys}: give one private key for each certificate, in the same order"
            ));
            return Vec::new();
        }
        let pairs = certs.into_iter().zip(keys);
        let pairs = pairs.map(|(certificate, private_key)| CertificateFiles {
            certificate,
            private_key,
        });
        pairs.collect()
    }

    /// Names for a certificate that the server makes itself.
    pub(crate) fn self_signed(&mut self) -> Vec<ServerName<'static>> {
        let parse = |text: &str| {
            host(text).ok_or_else(|| {
                format!(
                    "'{text}' is not a name: give that of a host or an IP address, such as nas.local or 192.168.1.20"
                )
            })
        };
        let names = self.list("tls-self-signed", parse, |name| name.to_str().into_owned());
        let mut files = ["tls-cert", "tls-key"].into_iter();
        if self.given("tls-self-signed").is_some()
            && let Some(own) = files.find(|key| self.given(key).is_some())
        {
            self.exclude("tls-self-signed", own);
        }
        names
    }
}

/// The host in its name, its IP address, or the URL of a page on it.
pub(crate) fn host(text: &str) -> Option<ServerName<'static>> {
    // `http://` is dropped, as only the name matters.
    let http = text
        .get(..7)
        .filter(|start| start.eq_ignore_ascii_case("http://"));
    let text = &text[http.map_or(0, str::len)..];
    let address = || Address::parse_typed(text).ok().map(|address| address.name);
    self_signed::name(text).or_else(address)
}
