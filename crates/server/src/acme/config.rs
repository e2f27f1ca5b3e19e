//! The settings of certificates that the server gets by itself.

use std::path::PathBuf;

use data_encoding::BASE64URL_NOPAD;
use mles_common::io::address::{Address, ascii_name};
use mles_common::io::file::NamedFile;
use rustls::pki_types::{DnsName, ServerName};

use crate::config::check::{Check, joined};
use crate::tls::config::host;

/// Certificates from an authority that speaks ACME (RFC 8555).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AcmeConfig {
    /// The names, without repeats: at least one.
    pub domains: Vec<DnsName<'static>>,
    /// E-mail addresses.
    pub contacts: Vec<String>,
    /// The directory for the account and the certificates; `None` for the default.
    pub cache: Option<PathBuf>,
    /// The URL of the authority's directory.
    pub directory: String,
    /// Certificates that sign that of the authority's server, in place of the system's.
    pub ca: Option<NamedFile>,
    /// The profile of the certificates.
    pub profile: Option<String>,
    /// The id of an external account, and the file with its key.
    pub external_account: Option<(String, NamedFile)>,
}

impl AcmeConfig {
    /// Reads the key of the external account, and returns it with the id.
    ///
    /// # Errors
    /// One line that says what to do.
    pub(crate) fn read_account(&self) -> Result<Option<(String, Vec<u8>)>, String> {
        let Some((id, file)) = &self.external_account else {
            return Ok(None);
        };
        let text = file.read_text(MAX_KEY, "the key alone")?;
        let key = external_key(text.lines().next().unwrap_or_default());
        let key = key.map_err(|error| format!("{}: {error}", file.name))?;
        Ok(Some((id.clone(), key)))
    }
}

/// Decodes the key (HMAC) of an account outside ACME, as authorities show it: base64, usually that for URLs.
///
/// # Errors
/// A clause that says what to do.
pub fn external_key(text: &str) -> Result<Vec<u8>, String> {
    let text = text.trim().trim_end_matches('=');
    let text = text.replace('+', "-").replace('/', "_");
    match BASE64URL_NOPAD.decode(text.as_bytes()) {
        Ok(key) if !key.is_empty() => Ok(key),
        Ok(_) | Err(_) => {
            Err("this is not a key in base64: copy it again from the certificate authority".into())
        }
    }
}

impl Check {
    /// The settings for `domains`, if there are any.
    pub(crate) fn acme(&mut self) -> Option<AcmeConfig> {
        let mut domains = Vec::new();
        let parse = |text: &str| {
            let name = domain(text)?;
            if domains.contains(&name) {
                return Err(format!("{text} is given twice: leave one out"));
            }
            domains.push(name.clone());
            Ok(name)
        };
        let domains = self.list("domains", parse, |name| name.as_ref().to_owned());
        let contacts = self.list("email", email, String::clone);
        let cache = self.path("cache");
        let staging = self.switch("staging");
        let directory = self.text("acme-directory", https, String::clone);
        if staging && directory.is_some() {
            self.exclude("staging", "acme-directory");
        }
        let usual = if staging { STAGING } else { PRODUCTION };
        let directory = directory.unwrap_or_else(|| usual.to_owned());
        let is_public = [PRODUCTION, STAGING].contains(&&*directory);
        let local = domains.iter().find(|name| !name.as_ref().contains('.'));
        if let Some(name) = local.filter(|_| is_public) {
            let what = "Let's Encrypt signs only for public names, such as example.org";
            self.refuse("domains", format!("'{}': {what}", name.as_ref()));
        }
        let ca = self.file("acme-ca");
        let profile = self.text("acme-profile", one_word, String::clone);
        let (of_id, of_file) = ("acme-eab-kid", "acme-eab-key-file");
        let id = self.text(of_id, one_word, String::clone);
        let file = self.file(of_file);
        if id.is_some() {
            self.needs(of_id, of_file, &format!("--{of_file} too"));
        }
        if file.is_some() {
            self.needs(of_file, of_id, &format!("--{of_id} too"));
        }
        for key in ["email", "cache", "acme-eab-kid"] {
            self.needs(key, "domains", "the server's name: add --domains NAME");
        }
        if domains.is_empty() {
            return None;
        }
        if self.given("tls-self-signed").is_some() {
            self.exclude("domains", "tls-self-signed");
        }
        Some(AcmeConfig {
            domains,
            contacts,
            cache,
            directory,
            ca,
            profile,
            external_account: id.zip(file),
        })
    }
}

