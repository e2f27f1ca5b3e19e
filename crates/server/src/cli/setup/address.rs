//! Turns the DOMAIN of `mles setup` into settings for the certificate, the port and the links.

use std::net::IpAddr;

use mles_common::io::address::Address;

use super::draft::Draft;
use super::installation::Installation;
use super::{error, local_address};
use crate::cli::invite::page_of;
use crate::config::exit::Exit;
use crate::config::page_address::{PAGE, parse_page};
use crate::program::banner;

/// No public certificate authority signs names with these endings.
const LOCAL_ENDINGS: [&str; 8] = [
    ".local",
    ".localdomain",
    ".localhost",
    ".lan",
    ".home",
    ".home.arpa",
    ".internal",
    ".fritz.box",
];

const ABOUT_LINKS: &str = "The address in invitation links.";

/// The parts of DOMAIN.
struct Target {
    host: String,
    port: Option<u16>,
    has_path: bool,
    /// The address of the chat page.
    page: String,
}

impl Target {
    fn parse(text: &str) -> Result<Self, Exit> {
        let invalid = |why: String| {
            let why = why.replace(
                "wss://HOST[:PORT]",
                "one name or address, such as example.org or 192.168.1.20",
            );
            error(format!("DOMAIN: {why}"))
        };
        let page = match text.parse() {
            Ok(IpAddr::V6(address)) => parse_page(&format!("[{address}]")),
            Ok(IpAddr::V4(_)) | Err(_) => parse_page(text),
        };
        let page = page.map_err(invalid)?;
        let address = Address::parse_typed(&page).map_err(invalid)?;
        let host = address.name.to_str().trim_end_matches('.').to_lowercase();
        if host
            .parse()
            .is_ok_and(|address: IpAddr| address.is_unspecified())
        {
            return Err(invalid(format!(
                "no device can open {host}: omit it to use this machine's address"
            )));
        }
        Ok(Self {
            host,
            port: address.uri.port_u16(),
            has_path: address.uri.path() != PAGE,
            page,
        })
    }

    fn is_this_machine(&self) -> bool {
        self.host == "localhost"
            || self
                .host
                .parse()
                .is_ok_and(|address: IpAddr| address.is_loopback())
    }

    fn is_public(&self) -> bool {
        let is_local = LOCAL_ENDINGS
            .iter()
            .any(|ending| self.host.ends_with(ending));
        self.host.contains('.') && !is_local && self.host.parse::<IpAddr>().is_err()
    }
}

pub(super) fn add(
    draft: &mut Draft<'_>,
    domain: Option<&str>,
    installation: Installation,
) -> Result<(), Exit> {
    let settings = draft.settings()?;
    let is_proxied = ["listen-plain", "trusted-proxy"]
        .iter()
        .any(|key| draft.is_given(key));
    let certificate = ["domains", "tls-self-signed", "tls-cert"]
        .into_iter()
        .find(|key| draft.is_given(key));
    let is_container = installation == Installation::Container;
    let unknown = || {
        error(
            "the server's address is unknown: give it as DOMAIN, as in mles setup example.org or mles setup 192.168.1.20",
        )
    };
    let target = match domain {
        Some(domain) => Target::parse(domain)?,
        None if settings.public_url.is_some() => return Ok(()),
        None if is_proxied || certificate.is_some() || draft.is_given("listen") => {
            return page_of(&settings.config).map(drop).map_err(|_| unknown());
        }
        // Other devices can't reach the address of a container.
        None if is_container => return Err(unknown()),
        None => Target::parse(&local_address::find().ok_or_else(unknown)?.to_string())?,
    };
    let path = draft.path.clone();
    let conflict = |key: &str| {
        error(format!(
            "the setting {key} does not match DOMAIN: omit DOMAIN, or remove that setting from '{}' or the environment",
            path.display()
        ))
    };
    if let Some(page) = &settings.public_url {
        let given = Target::parse(page)?;
        if given.host != target.host
            || (target.port.is_some() || target.has_path) && *page != target.page
        {
            return Err(conflict("public-url"));
        }
    }
    if is_proxied {
        draft.add("public-url", target.page, ABOUT_LINKS);
        return Ok(());
    }
    if target.has_path {
        return Err(error(
            "DOMAIN has a path, which requires a reverse proxy: remove the path, or set listen-plain first",
        ));
    }
    let names = banner::host_names(&settings.config, Vec::new);
    match certificate {
        Some("tls-cert") => {}
        Some(_)
            if names
                .iter()
                .any(|name| name.eq_ignore_ascii_case(&target.host)) => {}
        Some(key) => return Err(conflict(key)),
        None if target.is_this_machine() && !is_container => {}
        None if target.is_public() => draft.add(
            "domains",
            &target.host,
            "Get a certificate for this name from Let's Encrypt.",
        ),
        None => draft.add(
            "tls-self-signed",
            &target.host,
            "Accept other devices, with a self-signed certificate for this address.",
        ),
    }
    if let Some(port) = target
        .port
        .filter(|_| !is_container && !draft.is_given("port"))
    {
        draft.add("port", port, "The TCP port of the server.");
    }
    let config = draft.settings()?.config;
    let addresses = config.listen.addresses();
    let page = if is_container && (target.is_public() || target.port.is_some()) {
        target.page
    } else if target.port.is_some_and(|port| port != addresses[0].port()) {
        return Err(conflict(if draft.is_given("port") {
            "port"
        } else {
            "listen"
        }));
    } else if !target.is_this_machine()
        && addresses.iter().all(|address| address.ip().is_loopback())
    {
        return Err(conflict("listen"));
    } else {
        format!(
            "https://{}{PAGE}",
            banner::hosts(&addresses, &[target.host])[0]
        )
    };
    if page_of(&config).as_ref() != Ok(&page) {
        draft.add("public-url", page, ABOUT_LINKS);
    }
    Ok(())
}
