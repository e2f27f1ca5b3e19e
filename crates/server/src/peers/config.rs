//! The settings of peering and bridges.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use mles_common::io::address::Address;
use mles_common::io::file::NamedFile;
use mles_common::tls::client_trust;

use crate::base::variables::Env;
use crate::config::check::Check;
use crate::config::key_variables::PEER_KEY;
use crate::keys::config::KeySource;
use crate::peers::backbone_address::{EngineAddress, Place};
use crate::tls;

/// The network of servers that this one is part of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peering {
    /// The database that servers share their channels through (G2).
    pub backbone: Option<EngineAddress>,
    /// Servers to connect to, in order of preference, without repeats: at most
    /// [`PEERS_MAX`](crate::config::table::PEERS_MAX).
    pub peers: Vec<Address>,
    /// A file with more of them, see [`crate::peers::list`].
    pub file: Option<NamedFile>,
    /// A web page with more of them.
    pub url: Option<NamedUrl>,
    /// Time between two fetches of that page.
    pub(crate) url_interval: Duration,
    /// The key of the network of servers (O1.4), apart from that of the clients.
    pub key: KeySource,
    /// Whether peers are accepted without a key (O1.5).
    pub open: bool,
    /// Certificates of peers, or of the authorities that signed them. Without this and without fingerprints, the
    /// authorities that the operating system trusts.
    pub ca: Option<NamedFile>,
    /// SHA-256 hashes of the certificates or public keys of peers, which are valid for any name.
    pub fingerprints: Vec<[u8; 32]>,
    /// Servers without peering that this one is bridged to (B1.1), without repeats: at most
    /// [`BRIDGES_MAX`](crate::config::table::BRIDGES_MAX).
    pub(crate) bridges: Vec<Address>,
}

/// A web page that the configuration names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedUrl {
    /// Its address.
    pub address: Address,
    /// Where the configuration names it, for error messages.
    pub name: String,
}

impl NamedUrl {
    /// A page at this address, under this name in the configuration.
    pub(crate) fn new(name: impl Into<String>, address: Address) -> Self {
        let name = name.into();
        Self { address, name }
    }
}

impl fmt::Display for NamedUrl {
    /// The URL without its query, which may have a secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let address = &self.address;
        write!(f, "https://{address}{}", address.uri.path())?;
        match address.uri.query() {
            Some(_) => f.write_str("?…"),
            None => Ok(()),
        }
    }
}

impl Peering {
    /// Whether the server connects to peers, or accepts them.
    pub fn is_on(&self) -> bool {
        self.dials() || self.takes()
    }

    /// The names of the bridges in the protocol (B1.5).
    pub(crate) fn bridge_names(&self) -> Vec<Arc<str>> {
        let names = self.bridges.iter();
        names
            .map(|address| format!("wss://{address}").into())
            .collect()
    }

    /// Whether there are peers to connect to, or can be.
    pub fn dials(&self) -> bool {
        self.dials_servers() || self.backbone.is_some()
    }

    /// The same, without the backbone.
    fn dials_servers(&self) -> bool {
        !self.peers.is_empty() || self.file.is_some() || self.url.is_some()
    }

    /// Whether the server checks certificates of peers.
    pub(crate) fn trusts(&self) -> bool {
        let backbone = self.backbone.as_ref().map(|address| &address.place);
        self.dials_servers() || matches!(backbone, Some(Place::Tls(_)))
    }

    /// Whether peers are accepted (O1.5).
    pub(crate) fn takes(&self) -> bool {
        self.open || self.key != KeySource::None
    }
}

impl Check {
    pub(crate) fn peering(&mut self, env: Env<'_>) -> Peering {
        let backbone = self.text("backbone", EngineAddress::parse, EngineAddress::to_string);
        let peers = self.servers("peer");
        let file = self.file("peers-file");
        let name = self.name("peers-url");
        let parse = |text: &str| Ok(NamedUrl::new(name, Address::parse_https(text)?));
        let url = self.text("peers-url", parse, NamedUrl::to_string);
        let url_interval = self.duration("peers-url-interval");
        let key = self.secret(&PEER_KEY, env);
        let open = self.switch("open-peering");
        if open && key != KeySource::None {
            let what = "there is a peer key, which peers have to know: leave one of them out";
            self.refuse("open-peering", what);
        }
        Peering {
            backbone,
            peers,
            file,
            url,
            url_interval,
            key,
            open,
            ca: self.file("peer-ca"),
            fingerprints: self.list("peer-fingerprint", tls::parse_fingerprint, |bytes| {
                client_trust::show_fingerprint(bytes)
            }),
            bridges: self.servers("bridge"),
        }
    }

    /// Addresses of servers, without repeats.
    fn servers(&mut self, key: &'static str) -> Vec<Address> {
        let mut known = Vec::new();
        let parse = |text: &str| {
            let address = Address::parse_typed(text)?;
            if known.contains(&address) {
                return Err(format!("{address} is given twice: leave one out"));
            }
            known.push(address.clone());
            Ok(address)
        };
        self.list(key, parse, |address| format!("wss://{address}"))
    }
}
