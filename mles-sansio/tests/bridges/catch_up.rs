//! Comparison of histories: nodes and servers that restart, or that got the same messages in
//! another way.

use std::time::Duration;

use mles_sansio::Seed;

use super::harness::{announcement, config, meet, net, net_with};
use crate::common::open_peering;
use crate::net::{Net, messages, seeds};

#[test]
fn a_restarted_node_gets_the_history_once() {
    // B1.6: everything in the replay is new here, and nothing is sent back.
    let mut net = net();
    let (alice, eve) = meet(&mut net, 0);
    for text in ["one", "two", "two"] {
        net.say(alice, text);
    }
    net.settle(5);
    net.restart(0, &Seed([9; 32]), &[]);
    let bob = net.join(0, "bob", "room");
    net.settle(60);
    assert_eq!(net.messages(bob), ["one", "two", "two"]);
    assert_eq!(net.foreign_messages(eve), ["one", "two", "two"]);
}

#[test]
fn two_histories_are_compared() {
    // B1.6, B1.7: a node has its history from another node, which was bridged before. Common
    // messages are not repeated on either side, and what the older server has evicted is not sent
    // again. Messages that only the node has are sent.
    let mut net = Net::chain([config(), open_peering()]);
    net.older.limit = Some(4);
    let (alice, eve) = meet(&mut net, 1);
    for text in ["a", "b", "a", "b", "c", "d"] {
        net.say(alice, text);
        net.settle(1);
    }
    assert_eq!(net.foreign_messages(eve), ["a", "b", "a", "b", "c", "d"]);
    // The bridged node is lost, alice's node continues alone, and the other one restarts without
    // history.
    net.restart(0, &Seed([9; 32]), &[]);
    for (wire, side) in net.deliverable() {
        net.deliver(wire, side);
    }
    assert_eq!(net.upstreams()[1], None);
    net.say(alice, "e");
    net.foreign_send(eve, "f");
    net.settle(60);
    assert_eq!(
        net.foreign_messages(eve),
        ["a", "b", "a", "b", "c", "d", "e"]
    );
    assert_eq!(net.messages(alice), ["f"]);
}

#[test]
fn repeated_messages_at_the_end_of_the_history() {
    // B1.7: the newest common message is found although an equal one precedes it.
    let mut net = Net::chain([config(), open_peering()]);
    net.older.limit = Some(3);
    let (alice, eve) = meet(&mut net, 1);
    for text in ["ok", "a", "ok", "b", "ok"] {
        net.say(alice, text);
        net.settle(1);
    }
    net.restart(0, &Seed([9; 32]), &[]);
    net.settle(60);
    assert_eq!(net.foreign_messages(eve), ["ok", "a", "ok", "b", "ok"]);
}

#[test]
fn a_restarted_server_gets_the_history() {
    // B1.7, B1.8: over connections of a node that did not exist before.
    let mut net = net();
    let alice = net.join(0, "alice", "room");
    net.settle(5);
    for text in ["one", "two"] {
        net.say(alice, text);
    }
    net.settle(60);
    net.older_restarts();
    // Confirmed messages are not sent again, as the clients of the server got them.
    net.settle(60);
    assert_eq!(messages(&net.older.history["room"]), [""; 0]);
    // A new bridge sends the history of the node.
    net.part(alice);
    net.settle(15 * 60);
    assert_eq!(
        net.older.sessions.len(),
        0,
        "B1.2: nobody is interested any more"
    );
    net.join(0, "alice", "room");
    net.settle(60);
    assert_eq!(messages(&net.older.history["room"]), ["one", "two"]);
}

#[test]
fn a_node_without_history() {
    // B1.4: messages accepted before the first connection are sent later.
    let mut net = net_with(|it| it.history_limit = 0);
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    net.say(alice, "early");
    net.deliver_all();
    net.settle(5);
    net.say(alice, "late");
    net.foreign_send(eve, "hi");
    net.settle(5);
    net.older_loses_all();
    net.settle(60);
    assert_eq!(net.foreign_messages(eve), ["early", "late"]);
    let heard = net.received(alice);
    assert_eq!(heard, [&announcement("eve"), "hi"]);
}

#[test]
fn a_restarted_root_gets_the_history_from_below() {
    // B1.2, B1.6: the other server answers at once, while the history of the node below is still on
    // the way.
    let mut net = Net::chain([config(), open_peering()]);
    let (alice, eve) = meet(&mut net, 1);
    for text in ["a", "b"] {
        net.say(alice, text);
    }
    net.settle(1);
    net.foreign_send(eve, "c");
    net.settle(60);
    net.restart(0, &Seed([9; 32]), &[]);
    for _ in 0..1000 {
        if let Some((host, dial)) = net.bridge_dials.first().copied() {
            net.connect_bridge(host, dial, true);
        } else if let Some((host, peer)) = net.dials().first().copied() {
            net.connect(host, peer, true);
        } else if let Some((wire, side)) = net.deliverable().first().copied() {
            net.deliver(wire, side);
        } else if let Some(host) = net.due().first().copied() {
            net.event(host, mles_sansio::Event::Timeout);
        } else {
            net.advance(Duration::from_secs(60));
        }
    }
    net.settle(60);
    assert_eq!(net.foreign_messages(eve), ["a", "b"]);
    let heard = net.received(alice);
    assert_eq!(heard.iter().filter(|text| *text == "c").count(), 1);
    assert!(!heard.contains(&"a".to_owned()));
}

#[test]
fn a_server_with_a_longer_history() {
    // B1.8: its replays are recognised although they are longer than this node's history.
    let mut net = net();
    net.older.limit = Some(3000);
    let (alice, eve) = meet(&mut net, 0);
    for number in 0..2000 {
        net.foreign_send(eve, number.to_string());
    }
    net.settle(5);
    for _ in 0..3 {
        net.older_loses_all();
        net.settle(60);
        assert_eq!(net.received(alice).len(), 2001);
    }
}

#[test]
fn joins_are_announced_once() {
    // B1.6: the other server replays every join of eve, and those of this node's former sessions.
    let mut net = net();
    net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    net.settle(10);
    net.foreign_join("eve", "room");
    net.older_loses_all();
    net.settle(30);
    assert_eq!(net.received(alice), [announcement("eve")]);
    // The same seed gives the same node id.
    net.restart(0, &seeds(1)[0], &[]);
    let bob = net.join(0, "bob", "room");
    net.settle(30);
    let joins = ["eve", "alice"].map(announcement);
    assert_eq!(net.received(bob), joins);
}
