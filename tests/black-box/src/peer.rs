//! A server's peer, made by hand: it says on a link what a test has it say.

use std::hash::Hasher;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::{Value, json};
use siphasher::sip::SipHasher24;

use crate::{Client, PEER_KEY, Server, Tls};

/// One end of a connection to a server that takes it for a peer.
#[derive(Debug)]
pub struct Peer {
    /// The WebSocket.
    pub client: Client,
    uid: String,
}

/// 32 hexadecimal digits that this process has not used yet: good for a uid or a nonce. As a uid it is less than
/// nearly all that servers draw.
#[must_use]
pub fn nonce() -> String {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    format!("{:032x}", NEXT.fetch_add(1, Ordering::Relaxed))
}

impl Peer {
    /// Makes a connection a link. The server must have [`PEER_KEY`].
    #[must_use]
    pub fn link(stream: Tls) -> Self {
        let (uid, dialer) = (nonce(), nonce());
        let (client, response) = Client::open_with(stream, &[&format!("Mles-Nonce: {dialer}")]);
        let acceptor = response.field("Mles-Nonce").expect("a nonce");
        let mut hasher = SipHasher24::new();
        for part in [&*uid, "mles", PEER_KEY.1, &dialer, acceptor] {
            hasher.write(part.as_bytes());
        }
        let auth = format!("{:016x}", hasher.finish());
        let handshake = json!({
            "channel": "mles", "auth": auth, "peer": true, "path": [], "ts": clock(), "max": 16 << 20,
        });
        let mut peer = Self { client, uid };
        peer.say(handshake);
        let reply = peer.hear();
        assert_eq!(reply["peer"], true, "{reply}");
        peer
    }

    /// The same, and this has become its upper end (G1.4, G1.5).
    #[must_use]
    pub fn above(server: &Server) -> Self {
        let mut peer = Self::link(server.tls());
        peer.say(json!({"peer": true, "path": [], "turn": true}));
        while peer.hear()["turn"] != true {}
        peer
    }

    /// Sends a frame, with the uid of this end added.
    pub fn say(&mut self, mut frame: Value) {
        frame["uid"] = self.uid.clone().into();
        self.client.send(frame.to_string());
    }

    /// The next frame, which is not a payload.
    #[must_use]
    pub fn hear(&mut self) -> Value {
        let message = self.client.recv();
        serde_json::from_str(message.to_text().unwrap()).unwrap()
    }

    /// Joins a channel as one who has nothing of it, and passes what comes until it is synchronised.
    pub fn join(&mut self, channel: &str) {
        self.send_join(channel);
        loop {
            let heard = self.hear();
            if heard["channel"] == channel && heard["done"] == true {
                return;
            }
            if !heard["node"].is_null() {
                let _ = self.client.recv();
            }
        }
    }

    /// Sends the join of a channel.
    pub fn send_join(&mut self, channel: &str) {
        self.say(json!({"channel": channel, "peer": true, "have": {}}));
    }

    /// Sends the leave of a channel.
    pub fn send_leave(&mut self, channel: &str) {
        self.say(json!({"channel": channel, "peer": false}));
    }
}

/// Microseconds since 1970.
fn clock() -> u64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    now.as_micros().try_into().unwrap()
}
