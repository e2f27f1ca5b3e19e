//! Two nodes peer in memory. Alice joins one, Bob joins the other, and they greet each other.
//!
//! `cargo run -p mles-sansio --example two_nodes` prints every frame. `doc/tour.md` follows these
//! frames through the code.

use std::collections::VecDeque;

use mles_sansio::{
    Config, ConnId, Event, Frame, Groups, Instant, Key, Node, Nonces, Now, Output, PeerId, Role,
    Seed, Source, header,
};

const ROOT: usize = 0;
const LEAF: usize = 1;

/// Each node has two connections: its client, and the link to the other node.
const CLIENT: ConnId = ConnId(1);
const LINK: ConnId = ConnId(2);

/// A real runtime reads real clocks, and draws seeds and nonces from a secure random source.
const NOW: Now = Now {
    mono: Instant::from_micros(0),
    unix: 1_700_000_000_000_000,
};
const NONCES: Nonces = Nonces {
    dialer: 1,
    acceptor: 2,
};

#[expect(clippy::print_stdout, reason = "the frames are the result")]
pub(crate) fn main() {
    let mut network = Network::new();
    network.join(ROOT, "alice");
    network.say(ROOT, Frame::text("Hello Bob!"));
    network.run(
        LEAF,
        Event::Peers {
            peers: vec![PeerId(1)],
        },
    );
    network.join(LEAF, "bob");
    network.say(LEAF, Frame::text("Hello Alice!"));

    for (way, text) in &network.log {
        println!("{way:13} {text}");
    }
    // Bob got Alice's message from the history, and Alice got Bob's live.
    assert!(network.log.contains(&("leaf -> bob", "Hello Bob!".into())));
    assert!(
        network
            .log
            .contains(&("root -> alice", "Hello Alice!".into()))
    );
}

struct Network {
    nodes: [Node; 2],
    groups: [Groups; 2],
    /// Events on their way to a node.
    events: VecDeque<(usize, Event)>,
    log: Vec<(&'static str, String)>,
}

impl Network {
    fn new() -> Self {
        let mut config = Config::default();
        config.peering.key = Key::new(b"the key of both peers");
        Self {
            nodes: [1, 2].map(|byte| Node::new(config.clone(), &Seed([byte; 32]))),
            groups: Default::default(),
            events: VecDeque::new(),
            log: Vec::new(),
        }
    }

    fn join(&mut self, node: usize, uid: &str) {
        self.open(node, CLIENT, Role::Accepted);
        self.say(node, header::compose(uid, "lobby", None));
    }

    fn say(&mut self, node: usize, frame: Frame) {
        let conn = CLIENT;
        self.run(node, Event::Frame { conn, frame });
    }

    /// Handles an event, and all events that follow from it.
    fn run(&mut self, node: usize, event: Event) {
        self.events.push_back((node, event));
        while let Some((node, event)) = self.events.pop_front() {
            for output in Vec::from_iter(self.nodes[node].step(NOW, event)) {
                self.execute(node, output);
            }
            let timeout = self.nodes[node].next_timeout();
            if timeout.is_some_and(|(at, _)| at <= NOW.mono) {
                self.events.push_back((node, Event::Timeout));
            }
        }
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the front page shows the rest"
    )]
    fn execute(&mut self, node: usize, output: Output) {
        self.groups[node].update(&output);
        match output {
            Output::Send { conn, frames } => self.send(node, conn, frames.iter()),
            Output::Broadcast {
                group,
                except,
                frames,
            } => {
                for conn in Vec::from_iter(self.groups[node].recipients(group, except)) {
                    self.send(node, conn, frames.iter());
                }
            }
            Output::Replay { conn, frames } => {
                self.send(node, conn, frames.iter());
                self.events.push_back((node, Event::Replayed { conn }));
            }
            Output::Dial { peer } => {
                let nonces = NONCES;
                self.open(ROOT, LINK, Role::Peer(nonces));
                self.open(LEAF, LINK, Role::Dialed { peer, nonces });
            }
            // These connections are never slow, silent or closed.
            _ => {}
        }
    }

    fn open(&mut self, node: usize, conn: ConnId, role: Role) {
        let source = Source::default();
        self.events
            .push_back((node, Event::Opened { conn, role, source }));
    }

    fn send<'a>(&mut self, node: usize, conn: ConnId, frames: impl Iterator<Item = &'a Frame>) {
        let (way, peer) = match (node, conn) {
            (ROOT, LINK) => ("root -> leaf", Some(LEAF)),
            (ROOT, _) => ("root -> alice", None),
            (_, LINK) => ("leaf -> root", Some(ROOT)),
            (_, _) => ("leaf -> bob", None),
        };
        for frame in frames.cloned() {
            let text = String::from_utf8_lossy(&frame.payload);
            self.log.push((way, text.into_owned()));
            if let Some(peer) = peer {
                self.events.push_back((peer, Event::Frame { conn, frame }));
            }
        }
    }
}