/// The name of a host in the DNS.
fn domain(text: &str) -> Result<DnsName<'static>, String> {
    if text.starts_with("*.") {
        return Err(format!(
            "'{text}': a wildcard certificate requires DNS validation: list the names one by one, or get the certificate with certbot, and give it with --tls-cert"
        ));
    }
    match host(text) {
        Some(ServerName::DnsName(name)) => Ok(name),
        Some(ServerName::IpAddress(_)) => Err(format!(
            "'{text}' is an address: give the name of a host, such as chat.example.org, or the address with --tls-self-signed"
        )),
        _ => Err(format!(
            "'{text}' is not the name of a host: give one, such as chat.example.org"
        )),
    }
}

fn email(text: &str) -> Result<String, String> {
    let is_scheme = |start: &&str| start.eq_ignore_ascii_case("mailto:");
    let scheme = text.get(..7).filter(is_scheme).unwrap_or_default();
    let address = &text[scheme.len()..];
    let is_host = |host: &String| host.contains('.') && DnsName::try_from(&**host).is_ok();
    let odd = |c: char| c.is_whitespace() || "\"<>()[],;:@\\".contains(c);
    let parts = address.split_once('@');
    let parts = parts.filter(|(user, _)| !user.is_empty() && !user.contains(odd));
    let parts = parts.and_then(|(user, host)| Some((user, ascii_name(host).filter(is_host)?)));
    match parts {
        Some((user, host)) => Ok(format!("{user}@{host}")),
        None => Err(format!("'{text}' is not an e-mail address")),
    }
}

fn https(text: &str) -> Result<String, String> {
    match Address::parse_https(text).is_ok() {
        true => Ok(text.to_owned()),
        false => Err(format!(
            "'{text}' is not the URL of an ACME directory, which begins with https://"
        )),
    }
}

fn one_word(text: &str) -> Result<String, String> {
    match text.is_empty() || text.contains(char::is_whitespace) {
        false => Ok(text.to_owned()),
        true => Err(format!(
            "'{text}' is not what the certificate authority shows: copy it again"
        )),
    }
}

/// Bytes of a file with a key.
const MAX_KEY: u64 = 4096;

/// Let's Encrypt.
const PRODUCTION: &str = "https://acme-v02.api.letsencrypt.org/directory";

/// Its environment for trials.
const STAGING: &str = "https://acme-staging-v02.api.letsencrypt.org/directory";

/// The line of `--check-config` about certificates that the server gets by itself.
pub(crate) fn explain(acme: &AcmeConfig) -> String {
    let names = joined(&acme.domains, |name| name.as_ref().to_owned());
    let directory = &acme.directory;
    format!("certificates for {names}: kept ones, or new ones from {directory}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn external_keys() {
        for text in ["-_8", "+/8=", " -_8\n"] {
            assert_eq!(external_key(text), Ok(vec![0xfb, 0xff]));
        }
        for text in ["", "a", "a b c d"] {
            external_key(text).unwrap_err();
        }
    }

    #[test]
    fn a_name_as_people_write_it() {
        let name = domain("Müller.example.").unwrap();
        assert_eq!(name.as_ref(), "xn--mller-kva.example");
        assert_eq!(
            email("a@müller.example").unwrap(),
            "a@xn--mller-kva.example"
        );
        assert!(domain("a b.example").is_err() && domain("ü b.example").is_err());
    }
}
