//! Priorities, reactions and mentions (spec: N2.6 to N2.8).

use mles_sansio::Event;
use mles_sansio::access::Rights;
use mles_sansio::push::{Input, Output};
use serde_json::Value;

use super::{DAY, Host, MINUTE, NOTHING, SECOND, endpoint, member, rule};
use crate::common::{START, binary, close_frame, text};

fn host() -> Host {
    let mut host = Host::new();
    host.subscribe("alice", "", "phone");
    host
}

/// N2.6
#[test]
fn low_priorities_and_reactions_are_silent() {
    let mut host = host();
    host.say("bob", "", "backup done (priority low)");
    host.say("bob", "", "tick (priority min)");
    host.say("bob", "", "bob: 👍 (reacts to 4f1c09ab77e2.813)");
    host.wait(DAY);
    assert_eq!(host.take(), NOTHING);
    host.say("bob", "", "well done (reacts to 4f1c09ab77e2.813)");
    assert!(host.take()[0].ends_with("(1)"));
    host.wait(DAY);
    let bob = host.join("bob", "room", "", &Value::Null);
    host.event(binary(
        bob,
        b"x\0a.txt\0\0+1 (reacts to 4f1c09ab77e2.813)\0note",
    ));
    assert_eq!(host.take().len(), 1, "a file is no reaction");
}

/// N2.6, N2.7
#[test]
fn an_alarm_between_two_messages_has_its_own_notification() {
    let mut host = host();
    host.say("bob", "", "one");
    let smoke = host.join("smoke", "room", "", &Value::Null);
    host.event(text(smoke, "**Fire**\nCellar (priority urgent)"));
    assert!(matches!(&host.last[..], [Output::Notify(it)]
        if it.alarm_slot.is_some() && it.latest.title.as_deref() == Some("Fire")));
    host.say("bob", "", "two");
    let expected = ["phone room bob: one (1)", "phone room smoke: Cellar (1)"];
    assert_eq!(host.take(), expected);
    host.wait(MINUTE);
    assert_eq!(host.take(), ["phone room bob: two (2)"]);
}

/// N2.7
#[test]
fn an_alarm_reaches_a_present_device_but_not_its_sender() {
    let mut host = host();
    host.join("carol", "room", "", &member("tablet"));
    host.say("alice", "", "help (priority high)");
    assert_eq!(host.take(), ["tablet room alice: help (1)"]);
}

/// N2.7
#[test]
fn beyond_its_allowance_the_newest_alarm_of_a_sender_waits() {
    let mut host = host();
    (1..=13).for_each(|it| host.say("loop", "", &format!("{it} (priority high)")));
    assert_eq!(host.take().len(), 10);
    host.say("smoke", "", "fire (priority urgent)");
    assert_eq!(host.take(), ["phone room smoke: fire (1)"]);
    host.wait(MINUTE - SECOND);
    assert_eq!(host.take(), NOTHING);
    host.wait(SECOND);
    assert_eq!(host.take(), ["phone room loop: 13 (1)"]);
    host.say("loop", "", "14 (priority high)");
    assert_eq!(host.take(), NOTHING);
    host.event(Event::Shutdown); // N2.5
    assert_eq!(host.take(), ["phone room loop: 14 (1)"]);
}

/// N2.8
#[test]
fn a_device_can_ask_for_mentions_and_alarms_only() {
    let mut host = Host::new();
    let mut field = member("phone");
    field["only"] = "mentions".into();
    let conn = host.join("Alice Miller", "room", "", &field);
    host.event(close_frame(conn));
    let mut host = Host::with_file(Host::new().world, host.file);
    host.say("bob", "", "hello");
    host.say("bob", "", "mail me at bob@alice.example");
    host.say("Alice Miller", "", "I am @alice");
    host.wait(DAY);
    assert_eq!(host.take(), NOTHING);
    host.say("bob", "", "dinner, @alice!");
    host.say("bob", "", "anybody?");
    host.say("smoke", "", "fire (priority urgent)");
    host.wait(DAY);
    let expected = [
        "phone room bob: dinner, @alice! (1)",
        "phone room smoke: fire (1)",
    ];
    assert_eq!(host.take(), expected);
}

/// N3.2, V4.5
#[test]
fn an_alarm_reaches_only_devices_that_may_read_it() {
    let mut host = Host::new();
    let soon = Some(START + 60_000_000);
    let (mut early, mut late) = (rule("early", Rights::Read), rule("late", Rights::Read));
    (early.end, late.from) = (soon, soon);
    host.set_rules(vec![early, late, rule("smoke", Rights::Write)]);
    host.subscribe("alice", "early", "phone");
    host.subscribe("bob", "late", "tablet");
    host.say("smoke", "smoke", "one (priority high)");
    assert_eq!(host.take(), ["phone room smoke: one (1)"]);
    host.world.advance(MINUTE);
    host.say("smoke", "smoke", "two (priority high)");
    assert_eq!(host.take(), ["tablet room smoke: two (1)"]);
}

/// V11.3
#[test]
fn an_edit_reaches_only_devices_that_may_read_its_original() {
    let mut host = Host::new();
    let mut late = rule("late", Rights::Read);
    late.from = Some(START + 60_000_000);
    host.set_rules(vec![late, rule("all", Rights::ReadWrite)]);
    host.subscribe("alice", "all", "phone");
    host.subscribe("bob", "late", "tablet");
    host.say("carol", "all", "one");
    let original = host.world.node.history("room").last().unwrap().id();
    host.wait(2 * MINUTE);
    host.take();

    host.say("carol", "all", &format!("two (corrects {original})"));
    host.wait(2 * MINUTE);
    let notified = host.take();
    let devices = Vec::from_iter(notified.iter().filter_map(|line| line.split(' ').next()));
    assert_eq!(devices, ["phone"]);
}

