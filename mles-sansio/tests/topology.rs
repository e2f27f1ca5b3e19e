//! Small networks, explored exhaustively: every order in which dials are answered, frames arrive
//! and timers fire, with up to one lost link. From every state the network reaches one tree per
//! connected component (P2), and a complete tree is stable.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use mles_sansio::{Config, Event, NodeId, PeerId, peering};

use crate::backbone::LIMITS;
use crate::net::backbone::FIRST;
use crate::net::{Net, Packet, Party, Pipe};
use crate::search;

/// All delays before dials are zero, so time does not advance.
fn config() -> Config {
    let peering = peering::Config {
        open: true,
        backoff_min: Duration::ZERO,
        backoff_max: Duration::ZERO,
        probe_after_min: Duration::ZERO,
        probe_after_max: Duration::ZERO,
        probe_rest: Duration::ZERO,
        ..peering::Config::default()
    };
    Config {
        peering,
        ..Config::default()
    }
}

fn world(lists: &[Vec<usize>]) -> Net {
    let mut net = Net::of(vec![config(); lists.len()]);
    net.reuse = true;
    net.openings_at_once = lists.len() > 2;
    let engines = lists.iter().flatten().filter(|peer| **peer >= FIRST);
    while engines.clone().any(|peer| net.engine(*peer).is_none()) {
        net.add_engine(LIMITS);
    }
    for (host, list) in lists.iter().enumerate() {
        net.peers(host, list);
    }
    net
}

#[derive(Clone, Copy, Debug)]
enum Step {
    Deliver(usize, usize),
    Connect(usize, PeerId),
    Timer(usize),
    Cut(usize),
}

fn steps(net: &Net, cuts: u32) -> Vec<Step> {
    let deliver = net.deliverable().into_iter();
    let dials = net.dials().into_iter();
    let wires = net.wires.keys().filter(|_| cuts > 0);
    deliver
        .map(|(wire, side)| Step::Deliver(wire, side))
        .chain(dials.map(|(host, peer)| Step::Connect(host, peer)))
        .chain(net.due().into_iter().map(Step::Timer))
        .chain(wires.copied().map(Step::Cut))
        .collect()
}

fn apply(net: &mut Net, step: Step) {
    match step {
        Step::Deliver(wire, side) => net.deliver(wire, side),
        Step::Connect(host, peer) => net.connect(host, peer, true),
        Step::Timer(host) => net.event(host, Event::Timeout),
        Step::Cut(wire) => net.cut(wire),
    }
    net.notices.clear();
}

fn is_link(net: &Net, pipe: &Pipe) -> bool {
    match pipe.to {
        Party::Node(host, conn) => net.hosts[host].node.link(conn).is_some(),
        Party::Adapter(_) => true,
        Party::Client(_) | Party::Older(_) => false,
    }
}

/// Whether nothing relevant is on the way on any link.
fn is_settled(net: &Net) -> bool {
    let matters = |packet: &Packet| !matches!(packet, Packet::Mark | Packet::Ping | Packet::Pong);
    let mut pipes = net.wires.values().flat_map(|wire| wire.iter());
    pipes.all(|pipe| !is_link(net, pipe) || !pipe.packets.iter().any(matters))
}

struct State {
    tree: bool,
    /// A tree without other connections.
    still: bool,
    /// The upstream of each node.
    shape: Vec<Option<NodeId>>,
    from: Option<(usize, Step)>,
}

impl State {
    fn of(net: &Net, lists: &[Vec<usize>], from: Option<(usize, Step)>) -> Self {
        let tree = is_settled(net) && net.is_forest(lists);
        let mut pipes = net.wires.values().flat_map(|wire| wire.iter());
        Self {
            tree,
            still: tree && net.dials().is_empty() && pipes.all(|pipe| is_link(net, pipe)),
            shape: net.hosts.iter().map(|host| host.node.upstream()).collect(),
            from,
        }
    }
}

