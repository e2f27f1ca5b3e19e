//! Hosts that share an engine and also peer with each other, or with others (G2).

use std::time::Duration;

use mles_sansio::NodeId;

use super::LIMITS;
use crate::common::open_peering;
use crate::net::Net;
use crate::net::backbone::FIRST;

const ENGINE: usize = FIRST;
const OTHER_ENGINE: usize = FIRST + 1;

/// Hosts with these peers, each with a client.
fn world(lists: &[&[usize]]) -> Net {
    let mut net = Net::of(vec![open_peering(); lists.len()]);
    net.add_engine(LIMITS);
    net.add_engine(LIMITS);
    for host in 0..lists.len() {
        net.join(host, &format!("u{host}"), "room");
    }
    for (host, list) in lists.iter().enumerate() {
        net.peers(host, list);
    }
    net
}

fn paths(net: &Net) -> Vec<&[NodeId]> {
    net.hosts.iter().map(|host| host.node.path()).collect()
}

/// Each client says something, and gets what the others say.
fn all_talk(net: &mut Net, round: usize) {
    let count = net.clients.len();
    for client in 0..count {
        net.say(client, &format!("{round} {client}"));
    }
    net.settle(5);
    for client in 0..count {
        let mut received = net.messages(client);
        received.retain(|text| text.starts_with(&format!("{round} ")));
        received.sort();
        let others = (0..count).filter(|other| *other != client);
        let others: Vec<String> = others.map(|other| format!("{round} {other}")).collect();
        assert_eq!(received, others, "client {client}");
    }
}

/// G2.1, G2.2: only the host on the engine knows the other one, which is a tree of its own.
#[test]
fn another_tree_is_hung_below_the_engine() {
    let mut net = world(&[&[ENGINE, 1], &[2], &[]]);
    net.settle(30);
    let engine = NodeId::backbone(0);
    assert_eq!(paths(&net)[0], [engine]);
    assert!(paths(&net).iter().all(|path| path[0] == engine));
    all_talk(&mut net, 0);
}

/// G2.3, G2.4: without the engine the hosts find each other. With it, each is directly below it.
#[test]
fn peers_stand_in_for_the_engine() {
    let mut net = world(&[&[ENGINE, 1, 2], &[ENGINE, 0, 2], &[ENGINE, 0, 1]]);
    let engine = NodeId::backbone(0);
    for round in 0..3 {
        net.engines_are_away = true;
        net.lose_sessions(|_| true);
        net.settle(60);
        assert!(paths(&net).iter().all(|path| !path.contains(&engine)));
        all_talk(&mut net, 2 * round);
        net.engines_are_away = false;
        net.settle(400);
        assert_eq!(paths(&net), [[engine]; 3]);
        all_talk(&mut net, 2 * round + 1);
    }
}

/// G2.2: a peer below another engine is left alone like one in the same tree (G1.10).
#[test]
fn two_engines_do_not_meet() {
    let mut net = world(&[&[ENGINE, 1], &[OTHER_ENGINE]]);
    net.settle(1200);
    net.log = Some(Vec::new());
    net.settle(600);
    let log = net.log.take().unwrap();
    let dials = log.iter().filter(|line| line.contains("-> dial")).count();
    assert!((1..=3).contains(&dials), "{dials} probes in ten minutes");
    assert_eq!(paths(&net), [[NodeId::backbone(0)], [NodeId::backbone(1)]]);
}

/// G2.2: the host with two trees in its list has no engine itself.
#[test]
fn a_tree_joins_a_host_below_the_engine() {
    let mut net = world(&[&[1, 2], &[], &[ENGINE]]);
    net.settle(120);
    let engine = NodeId::backbone(0);
    let paths = paths(&net);
    assert!(paths.iter().all(|path| path.first() == Some(&engine)));
}

/// G2.2, G2.4
#[test]
fn a_host_keeps_its_link_to_the_engine_when_it_finds_another_tree() {
    for other in [1, OTHER_ENGINE] {
        let mut net = world(&[&[ENGINE, other], &[]]);
        net.settle(1);
        for _ in 0..2400 {
            net.settle_for(Duration::from_millis(50));
            assert_eq!(paths(&net)[0], [NodeId::backbone(0)], "with peer {other}");
        }
    }
}
