//! Bridges with random failures.

use mles_sansio::Seed;

use super::harness::{config, net};
use crate::common::open_peering;
use crate::net::Net;
use crate::search;

/// Close codes that rule out a retry, and others.
const CODES: [u16; 6] = [1000, 1001, 1012, 4001, 4002, 4008];

/// A network with a bridge, and eve on the other server.
struct Life {
    net: Net,
    eve: usize,
    seed: Seed,
    draws: u64,
}

impl Life {
    fn new(mut net: Net, seed: u64) -> Self {
        net.older.set_modern(seed % 2 == 1);
        let seed = seed / 2;
        let eve = net.foreign_join("eve", "room");
        let seed = Seed(std::array::from_fn(|n| seed.to_le_bytes()[n % 8]));
        Self {
            net,
            eve,
            seed,
            draws: 0,
        }
    }

    fn below(&mut self, bound: usize) -> usize {
        self.draws += 1;
        (self.seed.block("life", self.draws) % bound as u64) as usize
    }

    fn eve_says(&mut self, text: &str) {
        self.net.foreign_send(self.eve, text);
    }

    /// One random step: the other server closes connections, dials are answered, time passes, or
    /// packets arrive.
    fn go_on(&mut self) {
        match self.below(12) {
            0 => self.net.older_loses_all(),
            1 => {
                let code = CODES[self.below(6)];
                self.net.older_closes_all(code);
            }
            2 | 3 => {
                let works = self.below(2) == 0;
                if let Some((host, dial)) = self.net.bridge_dials.first().copied() {
                    self.net.connect_bridge(host, dial, works);
                }
                if let Some((host, peer)) = self.net.dials().first().copied() {
                    self.net.connect(host, peer, works);
                }
            }
            4 | 5 => {
                let seconds = [1, 10, 30, 300][self.below(4)];
                self.net.settle(seconds);
            }
            _ => {
                for _ in 0..self.below(9) {
                    let ready = self.net.deliverable();
                    if !ready.is_empty() {
                        let (wire, side) = ready[self.below(ready.len())];
                        self.net.deliver(wire, side);
                    }
                }
                self.net.run_timers();
            }
        }
    }
}

/// The texts with this prefix.
fn of(who: &str, texts: Vec<String>) -> Vec<String> {
    let of = texts.into_iter().filter(|text| text.starts_with(who));
    of.collect()
}

#[test]
fn random_failures_of_one_bridge() {
    // B1.4 to B1.8: connections break with messages on the way, dials fail, and time passes or not.
    // As long as the histories are long enough, each message crosses once and in order.
    search::lives((400, 2000), |seed| {
        let mut life = Life::new(net(), seed);
        let alice = life.net.join(0, "alice", "room");
        let (mut mine, mut hers) = (Vec::new(), Vec::new());
        for number in 0..60 {
            match life.below(4) {
                0 => {
                    mine.push(format!("alice {number}"));
                    life.net.say(alice, &mine[mine.len() - 1]);
                }
                1 => {
                    hers.push(format!("eve {number}"));
                    life.eve_says(&hers[hers.len() - 1]);
                }
                _ => life.go_on(),
            }
        }
        life.net.settle(15 * 60);
        assert_eq!(of("eve", life.net.received(alice)), hers);
        assert_eq!(life.net.foreign_messages(life.eve), mine);
    });
}

#[test]
fn random_failures_in_a_network() {
    // The same with a node above the bridged one. The link between them breaks repeatedly, and the
    // channel is used or unused.
    search::lives((200, 1000), |seed| {
        let mut life = Life::new(Net::chain([open_peering(), config()]), seed);
        let alice = life.net.join(0, "alice", "room");
        let mut bob = life.net.join(1, "bob", "room");
        let mut said = [const { Vec::new() }; 3];
        for number in 0..60 {
            match life.below(14) {
                0 | 1 => {
                    said[0].push(format!("alice {number}"));
                    life.net.say(alice, &said[0][said[0].len() - 1]);
                }
                2 | 3 => {
                    said[1].push(format!("bob {number}"));
                    life.net.say(bob, &said[1][said[1].len() - 1]);
                }
                4 | 5 => {
                    said[2].push(format!("eve {number}"));
                    life.eve_says(&said[2][said[2].len() - 1]);
                }
                6 => {
                    if let Some(wire) = life.net.wires_between(|_, _| true).first() {
                        life.net.cut(*wire);
                    }
                }
                7 => {
                    life.net.deliver_all(); // His messages have arrived.
                    life.net.part(bob);
                    let seconds = [1, 30, 11 * 60][life.below(3)];
                    life.net.settle(seconds);
                    bob = life.net.join(1, "bob", "room");
                }
                _ => life.go_on(),
            }
        }
        life.net.settle(15 * 60);
        let here = life.net.received(alice);
        let there = life.net.foreign_messages(life.eve);
        assert_eq!(of("eve", here.clone()), said[2]);
        assert_eq!(of("bob", here), said[1]);
        assert_eq!(of("bob", there.clone()), said[1]);
        assert_eq!(of("alice", there), said[0]);
    });
}

#[test]
fn random_restarts() {
    // Nodes restart without history at any time, with and without a node above. In the end the
    // bridge works again.
    search::lives((100, 400), |seed| {
        let mut life = Life::new(Net::chain([open_peering(), config()]), seed);
        let mut clients = Vec::new();
        for number in 0..80 {
            let text = format!("text {}", number % 7);
            match life.below(12) {
                0 => {
                    let host = life.below(2);
                    clients.push(life.net.join(host, "alice", "room"));
                }
                1 | 2 if !clients.is_empty() => {
                    let client = clients[life.below(clients.len())];
                    life.net.say(client, &text);
                }
                3 | 4 => life.eve_says(&text),
                5 if life.below(3) == 0 => {
                    let host = life.below(2);
                    life.net.bridge_dials.retain(|(of, _)| *of != host);
                    let peers: &[usize] = if host == 1 { &[0] } else { &[] };
                    life.net.restart(host, &Seed([100 + number; 32]), peers);
                }
                6 => {
                    let at = life.below(life.net.wires.len() + 1);
                    if let Some(wire) = life.net.wires.keys().nth(at).copied() {
                        life.net.cut(wire);
                    }
                }
                _ => life.go_on(),
            }
        }
        let bob = life.net.join(1, "bob", "room");
        life.net.settle(15 * 60);
        life.net.say(bob, "from here");
        life.eve_says("from there");
        life.net.settle(60);
        assert_eq!(
            of("from", life.net.foreign_messages(life.eve)),
            ["from here"]
        );
        assert_eq!(of("from", life.net.received(bob)), ["from there"]);
        assert_eq!(life.net.older.sessions.len(), 1);
    });
}
