//! The addresses to accept connections on.

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use mles_common::io::network::{listen_address, local_address, named_port};

use crate::config::check::{Check, EMPTY, about_item, joined};
use crate::config::layer::RawValue;

/// The addresses to accept connections on, which this machine may not have. Port 0 takes a free one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Listen {
    /// 127.0.0.1, and `::1` on the same port if the machine has IPv6. The default of local mode.
    Loopback {
        /// The port of both.
        port: u16,
    },
    /// `[::]` for IPv6 and IPv4 (`IPV6_V6ONLY` off), or 0.0.0.0 without IPv6, which is logged. The default with an own
    /// certificate.
    Everywhere {
        /// The port.
        port: u16,
    },
    /// Exactly these, all of them, without repeats except of port 0.
    Addresses(Vec<SocketAddr>),
}

impl Listen {
    /// `IPV6_V6ONLY` for one of the IPv6 addresses. `[::]` accepts IPv4, too, unless 0.0.0.0 is listed for the same
    /// port: they would collide.
    pub(crate) fn only_v6(&self, address: SocketAddr) -> bool {
        match self {
            Listen::Loopback { .. } => true,
            Listen::Everywhere { .. } => false,
            Listen::Addresses(all) => {
                let all_of_v4 = (Ipv4Addr::UNSPECIFIED, address.port()).into();
                address.ip() != Ipv6Addr::UNSPECIFIED || all.contains(&all_of_v4)
            }
        }
    }

    /// All addresses, also those of IPv6 on a machine without it.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        match self {
            Listen::Loopback { port } => vec![
                (Ipv4Addr::LOCALHOST, *port).into(),
                (Ipv6Addr::LOCALHOST, *port).into(),
            ],
            Listen::Everywhere { port } => vec![(Ipv6Addr::UNSPECIFIED, *port).into()],
            Listen::Addresses(all) => all.clone(),
        }
    }

    /// The addresses of these texts; `port` is for those without one.
    ///
    /// # Errors
    /// One line for each text that is not an address, and each address on which no socket can listen beside the others.
    fn parse(texts: &[String], port: u16) -> Result<Listen, Vec<String>> {
        if let [text] = texts {
            if let Some(port) = named_port("localhost", text, port) {
                return Ok(Listen::Loopback { port });
            }
            if let Some(port) = named_port("*", text, port) {
                return Ok(Listen::Everywhere { port });
            }
        }
        let (mut addresses, mut mistakes) = (Vec::new(), Vec::new());
        for text in texts {
            match listen_address(text, port) {
                None => mistakes.push(about_item(
                    format!(
                        "'{text}' is not an address: give IP or IP:PORT, such as 127.0.0.1, 0.0.0.0:8077 or [::1]:8077"
                    ),
                    text,
                )),
                Some(address) if address.port() != 0 && addresses.contains(&address) => {
                    mistakes.push(format!("{address} is given twice: leave one out"));
                }
                Some(address) => addresses.push(address),
            }
        }
        mistakes.extend(addresses.iter().filter_map(|address| {
            let why = impossible(*address, &addresses)?;
            Some(format!("{address} {why}"))
        }));
        match mistakes.is_empty() {
            true => Ok(Listen::Addresses(addresses)),
            false => Err(mistakes),
        }
    }
}

impl Check {
    /// The addresses of `--listen` and `--port`. By default, a server that `is_local` has those of loopback.
    pub(super) fn listen(&mut self, is_local: bool) -> Listen {
        let port = self.number("port");
        let default = match is_local {
            true => Listen::Loopback { port },
            false => Listen::Everywhere { port },
        };
        // The table only describes the default.
        self.values.insert("listen", default.to_string());
        let has_plain = self.given("listen-plain").is_some();
        let convert = |raw: &RawValue| match &raw.parts()[..] {
            // No client could connect.
            [] if !has_plain => Err(vec![EMPTY.to_owned()]),
            texts => Listen::parse(texts, port),
        };
        self.read("listen", convert, Listen::to_string)
            .unwrap_or(default)
    }
}

/// Whether no two sockets can listen on these addresses.
pub(super) fn collide(one: SocketAddr, other: SocketAddr) -> bool {
    let covers = |one: SocketAddr, other: SocketAddr| {
        one.ip() == other.ip() || one.ip().is_unspecified() && (one.is_ipv6() || other.is_ipv4())
    };
    one.port() == other.port() && one.port() != 0 && (covers(one, other) || covers(other, one))
}

impl fmt::Display for Listen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&joined(&self.addresses(), SocketAddr::to_string))
    }
}

/// Why no socket can listen on this address together with all of them, and what to do.
fn impossible(address: SocketAddr, all: &[SocketAddr]) -> Option<String> {
    let ip = address.ip();
    if ip.is_multicast() || ip == IpAddr::V4(Ipv4Addr::BROADCAST) {
        return Some("is an address for many machines: give one of this machine's own".to_owned());
    }
    if let SocketAddr::V6(v6) = address
        && v6.ip().is_unicast_link_local()
        && v6.scope_id() == 0
    {
        return Some(format!(
            "is link-local and needs the number of its interface: give [{}%NUMBER]:{}",
            v6.ip(),
            v6.port()
        ));
    }
    let covers = |other: &&SocketAddr| {
        other.ip().is_unspecified() && !ip.is_unspecified() && collide(**other, address)
    };
    let wide = all.iter().find(covers)?;
    Some(format!("is part of {wide}: leave one out"))
}

/// The port of the metrics, if only an address is given.
const METRICS_PORT: u16 = 8078;

