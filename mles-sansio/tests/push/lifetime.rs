//! Renewal, the warning before the expiry, and dormant subscriptions.

use super::*;

const HOUR: Duration = Duration::from_secs(60 * 60);

/// A server with this shared key, started this long after the first one.
fn start(key: &str, later: Duration, file: Vec<Stored>) -> Host {
    let mut world = World::with(|config| config.key = Key::new(key.as_bytes()));
    world.advance(later);
    Host::with_file(world, file)
}

fn subscribed() -> Host {
    let mut host = start("key", Duration::ZERO, Vec::new());
    host.subscribe("alice", "key", "phone");
    host
}

#[test]
fn a_device_is_warned_once_a_week_before_the_expiry() {
    // N3.4, N3.5
    let mut host = subscribed();
    host.wait(83 * DAY - HOUR);
    assert_eq!(host.take_log(), NOTHING);
    host.wait(HOUR);
    assert_eq!(host.take_log(), ["phone room Expiring"]);
    let mut host = start("key", 84 * DAY, host.file);
    host.wait(6 * DAY - HOUR);
    assert_eq!(host.take_log(), NOTHING);
    host.wait(HOUR);
    assert_eq!(host.take_log(), ["phone room Ended(Expired)"]);
}

#[test]
fn a_delivered_notification_renews() {
    // N3.4
    let mut host = subscribed();
    host.wait(89 * DAY);
    host.input(Input::Delivered(host.stored[0].clone()));
    let mut host = start("key", (89 + 82) * DAY, host.file);
    assert_eq!(host.take_log(), NOTHING);
    host.wait(DAY);
    assert_eq!(host.take_log(), ["phone room Expiring"]);
}

#[test]
fn a_present_device_is_not_warned() {
    // N3.5
    let world = World::with(|config| config.ping_interval = 100 * DAY);
    let mut host = Host::with_file(world, Vec::new());
    host.join("alice", "room", "", &member("display"));
    host.wait(91 * DAY);
    assert_eq!(host.take_log(), NOTHING);
}

#[test]
fn a_start_with_a_wrong_date_ends_nothing() {
    // N3.4
    let right = subscribed().file;
    let mut wrong = start("key", 100 * DAY, right.clone());
    wrong.wait(DAY);
    assert_eq!(wrong.take_log(), ["phone room Expiring"]);
    assert_eq!(start("key", DAY, wrong.file).file, right);
}

#[test]
fn a_start_with_a_wrong_key_ends_nothing() {
    // N3.2
    let mut wrong = start("typo", DAY, subscribed().file);
    wrong.say("bob", "typo", "secret");
    assert_eq!(wrong.take_log(), ["phone room Dormant(NoAccess)"]);
    assert_eq!(wrong.take(), NOTHING);
    let mut right = start("key", 2 * DAY, wrong.file);
    right.say("bob", "key", "hello");
    assert_eq!(right.take_log(), ["phone room Resumed"]);
    assert_eq!(right.take(), ["phone room bob: hello (1)"]);
    assert_eq!(right.file[0].dormant, None);
}

#[test]
fn a_subscription_is_dormant_for_seven_days_across_restarts() {
    // N3.2
    let first = start("new", DAY, subscribed().file);
    let mut host = start("new", 5 * DAY, first.file);
    host.wait(3 * DAY - HOUR);
    assert_eq!(host.take_log(), ["phone room Dormant(NoAccess)"]);
    host.wait(HOUR);
    assert_eq!(host.take_log(), ["phone room Ended(NoAccess)"]);
    assert_eq!(host.world.waits(), None);
}

#[test]
fn a_stored_subscription_with_an_unknown_service_or_an_invalid_channel() {
    // N1.3, N3.2
    let mut file = [subscribed().file, subscribed().file].concat();
    Arc::make_mut(&mut file[0].subscription).endpoint = "https://other.example/tablet".into();
    Arc::make_mut(&mut file[1].subscription).channel = "".into();
    assert_eq!(
        start("key", DAY, file).take_log(),
        [
            "tablet room Dormant(UnknownService)",
            "phone  Ended(Invalid)"
        ]
    );
}

/// `printf 'room\0https://push.example/phone' | sha256sum | head -c 16`
const PHONE_IN_ROOM: &str = "08635ada1be86447";

#[test]
fn a_device_ends_only_its_own_subscriptions_from_another_channel() {
    // N3.1
    for (device, left, expected) in [
        ("phone", json!(format!("? {PHONE_IN_ROOM}")), "phone hall"),
        ("tablet", json!(PHONE_IN_ROOM), "phone room, tablet hall"),
        ("phone", json!("0123456789abcdef"), "phone hall, phone room"),
        ("phone", json!([PHONE_IN_ROOM]), "phone hall, phone room"),
    ] {
        let (mut host, mut push) = (subscribed(), member(device));
        push["left"] = left;
        host.join("alice", "hall", "key", &push);
        assert_eq!(host.subscriptions().join(", "), expected, "{push}");
    }
}

#[test]
fn a_device_that_subscribes_to_a_channel_has_not_left_it() {
    // N1.1, N3.1
    let (mut host, mut push) = (subscribed(), member("phone"));
    push["left"] = json!(PHONE_IN_ROOM);
    host.join("alice", "room", "key", &push);
    assert_eq!(host.subscriptions(), ["phone room"]);
}
