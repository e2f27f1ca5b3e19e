//! Callers and watchers (`spec/http.md`). `properties.rs` has random runs with callers.

use std::time::Duration;

use mles_sansio::access::{Channels, Denial, Rights, Rule};
use mles_sansio::envelope::{self, Enveloped};
use mles_sansio::publish::{Caller, Published, Rejection};
use mles_sansio::{EntryId, Event, Frame, Input, Key, Output};

use crate::common::{self, World, broadcasts, closing, open_peering, open_peering_with, text_of};
use crate::links::harness::{A, sent_to};
use crate::net::Net;

impl World {
    fn publish(
        &mut self,
        caller: &Caller,
        text: &str,
    ) -> (Result<Published, Rejection>, Vec<Output>) {
        let caller = caller.clone();
        let frame = Frame::text(text.to_owned());
        let mut outputs = self.step(Input::Publish { caller, frame });
        let answer = outputs
            .iter()
            .position(|output| matches!(output, Output::Published(_)));
        let Some(Output::Published(result)) = answer.map(|index| outputs.remove(index)) else {
            panic!("no answer in {outputs:?}");
        };
        (result, outputs)
    }

    fn watch(&mut self, conn: u64, key: &str, last: Option<u64>, since: &[EntryId]) -> Vec<Output> {
        self.open(conn);
        let key = Key::new(key.as_bytes());
        let header =
            mles_sansio::unstable::compose_watcher("alice", "room", key.as_ref(), last, since);
        self.event(common::frame(conn, header.unwrap()))
    }
}

/// Empty texts stand for what is not sent.
fn caller(key: &str, name: &str, user: &str) -> Caller {
    let name_of = |text: &str| (!text.is_empty()).then(|| text.into());
    let mut caller = Caller::new("room".into());
    (caller.key, caller.name, caller.user) =
        (Key::new(key.as_bytes()), name_of(name), name_of(user));
    caller
}

fn rule(who: &str, key: &str, rights: Rights, name: Option<&str>) -> Rule {
    let channels = vec![Channels::One("room".into())];
    let mut rule = Rule::new(who.into(), Key::new(key.as_bytes()), rights, channels);
    rule.name = name.map(Into::into);
    rule
}

/// The sender of a message, or why it is not accepted.
fn sender(world: &mut World, caller: &Caller) -> Result<String, Denial> {
    let before = world.node.stats().messages;
    let (result, _) = world.publish(caller, "hi");
    assert_eq!(
        world.node.stats().messages - before,
        u64::from(result.is_ok())
    );
    match result {
        Ok(published) => {
            let entry = world.node.history("room").last().unwrap();
            assert_eq!((entry.id(), entry.ts), (published.id, published.ts));
            Ok(entry.uid.to_string())
        }
        Err(Rejection::Denied(refusal)) => Err(refusal.denial),
        Err(Rejection::ShuttingDown) => panic!("it runs"),
    }
}

/// The messages in the replays, without announcements.
fn replayed(outputs: &[Output]) -> Vec<String> {
    let mut texts = Vec::new();
    for output in outputs {
        let Output::Replay { frames, .. } = output else {
            continue;
        };
        for frame in frames.iter() {
            let Some(Enveloped::Entry { frame, .. }) = envelope::split(frame) else {
                panic!("{frame:?}");
            };
            texts.extend(Some(text_of(&frame)).filter(|text| !text.starts_with('{')));
        }
    }
    texts
}

/// Q2.1, Q2.2, Q2.3
#[test]
fn with_one_key_or_none() {
    for (shared, caller, expected) in [
        ("", caller("", "", ""), Ok("http")),
        ("", caller("of a proxy", "", "bob"), Ok("bob")),
        ("x7qd", caller("x7qd", "Router", "bob"), Ok("Router")),
        ("x7qd", caller("", "Router", ""), Err(Denial::NoKey)),
        ("x7qd", caller("x7q", "", ""), Err(Denial::UnknownKey)),
    ] {
        let mut world = World::with(|config| config.key = Key::new(shared.as_bytes()));
        assert_eq!(
            sender(&mut world, &caller),
            expected.map(str::to_owned),
            "{caller:?}"
        );
    }
}

/// Q2.1, Q2.3
#[test]
fn with_rules() {
    let mut world = World::with(|_| {});
    let mut expired = rule("guest", "gone", Rights::ReadWrite, None);
    expired.end = Some(1);
    let mut elsewhere = rule("other", "else", Rights::ReadWrite, None);
    elsewhere.channels = vec![Channels::One("hall".into())];
    let mut shared = rule("everybody", "w9hb", Rights::ReadWrite, None);
    shared.is_shared = true;
    world.set_rules(vec![
        shared,
        rule("sensor", "t6zk", Rights::Write, Some("attic")),
        rule("cron", "x7qd", Rights::Write, None),
        rule("attic", "p3vu", Rights::Write, None),
        rule("display", "m5ra", Rights::Read, None),
        rule("anybody", "", Rights::Read, None),
        expired,
        elsewhere,
    ]);
    for (caller, expected) in [
        (caller("t6zk", "", "x"), Ok("attic")),
        (caller("t6zk", "attic", ""), Ok("attic")),
        (caller("x7qd", "Router", "x"), Ok("Router")),
        (caller("x7qd", "", "x"), Ok("x")),
        (caller("x7qd", "", ""), Ok("cron")),
        (caller("p3vu", "", ""), Ok("http")),
        (caller("w9hb", "", ""), Ok("http")),
        (caller("x7qd", "attic", ""), Err(Denial::NameTaken)),
        (caller("t6zk", "cellar", ""), Err(Denial::OtherName)),
        (caller("m5ra", "", ""), Err(Denial::ReadOnly)),
        (caller("gone", "", ""), Err(Denial::Expired)),
        (caller("else", "", ""), Err(Denial::OtherChannel)),
        (caller("t6z", "", ""), Err(Denial::UnknownKey)),
        (caller("", "", ""), Err(Denial::NoKey)),
    ] {
        assert_eq!(
            sender(&mut world, &caller),
            expected.map(str::to_owned),
            "{caller:?}"
        );
    }
    let reader = world
        .node
        .identify(world.now, &caller("of a proxy", "", ""), Rights::Read);
    assert_eq!(reader.unwrap().key, None, "the channel is open for reading");
    world.event(Event::Shutdown);
    assert_eq!(
        world.publish(&caller("x7qd", "", ""), "late").0,
        Err(Rejection::ShuttingDown)
    );
}

