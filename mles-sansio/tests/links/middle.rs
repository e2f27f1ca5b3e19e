//! A node between a peer below and an upstream that answers no join.

use mles_sansio::{Config, Event, Output};

use super::frames::{done, join, turn};
use super::harness::{A, B, Linked, SECOND, closes, sent_to};
use crate::common::{lost, open_peering, open_peering_with, text};

/// A is above on connection 1, B below on 2, and alice waits for history on 3.
fn middle(config: Config) -> Linked {
    let mut node = Linked::new(config);
    node.link_above(1, A, &[]);
    node.link_below(2, B);
    node.world.join(3, "alice", "room");
    node
}

/// S3.2
#[test]
fn a_repeated_join_does_not_postpone_done() {
    let mut node = middle(open_peering());
    node.receive(2, &join(B, "room", &[]));
    node.wait(SECOND);
    node.receive(2, &join(B, "room", &[]));
    assert_eq!(sent_to(&node.wait(SECOND), 2), [done(node.uid(), "room")]);
}

/// U1.5
#[test]
fn an_upstream_by_a_turn_does_not_depend_on_the_list() {
    let mut node = middle(open_peering());
    // The first frame of A confirms the turn that B has caused.
    for (conn, uid) in [(2, B), (1, A), (1, A)] {
        node.receive(conn, &turn(uid));
    }
    assert_eq!(node.world.node.upstream(), Some(A));
    assert_eq!(closes(&node.event(Event::Peers { peers: vec![] }), 1), None);
}

/// B1.2
#[test]
fn a_channel_is_bridged_when_the_upstream_is_lost() {
    let mut node = middle(open_peering_with(|it| {
        it.bridges = vec!["wss://there".into()]
    }));
    let is_dial = |it: &Output| matches!(it, Output::DialBridge { .. });
    assert!(node.world.event(lost(1)).iter().any(is_dial));
}

/// S1.4, W1.4
#[test]
fn a_joiner_gets_nothing_of_its_own_when_the_node_id_changes() {
    let mut node = middle(open_peering());
    let former = node.uid();
    node.receive(2, &join(B, "room", &[(former, (1 << 53) - 1)]));
    let outputs = node.event(text(3, "hello"));
    assert_ne!(node.uid(), former);
    assert_eq!(sent_to(&outputs, 3), [""; 0]);
}
