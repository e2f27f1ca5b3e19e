//! Which channels are bridged, and when.

use std::time::Duration;

use mles_sansio::BridgeTrouble;

use super::harness::{announcement, config, meet, net, net_with, troubles};
use crate::common::open_peering;
use crate::net::Net;

#[test]
fn a_channel_is_bridged_after_it_is_synchronised() {
    // B1.2: on a node below another one, a channel is bridged after it is synchronised, so that
    // common messages are recognised.
    let mut net = Net::chain([open_peering(), config()]);
    net.settle(5);
    net.join(1, "alice", "room");
    // Everything except the link, so that the upper node sends nothing.
    for _ in 0..100 {
        let mut ready = net.deliverable().into_iter();
        let link = |wire: usize| matches!(net.wires[&wire][0].to, crate::net::Party::Node(..));
        let Some((wire, side)) = ready.find(|(wire, _)| !link(*wire)) else {
            break;
        };
        net.deliver(wire, side);
    }
    assert_eq!(net.bridge_dials.len(), 0);
    net.settle(1);
    assert_eq!(net.older.sessions.len(), 1);
    // Members on a node below count, too.
    net.join(0, "bob", "hall");
    net.settle(5);
    assert_eq!(
        net.older.sessions.len(),
        1,
        "upper nodes' channels are not wanted here"
    );
}

#[test]
fn interest_from_below_opens_a_bridge() {
    // B1.2, and a message over two links and a bridge.
    let mut net = Net::chain([config(), open_peering(), open_peering()]);
    let (alice, eve) = meet(&mut net, 2);
    net.say(alice, "up");
    net.foreign_send(eve, "down");
    net.settle(5);
    assert_eq!(net.foreign_messages(eve), ["up"]);
    assert_eq!(net.received(alice), [&announcement("eve"), "down"]);
}

#[test]
fn too_many_channels() {
    // B1.2: channels above the limit are reported once, and are bridged when another one is closed.
    let mut net = net_with(|it| it.bridge_channels = 2);
    let clients: Vec<usize> = (0..4)
        .map(|n| net.join(0, "alice", &format!("room {n}")))
        .collect();
    net.settle(5);
    assert_eq!(net.older.sessions.len(), 2);
    assert_eq!(troubles(&net), [BridgeTrouble::Channels]);
    // Another problem in between does not cause a second report.
    net.older_closes_all(4001);
    net.settle(1);
    net.join(0, "alice", "room 4");
    net.settle(1);
    let expected = [BridgeTrouble::Channels, BridgeTrouble::Refused(4001)];
    assert_eq!(troubles(&net), expected);
    for client in &clients[..2] {
        net.part(*client);
    }
    net.settle(15 * 60);
    let mut channels: Vec<_> = net.older.sessions.values().flatten().collect();
    channels.sort();
    assert_eq!(channels, ["room 2", "room 3"]);
}

#[test]
fn dials_per_bridge_are_limited() {
    // B1.2
    let mut net = net();
    for n in 0..10 {
        let client = net.join(0, "alice", &format!("room {n}"));
        net.deliver_all();
        assert!(net.bridge_dials.len() <= 4, "client {client}");
    }
    assert_eq!(net.bridge_dials.len(), 4);
    net.settle(5);
    assert_eq!(net.older.sessions.len(), 10);
}

#[test]
fn an_unbridgeable_channel_does_not_block_others() {
    // B1.2: with this name a header has no room for a node id, so the next waiting channel is
    // bridged.
    let mut net = net_with(|it| it.bridge_channels = 1);
    let first = net.join(0, "alice", "first");
    net.settle(1);
    net.join(0, "a", &"x".repeat(4066));
    net.join(0, "alice", "last");
    net.settle(1);
    net.part(first);
    net.settle(11 * 60);
    let channels: Vec<_> = net.older.sessions.values().flatten().collect();
    assert_eq!(channels, ["last"]);
}

#[test]
fn queued_dials_do_not_cause_timeouts() {
    // B1.2: while four dials hang, no timer fires to check them.
    let mut net = net();
    for n in 0..100 {
        net.join(0, "alice", &format!("room {n}"));
    }
    net.deliver_all();
    let mut timeouts = 0;
    let until = net.time + 10_000_000;
    while net.time < until {
        timeouts += net.run_timers();
        net.advance(Duration::from_micros(until - net.time));
    }
    assert!(timeouts < 100, "{timeouts} timeouts");
    net.settle(30);
    assert_eq!(net.older.sessions.len(), 100);
}

#[test]
fn messages_sent_before_leaving_are_delivered() {
    // B1.2: the connection opens shortly before the unused channel would be closed. Waiting
    // messages are still sent.
    let mut net = net_with(|it| it.peering.linger = Duration::from_secs(10));
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    net.say(alice, "farewell");
    net.deliver_all();
    net.part(alice);
    net.deliver_all();
    assert_eq!(net.bridge_dials.len(), 1);
    net.time += 9_000_000;
    net.settle(60);
    assert_eq!(net.foreign_messages(eve), ["farewell"]);
    assert_eq!(net.older.sessions.len(), 0);
}

#[test]
fn an_unused_bridge_keeps_its_channel() {
    // S2.1, B1.2: the channel has no members and no history, but the bridge is still open.
    let mut net = net_with(|it| it.history_limit = 0);
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    net.settle(10);
    net.part(alice);
    net.settle(60);
    let bob = net.join(0, "bob", "room");
    net.settle(10);
    net.foreign_send(eve, "still here");
    net.say(bob, "so am I");
    net.settle(10);
    assert_eq!(net.received(bob), ["still here"]);
    assert_eq!(net.foreign_messages(eve), ["so am I"]);
    assert_eq!(net.older.sessions.len(), 1);
}
