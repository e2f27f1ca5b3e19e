//! One fault at a time. Each is noticed and repaired, and is not without the guard against it.

use super::{LIMITS, hosts};
use crate::net::Net;
use crate::net::backbone::Guard;

/// Three hosts on an engine that lacks these guards. Alice is on the first one, bob on the second.
fn world(missing: &[Guard]) -> Net {
    let mut net = hosts(3, LIMITS);
    net.backbones.missing.extend(missing);
    net.join(0, "alice", "room");
    net.join(1, "bob", "room");
    net.settle(1);
    net
}

fn alice_says(net: &mut Net, text: &str) {
    net.say(0, text);
    net.settle(1);
}

fn lose_next_for_bob(net: &mut Net) {
    for session in net.sessions_of(|host| host == 1) {
        net.lose_next_published(session);
    }
}

#[test]
fn a_gap_is_noticed_by_the_next_message() {
    let run = |missing: &[Guard]| {
        let mut net = world(missing);
        lose_next_for_bob(&mut net);
        alice_says(&mut net, "one");
        alice_says(&mut net, "two");
        net.messages(1)
    };
    assert_eq!(run(&[]), ["one", "two"]);
    assert_eq!(run(&[Guard::Counts]), ["two"]);
}

#[test]
fn a_silent_subscription_is_noticed_within_half_a_minute() {
    let run = |missing: &[Guard]| {
        let mut net = world(missing);
        lose_next_for_bob(&mut net);
        alice_says(&mut net, "one");
        assert_eq!(net.messages(1), [""; 0]);
        net.settle(35);
        net.messages(1)
    };
    assert_eq!(run(&[]), ["one"]);
    assert_eq!(run(&[Guard::Counts]), [""; 0]);
}

/// The replica becomes the primary without the last message. The hosts give it back (C1.3).
#[test]
fn what_a_failover_loses_comes_back_from_the_hosts() {
    let run = |missing: &[Guard]| {
        let mut net = world(missing);
        net.replicate();
        alice_says(&mut net, "one");
        net.fail_over(false);
        // As many messages as were lost, so that the numbers agree again.
        alice_says(&mut net, "two");
        net.settle(35);
        let carol = net.join(2, "carol", "room");
        net.settle(3);
        assert_eq!(net.messages(1), ["one", "two"], "P1");
        net.messages(carol)
    };
    assert_eq!(run(&[]), ["one", "two"]);
    // Numbers alone do not show it.
    assert_eq!(run(&[Guard::EndWithPrimary, Guard::Counts]), ["two"]);
}

#[test]
fn a_host_without_the_engine_goes_on_alone() {
    let mut net = world(&[]);
    net.engines_are_away = true;
    net.lose_sessions(|_| true);
    net.settle(1);
    let carol = net.join(0, "carol", "room");
    alice_says(&mut net, "one");
    assert_eq!(net.messages(carol), ["one"]);
    assert_eq!(net.messages(1), [""; 0]);
    net.engines_are_away = false;
    net.settle(40);
    assert_eq!(net.messages(1), ["one"]);
}

/// F1.6: the clock of alice's host is five hours ahead while she says one thing. These hosts share no counter.
#[test]
fn a_wrong_clock_only_delays_messages() {
    let mut net = world(&[]);
    let carol = net.join(2, "carol", "room");
    net.settle(1);
    net.set_clock(0, 5 * 3_600_000_000);
    net.say(0, "one");
    net.settle(2);
    net.set_clock(0, 0);
    net.settle(40);
    alice_says(&mut net, "two");
    assert_eq!(net.messages(carol), [""; 0]);
    net.settle(4 * 3600);
    for client in [1, carol] {
        assert_eq!(net.messages(client), ["one", "two"]);
    }
    let dave = net.join(2, "dave", "room");
    net.settle(3);
    assert_eq!(net.messages(dave), ["one", "two"]);
}
