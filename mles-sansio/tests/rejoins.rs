//! Clients join and leave a node below another one, with every order in which packets can arrive.
//! The channel is joined, left and joined again on the same link while replies are outstanding.
//! Nothing is lost or delivered twice (C1.5, C1.7, C1.9, W1.3, P1, P3).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use mles_sansio::Event;

use crate::common::open_peering;
use crate::net::{Net, Packet, Party};
use crate::search;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
    /// A client joins this node. Clients are numbered in this order.
    Join(usize),
    Part(usize),
    Say(usize, &'static str),
    /// The connection of this node to the engine breaks.
    LoseEngine(usize),
    /// The engine goes on without its last moments.
    FailOver,
}

const UPPER: usize = 0;
const LOWER: usize = 1;

/// Two linked nodes in a stable state. Alice is on the upper one and has sent a message.
fn world(limit: usize) -> Net {
    let mut config = open_peering();
    config.history_limit = limit;
    config.peering.linger = Duration::ZERO;
    let mut net = Net::chain(vec![config; 2]);
    net.settle(1);
    assert_eq!(net.upstreams(), [None, Some(UPPER)]);
    net.join(UPPER, "alice", "room");
    net.say(0, "m 0");
    net.settle(1);
    net.notices.clear();
    net
}

fn apply(net: &mut Net, step: Step) {
    match step {
        Step::Join(host) => {
            let uid = format!("u{}", net.clients.len());
            net.join(host, &uid, "room");
        }
        Step::Part(client) => net.part(client),
        Step::Say(client, text) => net.say(client, text),
        Step::LoseEngine(host) => net.lose_sessions(|other| other == host),
        Step::FailOver => net.fail_over(false),
    }
}

/// All possible next states, apart from the script.
fn next(net: &Net) -> Vec<Net> {
    let mut all = Vec::new();
    for (wire, side) in net.deliverable() {
        let mut next = net.clone();
        next.deliver(wire, side);
        all.push(next);
        // What a client receives decides nothing, so it is delivered at once.
        let pipe = &net.wires[&wire][side];
        if matches!(pipe.to, Party::Client(_)) || pipe.packets.front() == Some(&Packet::Mark) {
            return all.split_off(all.len() - 1);
        }
    }
    for step in net.engine_steps() {
        let mut next = net.clone();
        next.engine_step(step);
        all.push(next);
    }
    for host in net.due() {
        let mut next = net.clone();
        next.event(host, Event::Timeout);
        all.push(next);
    }
    all
}

/// Explores all interleavings of the script and the packets. `check` sees all stable states; their
/// number is returned, and whether the channel was left.
pub(crate) fn explore(start: Net, script: &[Step], check: impl Fn(&Net)) -> (usize, bool) {
    let mut known = BTreeSet::from([(start.hash(), 0)]);
    let mut queue = VecDeque::from([(start, 0)]);
    let (mut ends, mut left, mut steps) = (0, false, Vec::new());
    while let Some((net, done)) = queue.pop_front() {
        let from = (net.hash(), done);
        let mut all: Vec<(Net, usize)> = next(&net).into_iter().map(|net| (net, done)).collect();
        // Timers may be left that only continue finished work.
        let same = |(next, _): &(Net, usize)| next.hash() == from.0;
        if done == script.len() && all.iter().all(same) {
            check(&net);
            ends += 1;
        }
        if let Some(step) = script.get(done) {
            let mut next = net;
            apply(&mut next, *step);
            all.push((next, done + 1));
        }
        for (mut net, done) in all {
            net.notices.clear();
            left |= says(&net, "\"peer\":false}");
            let to = (net.hash(), done);
            steps.extend((to != from).then_some((from, to)));
            if known.insert(to) {
                queue.push_back((net, done));
            }
        }
        assert!(known.len() < 400_000, "{script:?}: too many states");
    }
    assert!(
        !crate::cycles::has_cycle(steps),
        "{script:?}: a run never ends"
    );
    (ends, left)
}

/// Whether a frame with this end is on the way.
fn says(net: &Net, end: &str) -> bool {
    let pipes = net.wires.values().flat_map(|wire| wire.iter());
    let mut packets = pipes.flat_map(|pipe| &pipe.packets);
    packets.any(
        |packet| matches!(packet, Packet::Frame(frame) if frame.payload.ends_with(end.as_bytes())),
    )
}

/// How often each message arrived.
pub(crate) fn heard(net: &Net, client: usize) -> BTreeMap<String, usize> {
    let mut heard = BTreeMap::new();
    for text in net.messages(client) {
        *heard.entry(text).or_default() += 1;
    }
    heard
}

pub(crate) fn once(texts: &[&str]) -> BTreeMap<String, usize> {
    texts.iter().map(|text| (text.to_string(), 1)).collect()
}

#[test]
fn a_channel_is_left_and_joined_again() {
    // Two clients join the lower node one after the other. Alice sends a message in between, at
    // each of these points.
    search::some_of(1, (0..4).collect(), |place| {
        let mut script = vec![
            Step::Join(LOWER),
            Step::Part(1),
            Step::Join(LOWER),
            Step::Say(2, "m 2"),
        ];
        script.insert(place, Step::Say(0, "m 1"));
        let (ends, left) = explore(world(200), &script, |net| {
            // A client that left may have missed messages, but got none twice.
            assert!(heard(net, 1).values().all(|count| *count == 1), "P1");
            assert_eq!(heard(net, 2), once(&["m 0", "m 1"]), "P3");
            assert_eq!(heard(net, 0), once(&["m 2"]), "P3");
        });
        assert!(ends > 0 && left);
    });
}

#[test]
fn joining_twice_with_a_short_history() {
    // The history keeps one message. A message sent while the second client waits is not lost
    // (W1.3).
    let script = [
        Step::Join(LOWER),
        Step::Part(1),
        Step::Join(LOWER),
        Step::Say(0, "m 1"),
        Step::Say(0, "m 3"),
    ];
    let (ends, left) = explore(world(1), &script, |net| {
        assert!(heard(net, 1).values().all(|count| *count == 1), "P1");
        let heard = heard(net, 2);
        assert!(heard.values().all(|count| *count == 1), "P1: {heard:?}");
        assert!(heard.contains_key("m 3"), "P3: {heard:?}");
    });
    assert!(ends > 0 && left);
}
