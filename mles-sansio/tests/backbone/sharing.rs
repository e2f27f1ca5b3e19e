//! Hosts on one engine without faults: they share messages and history.

use super::{LIMITS, hosts};

#[test]
fn a_message_crosses_and_a_newcomer_gets_the_history() {
    let mut net = hosts(2, LIMITS);
    let (alice, bob) = (net.join(0, "alice", "room"), net.join(1, "bob", "room"));
    net.settle(1);
    net.say(alice, "Hello Bob!");
    net.settle(1);
    net.say(bob, "Hello Alice!");
    net.settle(1);
    assert_eq!(net.messages(bob), ["Hello Bob!"]);
    assert_eq!(net.messages(alice), ["Hello Alice!"]);
    let carol = net.join(1, "carol", "room");
    net.settle(1);
    assert_eq!(net.messages(carol), ["Hello Bob!", "Hello Alice!"]);
}
