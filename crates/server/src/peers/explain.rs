//! What `--check-config` says about peers and bridges: which ones the server connects to, which certificates they can
//! have, and which peers it accepts.

use mles_common::io::address::Address;

use crate::base::units::show_duration;
use crate::config::check::Check;
use crate::keys::config::KeySource;
use crate::peers::backbone_address::Place;
use crate::peers::config::Peering;
use crate::peers::list;
use crate::tls;

/// The lines for each bridge and each peer, then those about all peers, and the mistakes in the file of peers. Without
/// peering there are only those of bridges.
pub(crate) fn peering(peering: &Peering, check: &Check) -> (Vec<String>, Vec<String>) {
    let origin = |key| check.origin(key);
    let bridge = |bridge: &Address| {
        let (origin, certificate) = (origin("bridge"), certificate(peering, bridge, true));
        format!("bridge to wss://{bridge} ({origin}): {certificate}")
    };
    let mut lines: Vec<String> = peering.bridges.iter().map(bridge).collect();
    if !peering.is_on() {
        return (lines, Vec::new());
    }
    let peer = |peer: &Address, place: &str| {
        let certificate = certificate(peering, peer, false);
        format!("peer wss://{peer} ({place}): {certificate}")
    };
    if let Some(backbone) = &peering.backbone {
        let safe = match &backbone.place {
            Place::Tls(address) => certificate(peering, address, false),
            Place::Loopback(_) | Place::Unix(_) => "without TLS, on this machine".to_owned(),
        };
        let origin = origin("backbone");
        lines.push(format!("backbone {backbone} ({origin}): {safe}"));
    }
    for named in &peering.peers {
        lines.push(peer(named, origin("peer")));
    }
    let mut mistakes = Vec::new();
    if let Some(file) = &peering.file {
        let found = list::of_file(file, &peering.peers);
        let path = file.path.display();
        if found.peers.is_empty() && found.mistakes.is_empty() {
            lines.push(format!("no peers in '{path}' ({})", origin("peers-file")));
        }
        for (line, address) in found.peers {
            if !peering.peers.contains(&address) {
                lines.push(peer(&address, &format!("'{path}', line {line}")));
            }
        }
        mistakes = found.mistakes;
    }
    if let Some(url) = &peering.url {
        let interval = show_duration(peering.url_interval.as_millis() as u64);
        let origin = origin("peers-url");
        lines.push(format!(
            "peers of {url} ({origin}): fetched only when the server runs, and then every {interval}; they come after \
             all others"
        ));
    }
    lines.push(match &peering.key {
        KeySource::None => {
            "peer key: not set: only servers with --open-peering take this one as a peer".to_owned()
        }
        KeySource::File(file) => {
            format!("peer key: the first line of '{}'", file.path.display())
        }
        KeySource::Environment(_) => format!("peer key: set ({})", origin("peer-key")),
    });
    lines.push(match (peering.takes(), peering.open) {
        (false, _) => "peers that connect: refused, there is no peer key".to_owned(),
        (true, true) => format!(
            "peers that connect: accepted without a key ({})",
            origin("open-peering")
        ),
        (true, false) => "peers that connect: accepted if they know the peer key".to_owned(),
    });
    (lines, mistakes)
}

/// Which certificates a server can have. `or_public` also allows those of public authorities if the settings name others.
fn certificate(peering: &Peering, server: &Address, or_public: bool) -> String {
    let host = &server.host;
    let mut valid = Vec::new();
    if let Some(file) = &peering.ca {
        let path = file.path.display();
        let found = tls::trusted_certificates(file).ok();
        let which = match found.map(|found| found.len()) {
            // That is a mistake of its own.
            None => format!("is one of those in '{path}' or signed with one of them"),
            Some(1) => format!("is the one in '{path}' or signed with it"),
            Some(count) => format!("is one of the {count} in '{path}' or signed with one of them"),
        };
        valid.push(format!("{which}, and is for '{host}' (--peer-ca)"));
    }
    match peering.fingerprints.len() {
        0 => {}
        1 => valid.push("has the fingerprint of --peer-fingerprint".to_owned()),
        count => valid.push(format!(
            "has one of the {count} fingerprints of --peer-fingerprint"
        )),
    }
    if or_public || valid.is_empty() {
        valid.push(format!(
            "is signed by a CA that this machine trusts, and is for '{host}'"
        ));
    }
    format!("good if its certificate {}", valid.join(", or "))
}
