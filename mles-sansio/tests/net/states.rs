//! A hash by which equal states of a network compare as equal.

use super::*;

impl Net {
    pub(crate) fn hash(&self) -> u128 {
        let mut hasher = siphasher::sip128::SipHasher24::new();
        for host in 0..self.hosts.len() {
            let state = &self.hosts[host];
            state.digest(self.now(host)).hash(&mut hasher);
            state.dials.hash(&mut hasher);
        }
        for (id, wire) in &self.wires {
            id.hash(&mut hasher);
            for pipe in wire.iter() {
                (pipe.to, pipe.held, pipe.deaf, pipe.fresh).hash(&mut hasher);
            }
            wire[0].packets.hash(&mut hasher);
            // The path in an opening decides nothing; only that in the reply does (G1.3, R1.1).
            match (wire[1].fresh, wire[1].packets.front()) {
                (true, Some(Packet::Frame(frame))) => {
                    frame
                        .payload
                        .ends_with(b"\"probe\":true}")
                        .hash(&mut hasher);
                    let rest = wire[1].packets.iter().skip(1);
                    rest.for_each(|packet| packet.hash(&mut hasher));
                }
                _ => wire[1].packets.hash(&mut hasher),
            }
        }
        self.backbones.hash(&mut hasher);
        for client in &self.clients {
            (client.wire, &client.received).hash(&mut hasher);
        }
        use siphasher::sip128::Hasher128;
        hasher.finish128().as_u128()
    }
}

impl Host {
    pub(super) fn digest(&self, now: Now) -> u128 {
        let digest = self.digest.get().unwrap_or_else(|| self.node.digest(now));
        self.digest.set(Some(digest));
        digest
    }
}
