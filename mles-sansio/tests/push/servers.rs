//! Subscriptions on a node with peers or bridges.

use mles_sansio::NodeId;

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

/// The outputs of an entry from the upstream, which is this many seconds old.
fn receive(node: &mut Linked, uid: &str, origin: u128, age: u64, payload: &str) -> Vec<Output> {
    let ts = node.world.now.unix - age * 1_000_000;
    node.receive(1, &label(uid, "room", NodeId(origin), 1, ts));
    push_step(&mut node.world, text(1, payload))
}

#[test]
fn a_subscription_is_interest() {
    // N4.1
    let mut node = linked();
    assert_eq!(receive(&mut node, "bob", 1, 1, "from before the start"), []);
    assert_eq!(sent_to(&node.wait(60 * MINUTE), 1), NOTHING);
    let outputs = receive(&mut node, "bob", 2, 1, "hello");
    assert!(matches!(&outputs[..], [Output::Notify(it)] if it.count == 1));

    node.world.step(Input::Gone(endpoint("phone").into()));
    assert_eq!(
        sent_to(&node.wait(11 * MINUTE), 1),
        [leave(node.uid(), "room")]
    );
}

#[test]
fn a_message_from_days_ago_causes_no_notification() {
    // N4.1
    const DAY: u64 = 24 * 60 * 60;
    let mut node = linked();
    for _ in 0..26 {
        node.wait(60 * MINUTE);
    }
    assert_eq!(receive(&mut node, "bob", 1, DAY + 1, "yesterday"), []);
    let outputs = receive(&mut node, "bob", 2, DAY, "today");
    assert!(matches!(&outputs[..], [Output::Notify(it)] if it.count == 1));
}

#[test]
fn a_subscription_opens_a_bridge() {
    // N4.1
    let mut world = World::new(open_peering_with(|it| {
        it.bridges = vec!["wss://older.example".into()]
    }));
    let services = Services::new(vec!["push.example".into()]);
    let mut outputs = world.step(enable(services, stored()));
    outputs.extend(world.wait(SECOND));
    assert!(
        outputs
            .iter()
            .any(|it| matches!(it, mles_sansio::Output::DialBridge { .. }))
    );
}

/// The `sent` of a join of `phone` on `room` at a server. Python computed the hash.
fn tag(server: u64) -> String {
    format!("08635ada1be86447.{}", (1 << 52) + server)
}

/// Whether an entry from the upstream, with this `sent` and time stamp, ends a subscription.
fn ends(node: &mut Linked, origin: u128, sent: &str, ts: u64, payload: &str) -> bool {
    let label = label("alice", "room", NodeId(origin), 1, ts);
    node.receive(1, &label.replace('}', &format!(r#","sent":"{sent}"}}"#)));
    let outputs = push_step(&mut node.world, text(1, payload));
    matches!(outputs[..], [Output::Ended(_, Cause::Moved)])
}

#[test]
fn a_later_join_of_the_device_at_another_server_ends_the_subscription() {
    // N4.2. All of this happened before the node started.
    let (mut node, joined) = (linked(), stored()[0].renewed);
    let (alice, laptop) = (announcement("alice", "room"), format!("f{}", &tag(8)[1..]));
    assert!(!ends(&mut node, 1, "", joined + 1, &alice));
    assert!(!ends(&mut node, 2, &laptop, joined + 1, &alice));
    assert!(!ends(&mut node, 3, &tag(SERVER_ID), joined + 1, &alice));
    assert!(!ends(&mut node, 4, &tag(8), joined, &alice));
    assert!(!ends(&mut node, 5, &tag(8), joined + 1, "a message"));
    assert!(ends(&mut node, 6, &tag(8), joined + 1, &alice));
}

#[test]
fn a_dormant_subscription_also_moves() {
    // N4.2
    let (mut node, joined) = (linked(), stored()[0].renewed);
    node.world.set_rules(vec![]);
    let alice = announcement("alice", "room");
    assert!(ends(&mut node, 1, &tag(8), joined + 1, &alice));
}

#[test]
fn the_time_of_the_join_counts_and_not_that_of_leaving() {
    // N4.2. The clock of the upstream is ahead.
    let (mut node, alice) = (linked(), announcement("alice", "room"));
    let ahead = node.world.now.unix + 5_000_000;
    ends(&mut node, 1, "", ahead, "a message");
    node.world.open(2);
    let header = json!({"uid": "alice", "channel": "room", "push": member("phone")});
    node.receive(2, &header.to_string());
    node.wait(20 * SECOND);
    node.event(close_frame(2));
    assert!(!ends(&mut node, 2, &tag(8), ahead, &alice));
    assert!(ends(&mut node, 3, &tag(8), ahead + 2, &alice));
}

#[test]
fn only_servers_get_the_tag_of_a_join() {
    // N4.2
    let none = json!({"endpoint": endpoint("phone"), "for": "none"});
    let mut unknown = member("phone");
    unknown["endpoint"] = json!("https://other.example/phone");
    for (push, tags) in [(member("phone"), 1), (none, 1), (unknown, 0)] {
        let mut node = linked();
        node.world.open(2);
        let header = json!({"uid": "alice", "channel": "room", "push": push});
        let said = sent_to(&node.receive(2, &header.to_string()), 1).concat();
        assert_eq!(said.matches(&tag(SERVER_ID)).count(), tags, "{said}");
        assert_eq!(said.matches("sent").count(), tags, "{said}");

        node.world.open(3);
        let header =
            json!({"uid": "bob", "channel": "room", "live": "x", "entries": "token-of-bob-1234"});
        let replay = sent_to(&node.receive(3, &header.to_string()), 3).concat();
        assert!(replay.contains(r#"{"uid":"alice","ts""#), "{replay}");
        assert!(!replay.contains("sent"), "{replay}");
    }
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