/// Explores the states of a network with this number of lost links. Returns whether `most` states
/// were enough for all.
pub(crate) fn explore(lists: &[Vec<usize>], cuts: u32, most: usize) -> bool {
    let start = world(lists);
    let mut known = BTreeMap::from([((start.hash(), cuts), 0)]);
    let mut states = vec![State::of(&start, lists, None)];
    // Transitions without lost links.
    let mut edges: Vec<(usize, usize)> = Vec::new();
    let mut queue = VecDeque::from([(0, start, cuts)]);
    while let Some((from, net, cuts)) = queue.pop_front() {
        if states.len() > most {
            return false;
        }
        for step in steps(&net, cuts) {
            let mut next = net.clone();
            apply(&mut next, step);
            let cut = matches!(step, Step::Cut(_));
            let cuts = cuts - u32::from(cut);
            let to = *known.entry((next.hash(), cuts)).or_insert(states.len());
            if !cut {
                edges.push((from, to));
            }
            if to == states.len() {
                states.push(State::of(&next, lists, Some((from, step))));
                queue.push_back((to, next, cuts));
            }
        }
    }
    let back = edges.iter().map(|(from, to)| (*to, *from));
    let good = reached(states.iter().map(|state| state.tree), back);
    if let Some(bad) = good.iter().position(|good| !good) {
        tell(lists, &states, bad);
        panic!("{lists:?}: a state leads to no tree");
    }
    let still = reached(
        states.iter().map(|state| state.still),
        edges.iter().copied(),
    );
    assert!(still.contains(&true), "{lists:?}: it is never still");
    for (from, to) in edges {
        if still[from] && states[from].shape != states[to].shape {
            tell(lists, &states, to);
            panic!("{lists:?}: a tree that stands changes");
        }
    }
    true
}

/// The states that can be reached from these, themselves included.
fn reached(
    given: impl Iterator<Item = bool>,
    edges: impl Iterator<Item = (usize, usize)>,
) -> Vec<bool> {
    let mut reached: Vec<bool> = given.collect();
    let mut next = vec![Vec::new(); reached.len()];
    edges.for_each(|(from, to)| next[from].push(to));
    let mut todo: Vec<usize> = (0..reached.len()).filter(|state| reached[*state]).collect();
    while let Some(state) = todo.pop() {
        for to in &next[state] {
            if !std::mem::replace(&mut reached[*to], true) {
                todo.push(*to);
            }
        }
    }
    reached
}

/// Prints how a state was reached.
fn tell(lists: &[Vec<usize>], states: &[State], mut at: usize) {
    let mut steps = Vec::new();
    while let Some((from, step)) = states[at].from {
        steps.push(step);
        at = from;
    }
    let mut net = world(lists);
    net.log = Some(Vec::new());
    for step in steps.into_iter().rev() {
        apply(&mut net, step);
    }
    eprintln!("{}", net.log.take().expect("a log").join("\n"));
    eprintln!("{:?}", net.upstreams());
}

/// All networks of `count` nodes in which each lists up to `most` others, in any order.
pub(crate) fn worlds(count: usize, most: usize) -> Vec<Vec<Vec<usize>>> {
    let mut lists: Vec<Vec<usize>> = vec![Vec::new()];
    for at in 0.. {
        let Some(list) = lists.get(at).cloned() else {
            break;
        };
        let others = (0..count).filter(|peer| list.len() < most && !list.contains(peer));
        lists.extend(others.map(|peer| [&list[..], &[peer]].concat()));
    }
    let mut worlds = vec![Vec::new()];
    for _ in 0..count {
        let longer = worlds.iter().flat_map(|world: &Vec<Vec<usize>>| {
            let with = |list| [&world[..], std::slice::from_ref(list)].concat();
            lists.iter().map(with)
        });
        worlds = longer.collect();
    }
    worlds
}

/// Leaves out networks in which a node lists itself, which are most. Such a dial ends with the
/// handshake, as the searches with two and four nodes show.
pub(crate) fn without_self_dials(mut worlds: Vec<Vec<Vec<usize>>>) -> Vec<Vec<Vec<usize>>> {
    worlds.retain(|lists| {
        lists
            .iter()
            .zip(0..)
            .all(|(list, own)| !list.contains(&own))
    });
    worlds
}

#[test]
fn two_nodes() {
    // They have a few thousand states each. Many more would mean that they never become stable.
    for world in worlds(2, 2) {
        assert!(explore(&world, 1, 30_000), "{world:?}");
    }
}

#[test]
fn a_ring_of_three() {
    assert!(explore(&[vec![1], vec![2], vec![0]], 1, 60_000));
}

#[test]
fn four_nodes_with_a_peer_each() {
    search::some_of(3, worlds(4, 1), |world| {
        assert!(explore(&world, 1, 1_000_000), "{world:?}");
    });
}

#[test]
fn three_nodes() {
    // Some of these networks have too many states to explore them all.
    search::some_of(3, without_self_dials(worlds(3, 2)), |world| {
        explore(&world, 0, 20_000);
    });
}
