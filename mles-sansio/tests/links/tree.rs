//! Paths, rings and probes (R1, G1).

use std::time::Duration;

use mles_sansio::{ConnId, Ending, Event, NodeId, Output, PeerId, Violation};

use super::frames::{handshake, path, turn};
use super::harness::{A, B, Linked, SECOND, closes, dialed, sent_to, unreachable};
use crate::common::{self, open_peering, replayed};

#[test]
fn only_the_latest_path_is_queued() {
    // R1.4
    let mut node = Linked::new(open_peering());
    let own = node.uid();
    node.link_below(2, B);
    node.link_above(3, A, &[]);
    node.links.retain(|link| *link != 2); // This link is blocked.
    for root in 0xd..0xf {
        node.receive(3, &path(A, &[NodeId(root)]));
    }
    let sent = sent_to(&node.event(replayed(2)), 2);
    assert_eq!(sent, [path(own, &[NodeId(0xe), A])]);
}

#[test]
fn dials_are_postponed_after_cutting_a_ring() {
    // R1.3, G1.1: after seven changes of the root, probes are delayed by at least 12.8 s.
    let mut node = Linked::new(open_peering());
    let own = node.uid();
    node.link_above(3, A, &[]);
    for root in (1..8).map(|n| NodeId(0x100 + n)).chain([own]) {
        node.receive(3, &path(A, &[root]));
    }
    assert_eq!(node.world.node.upstream(), None);
    let dial = Output::Dial { peer: PeerId(3) };
    assert!(!node.wait(Duration::from_millis(12_799)).contains(&dial));
    assert!(node.wait(Duration::from_secs(116)).contains(&dial));
}

#[test]
fn a_peer_in_the_same_tree_is_probed_rarely() {
    // G1.1, G1.10: the pause grows up to five minutes. An unreachable peer is dialed every 30 s.
    let mut node = Linked::new(open_peering());
    let (first, second, third) = (PeerId(1), PeerId(2), PeerId(3));
    node.link_above(1, A, &[]);
    let peers = vec![first, second, third];
    let mut outputs = node.event(Event::Peers { peers });
    let mut dials = [Vec::new(), Vec::new()];
    let mut conn = 10;
    let mut root = A;
    for at in 0..2_000 {
        if at == 1_500 {
            // The root changes, so all peers are probed again.
            let mut waits = dials[0].windows(2).map(|pair| pair[1] - pair[0]);
            assert!(waits.next_back() >= Some(225), "{dials:?}");
            assert!(waits.all(|wait| wait <= 380), "{dials:?}");
            assert!(dials[0].len() < 20, "{dials:?}");
            dials[0].clear();
            root = NodeId(0xd);
            outputs.extend(node.receive(1, &path(A, &[root])));
        }
        outputs.extend(node.wait(SECOND));
        for output in std::mem::take(&mut outputs) {
            if output == (Output::Dial { peer: second }) {
                dials[0].push(at);
                conn += 1;
                node.event(dialed(conn, second));
                if dials[0].len() == 2 {
                    // R1.1: this node is above the peer, so both are in the same tree.
                    let (conn, how) = (ConnId(conn), Ending::CloseFrame(4010));
                    outputs.extend(node.event(Event::Closed { conn, how }));
                } else {
                    let answer = handshake(B, &[root], node.world.now.unix);
                    outputs.extend(node.receive(conn, &answer));
                }
            }
            if output == (Output::Dial { peer: third }) {
                dials[1].push(at);
                outputs.extend(node.event(unreachable(third)));
            }
            assert_ne!(output, Output::Dial { peer: first });
        }
    }
    assert!(dials[0][0] <= 1_503, "{dials:?}");
    let waits = dials[1].windows(2).map(|pair| pair[1] - pair[0]);
    assert!(waits.clone().all(|wait| wait <= 39), "{dials:?}");
    assert!(dials[1].len() > 2_000 / 40, "{dials:?}");
}

#[test]
fn suspect_timeout() {
    // R1.1, R1.6: a node above dials this one, so the upstream may be dead.
    let mut node = Linked::new(open_peering());
    node.answers = false;
    node.link_above(1, A, &[B]);
    let outputs = node.link_below(2, B);
    assert!(outputs.contains(&Output::Ping { conn: ConnId(1) }));
    assert_eq!(closes(&outputs, 2), Some(4010));
    // A second dial causes no second ping.
    assert_eq!(
        node.link_below(3, B),
        common::refusal(3, Violation::PeerLoop)
    );
    let outputs = node.wait(Duration::from_millis(9_999));
    assert_eq!(closes(&outputs, 1), None);
    let pinged = |output: &&Output| **output == Output::Ping { conn: ConnId(1) };
    assert_eq!(outputs.iter().filter(pinged).count(), 1, "U1.6: as ever");
    let outputs = node.wait(Duration::from_millis(1));
    assert_eq!(closes(&outputs, 1), Some(4005));
    assert_eq!(node.world.node.upstream(), None);
}

#[test]
fn a_tree_below_a_backbone_is_not_turned() {
    // G2.3
    let mut node = Linked::new(open_peering());
    node.link_above(1, A, &[NodeId(u128::MAX)]);
    node.link_below(2, B);
    assert_eq!(closes(&node.receive(2, &turn(B)), 2), Some(1000));
}

#[test]
fn dials_resume_if_the_turning_link_or_the_upstream_is_lost() {
    // G1.6
    for lost in [1, 2] {
        let mut node = Linked::new(open_peering());
        node.link_above(1, A, &[]);
        node.link_below(2, B);
        // Link 2 becomes the upstream link, and A does not answer the turn of link 1.
        node.receive(2, &turn(B));
        let dial = Output::Dial { peer: PeerId(1) };
        assert!(!node.wait(20 * SECOND).contains(&dial));
        let (conn, how) = (ConnId(lost), Ending::CloseFrame(1001));
        node.event(Event::Closed { conn, how });
        assert!(node.wait(20 * SECOND).contains(&dial), "link {lost}");
    }
}

#[test]
fn a_scheduled_probe_waits_for_a_turn_that_keeps_the_root() {
    // G1.6
    let mut node = Linked::new(open_peering());
    node.link_above(1, A, &[]);
    node.link_below(2, B);
    let peers = vec![PeerId(1), PeerId(2)];
    let mut outputs = node.event(Event::Peers { peers });
    let below_a = format!(r#"{{"uid":"{B}","peer":true,"path":["{A}"],"turn":true}}"#);
    outputs.extend(node.receive(2, &below_a));
    outputs.extend(node.wait(5 * SECOND));
    let is_dial = |output: &Output| matches!(output, Output::Dial { .. });
    assert!(!outputs.iter().any(is_dial));
    node.receive(1, &turn(A));
    assert!(node.wait(5 * SECOND).iter().any(is_dial));
}

/// U1.1
#[test]
fn a_node_without_an_upstream_takes_one_although_a_turn_is_unanswered() {
    let mut node = Linked::new(open_peering());
    node.link_above(1, A, &[]);
    node.link_below(2, B);
    node.receive(2, &turn(B));
    let (conn, how) = (ConnId(2), Ending::CloseFrame(1001));
    node.event(Event::Closed { conn, how });

    node.link_above(3, B, &[]);
    assert_eq!(node.world.node.path(), [B]);
}
