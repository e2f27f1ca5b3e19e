//! Logs the notices of the node. The node knows other servers by number, the log shows their addresses.

use std::collections::HashMap;
use std::fmt::Display;
use std::sync::Mutex;

use mles_common::io::address::Address;
use mles_common::io::thread::lock;
use mles_connection::admission::limits;
use mles_sansio::{BridgeId, BridgeTrouble, Notice, PeerId, Source, Trouble};

use crate::peers::backbone_address::EngineAddress;
use crate::peers::config::Peering;
use crate::peers::registry::{BACKBONE, DialTarget};

/// Addresses of the servers that this one dials, with their last errors.
#[derive(Debug)]
pub(crate) struct ServerDirectory {
    backbone: Option<EngineAddress>,
    /// Indexed by id.
    bridges: Vec<Address>,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// Indexed by id. Entries are never removed, so that an id always means the same address.
    peers: Vec<Address>,
    /// The last dial error of each server, by its name in the log.
    errors: HashMap<String, String>,
}

impl ServerDirectory {
    /// With the configured bridges. Peers are added by [`ServerDirectory::ids`].
    pub(crate) fn new(peering: &Peering) -> Self {
        Self {
            backbone: peering.backbone.clone(),
            bridges: peering.bridges.clone(),
            known: Mutex::default(),
        }
    }

    /// Ids for these peers; new ones are added. The backbone comes first.
    pub(crate) fn ids(&self, addresses: &[Address]) -> Vec<PeerId> {
        let known = &mut lock(&self.known).peers;
        let mut id = |address: &Address| {
            let at = known.iter().position(|it| it == address);
            let at = at.unwrap_or_else(|| {
                known.push(address.clone());
                known.len() - 1
            });
            PeerId(u32::try_from(at).unwrap_or(u32::MAX))
        };
        let backbone = self.backbone.iter().map(|_| BACKBONE);
        backbone.chain(addresses.iter().map(&mut id)).collect()
    }

    /// The address of a peer.
    pub(crate) fn peer(&self, peer: PeerId) -> Option<Address> {
        lock(&self.known).peers.get(peer.0 as usize).cloned()
    }

    /// The address of a bridge.
    pub(crate) fn bridge(&self, bridge: BridgeId) -> Option<&Address> {
        self.bridges.get(bridge.0 as usize)
    }

    fn peer_url(&self, peer: PeerId) -> String {
        match (&self.backbone, self.peer(peer)) {
            (Some(backbone), _) if peer == BACKBONE => backbone.to_string(),
            (_, Some(address)) => format!("wss://{address}"),
            (_, None) => peer.to_string(),
        }
    }

    fn bridge_url(&self, bridge: BridgeId) -> String {
        let address = self.bridge(bridge);
        address.map_or_else(|| bridge.to_string(), |address| format!("wss://{address}"))
    }

    /// Stores a dial error, which is logged with the node's notice.
    pub(crate) fn dial_failed(&self, target: DialTarget, why: String) {
        let server = match target {
            DialTarget::Peer(peer) => format!("peer {}", self.peer_url(peer)),
            DialTarget::Bridge(bridge, _) => format!("bridge {}", self.bridge_url(bridge)),
        };
        tracing::debug!("{server}: {why}");
        lock(&self.known).errors.insert(server, why);
    }

    /// Logs a notice.
    pub(crate) fn log(&self, notice: &Notice) {
        match notice {
            // A bug in the server. Every test fails on it.
            Notice::Breach { .. } => tracing::error!("{notice}"),
            Notice::NotRestored { .. } => tracing::warn!("{notice}"),
            Notice::PeerTrouble { peer, trouble } => {
                let server = format!("peer {}", self.peer_url(*peer));
                self.log_trouble(&server, trouble, matches!(trouble, Trouble::Dial(_)));
            }
            Notice::BridgeTrouble { bridge, trouble } => {
                let server = format!("bridge {}", self.bridge_url(*bridge));
                self.log_trouble(&server, trouble, matches!(trouble, BridgeTrouble::Dial(_)));
            }
            Notice::Linked {
                node, peer, source, ..
            } => tracing::info!("linked {}, node {node}", self.direction(*peer, *source)),
            Notice::Unlinked {
                node,
                peer,
                source,
                why,
                received,
                sent,
                ..
            } => tracing::info!(
                "link {} closed, node {node}: {why} (received {received}, sent {sent} messages)",
                self.direction(*peer, *source)
            ),
            Notice::Bridged { bridge } => {
                tracing::info!("bridged to {}", self.bridge_url(*bridge));
            }
            Notice::Unbridged { bridge } => {
                tracing::info!("the bridge to {} is down", self.bridge_url(*bridge));
            }
            Notice::Root { .. } => tracing::info!("{notice}"),
            // Logged by `admission::refusals`, with the address.
            Notice::Violated { .. } => {}
            Notice::Joined { .. }
            | Notice::Left { .. }
            | Notice::Lagging { .. }
            | Notice::Expired { .. } => tracing::debug!("{notice}"),
        }
    }

    /// A dialed peer has its URL, an accepted one its IP address.
    fn direction(&self, peer: Option<PeerId>, source: Source) -> String {
        match peer {
            Some(peer) => format!("to peer {}", self.peer_url(peer)),
            None => format!("from {}", limits::Source::of_key(source.0)),
        }
    }

    fn log_trouble(&self, server: &str, trouble: &dyn Display, is_dial: bool) {
        match lock(&self.known).errors.get(server).filter(|_| is_dial) {
            Some(why) => tracing::warn!("{server} {trouble}: {why}"),
            None => tracing::warn!("{server} {trouble}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_stable() {
        let addresses = |urls: &[&str]| -> Vec<Address> {
            let parsed = urls.iter().map(|url| Address::parse(url).unwrap());
            parsed.collect()
        };
        let servers = ServerDirectory {
            backbone: None,
            bridges: addresses(&["wss://up"]),
            known: Mutex::default(),
        };
        assert_eq!(
            servers.ids(&addresses(&["wss://a", "wss://b"])),
            [PeerId(0), PeerId(1)]
        );
        assert_eq!(
            servers.ids(&addresses(&["wss://c", "wss://b"])),
            [PeerId(2), PeerId(1)]
        );
        assert_eq!(servers.peer(PeerId(0)), addresses(&["wss://a"]).pop());
        assert_eq!(servers.peer_url(PeerId(2)), "wss://c:443");
        assert_eq!(servers.bridge_url(BridgeId(0)), "wss://up:443");
        assert_eq!(
            (servers.peer(PeerId(3)), servers.bridge(BridgeId(1))),
            (None, None)
        );
    }
}