/// N2.7
#[test]
fn a_device_that_ends_during_an_alarm_is_left_out() {
    // One step notifies 1,024 devices.
    let (model, devices) = (
        host().stored.remove(0),
        (1000..2030).map(|it| it.to_string()),
    );
    let devices = Vec::from_iter(devices);
    let stored = devices.iter().map(|it| {
        let mut subscription = (*model).clone();
        (subscription.uid, subscription.endpoint) = (it.as_str().into(), endpoint(it).into());
        subscription.into()
    });
    let mut host = Host::restored(Host::new().world, stored.collect());
    host.wait(SECOND);
    let smoke = host.join("smoke", "room", "", &Value::Null);
    host.event(text(smoke, "fire (priority urgent)"));
    let is_waiting = |it: &&String| !host.notified.iter().any(|line| line.starts_with(*it));
    let gone = devices.iter().find(is_waiting).unwrap();
    host.input(Input::Gone(endpoint(gone).into()));
    host.wait(SECOND);
    assert_eq!(host.take().len(), 1029);
}

/// N2.7
#[test]
fn the_end_of_an_alarm_takes_its_slot_and_needs_no_allowance() {
    let mut host = host();
    let nas = host.join("nas", "room", "", &Value::Null);
    let eve = host.join("eve", "room", "", &Value::Null);
    let mut send = |conn, message: &str| {
        host.event(text(conn, message));
        match &host.last[..] {
            [Output::Notify(sent)] => Some((sent.latest.id, sent.alarm_slot.unwrap())),
            _ => None,
        }
    };
    let alarms = Vec::from_iter((0..11).filter_map(|_| send(nas, "down (priority high)")));
    let (id, slot) = alarms[5];
    let end = format!("up (tags sid~a,sid~:calmed) (priority min) (corrects {id})");
    assert_ne!(send(eve, &end).unwrap().1, slot);
    assert_eq!(send(nas, &end).unwrap().1, slot);
    assert_eq!(send(nas, &end), None, "an alarm ends only once");
    host.take();
    host.wait(MINUTE);
    assert_eq!(host.take(), ["phone room nas: down (1)"]);
}

/// The id of the newest message.
fn newest(host: &Host) -> mles_sansio::EntryId {
    host.world.node.history("room").last().unwrap().id()
}

/// N2.7
#[test]
fn a_waiting_urgent_alarm_yields_neither_to_a_lower_priority_nor_to_an_update() {
    let mut host = host();
    let hub = host.join("hub", "room", "", &Value::Null);
    (0..10).for_each(|_| host.event(text(hub, "garage (tags sid~g) (priority high)")));
    let garage = newest(&host);
    host.take();
    for message in [
        "smoke (priority urgent)".to_owned(),
        "door (priority high)".to_owned(),
        format!("garage 2 (tags sid~g) (priority urgent) (corrects {garage})"),
    ] {
        host.event(text(hub, &message));
    }
    for expected in ["phone room hub: smoke (1)", "phone room hub: garage 2 (1)"] {
        host.wait(MINUTE);
        assert_eq!(host.take(), [expected]);
    }
}

/// N2.7
#[test]
fn a_loud_update_takes_the_place_of_its_waiting_first_version() {
    let mut host = host();
    let hub = host.join("hub", "room", "", &Value::Null);
    (0..10).for_each(|_| host.event(text(hub, "door (priority high)")));
    host.take();

    host.event(text(hub, "warm (tags sid~t) (priority high)"));
    let first = newest(&host);
    let update = format!("hot (tags sid~t) (priority urgent) (corrects {first})");
    host.event(text(hub, &update));
    assert_eq!(host.take(), NOTHING);

    host.wait(DAY);
    assert_eq!(host.take(), ["phone room hub: hot (1)"]);
}

/// N2.7
#[test]
fn high_alarms_do_not_take_the_slot_of_an_urgent_one() {
    let mut host = host();
    let mut slots = (0..13).map(|count| {
        let priority = if count == 0 { "urgent" } else { "high" };
        let sender = host.join(&format!("s{count}"), "room", "", &Value::Null);
        host.event(text(sender, &format!("x (priority {priority})")));
        match &host.last[..] {
            [Output::Notify(sent)] => sent.alarm_slot,
            other => panic!("{other:?}"),
        }
    });
    let urgent = slots.next().unwrap();
    assert!(slots.all(|slot| slot != urgent));
}

/// N2.6
#[test]
fn a_waiting_notification_ends_with_its_alert() {
    let mut host = host();
    let hub = host.join("hub", "room", "", &Value::Null);
    let open_and_delete = |host: &mut Host, hub: u64, markers: &str, flags: &str| {
        host.event(text(hub, &format!("open (tags sid~g){markers}")));
        let id = newest(host);
        let end = format!("x (tags sid~g,sid~:deleted{flags}) (priority min) (corrects {id})");
        host.event(text(hub, &end));
    };
    host.event(text(hub, "washer"));
    (0..10).for_each(|_| host.event(text(hub, "x (priority high)")));
    host.take();
    open_and_delete(&mut host, hub, "", "");
    open_and_delete(&mut host, hub, " (priority high)", ",sid~:calmed");
    host.wait(DAY);
    assert_eq!(host.take(), NOTHING);

    let hub = host.join("hub", "room", "", &Value::Null);
    host.event(text(hub, "one"));
    host.event(text(hub, "two"));
    open_and_delete(&mut host, hub, "", "");
    open_and_delete(&mut host, hub, "", "");
    host.wait(MINUTE);
    assert_eq!(
        host.take(),
        ["phone room hub: one (2)", "phone room hub: two (3)"]
    );
}