/// Q3.2
#[test]
fn a_member_that_waits_for_history_gets_what_its_script_sends() {
    let mut world = World::new(open_peering());
    world.link_above(2, A, &[]);
    world.join(1, "alice", "room");
    let (_, outputs) = world.publish(&caller("", "alice", ""), "hi");
    let joined = outputs
        .iter()
        .position(|it| matches!(it, Output::Join { conn, .. } if conn.0 == 1));
    assert_eq!(broadcasts(&outputs[joined.unwrap()..]), 1);
}

/// Q3.4: upwards, downwards and sideways, also from a server that keeps nothing.
#[test]
fn a_message_leaves_a_server_without_members() {
    for (from, to) in [(2, 0), (0, 2), (1, 2), (2, 1)] {
        for limit in [200, 0] {
            let config = || open_peering_with(|config| config.history_limit = limit);
            let mut net = Net::chain([config(), config(), config()]);
            let bob = net.join(to, "bob", "room");
            net.settle(5);
            net.post(from, "room", "one");
            net.post(from, "room", "two");
            net.settle(5);
            assert_eq!(
                net.received(bob),
                ["one", "two"],
                "{from} to {to}, limit {limit}"
            );
        }
    }
}

/// Q3.4
#[test]
fn a_message_opens_a_bridge_for_a_while() {
    let mut net = crate::bridges::harness::net();
    let eve = net.foreign_join("eve", "room");
    net.post(0, "room", "hi");
    net.settle(5);
    assert_eq!(
        (net.foreign_messages(eve), net.older.sessions.len()),
        (vec!["hi".to_owned()], 1)
    );
    net.settle(700);
    assert_eq!(net.older.sessions.len(), 0);
}

/// Q4.1
#[test]
fn a_watcher_is_not_noticed() {
    let mut world = World::with(|_| {});
    world.enter(1, "alice", "room");
    let before = world.kept("room");
    for conn in [2, 3] {
        let outputs = world.watch(conn, "", None, &[]);
        assert!(outputs.iter().any(|it| matches!(it, Output::Join { .. })));
        assert_eq!(
            (broadcasts(&outputs), world.kept("room")),
            (0, before.clone())
        );
    }
    assert_eq!(broadcasts(&world.event(common::text(1, "hi"))), 1);
    world.event(common::lost(1));
    assert!(
        !sent_to(&world.join(4, "alice", "room"), 4).is_empty(),
        "the name is free"
    );
    let outputs = world.event(common::text(2, "boo"));
    assert_eq!(
        (
            closing(&outputs, 2).map(|it| it.code()),
            broadcasts(&outputs)
        ),
        (Some(1002), 0)
    );
}

/// Q4.1
#[test]
fn a_watcher_needs_the_right_to_read() {
    let mut world = World::with(|_| {});
    let reader = rule("alice", "x7qd", Rights::Read, Some("alice"));
    world.set_rules(vec![
        reader.clone(),
        rule("alice", "t6zk", Rights::Write, Some("alice")),
    ]);
    assert_eq!(
        closing(&world.watch(1, "t6zk", None, &[]), 1).map(|it| it.code()),
        Some(4001)
    );
    assert_eq!(closing(&world.watch(2, "x7qd", None, &[]), 2), None);
    assert_eq!(closing(&world.set_rules(vec![reader]).0, 2), None);
    assert_eq!(
        closing(&world.set_rules(vec![]).0, 2).map(|it| it.code()),
        Some(4001)
    );
}

/// Q4.2
#[test]
fn the_replay_of_a_watcher() {
    let mut world = World::with(|_| {});
    world.event(common::restored(
        "room",
        "of an earlier run",
        1,
        world.now.unix - 1,
    ));
    let old = text_of(&world.kept("room")[0].1);
    let ids = ["a", "b", "c"].map(|text| {
        world.advance(Duration::from_secs(1));
        world.publish(&caller("", text, ""), text).0.unwrap().id
    });
    let unknown = EntryId {
        server: 1,
        number: 99,
    };
    let cases: [(Option<u64>, &[EntryId], &[&str]); 7] = [
        (None, &[], &[&old, "a", "b", "c"]),
        (Some(2), &[], &["b", "c"]),
        (Some(0), &[], &[]),
        (Some(u64::MAX), &[unknown], &[&old, "a", "b", "c"]),
        (None, &ids[..1], &["b", "c"]),
        (Some(1), &ids[..1], &["c"]),
        (Some(3), &ids[2..], &[]),
    ];
    for (conn, (last, since, expected)) in (1..).zip(cases) {
        assert_eq!(
            replayed(&world.watch(conn, "", last, since)),
            expected,
            "{last:?} {since:?}"
        );
    }
}
