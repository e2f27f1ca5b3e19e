//! The settings for a server behind a proxy: listening without TLS, and whose word on the client's address counts.

use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use mles_common::io::file;
use mles_common::io::network::{Network, local_address};

use crate::config::check::Check;

/// A place on this machine to accept connections without TLS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlainAddress {
    /// A loopback address.
    Tcp(SocketAddr),
    /// A Unix socket.
    Unix(PathBuf),
}

/// The server behind a proxy.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BehindProxy {
    /// Where to accept connections without TLS.
    pub plain: Vec<PlainAddress>,
    /// Proxies that report the address of the client.
    pub trusted: Vec<Network>,
}

impl Check {
    pub(super) fn behind_proxy(&mut self) -> BehindProxy {
        BehindProxy {
            plain: self.list("listen-plain", PlainAddress::parse, PlainAddress::to_string),
            trusted: self.list("trusted-proxy", str::parse, Network::to_string),
        }
    }
}

impl PlainAddress {
    fn parse(text: &str) -> Result<Self, String> {
        let path = text.strip_prefix("unix:").unwrap_or(text);
        if path.starts_with('/') {
            return Ok(Self::Unix(path.into()));
        }
        if let Some(hint) = file::mistyped(Path::new(path)) {
            return Err(format!("'{text}': {hint}"));
        }
        // Without a port, it gets the one that is given here.
        let [found, other] = [0, 1].map(|port| local_address(text, port));
        match found {
            Some(_) if found != other => Err(format!(
                "'{text}' has no port: give one, such as 127.0.0.1:8080"
            )),
            Some(address) if address.ip().is_loopback() => Ok(Self::Tcp(address)),
            Some(address) => Err(format!(
                "{address} can be reached from other machines, which need TLS: give a port of 127.0.0.1 or [::1], or a Unix socket"
            )),
            None => Err(format!(
                "'{text}' is neither an address of this machine nor a path: give one, such as 127.0.0.1:8080 or /run/mles/mles.sock"
            )),
        }
    }
}

impl fmt::Display for PlainAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(address) => address.fmt(f),
            Self::Unix(path) => path.display().fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_this_machine_is_reached_without_tls() {
        let tcp = |text: &str| Ok(PlainAddress::Tcp(text.parse().unwrap()));
        assert_eq!(PlainAddress::parse("8080"), tcp("127.0.0.1:8080"));
        assert_eq!(PlainAddress::parse("localhost:8080"), tcp("127.0.0.1:8080"));
        assert_eq!(PlainAddress::parse("127.0.0.1:0"), tcp("127.0.0.1:0"));
        assert_eq!(PlainAddress::parse("[::1]:8080"), tcp("[::1]:8080"));
        for text in ["/run/mles.sock", "unix:/run/mles.sock"] {
            let unix = PlainAddress::Unix("/run/mles.sock".into());
            assert_eq!(PlainAddress::parse(text), Ok(unix));
        }
        for text in [
            "0.0.0.0:80",
            "192.0.2.1:80",
            "[::]:80",
            "run/mles.sock",
            "localhost",
            "*:8080",
            "x",
            "",
        ] {
            assert!(PlainAddress::parse(text).is_err(), "{text}");
        }
    }
}
