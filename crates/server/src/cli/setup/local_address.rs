//! Finds this machine's address in the local network, in the routing tables of Linux.

use std::fs;
use std::net::Ipv4Addr;

pub(super) fn find() -> Option<Ipv4Addr> {
    let [routes, trie] = ["/proc/net/route", "/proc/net/fib_trie"].map(fs::read_to_string);
    nearest_to_router(&routes.ok()?, &trie.ok()?)
}

/// Bridges and VPNs have addresses too, so the address that is closest to the default gateway counts.
fn nearest_to_router(routes: &str, trie: &str) -> Option<Ipv4Addr> {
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
    let leaves = trie
        .split("|-- ")
        .filter(|leaf| leaf.contains("/32 host LOCAL"));
    let own = leaves.filter_map(|leaf| leaf.lines().next()?.parse::<Ipv4Addr>().ok());
    own.filter(|address| !address.is_loopback())
        .min_by_key(|address| address.to_bits() ^ u32::from_be(router))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bridge_for_containers_is_not_the_local_network() {
        let trie = "|-- 127.0.0.1\n /32 host LOCAL\n|-- 172.17.0.1\n /32 host LOCAL\n\
                    |-- 192.168.1.0\n /24 link UNICAST\n|-- 192.168.1.20\n /32 host LOCAL\n";
        let bridge = "docker0 000011AC 00000000 0001 0 0 0 0000FFFF 0 0 0\n";
        let routes = format!("{bridge}eth0 00000000 0101A8C0 0003 0 0 100 00000000 0 0 0\n");
        assert_eq!(
            nearest_to_router(&routes, trie),
            Some([192, 168, 1, 20].into())
        );
        assert_eq!(nearest_to_router(bridge, trie), None);
    }
}
