//! Subscriptions on a node with peers or bridges.

use mles_sansio::{Action, NodeId};

use super::*;
use crate::common::{open_peering, open_peering_with};
use crate::links::frames::{done, join, label, leave};
use crate::links::harness::{A, Linked, sent_to};

/// What a server has stored for the phone of alice.
fn stored() -> Vec<Arc<Subscription>> {
    let mut host = Host::new();
    host.subscribe("alice", "", "phone");
    host.stored
}

/// A node that has restarted with that subscription, and has joined `room` at its upstream.
fn linked() -> Linked {
    let mut node = Linked::new(open_peering());
    node.world.advance(MINUTE);
    node.world = Host::restored(node.world, stored()).world;
    let said = sent_to(&node.link_above(1, A, &[]), 1);
    assert!(said.contains(&join(node.uid(), "room", &[])), "{said:?}");
    node.receive(1, &join(A, "room", &[]));
    node.receive(1, &done(A, "room"));
    node
}

/// The effects of an entry from the upstream, which is this many seconds old.
fn receive(node: &mut Linked, uid: &str, origin: u128, age: u64, payload: &str) -> Vec<Effect> {
    let ts = node.world.now.unix - age * 1_000_000;
    node.receive(1, &label(uid, "room", NodeId(origin), 1, ts));
    node.receive(1, payload);
    node.world.node.push_effects().to_vec()
}

#[test]
fn a_subscription_is_interest() {
    // N4.1
    let mut node = linked();
    assert_eq!(receive(&mut node, "bob", 1, 1, "from before the start"), []);
    assert_eq!(sent_to(&node.wait(60 * MINUTE), 1), NOTHING);
    let effects = receive(&mut node, "bob", 2, 1, "hello");
    assert!(matches!(&effects[..], [Effect::Notify(it)] if it.count == 1));

    let (now, phone) = (node.world.now, endpoint("phone").into());
    node.world.node.forget_device(now, &phone).for_each(drop);
    assert_eq!(
        sent_to(&node.wait(11 * MINUTE), 1),
        [leave(node.uid(), "room")]
    );
}

#[test]
fn a_subscription_opens_a_bridge() {
    // N4.1
    let mut world = World::new(open_peering_with(|it| {
        it.bridges = vec!["wss://older.example".into()]
    }));
    let services = Services::new(vec!["push.example".into()]);
    let mut actions: Vec<_> = world
        .node
        .enable_push(world.now, services, stored())
        .collect();
    actions.extend(world.wait(SECOND));
    assert!(
        actions
            .iter()
            .any(|it| matches!(it, Action::DialBridge { .. }))
    );
}

#[test]
fn the_server_of_the_last_join_notifies() {
    // N4.2
    let mut node = linked();
    let (alice, other) = (
        announcement("alice", "room"),
        announcement("alice-2", "room"),
    );
    assert_eq!(receive(&mut node, "alice", 1, 1, &alice), []);
    node.wait(MINUTE);
    assert_eq!(receive(&mut node, "alice-2", 2, 0, &other), []);
    assert_eq!(receive(&mut node, "mallory", 3, 0, &alice), []);
    node.world.open(2);
    let header = json!({"uid": "alice", "channel": "room", "push": member("phone")});
    node.receive(2, &header.to_string());
    node.event(close_frame(2));
    node.wait(SECOND);
    assert_eq!(receive(&mut node, "alice", 4, 2, &alice), []);
    let effects = receive(&mut node, "alice", 5, 0, &alice);
    assert!(matches!(&effects[..], [Effect::Unsubscribed(_)]));
}

#[test]
fn local_messages_count_after_the_clock_was_set_back() {
    // N4.1 is about links only.
    let mut world = World::new(Config::default());
    world.advance(MINUTE);
    let mut host = Host::restored(world, stored());
    host.world.now.unix -= 1_000_000;
    host.say("bob", "", "hello");
    assert_eq!(host.take(), ["phone room bob: hello (1)"]);
}
