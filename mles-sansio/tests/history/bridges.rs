//! Deleted messages and bridges (spec: V3.5).

use mles_sansio::Seed;
use mles_sansio::history::{Input, Retention};

use super::harness::{archive, config, erase};
use super::store::{ROOM, is_message};
use crate::net::Net;

/// A node with a bridge has accepted these messages, and has deleted the first.
fn after_deletion(texts: &[&str], is_bridge_open: bool) -> (Net, usize) {
    let mut config = config(9);
    config.bridges = vec!["wss://older.example".into()];
    config.archive = archive(Retention::Off);
    let mut net = Net::of([config]);
    let eve = net.foreign_join("eve", ROOM);
    let alice = net.join(0, "alice", ROOM);
    texts.iter().for_each(|text| net.say(alice, text));
    net.deliver_all();
    if is_bridge_open {
        net.settle(5);
    }
    let history = net.history(0, ROOM);
    let first = history.iter().find(|it| is_message(&it.frame)).unwrap();
    net.step(0, erase(first));
    (net, eve)
}

/// V3.5
#[test]
fn a_comparison_does_not_send_a_deleted_payload() {
    let (mut net, eve) = after_deletion(&["secret", "plain", "secret"], false);
    net.settle(5);
    assert_eq!(net.foreign_messages(eve), ["plain"]);
}

#[test]
fn a_deleted_payload_is_accepted_only_live() {
    let (mut net, eve) = after_deletion(&["secret", "plain"], true);
    let deletion = net.hosts[0].node.deletions().next().unwrap().clone();
    net.restart(0, &Seed([9; 32]), &[]);
    net.step(0, Input::RestoreDeletion(deletion));
    let bob = net.join(0, "bob", ROOM);
    net.settle(60);
    assert_eq!(net.messages(bob), ["plain"]);
    net.foreign_send(eve, "secret");
    net.settle(5);
    assert_eq!(net.messages(bob), ["plain", "secret"]);
}
