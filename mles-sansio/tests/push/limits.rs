//! How subscriptions end.

use mles_sansio::BATCH;
use mles_sansio::push::SUBSCRIPTIONS_MAX;

use super::*;

#[test]
fn a_subscription_ends_with_the_right_to_read() {
    // N1.1, N3.2
    let mut host = Host::new();
    let mut guest = rule("guest", Rights::Read);
    guest.end = Some(host.world.now.unix + 30_000_000);
    let (bob, sensor) = (
        rule("bob", Rights::ReadWrite),
        rule("sensor", Rights::Write),
    );
    host.set_rules(vec![
        bob.clone(),
        sensor,
        guest.clone(),
        rule("alice", Rights::Read),
    ]);
    for who in ["alice", "guest", "stranger"] {
        host.subscribe(who, who, who);
    }
    host.join("sensor", "room", "sensor", &member("sensor"));
    assert_eq!(host.subscriptions(), ["alice room", "guest room"]);
    host.say("bob", "bob", "one");
    assert_eq!(host.take().len(), 2);
    host.say("bob", "bob", "two");
    host.set_rules(vec![bob, guest]);
    assert_eq!(host.subscriptions(), ["guest room"]);
    host.wait(MINUTE);
    assert_eq!((host.subscriptions(), host.take()), (vec![], vec![]));
}

#[test]
fn a_restart_checks_each_subscription_again() {
    // N3.2
    let shared = |key: &str| World::with(|config| config.key = Key::new(key.as_bytes()));
    let ruled = |key: &str| {
        let mut world = shared("");
        world.set_rules(vec![rule(key, Rights::Read)]);
        world
    };
    let mut host = Host::restored(shared("old"), Vec::new());
    host.subscribe("alice", "old", "phone");
    for (world, kept) in [
        (shared("old"), 1),
        (shared(""), 1),
        (ruled("old"), 1),
        (shared("new"), 0),
        (ruled("new"), 0),
    ] {
        assert_eq!(
            Host::restored(world, host.stored.clone()).stored.len(),
            kept
        );
    }
    let mut world = shared("old");
    let outputs = push_step(&mut world, enable(Services::default(), host.stored));
    assert!(matches!(
        outputs[..],
        [Output::Ended(..) | Output::Dormant(..)]
    ));
}

#[test]
fn a_subscription_lasts_90_days_and_keeps_the_history() {
    // N3.4, N4.1
    let mut host = Host::new();
    host.subscribe("alice", "", "phone");
    host.wait(89 * DAY);
    host.subscribe("alice", "", "phone");
    host.wait(89 * DAY);
    assert_eq!(
        (host.stored.len(), host.world.node.stats().channels),
        (1, 1)
    );
    host.wait(2 * DAY);
    assert_eq!(
        (host.stored.len(), host.world.node.stats().channels),
        (0, 0)
    );
    assert_eq!(host.world.waits(), None);
}

#[test]
fn a_person_has_five_devices() {
    // N3.4
    let mut host = Host::new();
    host.subscribe("bob", "", "z");
    for (uid, device) in ["alice", "alice-2"].iter().cycle().zip("abcdeaf".chars()) {
        host.wait(SECOND);
        host.subscribe(uid, "", &device.to_string());
    }
    assert_eq!(
        host.subscriptions(),
        ["a", "c", "d", "e", "f", "z"].map(|it| format!("{it} room"))
    );
    assert_eq!(host.take_log(), ["b room Ended(Limit)"]);
}

#[test]
fn another_key_cannot_evict_the_devices_of_a_person() {
    // N3.4
    let mut host = Host::new();
    host.set_rules(vec![rule("own", Rights::Read), rule("guest", Rights::Read)]);
    host.subscribe("alice", "own", "phone");
    for device in ["a", "b", "c", "d", "e", "f"] {
        host.wait(SECOND);
        host.subscribe("alice-2", "guest", device);
    }
    assert_eq!(host.take_log(), ["a room Ended(Limit)"]);
}

#[test]
fn a_full_node_evicts_from_the_key_with_most_subscriptions() {
    // N3.4
    let rules = || {
        vec![
            rule("alice", Rights::ReadWrite),
            rule("guest", Rights::ReadWrite),
        ]
    };
    let mut host = Host::new();
    host.set_rules(rules());
    host.subscribe("alice", "alice", "phone");
    host.wait(SECOND);
    host.subscribe("guest", "guest", "first");
    let mut stored = host.stored.clone();
    for number in 2..SUBSCRIPTIONS_MAX {
        stored.push(Arc::new(Subscription {
            uid: format!("guest {number}").into(),
            endpoint: endpoint(&number.to_string()).into(),
            renewed: stored[1].renewed + 1,
            ..Subscription::clone(&stored[1])
        }));
    }
    host.world = World::new(Config::default());
    host.world.advance(MINUTE);
    host.set_rules(rules());
    let services = Services::new(vec!["push.example".into()]);
    host.world.step(enable(services, stored));
    host.world.settle();
    host.subscribe("guest 1", "guest", "last");
    assert_eq!(host.subscriptions(), ["last room", "phone room"]);

    // One message reaches all, in several events.
    let bob = host.join("bob", "room", "guest", &Value::Null);
    host.event(text(bob, "hello"));
    assert_eq!(host.notified.len(), BATCH);
    host.wait(Duration::ZERO);
    assert_eq!(host.notified.len(), SUBSCRIPTIONS_MAX);
}

#[test]
fn a_shutdown_sends_what_waits() {
    // N2.5
    let mut host = Host::new();
    for number in 0..=BATCH {
        host.subscribe(&format!("user {number}"), "", &number.to_string());
    }
    host.join("carol", "room", "", &member("silent"));
    let laptop = host.join("dave", "room", "", &member("laptop"));
    host.say("bob", "", "on battery");
    host.wait(SECOND);
    host.take();
    host.say("bob", "", "battery low");
    host.event(crate::common::pong(laptop));
    host.event(Event::Shutdown);
    let notified = host.take();
    assert_eq!(notified.len(), BATCH + 2);
    assert!(notified.iter().all(|it| it.ends_with("battery low (2)")));
    assert!(!notified.iter().any(|it| it.starts_with("laptop")));
    host.wait(MINUTE);
    assert_eq!((host.stored.len(), host.take()), (BATCH + 3, vec![]));
}
