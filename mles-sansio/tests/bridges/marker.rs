//! Bridges to a server that marks the end of a replay (spec: B1.11).

use super::harness::{self, announcement, meet};
use crate::net::Net;

/// In seconds: beyond each wait for an unmarked replay, and beyond the wait for a pong.
const STALLS: [u64; 5] = [3, 9, 59, 61, 200];

fn net() -> Net {
    let mut net = harness::net();
    net.older.set_modern(true);
    net
}

/// The server accepts connections, but reads nothing for this time.
fn stall(net: &mut Net, seconds: u64) {
    net.older.is_stalled = true;
    net.settle(seconds);
    net.older.is_stalled = false;
}

#[test]
fn a_late_replay_after_a_reconnect_is_recognised() {
    // B1.8, B1.11
    for seconds in STALLS {
        let mut net = net();
        let (alice, eve) = meet(&mut net, 0);
        net.foreign_send(eve, "once");
        net.say(alice, "unconfirmed");
        net.deliver_all();
        net.older_loses_all();
        stall(&mut net, seconds);
        net.settle(60);
        net.foreign_send(eve, "once");
        net.settle(1);
        assert_eq!(net.messages(alice), ["once", "once"], "{seconds} s");
        assert_eq!(net.foreign_messages(eve), ["unconfirmed"], "{seconds} s");
    }
}

#[test]
fn a_late_first_replay_is_compared_with_the_history() {
    // B1.6, B1.7, B1.11
    for seconds in STALLS {
        let mut net = net();
        let (alice, eve) = meet(&mut net, 0);
        net.say(alice, "in both histories");
        net.deliver_all();
        net.part(alice);
        net.settle(15 * 60);
        assert_eq!(net.older.sessions.len(), 0);
        let bob = net.join(0, "bob", "room");
        net.say(bob, "only here");
        stall(&mut net, seconds);
        net.settle(60);
        assert_eq!(net.messages(bob), ["in both histories"], "{seconds} s");
        let there = net.foreign_messages(eve);
        assert_eq!(there, ["in both histories", "only here"], "{seconds} s");
    }
}

#[test]
fn a_message_after_the_marker_is_new_even_if_it_equals_an_old_one() {
    // B1.11
    let mut net = net();
    let (alice, eve) = meet(&mut net, 0);
    net.foreign_send(eve, "ok");
    net.settle(60);
    net.older_restarts();
    net.settle(2);
    assert_eq!(net.older.sessions.len(), 1);
    net.foreign_send(eve, "ok");
    net.settle(1);
    assert_eq!(net.received(alice), [&announcement("eve"), "ok", "ok"]);
}

#[test]
fn equal_messages_of_both_sides_are_recognised_in_a_replay() {
    // B1.8
    let mut net = net();
    let (alice, eve) = meet(&mut net, 0);
    for _ in 0..2 {
        net.foreign_send(eve, "on");
        net.foreign_send(eve, "off");
        net.say(alice, "on");
        net.deliver_all();
    }
    net.older_loses_all();
    net.settle(60);
    assert_eq!(net.messages(alice), ["on", "off", "on", "off"]);
    assert_eq!(net.foreign_messages(eve), ["on", "on"]);
}

#[test]
fn a_missing_marker_delays_the_bridge_by_ten_minutes() {
    let mut net = net();
    net.older.omits_marker = true;
    let (alice, eve) = meet(&mut net, 0);
    net.say(alice, "waits");
    net.settle(9 * 60);
    assert_eq!(net.foreign_messages(eve), [""; 0]);
    net.settle(60);
    assert_eq!(net.foreign_messages(eve), ["waits"]);
}

#[test]
fn each_connection_decides_whether_its_replay_is_marked() {
    // B1.11
    let mut net = net();
    let (alice, eve) = meet(&mut net, 0);
    let mut sent = Vec::new();
    for is_modern in [false, true, false] {
        sent.push(format!("before session {}", sent.len()));
        net.say(alice, &sent[sent.len() - 1]);
        net.older.is_stalled = true;
        net.deliver_all();
        net.older_loses_all();
        net.older.is_stalled = false;
        net.older.set_modern(is_modern);
        net.settle(60);
        assert_eq!(net.foreign_messages(eve), sent);
        assert_eq!(net.received(alice), [announcement("eve")]);
    }
}
