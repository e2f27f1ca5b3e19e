//! Sessions of bridges that are lost, refused, unreachable or closed.

use std::time::Duration;

use mles_sansio::{BridgeTrouble, DialFault, Notice};

use super::harness::{announcement, meet, net, troubles};
use crate::common::text_of;
use crate::net::Net;

#[test]
fn a_lost_connection_is_replaced() {
    // B1.8: messages sent meanwhile on either side arrive once, although the older server replays
    // its whole history each time, and "again" is sent twice.
    let mut net = net();
    let (alice, eve) = meet(&mut net, 0);
    let mut here = vec![announcement("eve")];
    let mut there = Vec::new();
    for round in 0..5 {
        net.older_loses_all();
        let (mine, hers) = (format!("alice {round}"), format!("eve {round}"));
        net.say(alice, &mine);
        net.say(alice, "again");
        net.foreign_send(eve, hers.clone());
        net.foreign_send(eve, "again");
        here.extend([hers, "again".into()]);
        there.extend([mine, "again".into()]);
        net.settle(60);
        assert_eq!(net.received(alice), here, "round {round}");
        assert_eq!(net.foreign_messages(eve), there, "round {round}");
    }
}

#[test]
fn a_replay_that_arrives_while_the_node_is_suspended_is_recognised() {
    // B1.8
    let mut net = net();
    let (alice, eve) = meet(&mut net, 0);
    net.foreign_send(eve, "once");
    net.settle(60);
    net.older_loses_all();
    while net.bridge_dials.is_empty() {
        net.deliver_all();
        net.advance(Duration::from_millis(100));
        net.run_timers();
    }
    let (host, dial) = net.bridge_dials[0];
    net.connect_bridge(host, dial, true);
    // When the process continues, its timers run before it reads the socket.
    net.time += 12_000_000;
    net.run_timers();
    net.settle(60);
    assert_eq!(net.received(alice), [announcement("eve"), "once".into()]);
}

#[test]
fn lost_messages_are_sent_again() {
    // B1.8
    let mut net = net();
    let (alice, eve) = meet(&mut net, 0);
    net.say(alice, "arrives");
    net.settle(1);
    net.say(alice, "is lost");
    // The message reaches the node. The connection breaks while it is in the socket.
    while net.hosts[0].node.stats().messages < 2 {
        let (wire, side) = net.deliverable()[0];
        net.deliver(wire, side);
    }
    net.older_loses_all();
    net.settle(60);
    assert_eq!(net.foreign_messages(eve), ["arrives", "is lost"]);
}

#[test]
fn an_unreachable_server_is_retried() {
    // B1.10: reported once and retried, while messages wait.
    let mut net = net();
    let alice = net.join(0, "alice", "room");
    let eve = net.foreign_join("eve", "room");
    let started = net.time;
    while net.time < started + 300_000_000 {
        net.deliver_all();
        while let Some((host, dial)) = net.bridge_dials.first().copied() {
            net.connect_bridge(host, dial, false);
        }
        net.run_timers();
        net.advance(Duration::from_secs(10));
    }
    assert_eq!(
        troubles(&net),
        [BridgeTrouble::Dial(DialFault::Unreachable)]
    );
    net.say(alice, "patience");
    net.settle(60);
    assert_eq!(net.foreign_messages(eve), ["patience"]);
}

#[test]
fn a_refusing_server_is_retried() {
    // B1.10: retried after five minutes, and not earlier.
    let mut net = net();
    net.older.refuses = Some(4001);
    let alice = net.join(0, "alice", "room");
    net.settle(60);
    assert_eq!(troubles(&net), [BridgeTrouble::Refused(4001)]);
    let before = net.older.next_session();
    net.settle(200);
    assert_eq!(net.older.next_session(), before);
    net.older.refuses = None;
    net.say(alice, "hello?");
    net.settle(120);
    let there: Vec<_> = net.older.history["room"].iter().map(text_of).collect();
    assert_eq!(there[1..], [announcement("alice"), "hello?".into()]);
}

