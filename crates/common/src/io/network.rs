//! Addresses and networks, as people and programs write them.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::str::FromStr;

use ipnet::IpNet;

/// The addresses with the same first bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Network(IpNet);

impl Network {
    /// The first and the last address, as [`ipv6_bits`] returns them.
    #[must_use]
    pub fn bounds(&self) -> (u128, u128) {
        (ipv6_bits(self.0.network()), ipv6_bits(self.0.broadcast()))
    }

    /// Whether an address belongs to the network. An IPv4-mapped address counts as IPv4.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&address.to_canonical())
    }
}

impl FromStr for Network {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || {
            format!(
                "'{text}' is neither an address nor a network: give one, such as 192.0.2.7 or 10.0.0.0/8"
            )
        };
        let single = || Some(IpNet::from(numeric_address(text, 0)?.ip()));
        let network = text.replace(['[', ']'], "").parse().ok();
        let network = network.or_else(single).ok_or_else(wrong)?;
        // Addresses are compared as IPv4, so `::ffff:10.0.0.0/104` would match nothing.
        let address = network.addr().to_canonical();
        let mapped_bits = if address == network.addr() { 0 } else { 96 };
        let bits = network
            .prefix_len()
            .checked_sub(mapped_bits)
            .ok_or_else(wrong)?;
        IpNet::new(address, bits).map(Self).map_err(|_| wrong())
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// An address as an IPv6 number. An IPv4 address is mapped.
#[must_use]
pub fn ipv6_bits(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(v4) => v4.to_ipv6_mapped().to_bits(),
        IpAddr::V6(v6) => v6.to_bits(),
    }
}

/// An IP address with or without a port: `IPv4`, `IPv6` or `[IPv6]`. An IPv4 address written as IPv6, such as
/// `::ffff:10.0.0.2`, becomes IPv4.
#[must_use]
pub fn numeric_address(text: &str, port: u16) -> Option<SocketAddr> {
    let bare = text
        .strip_prefix('[')
        .and_then(|text| text.strip_suffix(']'));
    let ip = match bare {
        Some(v6) => v6.parse::<Ipv6Addr>().map(IpAddr::V6),
        None => text.parse(),
    };
    let address = ip.map(|ip| (ip, port).into()).or_else(|_| text.parse());
    let mut address: SocketAddr = address.ok()?;
    // The zone of a link-local address stays.
    if let ip @ IpAddr::V4(_) = address.ip().to_canonical() {
        address.set_ip(ip);
    }
    Some(address)
}

/// The same as [`listen_address`], but a port alone is one of 127.0.0.1.
#[must_use]
pub fn local_address(text: &str, port: u16) -> Option<SocketAddr> {
    match text.parse::<u16>() {
        Ok(port) => Some((Ipv4Addr::LOCALHOST, port).into()),
        Err(_) => listen_address(text, port),
    }
}

/// The port of `NAME` or `NAME:PORT`.
#[must_use]
pub fn named_port(name: &str, text: &str, port: u16) -> Option<u16> {
    let (host, port) = match text.split_once(':') {
        Some((host, port)) => (host, port.parse().ok()?),
        None => (text, port),
    };
    host.eq_ignore_ascii_case(name).then_some(port)
}

/// An IP address as people and programs write it, with or without a port: `IPv4`, `IPv6`, `[IPv6]`, `localhost`, or `*` for
/// all addresses. An IPv4 address written as IPv6, such as `::ffff:10.0.0.2`, becomes IPv4.
#[must_use]
pub fn listen_address(text: &str, port: u16) -> Option<SocketAddr> {
    if let Some(port) = named_port("localhost", text, port) {
        // Where only one address is possible: every machine has this one.
        return Some((Ipv4Addr::LOCALHOST, port).into());
    }
    if let Some(port) = named_port("*", text, port) {
        return Some((Ipv6Addr::UNSPECIFIED, port).into());
    }
    numeric_address(text, port)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn networks() {
        for (network, address, expected) in [
            ("192.0.2.7", "192.0.2.7", true),
            ("192.0.2.7", "::ffff:192.0.2.7", true),
            ("192.0.2.7", "192.0.2.6", false),
            ("::ffff:10.0.0.2", "10.0.0.2", true),
            ("[::ffff:10.0.0.2]:52044", "10.0.0.2", true),
            ("::ffff:10.0.0.0/104", "10.255.0.1", true),
            ("::ffff:10.0.0.0/104", "11.0.0.1", false),
            ("[::1]", "::1", true),
            ("10.0.0.0/8", "10.255.0.1", true),
            ("10.0.0.0/8", "11.0.0.1", false),
            ("0.0.0.0/0", "203.0.113.9", true),
            ("0.0.0.0/0", "2001:db8::1", false),
            ("2001:db8::/32", "2001:db8:1::1", true),
            ("2001:db8::/32", "2001:db9::1", false),
            ("::/0", "2001:db9::1", true),
        ] {
            let parsed = Network::from_str(network).unwrap();
            assert_eq!(
                parsed.contains(address.parse().unwrap()),
                expected,
                "{network} {address}"
            );
        }
        for text in [
            "10.0.0.0/33",
            "::/129",
            "10.0.0",
            "localhost",
            "*",
            "::ffff:10.0.0.0/95",
            "10.0.0.0/-1",
        ] {
            assert!(Network::from_str(text).is_err(), "{text}");
        }
    }
}
