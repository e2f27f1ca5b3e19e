//! Which messages cross a bridge.

use mles_sansio::{BridgeId, BridgeTrouble, Config, Frame, Key, Notice, header};

use super::harness::{ADDRESS, announcement, config, meet, net, net_with, troubles};
use crate::common::{open_peering, open_peering_with, text_of};
use crate::net::{Net, messages};

#[test]
fn a_lost_link_below_a_bridge() {
    // B1.4: messages from a node below cross the bridge, also after its link was closed.
    let mut net = Net::chain([config(), open_peering()]);
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    let bob = net.join(1, "bob", "room");
    net.settle(60);
    let mut said = Vec::new();
    for round in 0..4 {
        for text in ["before", "behind"] {
            let text = format!("{text} {round}");
            net.say(bob, &text);
            net.settle(1);
            said.push(text);
        }
        net.cut(net.wires_between(|_, _| true)[0]);
        net.settle(10);
    }
    assert_eq!(net.received(alice).len(), said.len() + 2);
    assert_eq!(net.foreign_messages(eve), said);
}

#[test]
fn members_behind_a_bridge_stay_announced() {
    // J2.9: eve is silent for longer than the history reaches, and what she says later does not say
    // who it is from. The second node has no bridge.
    let short = |config| Config {
        history_limit: 4,
        ..config
    };
    let mut net = Net::chain([config(), open_peering()].map(short));
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(1, "alice", "room");
    net.settle(60);
    (0..4).for_each(|_| net.say(alice, "hi"));
    net.settle(1);
    let bob = net.join(0, "bob", "room");
    net.foreign_send(eve, "eve: hello");
    net.settle(1);
    let carol = net.join(1, "carol", "room");
    net.settle(5);
    for newcomer in [bob, carol] {
        assert!(net.received(newcomer).contains(&announcement("eve")));
    }
}

/// J2.9: a name that has left this node may still be in use behind the bridge.
#[test]
fn a_bridged_channel_keeps_old_announcements() {
    let mut net = net_with(|config| config.history_limit = 4);
    let dave = net.join(0, "dave", "room");
    let alice = net.join(0, "alice", "room");
    net.settle(5);
    net.cut(net.clients[dave].wire.unwrap());
    (0..4).for_each(|_| net.say(alice, "hi"));
    net.settle(5);

    let bob = net.join(0, "bob", "room");
    net.settle(1);
    assert!(net.received(bob).contains(&announcement("dave")));
}

#[test]
fn one_channel_on_both_sides() {
    // B1.1, B1.3 (the older server panics at a ping), B1.4, B1.5: alice is on the node and eve on
    // the server. Each gets the other's messages once. Nobody gets headers with `auth`, and nothing
    // is sent before the channel is in use.
    let mut net = net();
    net.settle(60);
    assert_eq!(net.older.sessions.len(), 0, "B1.2: nobody is interested");
    let eve = net.foreign_join("eve", "room");
    net.foreign_send(eve, Frame::binary("before"));
    let alice = net.join(0, "alice", "room");
    net.settle(5);
    net.say(alice, "hi");
    net.settle(1);
    net.foreign_send(eve, "hi");
    net.settle(60);
    let expected = [&announcement("eve"), "before", "hi"];
    assert_eq!(net.received(alice), expected);
    let there = net.older.clients[eve].received.iter().map(text_of);
    assert_eq!(there.collect::<Vec<_>>(), [&announcement("alice"), "hi"]);
    // One session, with the node id as its uid and without auth.
    assert_eq!(net.older.sessions.len(), 1);
    let uid = net.uid(0).to_string();
    assert_eq!(
        net.older.history["room"][2],
        header::compose(&uid, "room", None)
    );
    // Messages are accepted by this node with the server's address as uid; joins have the uid that
    // joined.
    let history = net.history(0, "room");
    let uids: Vec<&str> = history.iter().map(|it| &*it.uid).collect();
    assert_eq!(uids, ["alice", "eve", ADDRESS, "alice", ADDRESS]);
    let stats = net.hosts[0].node.stats();
    assert_eq!((stats.bridge_connections, stats.bridge_sent), (1, 2));
    let bridge = BridgeId(0);
    assert!(net.notices.contains(&(0, Notice::Bridged { bridge })));
}

#[test]
fn a_member_named_like_the_server_does_not_hide_its_messages() {
    // B1.5, B1.6: the address is also the uid of these messages.
    let mut net = net();
    let eve = net.foreign_join("eve", "room");
    let member = net.join(0, ADDRESS, "room");
    net.settle(5);
    net.foreign_send(eve, "hi");
    net.settle(5);
    assert_eq!(net.received(member), [&announcement("eve"), "hi"]);
}

#[test]
fn the_clients_key_is_proved() {
    // B1.1
    let key = Key::new(b"secret");
    let mut net = net_with(|it| it.key = key.clone());
    let conn = net.join(0, "alice", "room");
    net.settle(1);
    assert_eq!(net.clients[conn].code, Some(4001), "the harness sends none");
    // Only a client with the key can join the channel here.
    let header = header::compose("bob", "room", key.as_ref());
    net.join_with(0, "bob", "room", header);
    net.settle(5);
    let uid = net.uid(0).to_string();
    let sent = header::compose(&uid, "room", key.as_ref());
    assert_eq!(net.older.history["room"][0], sent);
}

