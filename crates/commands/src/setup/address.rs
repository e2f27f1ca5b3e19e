//! Turns the DOMAIN of `mles setup` into settings for the certificate, the port and the links.

use std::net::IpAddr;

use mles_common::io::address::Address;
use mles_server::base::installation::local_address;
use mles_server::config::exit::Exit;
use mles_server::run::banner;
use mles_server::settings::page_address::{PAGE, parse_page};

use super::error;
use crate::shared::draft::Draft;
use crate::shared::installation::Launcher;
use crate::shared::links::page_of;

/// A public certificate authority can't reach names in these domains: reserved ones, those that are customary in
/// private networks, and those of routers and VPNs.
const LOCAL_DOMAINS: &str = "alt example home.arpa internal invalid local localhost onion test \
    corp domain home homelab intern intra intranet lab lan localdomain localnet mail priv private vpn workgroup \
    attlocal.net easy.box fritz.box gateway ip kabel.box o2.box router station netbird.cloud ts.net";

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
        let host = format!(".{}", self.host);
        let is_local = LOCAL_DOMAINS
            .split(' ')
            .any(|domain| host.ends_with(&format!(".{domain}")));
        self.host.contains('.') && !is_local && self.host.parse::<IpAddr>().is_err()
    }
}

pub(super) fn add(
    draft: &mut Draft<'_>,
    domain: Option<&str>,
    may_change: bool,
    installation: Launcher,
) -> Result<(), Exit> {
    let settings = draft.settings()?;
    let is_proxied = ["listen-plain", "trusted-proxy"]
        .iter()
        .any(|key| draft.is_given(key));
    let certificate = ["domains", "tls-self-signed", "tls-cert"]
        .into_iter()
        .find(|key| draft.is_given(key));
    let is_container = installation == Launcher::Container;
    let unknown = || {
        error(
            "the server's address is unknown: give it as DOMAIN, as in mles setup example.org or mles setup 192.168.1.20",
        )
    };
    let own_address = || {
        // Other devices can't reach the address of a container.
        let address = if is_container {
            None
        } else {
            local_address::find()
        };
        Target::parse(&address.ok_or_else(unknown)?.to_string())
    };
    let target = match domain {
        Some(domain) => Target::parse(domain)?,
        None if may_change && certificate == Some("tls-self-signed") && !is_proxied => {
            own_address()?
        }
        None if may_change => return Err(unknown()),
        None if settings.public_url.is_some() => return Ok(()),
        None if is_proxied || certificate.is_some() || draft.is_given("listen") => {
            return page_of(&settings).map(drop).map_err(|_| unknown());
        }
        None => own_address()?,
    };
    let path = draft.path.clone();
    let conflict = |key: &str| {
        error(format!(
            "the setting {key} does not match DOMAIN: omit DOMAIN, or remove that setting from '{}' or the environment",
            path.display()
        ))
    };
    let retire = |draft: &mut Draft<'_>, key: &'static str| {
        if !may_change {
            return Err(error(format!(
                "the setting {key} does not match DOMAIN: omit DOMAIN, or add --change-address"
            )));
        }
        draft.comment_out(key).ok_or_else(|| conflict(key))
    };
    if let Some(page) = &settings.public_url {
        let given = Target::parse(page)?;
        if given.host != target.host
            || (target.port.is_some() || target.has_path) && *page != target.page
        {
            retire(draft, "public-url")?;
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
    let names = banner::host_names(&settings, Vec::new);
    let has_name = names
        .iter()
        .any(|name| name.eq_ignore_ascii_case(&target.host));
    let certificate = match certificate {
        Some(key) if key == "tls-cert" || has_name => Some(key),
        Some(key) if names.len() == 1 => retire(draft, key).map(|()| None)?,
        Some(key) => return Err(conflict(key)),
        None => None,
    };
    match certificate {
        Some(_) => {}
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
    let config = draft.settings()?;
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
    let was_retired = settings.public_url.is_some() && !draft.is_given("public-url");
    if was_retired || page_of(&config).as_ref() != Ok(&page) {
        draft.add("public-url", page, ABOUT_LINKS);
    }
    Ok(())
}
