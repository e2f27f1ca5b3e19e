//! This machine's address in the local network.

use std::fs;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, UdpSocket};

use super::hint;
use crate::config::Settings;
use crate::config::variables::IMAGE_VARIABLE;
use crate::program::banner::shell_word;

/// The address of the default route.
pub(crate) fn find() -> Option<IpAddr> {
    facing_router(&fs::read_to_string("/proc/net/route").ok()?)
}

/// Bridges and VPNs have addresses too, so the address from which the kernel would reach the gateway counts.
fn facing_router(routes: &str) -> Option<IpAddr> {
    // The kernel lists the preferred route first.
    let router =
        routes
            .lines()
            .find_map(|line| match Vec::from_iter(line.split_whitespace())[..] {
                [_, "00000000", gateway, _, _, _, _, "00000000", ..] => {
                    u32::from_str_radix(gateway, 16)
                        .ok()
                        .filter(|bits| *bits != 0)
                }
                _ => None,
            })?;
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    // This selects a route, and sends nothing.
    socket
        .connect((Ipv4Addr::from(router.to_ne_bytes()), 9))
        .ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// A warning if links lead to an address in the local network that this machine does not have.
pub(crate) fn former_address_warning(settings: &Settings) -> Option<String> {
    let config = &settings.config;
    let address: IpAddr = config.self_signed.first()?.to_str().parse().ok()?;
    // A public address may belong to a router that forwards the port, and a container never has its host's address.
    let is_local = match address {
        IpAddr::V4(address) => address.is_private(),
        IpAddr::V6(address) => address.is_unique_local(),
    };
    let is_forwarded = settings.public_url.is_some() || std::env::var_os(IMAGE_VARIABLE).is_some();
    let file = settings
        .file
        .as_ref()
        .filter(|_| is_local && !is_forwarded)?;
    let file = shell_word(std::path::absolute(file).ok()?.display().to_string());
    (UdpSocket::bind((address, 0)).err()?.kind() == ErrorKind::AddrNotAvailable).then(|| {
        format!(
            "links lead to {address}, which is not an address of this machine; if it is forwarded here, set public-url, \
             and otherwise run: {} setup --change-address --config {file}",
            hint::program()
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_route_to_the_gateway_selects_the_address() {
        let bridge = "docker0 000011AC 00000000 0001 0 0 0 0000FFFF 0 0 0\n";
        let routes = format!("{bridge}lo 00000000 0900007F 0003 0 0 100 00000000 0 0 0\n");
        assert_eq!(facing_router(&routes), Some([127, 0, 0, 1].into()));
        assert_eq!(facing_router(bridge), None);
    }
}
