//! This machine's address in the local network.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, UdpSocket};

/// The address of the default route.
pub fn find() -> Option<IpAddr> {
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
