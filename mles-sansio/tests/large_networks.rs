//! Networks of 12 to 24 nodes in which packets on links take up to three seconds while probes are
//! faster. Nodes thus report outdated roots, and trees merge based on them. Within ten minutes they
//! still form one tree and remain stable (G1.1, R1.6, P2), and each message is delivered once (P1,
//! P3). This is tested at startup, after the loss of the root, and after a partition.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::rc::Rc;

use mles_sansio::{Event, Notice, PeerId, Seed};

use crate::backbone::LIMITS;
use crate::common::open_peering_with;
use crate::net::backbone::FIRST;
use crate::net::{Net, Party, Wire, part_of_each};
use crate::search;

const SECOND: u64 = 1_000_000;
const MINUTE: u64 = 60 * SECOND;

/// Delay of a packet on a link, in microseconds.
const LINKS: Range<u64> = SECOND / 20..3 * SECOND;
const OTHERS: Range<u64> = SECOND / 1000..SECOND / 20;

/// Time until the network has to be stable.
const REST: u64 = 10 * MINUTE;

/// A network with delays. Packets of one connection keep their order.
struct Slow {
    net: Net,
    lists: Vec<Vec<usize>>,
    seed: Seed,
    draws: u64,
    /// Arrival times of the packets on the way.
    arrivals: BTreeMap<(usize, usize), VecDeque<u64>>,
    dials: BTreeMap<(usize, PeerId), u64>,
    /// Hosts below this number can't reach the others.
    split: usize,
    /// When a link was opened or closed, or a node changed its root.
    changed: u64,
    /// Each message, and the clients that have to receive it.
    said: Vec<(String, Vec<usize>)>,
}

impl Slow {
    fn new(lists: Vec<Vec<usize>>, seed: u8) -> Self {
        let mut net = Net::default();
        net.add_engine(LIMITS);
        for n in 0..lists.len() {
            let uid = seed.wrapping_mul(31) ^ n as u8 ^ 0x80;
            let config = open_peering_with(|it| it.history_limit = 10_000);
            net.add(config, &Seed([uid; 32]), 0);
        }
        for (host, list) in lists.iter().enumerate() {
            net.peers(host, list);
            net.join(host, &format!("u{host}"), "room");
        }
        Self {
            net,
            lists,
            seed: Seed([seed; 32]),
            draws: 0,
            arrivals: BTreeMap::new(),
            dials: BTreeMap::new(),
            split: 0,
            changed: 0,
            said: Vec::new(),
        }
    }

    fn moment(&mut self, range: Range<u64>) -> u64 {
        self.draws += 1;
        let draw = self.seed.block("slow", self.draws) % (range.end - range.start);
        self.net.time + range.start + draw
    }

    fn reach(&self, a: usize, b: usize) -> bool {
        (a < self.split) == (b < self.split)
    }

    /// Assigns a delay to each new packet and dial.
    fn note(&mut self) {
        let (net, arrivals) = (&self.net, &mut self.arrivals);
        arrivals.retain(|(id, side), known| {
            let wire = net.wires.get(id);
            known.truncate(wire.map_or(0, |wire| wire[*side].packets.len()));
            !known.is_empty()
        });
        let mut new = Vec::new();
        for (id, wire) in &net.wires {
            if wire[0].packets.is_empty() && wire[1].packets.is_empty() {
                continue;
            }
            for (side, pipe) in wire.iter().enumerate() {
                let known = arrivals.get(&(*id, side)).map_or(0, VecDeque::len);
                new.extend((known..pipe.packets.len()).map(|_| (*id, side, is_link(net, wire))));
            }
        }
        for (id, side, link) in new {
            let at = self.moment(if link { LINKS } else { OTHERS });
            let queue = self.arrivals.entry((id, side)).or_default();
            let last = queue.back().copied().unwrap_or(0);
            queue.push_back(at.max(last));
        }
        let dials = self.net.dials();
        self.dials.retain(|dial, _| dials.contains(dial));
        for dial in dials {
            if !self.dials.contains_key(&dial) {
                let at = self.moment(OTHERS);
                self.dials.insert(dial, at);
            }
        }
        for (_, notice) in self.net.notices.drain(..) {
            let change = matches!(
                notice,
                Notice::Linked { .. } | Notice::Unlinked { .. } | Notice::Root { .. }
            );
            if change {
                self.changed = self.net.time;
            }
        }
    }

