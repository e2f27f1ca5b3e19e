//! Notifications while their person reads on another device (spec: Y2.2).

use mles_sansio::access::{Channels, Rights, Rule};
use mles_sansio::{Key, auth};
use serde_json::{Value, json};

use super::{Host, MINUTE, SECOND, member};
use crate::common::{close_frame, open, replayed, text};

const PERSON: &str = "0123456789abcdef";

impl Host {
    /// Kim joins `room` with these fields, and leaves.
    fn visit(&mut self, mut header: Value) {
        self.conns += 1;
        let hash = auth::hash("kim", "room", Key::new(b"key").as_ref());
        (header["uid"], header["channel"]) = ("kim".into(), "room".into());
        header["auth"] = format!("{hash:x}").into();
        self.event(open(self.conns));
        self.event(text(self.conns, &header.to_string()));
        self.event(replayed(self.conns));
        self.event(close_frame(self.conns));
    }

    fn report(&mut self, seen: &str, person: &str) {
        self.visit(json!({"watch": 0, "seen": seen, "person": person}));
    }

    fn latest_id(&self) -> String {
        self.world
            .node
            .history("room")
            .last()
            .unwrap()
            .id()
            .to_string()
    }
}

/// Kim's phone is subscribed. Bob has a key of his own.
fn host(is_bound: bool) -> Host {
    let rule = |key: &str| {
        Rule::new(
            key.into(),
            Key::new(key.as_bytes()),
            Rights::ReadWrite,
            vec![Channels::One("room".into())],
        )
    };
    let mut kim = rule("key");
    kim.name = is_bound.then(|| "kim".into());
    let mut host = Host::new();
    host.set_rules(vec![kim, rule("bob")]);
    host.visit(json!({"push": member("phone"), "device": "a", "person": PERSON}));
    host
}

/// Y2.2
#[test]
fn a_message_that_is_not_read_is_notified_after_30_seconds() {
    let mut host = host(false);
    host.report("", PERSON);
    host.say("bob", "bob", "hello");
    host.wait(20 * SECOND);
    // This report does not cover the message, so it does not extend the pause.
    host.report("", PERSON);
    host.wait(9 * SECOND);
    assert_eq!(host.take(), [""; 0]);
    host.wait(2 * SECOND);
    assert_eq!(host.take(), ["phone room bob: hello (1)"]);
}

/// Y2.2
#[test]
fn a_message_that_is_read_is_never_notified() {
    let mut host = host(false);
    host.report("", PERSON);
    host.say("bob", "bob", "one");
    host.report(&host.latest_id(), PERSON);
    host.wait(2 * MINUTE);
    host.say("bob", "bob", "two");
    assert_eq!(host.take(), ["phone room bob: two (1)"]);
}

/// Y2.2
#[test]
fn a_free_name_needs_the_person_of_the_subscription() {
    for is_bound in [false, true] {
        let mut host = host(is_bound);
        host.report("", "another person's secret");
        host.say("bob", "bob", "hello");
        assert_eq!(host.take().is_empty(), is_bound);
    }
}

/// Y2.2
#[test]
fn without_a_person_nobody_can_silence_a_free_name() {
    let mut host = host(false);
    host.visit(json!({"push": member("phone")}));
    host.visit(json!({"watch": 0, "seen": ""}));
    host.say("bob", "bob", "hello");
    assert_eq!(host.take(), ["phone room bob: hello (1)"]);
}
