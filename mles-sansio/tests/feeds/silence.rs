//! Silence alarms. The tests start at 22:13:20 UTC on 14 November 2023.

use std::time::Duration;

use mles_sansio::Output;
use mles_sansio::alert::{Alert, Priority};
use mles_sansio::history::StoredState;
use mles_sansio::silence::{self, Expectations};
use mles_sansio::unstable::sequence::{State, Version};

use super::harness::{MINUTE, Server, config, pattern};
use crate::common::{World, text_of};

const SECOND: Duration = Duration::from_secs(1);
const NOTHING: [&str; 0] = [];

fn expectations() -> Expectations {
    let rules = [
        ("house.*", Some(20 * MINUTE)),
        ("house.door", None),
        ("house.fast.*", Some(MINUTE)),
        ("backup", Some(24 * 60 * MINUTE)),
    ];
    let rules = rules.map(|(channels, span)| (pattern(channels), span));
    Expectations::new(rules.into(), "house.alarms".into())
}

fn server() -> Server {
    Server::new(mles_sansio::Config {
        expectations: Some(expectations()),
        ..config(9)
    })
}

fn alarms(server: &Server) -> Vec<String> {
    let records = server.records.iter();
    let alarms = records.filter(|(channel, _)| &**channel == "house.alarms");
    alarms.map(|(_, it)| text_of(&it.frame)).collect()
}

/// The titles of the messages that the alarm channel gets in this time.
fn wait(server: &mut Server, span: Duration) -> Vec<String> {
    let before = alarms(server).len();
    server.wait(span);
    let title = |text: &String| Alert::parse(text).title.unwrap().to_owned();
    alarms(server)[before..].iter().map(title).collect()
}

#[test]
fn a_silent_channel_raises_one_alarm_and_one_recovery() {
    let mut server = server();
    server.post("house.pump=on house.door=open other=1");
    assert_eq!(wait(&mut server, 19 * MINUTE), NOTHING);
    server.post("house.pump=off");
    assert_eq!(wait(&mut server, 20 * MINUTE - SECOND), NOTHING);
    assert_eq!(wait(&mut server, SECOND), ["house.pump is silent"]);
    assert_eq!(wait(&mut server, 600 * MINUTE), NOTHING);
    server.post("house.pump=on house.pump=off");
    server.wait(MINUTE);
    let texts = alarms(&server);
    let [alarm, recovery] = [0, 1].map(|at| Alert::parse(&texts[at]));
    assert_eq!((texts.len(), alarm.priority), (2, Priority::High));
    assert_eq!(
        alarm.text,
        "No message since 2023-11-14 22:32 UTC; one is expected every 20m."
    );
    assert_eq!(recovery.title, Some("house.pump is back"));
    assert_eq!(
        recovery.text,
        "It had been silent since 2023-11-14 22:32 UTC."
    );
    let [alarm, recovery] = [alarm, recovery].map(|it| Version::of(&it).unwrap());
    let first = server
        .records
        .iter()
        .find(|(_, it)| text_of(&it.frame) == texts[0]);
    assert_eq!((&recovery.id, recovery.state), (&alarm.id, State::Resolved));
    assert_eq!(recovery.first, Some(first.unwrap().1.id()));
    assert_eq!(wait(&mut server, 20 * MINUTE), ["house.pump is silent"]);
}

#[test]
fn the_longest_prefix_applies_and_an_exact_name_needs_no_first_message() {
    let mut server = server();
    server.post("house.fast.a=1");
    assert_eq!(wait(&mut server, MINUTE), ["house.fast.a is silent"]);
    assert_eq!(wait(&mut server, 24 * 60 * MINUTE), ["backup is silent"]);
}

#[test]
fn a_restart_repeats_no_alarm_and_forgets_no_recovery() {
    let mut server = server();
    server.post("house.pump=on");
    assert_eq!(wait(&mut server, 21 * MINUTE), ["house.pump is silent"]);
    server.restart(MINUTE);
    assert_eq!(wait(&mut server, 60 * MINUTE), NOTHING);
    server.post("house.pump=on");
    assert_eq!(wait(&mut server, SECOND), ["house.pump is back"]);
}

#[test]
fn after_a_long_stop_the_senders_have_their_interval_to_return() {
    let mut server = server();
    server.post("house.pump=on house.boiler=on");
    server.restart(600 * MINUTE);
    assert_eq!(wait(&mut server, 19 * MINUTE), NOTHING);
    server.post("house.pump=on");
    assert_eq!(wait(&mut server, MINUTE), ["house.boiler is silent"]);
}

#[test]
fn a_restart_postpones_an_alarm_by_at_most_two_hours() {
    let mut server = server();
    server.post("backup=done");
    server.restart(23 * 60 * MINUTE);
    assert_eq!(wait(&mut server, 119 * MINUTE), NOTHING);
    assert_eq!(wait(&mut server, MINUTE), ["backup is silent"]);
}

#[test]
fn a_jump_of_the_date_raises_no_alarm() {
    let mut server = server();
    server.post("house.pump=on");
    server.world.now.unix += 3_600_000_000;
    assert_eq!(wait(&mut server, 19 * MINUTE), NOTHING);
}

#[test]
fn a_forgotten_channel_raises_no_alarm() {
    let mut server = server();
    server.post("house.pump=on");
    server.step(silence::Input::Forget("house.pump".into()));
    assert_eq!(wait(&mut server, 60 * MINUTE), NOTHING);
    assert!(server.watches.is_empty());
}

#[test]
fn a_power_cut_raises_ten_alarms_each_second() {
    let mut server = server();
    (0..30).for_each(|it| server.post_at_once(&format!("house.fast.{it}=1")));
    assert_eq!(wait(&mut server, MINUTE).len(), 1);
    assert_eq!(wait(&mut server, SECOND).len(), 10);
    assert_eq!(wait(&mut server, MINUTE).len(), 19);
}

/// V2.6, B1.2
#[test]
fn a_watched_channel_is_bridged_after_a_restart() {
    let mut world = World::with(|config| {
        config.expectations = Some(expectations());
        config.bridges = vec!["there".into()];
    });
    let stored = StoredState {
        watches: vec![silence::Watch::new("house.pump".into(), None)],
        ..StoredState::default()
    };
    world.restore_state(stored, []);
    let outputs = world.wait(SECOND);
    let is_dial = |output: &Output| matches!(output, Output::DialBridge { .. });
    assert!(outputs.iter().any(is_dial), "{outputs:?}");
}

#[test]
fn a_recovery_resolves_an_alarm_that_has_left_the_history() {
    let mut server = server();
    server.post("house.pump=on");
    server.wait(20 * MINUTE);
    let alarm = server.records.last().unwrap().1.id();
    (0..10).for_each(|number| server.post(&format!("house.alarms={number}")));
    server.post("house.pump=on");
    server.wait(MINUTE);

    let recovery = alarms(&server).pop().unwrap();
    let version = Version::of(&Alert::parse(&recovery)).unwrap();
    assert_eq!((version.first, version.is_calmed), (Some(alarm), true));
}