    /// Runs the network for this time.
    fn run(&mut self, span: u64) {
        let until = self.net.time + span;
        loop {
            while let Some(step) = self.net.engine_steps().first().copied() {
                self.net.engine_step(step);
            }
            self.note();
            let arrivals = self.net.deliverable().into_iter();
            let arrival = arrivals.map(|pipe| (self.arrivals[&pipe][0], pipe)).min();
            let dial = self.dials.iter().map(|(dial, at)| (*at, *dial)).min();
            let hosts = self.net.hosts.iter().enumerate();
            let hosts = hosts.filter(|(_, host)| host.up);
            let timer = hosts
                .filter_map(|(n, host)| Some((host.node.next_timeout()?.0.as_micros(), n)))
                .min();
            let moments = [
                arrival.map(|(at, _)| at),
                dial.map(|(at, _)| at),
                timer.map(|(at, _)| at),
            ];
            let next = moments.into_iter().flatten().min();
            let Some(next) = next.filter(|next| *next <= until) else {
                self.net.time = until;
                return;
            };
            self.net.time = next.max(self.net.time);
            if let Some((at, pipe)) = arrival
                && at == next
            {
                self.arrivals.entry(pipe).or_default().pop_front();
                self.net.deliver(pipe.0, pipe.1);
            } else if let Some((at, (host, peer))) = dial
                && at == next
            {
                self.dials.remove(&(host, peer));
                let works = self.reach(host, peer.0 as usize);
                self.net.connect(host, peer, works);
            } else if let Some((_, host)) = timer {
                self.net.event(host, Event::Timeout);
            }
        }
    }

    fn is_up(&self, host: usize) -> bool {
        host >= FIRST || self.net.hosts[host].up
    }

    /// The peers of each host, except unreachable ones.
    fn peers(&self) -> Vec<Vec<usize>> {
        let mut lists = self.lists.clone();
        for (host, list) in lists.iter_mut().enumerate() {
            list.retain(|peer| self.is_up(host) && self.is_up(*peer));
        }
        lists
    }

    /// Some clients send messages to all that will be in their tree.
    fn talk(&mut self) {
        let parts = part_of_each(&self.peers());
        for client in 0..parts.len() {
            let text = format!("m {client} {}", self.said.len());
            if self.is_up(client) && (client + self.said.len()).is_multiple_of(3) {
                self.net.say(client, &text);
                let others = (0..parts.len())
                    .filter(|other| *other != client && parts[*other] == parts[client]);
                self.said.push((text, others.collect()));
            }
        }
    }

    /// Checks that connected hosts form one tree in time, and that it remains stable.
    fn rests(&mut self, what: &str) {
        let begin = self.net.time;
        for _ in 0..REST / MINUTE {
            self.talk();
            self.run(MINUTE);
        }
        self.talk();
        self.run(REST);
        let took = self.changed.saturating_sub(begin);
        assert!(took <= REST, "G1.1: {what}: no rest after {took} us");
        assert!(self.net.is_forest(&self.peers()), "P2: {what}");
        // P1, P3
        let mut received = BTreeMap::<(usize, &str), usize>::new();
        for (number, client) in self.net.clients.iter().enumerate() {
            for frame in &client.received {
                let text = std::str::from_utf8(&frame.payload).expect("text");
                *received.entry((number, text)).or_default() += 1;
            }
        }
        for (text, others) in &self.said {
            for other in others.iter().filter(|other| self.is_up(**other)) {
                let count = received.get(&(*other, text)).copied().unwrap_or(0);
                assert_eq!(count, 1, "P1, P3: {what}: client {other} gets {text}");
            }
        }
    }

