//! Two hosts on an engine, with every order in which frames, requests, answers and published
//! messages can arrive. Nothing is lost or delivered twice (P1, P3).

use std::cell::Cell;
use std::collections::BTreeMap;

use super::{LIMITS, hosts};
use crate::net::Net;
use crate::net::backbone::Guard;
use crate::rejoins::{Step, explore, heard, once};

/// Alice is on the first host and has sent a message.
fn world() -> Net {
    let mut net = hosts(2, LIMITS);
    net.join(0, "alice", "room");
    net.say(0, "m 0");
    net.settle(1);
    net.replicate();
    net.notices.clear();
    net
}

/// What the second client has when all faults are over.
fn finally_heard(net: &Net) -> BTreeMap<String, usize> {
    let mut net = net.clone();
    net.settle(10);
    heard(&net, 1)
}

#[test]
fn a_client_joins_while_another_one_speaks() {
    let script = [Step::Join(1), Step::Say(0, "m 1")];
    let (ends, _) = explore(world(), &script, |net| {
        assert_eq!(finally_heard(net), once(&["m 0", "m 1"]));
    });
    assert!(ends > 0);
}

/// The subscription has to precede the reading.
#[test]
fn reading_first_loses_messages() {
    let mut world = world();
    let missing = [Guard::SubscribedFirst, Guard::Counts];
    world.backbones.missing.extend(missing);
    let script = [Step::Join(1), Step::Say(0, "m 1")];
    let lost = Cell::new(false);
    explore(world, &script, |net| {
        lost.set(lost.get() || !finally_heard(net).contains_key("m 1"));
    });
    assert!(lost.get());
}

#[test]
fn the_engine_fails_while_a_client_speaks() {
    for fault in [Step::LoseEngine(0), Step::LoseEngine(1), Step::FailOver] {
        let mut start = world();
        start.join(1, "bob", "room");
        start.settle(1);
        let script = [Step::Say(0, "m 1"), fault, Step::Say(0, "m 2")];
        let (ends, _) = explore(start, &script, |net| {
            assert_eq!(finally_heard(net), once(&["m 0", "m 1", "m 2"]));
        });
        assert!(ends > 0, "{fault:?}");
    }
}
