//! The contact that tokens name in their claim `sub` (RFC 8292 section 2.1).
//!
//! Apple rejects a token without a contact, and a token whose contact is in a private domain.

use crate::acme::config::AcmeConfig;

/// The first public email address, or else the first public name of the server.
pub(crate) fn contact(
    acme: Option<&AcmeConfig>,
    certificate_names: &[String],
    is_self_signed: bool,
) -> String {
    let mut emails = acme.iter().flat_map(|acme| &acme.contacts);
    let is_usable = |email: &&String| email.rsplit('@').next().is_some_and(is_public);
    if let Some(email) = emails.find(is_usable) {
        return format!("mailto:{email}");
    }
    let domains = acme.iter().flat_map(|acme| &acme.domains);
    let own = certificate_names.iter().filter(|_| !is_self_signed);
    let names = domains.map(AsRef::as_ref).chain(own.map(String::as_str));
    let mut names = names.map(|name| name.trim_start_matches("*."));
    let name = names.find(|name| is_public(name)).unwrap_or("example.org");
    format!("https://{name}")
}

fn is_public(host: &str) -> bool {
    let host = host.trim_end_matches('.').to_ascii_lowercase();
    let is_name = |last: &str| last.starts_with(|letter: char| letter.is_ascii_alphabetic());
    let is_within = |domain: &&str| format!(".{host}").ends_with(&format!(".{domain}"));
    host.rsplit_once('.').is_some_and(|(_, last)| is_name(last)) && !PRIVATE.iter().any(is_within)
}

/// Domains that are reserved, or that private networks and home routers commonly use.
const PRIVATE: [&str; 18] = [
    "alt",
    "arpa",
    "corp",
    "domain",
    "example",
    "fritz.box",
    "home",
    "internal",
    "intranet",
    "invalid",
    "lan",
    "local",
    "localdomain",
    "localhost",
    "onion",
    "private",
    "speedport.ip",
    "test",
];
