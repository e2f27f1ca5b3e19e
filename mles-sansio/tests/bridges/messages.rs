//! Which messages cross a bridge.

use mles_sansio::{BridgeId, BridgeTrouble, Config, Frame, Key, Notice, header};

use super::harness::{
    ADDRESS, announcement, config, net, plain, received, received_by_foreign_client, send_message,
    settle, texts, troubles,
};
use crate::net::{Net, Party, Wire, seeds};

#[test]
fn a_lost_link_below_a_bridge() {
    // B1.4: messages from a node below cross the bridge, also after its link was closed.
    let mut net = Net::new();
    for (config, seed) in [config(), plain()].into_iter().zip(seeds(2)) {
        net.add(config, &seed, 0);
    }
    net.peers(1, &[0]);
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    let bob = net.join(1, "bob", "room");
    settle(&mut net, 60);
    let mut said = Vec::new();
    for round in 0..4 {
        for text in ["before", "behind"] {
            let text = format!("{text} {round}");
            send_message(&mut net, bob, &text);
            settle(&mut net, 1);
            said.push(text);
        }
        let node = |party| matches!(party, Party::Node(..));
        let between = |wire: &Wire| wire.iter().all(|pipe| node(pipe.to));
        let link = net.wires.iter().find(|(_, wire)| between(wire));
        let link = *link.expect("a link").0;
        net.cut(link);
        settle(&mut net, 10);
    }
    assert_eq!(received(&net, alice).len(), said.len() + 2);
    assert_eq!(received_by_foreign_client(&net, eve), said);
}

#[test]
fn members_behind_a_bridge_stay_announced() {
    // J2.9: eve is silent for longer than the history reaches, and what she says later does not say
    // who it is from. The second node has no bridge.
    let mut net = Net::new();
    for (config, seed) in [config(), plain()].into_iter().zip(seeds(2)) {
        let history_limit = 4;
        let config = Config {
            history_limit,
            ..config
        };
        net.add(config, &seed, 0);
    }
    net.peers(1, &[0]);
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(1, "alice", "room");
    settle(&mut net, 60);
    (0..4).for_each(|_| send_message(&mut net, alice, "hi"));
    settle(&mut net, 1);
    let bob = net.join(0, "bob", "room");
    net.foreign_send(eve, Frame::text("eve: hello"));
    settle(&mut net, 1);
    let carol = net.join(1, "carol", "room");
    settle(&mut net, 5);
    for newcomer in [bob, carol] {
        assert!(received(&net, newcomer).contains(&announcement("eve")));
    }
}

#[test]
fn one_channel_on_both_sides() {
    // B1.1, B1.3 (the older server panics at a ping), B1.4, B1.5: alice is on the node and eve on
    // the server. Each gets the other's messages once. Nobody gets headers with `auth`, and nothing
    // is sent before the channel is in use.
    let mut net = net();
    settle(&mut net, 60);
    assert_eq!(net.older.sessions.len(), 0, "B1.2: nobody is interested");
    let eve = net.foreign_join("eve", "room");
    net.foreign_send(eve, Frame::binary("before"));
    let alice = net.join(0, "alice", "room");
    settle(&mut net, 5);
    send_message(&mut net, alice, "hi");
    settle(&mut net, 1);
    net.foreign_send(eve, Frame::text("hi"));
    settle(&mut net, 60);
    let expected = [&announcement("eve"), "before", "hi"];
    assert_eq!(received(&net, alice), expected);
    assert_eq!(
        texts(&net.older.clients[eve].received),
        [&announcement("alice"), "hi"]
    );
    // One session, with the node id as its uid and without auth.
    assert_eq!(net.older.sessions.len(), 1);
    let uid = net.uid(0).to_string();
    assert_eq!(
        net.older.history["room"][2],
        header::compose(&uid, "room", None)
    );
    // Messages are accepted by this node with the server's address as uid; joins have the uid that
    // joined.
    let uids: Vec<String> = net
        .history(0, "room")
        .iter()
        .map(|it| it.uid.to_string())
        .collect();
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
    settle(&mut net, 5);
    net.foreign_send(eve, Frame::text("hi"));
    settle(&mut net, 5);
    assert_eq!(received(&net, member), [&announcement("eve"), "hi"]);
}

#[test]
fn the_clients_key_is_proved() {
    // B1.1
    let mut net = Net::new();
    let key = Key::new(b"secret");
    let config = Config {
        key: key.clone(),
        ..config()
    };
    net.add(config, &seeds(1)[0], 0);
    let conn = net.join(0, "alice", "room");
    settle(&mut net, 1);
    assert_eq!(net.clients[conn].code, Some(4001), "the harness sends none");
    // Only a client with the key can join the channel here.
    let header = header::compose("bob", "room", key.as_ref());
    net.join_with(0, "bob", "room", header);
    settle(&mut net, 5);
    let uid = net.uid(0).to_string();
    let sent = header::compose(&uid, "room", key.as_ref());
    assert_eq!(net.older.history["room"][0], sent);
}

#[test]
fn messages_of_a_server_are_not_sent_back_to_it() {
    // B1.4, B1.5: two nodes are bridged to the same server, contrary to the recommendation. Members
    // get its messages twice, but nothing circulates.
    let mut net = Net::new();
    let seeds = seeds(2);
    net.add(config(), &seeds[0], 0);
    net.add(config(), &seeds[1], 0);
    net.peers(1, &[0]);
    settle(&mut net, 1);
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    let bob = net.join(1, "bob", "room");
    settle(&mut net, 10);
    net.foreign_send(eve, Frame::text("once"));
    settle(&mut net, 60);
    let count = |texts: Vec<String>| texts.iter().filter(|text| *text == "once").count();
    assert_eq!(
        (count(received(&net, alice)), count(received(&net, bob))),
        (2, 2)
    );
    assert_eq!(count(texts(&net.older.history["room"])), 1);
    assert_eq!(net.deliverable(), [], "it comes to rest");
}