    /// Runs all phases.
    fn live(mut self, what: &str) {
        self.rests(&format!("{what}: start"));
        let half = self.lists.len() / 2;
        self.split = half;
        self.net.partition(|a, b| (a < half) == (b < half));
        for _ in 0..20 {
            self.run(MINUTE);
            self.talk();
        }
        self.split = 0;
        self.rests(&format!("{what}: healed"));
        let ups = self.net.upstreams();
        let root = ups.iter().position(Option::is_none).expect("a root");
        let nobody = Seed(std::array::from_fn(|n| n as u8));
        self.net.restart(root, &nobody, &[]);
        Rc::make_mut(&mut self.net.hosts[root]).up = false;
        self.rests(&format!("{what}: root lost"));
    }
}

fn is_link(net: &Net, wire: &Wire) -> bool {
    wire.iter().all(|pipe| match pipe.to {
        Party::Node(host, conn) => net.hosts[host].node.internals().link(conn).is_some(),
        Party::Client(_) | Party::Older(_) | Party::Adapter(_) => false,
    })
}

/// Lists of peers in random order and of limited length.
fn shuffled(mut lists: Vec<Vec<usize>>, seed: u8, most: Range<u64>) -> Vec<Vec<usize>> {
    let (seed, mut draws) = (Seed([seed; 32]), 0);
    let mut draw = |range: Range<u64>| {
        draws += 1;
        (range.start + seed.block("list", draws) % (range.end - range.start)) as usize
    };
    for list in &mut lists {
        for n in (1..list.len()).rev() {
            list.swap(n, draw(0..n as u64 + 1));
        }
        list.truncate(draw(most.clone()));
    }
    lists
}

fn mesh(count: usize) -> Vec<Vec<usize>> {
    let others = |n: usize| (0..count).filter(move |m| *m != n);
    (0..count).map(|n| others(n).collect()).collect()
}

/// A chain: each host lists the next one, or both neighbours.
fn chain(count: usize, both: bool) -> Vec<Vec<usize>> {
    let near = |n: usize| {
        let next = (n + 1 < count).then_some(n + 1);
        next.into_iter().chain(n.checked_sub(1).filter(|_| both))
    };
    (0..count).map(|n| near(n).collect()).collect()
}

fn ring(count: usize) -> Vec<Vec<usize>> {
    (0..count).map(|n| vec![(n + 1) % count]).collect()
}

#[test]
fn large_networks_become_stable() {
    let mut networks = Vec::new();
    for count in [12, 16, 24] {
        networks.extend([
            ("a mesh", mesh(count), 2),
            ("a mixed mesh", shuffled(mesh(count), 1, 99..100), 1),
            ("a ring", ring(count), 1),
            ("a chain", chain(count, false), 1),
            ("a chain both ways", chain(count, true), 1),
        ]);
        let few = |seed| ("some peers each", shuffled(mesh(count), seed, 2..5), seed);
        networks.extend([1, 2].map(few));
    }
    for seed in 3..40 {
        let mixed = shuffled(mesh(24), seed, 99..100);
        networks.push(("some peers each", shuffled(mesh(24), seed, 2..5), seed));
        networks.push(("a mixed mesh", mixed, seed));
    }
    search::some_of(1, networks, |(what, lists, seed)| {
        let what = format!("{what} of {}, seed {seed}", lists.len());
        Slow::new(lists, seed).live(&what);
    });
}

/// Without backoff, these nodes can replace a link forever, as `exhaustive/` shows (P2, U1.3).
#[test]
fn nodes_that_dial_each_other_merge_with_a_third() {
    search::some_of(8, (0..=u8::MAX).collect(), |seed| {
        let lists = vec![vec![], vec![2], vec![1, 0]];
        Slow::new(lists, seed).rests(&format!("seed {seed}"));
    });
}

/// Most hosts share an engine. The others find it through their peers (G2).
#[test]
fn large_networks_with_an_engine_become_stable() {
    search::some_of(1, (0..20).collect(), |seed| {
        let mut lists = shuffled(mesh(12), seed, 2..5);
        let sharing = lists.iter_mut().enumerate().filter(|(n, _)| n % 4 > 0);
        sharing.for_each(|(_, list)| list.insert(0, FIRST));
        Slow::new(lists, seed).live(&format!("an engine, seed {seed}"));
    });
}