/// The address of `--metrics`: a port alone is one of 127.0.0.1.
///
/// # Errors
/// What is wrong with it, and what to give.
pub(super) fn metrics(text: &str) -> Result<SocketAddr, String> {
    let text = text.trim();
    local_address(text, METRICS_PORT).ok_or_else(|| {
        format!(
            "'{text}' is not an address: give PORT, IP or IP:PORT, such as 8078, 127.0.0.1:8078 or [::1]:8078"
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listen(texts: &str, port: u16) -> Result<Listen, Vec<String>> {
        let texts: Vec<_> = texts.split(',').map(str::to_owned).collect();
        Listen::parse(&texts, port)
    }

    #[test]
    fn addresses_with_and_without_a_port() {
        for (texts, addresses) in [
            ("127.0.0.1", "127.0.0.1:5"),
            ("127.0.0.1:1", "127.0.0.1:1"),
            ("::1", "[::1]:5"),
            ("[::1]", "[::1]:5"),
            ("[fe80::1%2]:443", "[fe80::1%2]:443"),
            ("127.0.0.1,::1,10.0.0.1:6", "127.0.0.1:5,[::1]:5,10.0.0.1:6"),
            ("localhost,::1", "127.0.0.1:5,[::1]:5"),
            ("127.0.0.1:0,127.0.0.1:0", "127.0.0.1:0,127.0.0.1:0"),
            ("0.0.0.0,[::],[::1]:6", "0.0.0.0:5,[::]:5,[::1]:6"),
            ("0.0.0.0,::1", "0.0.0.0:5,[::1]:5"),
            ("0.0.0.0:0,10.0.0.1:0", "0.0.0.0:0,10.0.0.1:0"),
            ("0.0.0.0,10.0.0.1:6", "0.0.0.0:5,10.0.0.1:6"),
            // As `ss` prints them.
            (
                "[::ffff:10.0.0.1]:6,::ffff:10.0.0.2",
                "10.0.0.1:6,10.0.0.2:5",
            ),
            ("*:6,10.0.0.1", "[::]:6,10.0.0.1:5"),
        ] {
            let expected = addresses.split(',').map(|text| text.parse().unwrap());
            let expected = Listen::Addresses(expected.collect());
            assert_eq!(listen(texts, 5), Ok(expected), "{texts}");
        }
        for text in ["localhost:5", "Localhost"] {
            assert_eq!(listen(text, 5), Ok(Listen::Loopback { port: 5 }));
        }
        for text in ["*:5", "*"] {
            assert_eq!(listen(text, 5), Ok(Listen::Everywhere { port: 5 }));
        }
    }

    #[test]
    fn metrics_are_on_this_machine_by_default() {
        for (text, address) in [
            ("9100", "127.0.0.1:9100"),
            ("0", "127.0.0.1:0"),
            ("127.0.0.1", "127.0.0.1:8078"),
            ("[::1]", "[::1]:8078"),
            ("0.0.0.0:2", "0.0.0.0:2"),
            ("localhost", "127.0.0.1:8078"),
            (" localhost:1 ", "127.0.0.1:1"),
        ] {
            assert_eq!(metrics(text), Ok(address.parse().unwrap()), "{text}");
        }
        for text in ["", "65536", "-1", ":1", "localhost:", "::1]:1", "yes"] {
            let expected = format!("'{text}' is not an address: give PORT, IP or IP:PORT, ");
            assert!(metrics(text).unwrap_err().starts_with(&expected));
        }
    }

    #[test]
    fn refusals() {
        let wrong =
            ",nas.local,localhost:x,8077,:8077,[::1,::1],[127.0.0.1],127.0.0.1:,127.0.0.1:65536";
        for text in wrong.split(',') {
            let mistakes = listen(text, 8077).unwrap_err();
            let expected = format!("'{text}' is not an address: give IP or IP:PORT, ");
            assert!(mistakes.len() == 1 && mistakes[0].starts_with(&expected));
        }
        let many = "is an address for many machines: give one of this machine's own";
        for (texts, address, why) in [
            ("::1,[::1]:5", "[::1]:5", "is given twice: leave one out"),
            ("224.0.0.1", "224.0.0.1:5", many),
            ("255.255.255.255", "255.255.255.255:5", many),
            ("ff02::1", "[ff02::1]:5", many),
            (
                "0.0.0.0,10.0.0.1",
                "10.0.0.1:5",
                "is part of 0.0.0.0:5: leave one out",
            ),
            ("::1,::", "[::1]:5", "is part of [::]:5: leave one out"),
            (
                "10.0.0.1,::",
                "10.0.0.1:5",
                "is part of [::]:5: leave one out",
            ),
            (
                "fe80::1",
                "[fe80::1]:5",
                "is link-local and needs the number of its interface: give [fe80::1%NUMBER]:5",
            ),
        ] {
            assert_eq!(listen(texts, 5), Err(vec![format!("{address} {why}")]));
        }
    }

    #[test]
    fn v6_takes_v4_too_only_where_that_cannot_collide() {
        let (v6, v4): (SocketAddr, SocketAddr) =
            ("[::]:5".parse().unwrap(), "0.0.0.0:5".parse().unwrap());
        let one: SocketAddr = "[::1]:5".parse().unwrap();
        assert!(!Listen::Addresses(vec![v6]).only_v6(v6));
        assert!(!Listen::Addresses(vec![v6, "0.0.0.0:6".parse().unwrap()]).only_v6(v6));
        assert!(Listen::Addresses(vec![v4, v6]).only_v6(v6));
        assert!(Listen::Addresses(vec![one]).only_v6(one));
        assert!(Listen::Loopback { port: 5 }.only_v6(one));
        assert!(!Listen::Everywhere { port: 5 }.only_v6(v6));
    }
}