#[test]
fn messages_of_a_server_are_not_sent_back_to_it() {
    // B1.4, B1.5: two nodes are bridged to the same server, contrary to the recommendation. Members
    // get its messages twice, but nothing circulates.
    let mut net = Net::chain([config(), config()]);
    net.settle(1);
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    let bob = net.join(1, "bob", "room");
    net.settle(10);
    net.foreign_send(eve, "once");
    net.settle(60);
    let count = |texts: Vec<String>| texts.iter().filter(|text| *text == "once").count();
    assert_eq!(
        (count(net.received(alice)), count(net.received(bob))),
        (2, 2)
    );
    assert_eq!(count(messages(&net.older.history["room"])), 1);
    assert_eq!(net.deliverable(), [], "it comes to rest");
}

/// Two nodes that are bridged to the same server under different names, and a client of that
/// server.
fn looped() -> (Net, usize) {
    let other = open_peering_with(|it| it.bridges = vec!["wss://192.0.2.1".into()]);
    let mut net = Net::chain([config(), other]);
    net.settle(1);
    let eve = net.foreign_join("eve", "room");
    net.join(0, "alice", "room");
    net.join(1, "bob", "room");
    net.settle(10);
    (net, eve)
}

#[test]
fn a_loop_between_bridges_is_broken() {
    // B1.9: the same server under two names.
    let (mut net, eve) = looped();
    net.foreign_send(eve, "round and round");
    net.settle(5);
    assert_eq!(net.deliverable(), [], "it comes to rest");
    assert!(troubles(&net).contains(&BridgeTrouble::Loop));
    // The limit applies to equal messages within a time window, so another message is not delayed.
    net.foreign_send(eve, "else");
    assert!(net.older.history["room"].len() <= 200);
    net.settle(5);
    assert!(net.received(0).contains(&"else".to_owned()));
}

#[test]
fn a_loop_of_many_messages_is_stopped() {
    // B1.9, as above, with several messages.
    let (mut net, eve) = looped();
    for number in 0..50 {
        net.foreign_send(eve, format!("round {number}"));
    }
    for _ in 0..200_000 {
        let Some((wire, side)) = net.deliverable().first().copied() else {
            break;
        };
        net.deliver(wire, side);
    }
    assert_eq!(net.deliverable(), [], "it comes to rest");
    assert!(troubles(&net).contains(&BridgeTrouble::Loop));
}

#[test]
fn equal_messages_of_many_senders() {
    // B1.9: too rare for a loop. B1.6: the first replay is over.
    let mut net = net();
    let (alice, eve) = meet(&mut net, 0);
    net.say(alice, "hi");
    net.settle(1);
    for _ in 0..2 {
        for _ in 0..100 {
            net.foreign_send(eve, "hi");
        }
        net.settle(11);
    }
    let heard = net.received(alice).into_iter().filter(|text| text == "hi");
    assert_eq!(heard.count(), 200);
    assert_eq!(troubles(&net), []);
}

#[test]
fn one_node_with_two_bridges() {
    // B1.4: messages from one bridge cross the other. Here both lead to the same server, so the
    // messages circulate until they are stopped (B1.9).
    let mut net = net_with(|it| it.bridges.push("wss://192.0.2.1".into()));
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    net.settle(10);
    assert_eq!(net.hosts[0].node.stats().bridge_connections, 2);
    net.foreign_send(eve, "hi");
    net.settle(30);
    assert!(net.foreign_messages(eve).contains(&"hi".to_owned()));
    assert!(troubles(&net).contains(&BridgeTrouble::Loop));
    for round in 0..5 {
        net.older_loses_all();
        net.say(alice, &format!("round {round}"));
        net.settle(60);
    }
    assert_eq!(net.deliverable(), [], "it comes to rest");
    net.part(alice);
    net.settle(15 * 60);
    assert_eq!(net.older.sessions.len(), 0);
}

#[test]
fn a_message_too_big_for_the_other_server() {
    // B1.10: the message is skipped, and later ones cross.
    let mut net = net();
    net.older.largest = Some(1000);
    let (alice, eve) = meet(&mut net, 0);
    for text in ["before", &"x".repeat(1001), &"y".repeat(2000), "behind"] {
        net.say(alice, text);
    }
    net.settle(15 * 60);
    assert_eq!(net.foreign_messages(eve), ["before", "behind"]);
    assert_eq!(troubles(&net), [BridgeTrouble::Refused(1009); 2]);
    assert_eq!(net.hosts[0].node.stats().bridge_connections, 1);
    // The next one is not even tried, on this channel or another.
    let bob = net.join(0, "bob", "hall");
    let frank = net.foreign_join("frank", "hall");
    net.settle(5);
    for client in [alice, bob] {
        net.say(client, &"z".repeat(1500));
        net.say(client, "last");
    }
    net.settle(5);
    assert_eq!(net.foreign_messages(eve).last(), Some(&"last".to_owned()));
    assert_eq!(net.foreign_messages(frank), ["last"]);
}

#[test]
fn retained_bytes_are_limited() {
    // B1.4: also during the first replay, and with empty messages.
    let mut net = net();
    let alice = net.join(0, "alice", "room");
    net.settle(1); // The first replay may still continue.
    net.older_loses_all();
    net.deliver_all();
    for _ in 0..20_000 {
        net.say(alice, "");
    }
    net.deliver_all();
    assert_eq!(net.hosts[0].node.stats().bridge_dropped, 20_000 - 16_384);
}