#[test]
fn a_silent_connection_is_replaced() {
    // B1.8, B1.10: the server accepts data but sends no pings. The next connection gets the
    // messages again.
    let mut net = net();
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    net.settle(60);
    let sessions = net.older.next_session();
    net.older_falls_silent();
    net.say(alice, "into the void");
    net.settle(60);
    assert_eq!(net.older.next_session(), sessions);
    net.settle(60);
    assert_eq!(net.older.next_session(), sessions + 1);
    assert_eq!(net.foreign_messages(eve), ["into the void"]);
}

#[test]
fn a_silent_connection_is_replaced_under_load() {
    // B1.3: a server that answers pings is pinged.
    let mut net = net();
    net.older.pongs = true;
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    let mut said = Vec::new();
    for second in 0..120 {
        if second == 10 {
            net.older_falls_silent();
        }
        said.push(format!("{second}"));
        net.say(alice, &said[second]);
        net.settle(1);
    }
    assert_eq!(net.older.next_session(), 2);
    assert_eq!(net.foreign_messages(eve), said);
}

#[test]
fn a_server_that_refuses_without_a_reason() {
    // B1.10: retried, and reported once until something arrives.
    let mut net = net();
    net.older.refuses = Some(1005);
    let alice = net.join(0, "alice", "room");
    net.settle(200);
    net.older.refuses = None;
    net.settle(40);
    assert_eq!(troubles(&net), [BridgeTrouble::Refused(1005)]);
    let bridged = |net: &Net| {
        let notices = net.notices.iter();
        let bridged = notices.filter(|(_, notice)| matches!(notice, Notice::Bridged { .. }));
        bridged.count()
    };
    assert_eq!(bridged(&net), 1);
    let eve = net.foreign_join("eve", "room");
    net.foreign_send(eve, "hello");
    net.settle(1);
    assert_eq!(bridged(&net), 2);
    assert_eq!(net.received(alice), ["hello"]);
}

#[test]
fn messages_sent_before_a_refusal_are_sent_again() {
    // B1.8: whatever the close code, and although a message of the server arrived later.
    for (code, big) in [(4001, ""), (1012, ""), (1009, &"x".repeat(99))] {
        let mut net = net();
        let (alice, eve) = meet(&mut net, 0);
        for text in ["first", big, "second"] {
            net.say(alice, text);
        }
        while net.hosts[0].node.stats().messages < 3 {
            let (wire, side) = net.deliverable()[0];
            net.deliver(wire, side);
        }
        net.foreign_send(eve, "meanwhile");
        let messages = net.hosts[0].node.stats().bridge_messages;
        while net.hosts[0].node.stats().bridge_messages == messages {
            let ready = net.deliverable().into_iter();
            let mut in_order = ready.filter(|(wire, side)| {
                !matches!(net.wires[wire][*side].to, crate::net::Party::Older(_))
            });
            let (wire, side) = in_order.next().expect("something");
            net.deliver(wire, side);
        }
        net.older_closes_all(code);
        net.settle(15 * 60);
        let mut heard = net.foreign_messages(eve);
        heard.retain(|text| !text.is_empty());
        assert_eq!(heard, ["first", "second"], "{code}");
        assert_eq!(net.received(alice), [&announcement("eve"), "meanwhile"]);
        // The channel becomes unused. The skipped message does not keep the bridge open.
        net.part(alice);
        net.settle(11 * 60);
        assert_eq!(net.older.sessions.len(), 0);
    }
}

#[test]
fn shutdown_closes_bridges() {
    let mut net = net();
    net.join(0, "alice", "room");
    net.settle(5);
    net.event(0, mles_sansio::Event::Shutdown);
    net.settle(60);
    assert_eq!(net.older.sessions.len(), 0);
    assert_eq!(net.bridge_dials.len(), 0);
}

#[test]
fn shutdown_during_a_dial() {
    // The results of the dials are ignored.
    let mut net = net();
    for n in 0..6 {
        net.join(0, "alice", &format!("room {n}"));
    }
    net.deliver_all();
    assert_eq!(net.bridge_dials.len(), 4);
    net.event(0, mles_sansio::Event::Shutdown);
    for works in [true, false, true, false] {
        let (host, dial) = net.bridge_dials[0];
        net.connect_bridge(host, dial, works);
    }
    net.settle(60);
    assert_eq!((net.older.sessions.len(), net.bridge_dials.len()), (0, 0));
    assert_eq!(net.hosts[0].node.stats().bridge_connections, 0);
}
