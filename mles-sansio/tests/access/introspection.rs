//! What a client learns about its own key (`spec/introspection.md`).

use std::sync::Arc;
use std::time::Duration;

use mles_sansio::access::{Channels, Rights, Rule, Rules};
use mles_sansio::{Event, Input, Output, auth};
use serde_json::{Value, json};

use super::{key, rule};
use crate::common::{World, text};

/// The JSON frames of a step, and its close codes.
fn replies(world: &mut World, input: impl Into<Input>) -> Vec<Value> {
    let mut replies = Vec::new();
    for output in world.step(input) {
        if let Output::Send { frames, .. } = output {
            let parsed = frames
                .iter()
                .map(|frame| serde_json::from_slice::<Value>(&frame.payload));
            replies.extend(parsed.flatten());
        } else if let Output::Close { why, .. } = output {
            replies.push(why.code().into());
        }
    }
    replies
}

fn auth_of(uid: &str, channel: &str, secret: &str) -> String {
    format!("{:x}", auth::hash(uid, channel, key(secret).as_ref()))
}

fn first_frame(world: &mut World, conn: u64, frame: &Value) -> Vec<Value> {
    world.open(conn);
    replies(world, text(conn, &frame.to_string()))
}

fn query(channel: &str, secret: &str) -> Value {
    json!({"query": channel, "auth": auth_of("\0", channel, secret)})
}

fn join(world: &mut World, conn: u64, uid: &str, access: bool) -> Value {
    let auth = auth_of(uid, "room", "bob");
    let header = json!({"uid": uid, "channel": "room", "auth": auth, "entries": "token", "sent": 0, "access": access});
    first_frame(world, conn, &header).remove(0)
}

fn bob(channel: &str, name: Option<&str>) -> Rule {
    let mut rule = rule("bob", Rights::ReadWrite);
    rule.channels = vec![Channels::One(channel.into())];
    rule.name = name.map(Into::into);
    rule
}

fn change(world: &mut World, rules: Vec<Rule>) -> Vec<Value> {
    replies(world, Input::SetRules(Arc::new(Rules::new(rules))))
}

/// A10.2, A10.3
#[test]
fn a_description_has_only_the_current_rules_of_its_key() {
    let mut world = World::with(|_| {});
    let (mut own, mut expired) = (bob("a\"b", Some("Bob")), bob("past", None));
    own.channels.push(Channels::Prefix("house.".into()));
    (own.may_moderate, expired.end) = (true, Some(0));
    world.set_rules(vec![
        own,
        expired,
        rule("eva", Rights::Read),
        rule("", Rights::Read),
    ]);
    let replies = first_frame(&mut world, 1, &query("", "bob"));
    let own = json!({"name": "Bob", "permissions": ["read", "write", "moderate"], "channels": ["a\"b"], "prefixes": ["house."]});
    let description =
        json!({"rules": [own], "private": false, "name": "Bob", "access": replies[0]["access"]});
    assert_eq!(replies, [description, json!(1000)]);
}

/// A10.2
#[test]
fn a_query_requires_a_current_key_and_its_own_auth() {
    let mut world = World::with(|_| {});
    assert_eq!(first_frame(&mut world, 0, &query("", "bob")), [4000]);
    let mut expired = rule("eva", Rights::Read);
    expired.end = Some(0);
    world.set_rules(vec![bob("room", None), expired, rule("", Rights::Read)]);
    let of_a_join = json!({"query": "Bobroom", "auth": auth_of("Bob", "room", "bob")});
    let frames = [
        query("", "eva"),
        query("", "wrong"),
        query("", ""),
        of_a_join,
    ];
    for (conn, frame) in (1..).zip(frames) {
        assert_eq!(first_frame(&mut world, conn, &frame), [4001], "{frame}");
    }
}

/// A10.4
#[test]
fn the_name_is_that_for_the_channel() {
    let mut world = World::with(|_| {});
    world.set_rules(vec![
        bob("free", None),
        bob("home", Some("Dad")),
        bob("work", Some("Bob")),
    ]);
    let cases = [
        ("free", None),
        ("work", Some("Bob")),
        ("other", Some("Dad")),
    ];
    for (conn, (channel, name)) in (1..).zip(cases) {
        let replies = first_frame(&mut world, conn, &query(channel, "bob"));
        assert_eq!(replies[0]["name"].as_str(), name);
    }
}

/// A10.4
#[test]
fn an_open_channel_has_a_name_only_if_the_name_adds_a_permission() {
    for (open, channel, name) in [
        (Rights::ReadWrite, "room", None),
        (Rights::Read, "room", Some("Bob")),
        (Rights::Read, "lobby", None),
        (Rights::ReadWrite, "", Some("Bob")),
    ] {
        let mut world = World::with(|_| {});
        world.set_rules(vec![bob("room", Some("Bob")), rule("", open)]);
        let replies = first_frame(&mut world, 1, &query(channel, "bob"));
        assert_eq!(replies[0]["name"].as_str(), name, "{open} {channel}");
    }
}

/// A11.1, A11.2
#[test]
fn only_a_session_that_asks_hears_of_changes_to_its_own_key() {
    let mut world = World::with(|_| {});
    let mut room = bob("room", None);
    world.set_rules(vec![room.clone()]);
    let before = join(&mut world, 1, "asks", true)["access"].clone();
    assert_eq!(join(&mut world, 2, "old", false), json!({"accepted": 0}));
    assert!(change(&mut world, vec![room.clone(), rule("eva", Rights::Read)]).is_empty());

    (room.rights, room.may_moderate) = (Rights::Read, true);
    let notices = change(&mut world, vec![room]);
    let after = &first_frame(&mut world, 3, &query("", "bob"))[0]["access"];
    assert!(before.is_string() && before != *after);
    assert_eq!(
        notices,
        [json!({"access": after, "rights": "read", "moderate": true})]
    );
}

/// A11.2
#[test]
fn the_tag_changes_when_the_rule_of_another_channel_expires() {
    let mut world = World::with(|_| {});
    let mut party = bob("party", None);
    party.end = Some(world.now.unix + 1);
    world.set_rules(vec![bob("room", None), party]);
    let answer = join(&mut world, 1, "Bob", true);
    world.advance(Duration::from_secs(1));
    assert_ne!(
        replies(&mut world, Event::Timeout)[0]["access"],
        answer["access"]
    );
}
