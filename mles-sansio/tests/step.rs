//! Refusals by the access rules, as `Node::step` reports them.

use std::sync::Arc;

use mles_sansio::access::{Denial, Rights, Rules};
use mles_sansio::{CloseReason, Config, ConnId, Event, Input, Notice, Output};

use crate::common::{World, frame, text};
use crate::recording::inputs::{header, rule};

/// A node on which the key `red` may read `room`, and `blue` may write there. Connection 1 is open.
fn world() -> World {
    let mut world = World::new(Config {
        store_history: true,
        ..Config::default()
    });
    let rules = [("red", Rights::Read), ("blue", Rights::Write)];
    let rules = rules.map(|(key, rights)| rule(key, rights, Some("room"), None, None));
    let rules = Arc::new(Rules::new(rules.into()));
    assert_eq!(world.step(Input::SetRules(rules)), []);
    world.open(1);
    world
}

fn join(channel: &str, key: &str) -> Event {
    frame(1, header("alice", channel, key, ""))
}

#[track_caller]
fn assert_denied(outputs: &[Output], denial: Denial, reason: &str) {
    let [Output::Close { conn, why }, rest @ ..] = outputs else {
        panic!("{outputs:?}");
    };
    let CloseReason::Denied(refusal) = why else {
        panic!("{why:?}");
    };
    assert_eq!((*conn, refusal.denial), (ConnId(1), denial));
    assert_eq!(why.code(), 4001);
    assert!(why.reason().starts_with(reason), "{}", why.reason());
    let is_left = |it: &Output| matches!(it, Output::Notice(Notice::Left { .. }));
    assert!(rest.iter().all(is_left), "{rest:?}");
}

#[test]
fn a_key_for_another_channel_gets_its_own_reason() {
    // A4.4
    let outputs = world().step(join("hall", "red"));
    let reason = "this key is not for this channel";
    assert_denied(&outputs, Denial::OtherChannel, reason);
}

#[test]
fn a_read_only_key_gets_its_own_reason() {
    // A5.1
    let mut world = world();
    world.step(join("room", "red"));
    let mut outputs = world.step(text(1, "hello"));
    outputs.retain(|it| !matches!(it, Output::Discard { .. }));
    assert_denied(&outputs, Denial::ReadOnly, "this key may only read");
}
