//! Refusals by the access rules, as `Node::step` and the released methods report them.

use std::sync::Arc;

use mles_sansio::access::{Denial, Rights, Rules};
use mles_sansio::publish::Rejection;
use mles_sansio::{
    Action, CloseReason, Closing, Config, ConnId, Event, Frame, Input, Notice, Output, Violation,
};

use crate::common::{World, frame, text};
use crate::recording::inputs::{caller, header, rule};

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
    let [
        Output::Decision(decision),
        Output::Close { conn, why },
        rest @ ..,
    ] = outputs
    else {
        panic!("{outputs:?}");
    };
    assert_eq!((decision.conn, decision.denial), (ConnId(1), Some(denial)));
    assert_eq!((*conn, *why), (ConnId(1), CloseReason::Denied(denial)));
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

#[test]
fn handle_reports_a_refusal_as_a_violation_and_a_decision() {
    for (key, violation, denial) in [
        ("red", Violation::AuthMismatch, Denial::OtherChannel),
        ("", Violation::AuthMissing, Denial::NoKey),
    ] {
        let World { mut node, now } = world();
        let mut actions = node.handle(now, join("hall", key));
        let decisions = Vec::from_iter(actions.take_decisions());
        let conn = ConnId(1);
        let why = Closing::Violation(violation);
        let notice = Action::Notice(Notice::Violated { conn, violation });
        assert_eq!(
            Vec::from_iter(actions),
            [notice, Action::Close { conn, why }]
        );
        assert!(matches!(&decisions[..], [it] if it.denial == Some(denial)));
    }
}

#[test]
fn publish_returns_the_answer_beside_the_actions() {
    let World { mut node, now } = world();
    let hello = Frame::text("hello");
    let (result, actions) = node.publish(now, &caller("room", "blue", None), hello.clone());
    let (id, actions) = (result.unwrap().id, Vec::from_iter(actions));
    let [Action::StoreHistory { entry, .. }] = &actions[..] else {
        panic!("{actions:?}");
    };
    assert_eq!((entry.id(), &entry.frame), (id, &hello));

    let (result, actions) = node.publish(now, &caller("room", "red", None), hello);
    assert_eq!(actions.count(), 0);
    assert!(matches!(result, Err(Rejection::Denied(it)) if it.denial == Denial::ReadOnly));
}