/// Two nodes that are bridged to the same server under different names, and a client of that
/// server.
fn looped() -> (Net, usize) {
    let mut net = Net::new();
    let seeds = seeds(2);
    net.add(config(), &seeds[0], 0);
    let other = Config {
        bridges: vec!["wss://192.0.2.1".into()],
        ..plain()
    };
    net.add(other, &seeds[1], 0);
    net.peers(1, &[0]);
    settle(&mut net, 1);
    let eve = net.foreign_join("eve", "room");
    let _ = net.join(0, "alice", "room");
    let _ = net.join(1, "bob", "room");
    settle(&mut net, 10);
    (net, eve)
}

#[test]
fn a_loop_between_bridges_is_broken() {
    // B1.9: the same server under two names.
    let (mut net, eve) = looped();
    net.foreign_send(eve, Frame::text("round and round"));
    settle(&mut net, 5);
    assert_eq!(net.deliverable(), [], "it comes to rest");
    assert!(troubles(&net).contains(&BridgeTrouble::Loop));
    // The limit applies to equal messages within a time window, so another message is not delayed.
    net.foreign_send(eve, Frame::text("else"));
    assert!(net.older.history["room"].len() <= 200);
    settle(&mut net, 5);
    let heard = |client: usize| texts(&net.clients[client].received);
    assert!(heard(0).contains(&"else".to_owned()));
}

#[test]
fn a_loop_of_many_messages_is_stopped() {
    // B1.9, as above, with several messages.
    let (mut net, eve) = looped();
    for number in 0..50 {
        net.foreign_send(eve, Frame::text(format!("round {number}")));
    }
    for _ in 0..200_000 {
        let Some((wire, side)) = net.deliverable().first().copied() else {
            return;
        };
        net.deliver(wire, side);
    }
    panic!("it does not come to rest");
}

#[test]
fn equal_messages_of_many_senders() {
    // B1.9: too rare for a loop. B1.6: the first replay is over.
    let mut net = net();
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    settle(&mut net, 5);
    send_message(&mut net, alice, "hi");
    settle(&mut net, 1);
    for _ in 0..2 {
        for _ in 0..100 {
            net.foreign_send(eve, Frame::text("hi"));
        }
        settle(&mut net, 11);
    }
    let heard = received(&net, alice)
        .into_iter()
        .filter(|text| text == "hi");
    assert_eq!(heard.count(), 200);
    assert_eq!(troubles(&net), []);
}

#[test]
fn one_node_with_two_bridges() {
    // B1.4: messages from one bridge cross the other. Here both lead to the same server, so the
    // messages circulate until they are stopped (B1.9).
    let mut net = Net::new();
    let config = Config {
        bridges: vec![ADDRESS.into(), "wss://192.0.2.1".into()],
        ..plain()
    };
    net.add(config, &seeds(1)[0], 0);
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    settle(&mut net, 10);
    assert_eq!(net.hosts[0].node.stats().bridge_connections, 2);
    net.foreign_send(eve, Frame::text("hi"));
    settle(&mut net, 30);
    assert!(received_by_foreign_client(&net, eve).contains(&"hi".to_owned()));
    assert!(troubles(&net).contains(&BridgeTrouble::Loop));
    for round in 0..5 {
        net.older_loses_all();
        send_message(&mut net, alice, &format!("round {round}"));
        settle(&mut net, 60);
    }
    assert_eq!(net.deliverable(), [], "it comes to rest");
    net.part(alice);
    settle(&mut net, 15 * 60);
    assert_eq!(net.older.sessions.len(), 0);
}

#[test]
fn a_message_too_big_for_the_other_server() {
    // B1.10: the message is skipped, and later ones cross.
    let mut net = net();
    net.older.largest = Some(1000);
    let eve = net.foreign_join("eve", "room");
    let alice = net.join(0, "alice", "room");
    settle(&mut net, 5);
    for text in ["before", &"x".repeat(1001), &"y".repeat(2000), "behind"] {
        send_message(&mut net, alice, text);
    }
    settle(&mut net, 15 * 60);
    assert_eq!(received_by_foreign_client(&net, eve), ["before", "behind"]);
    assert_eq!(troubles(&net), [BridgeTrouble::Refused(1009); 2]);
    assert_eq!(net.hosts[0].node.stats().bridge_connections, 1);
    // The next one is not even tried, on this channel or another.
    let bob = net.join(0, "bob", "hall");
    let frank = net.foreign_join("frank", "hall");
    settle(&mut net, 5);
    for client in [alice, bob] {
        send_message(&mut net, client, &"z".repeat(1500));
        send_message(&mut net, client, "last");
    }
    settle(&mut net, 5);
    assert_eq!(
        received_by_foreign_client(&net, eve).last(),
        Some(&"last".to_owned())
    );
    assert_eq!(received_by_foreign_client(&net, frank), ["last"]);
}

#[test]
fn retained_bytes_are_limited() {
    // B1.4: also during the first replay, and with empty messages.
    let mut net = net();
    let alice = net.join(0, "alice", "room");
    settle(&mut net, 1); // The first replay may still continue.
    net.older_loses_all();
    net.deliver_all();
    for _ in 0..20_000 {
        send_message(&mut net, alice, "");
    }
    net.deliver_all();
    assert_eq!(net.hosts[0].node.stats().bridge_dropped, 20_000 - 16_384);
}
