//! What servers send to sessions with a token (E1 to E3).

use std::time::Duration;

use mles_sansio::{Config, Frame, Output};
use serde_json::Value;

use crate::common::{World, lost, open_peering, restored, text};
use crate::net::{Net, Packet};

fn header(uid: &str, members: &str) -> String {
    format!(r#"{{"uid":"{uid}","channel":"c","entries":"{uid}'s token"{members}}}"#)
}

fn join(net: &mut Net, host: usize, uid: &str, members: &str) -> usize {
    net.join_with(host, uid, "c", Frame::text(header(uid, members)))
}

/// The frames after the token, as words: `K1` or `K1-gap`, `#1` for a receipt, `+uid` for a join,
/// and payloads.
fn words(net: &mut Net, client: usize) -> String {
    net.deliver_all();
    let frames = net.received(client);
    let words = frames[1..].iter().map(|frame| {
        let (line, payload) = frame.split_once('\n').unwrap();
        let envelope: Value = serde_json::from_str(line).unwrap();
        match (envelope.get("at"), envelope.get("accepted")) {
            (None, Some(k)) if envelope["gap"] == true => format!("K{k}-gap"),
            (None, Some(k)) => format!("K{k}"),
            (_, Some(number)) => format!("#{number}"),
            _ if payload.starts_with('{') => format!("+{}", envelope["uid"].as_str().unwrap()),
            _ => payload.into(),
        }
    });
    words.collect::<Vec<_>>().join(" ")
}

fn say(net: &mut Net, client: usize, words: &str) {
    words
        .split_whitespace()
        .for_each(|word| net.say(client, word));
    net.deliver_all();
}

fn single(history_limit: usize) -> Net {
    Net::of([Config {
        history_limit,
        ..Config::default()
    }])
}

/// E1.9, J3.10
#[test]
fn an_announcement_that_was_left_out_is_not_sent_later() {
    let mut net = Net::chain(vec![
        Config {
            history_limit: 4,
            ..open_peering()
        };
        2
    ]);
    net.settle(1);
    let (far, bob) = (net.join(1, "far", "c"), net.join(0, "bob", "c"));
    net.settle(1);
    say(&mut net, bob, "a b");
    let (alice, plain) = (join(&mut net, 0, "alice", ""), net.join(0, "plain", "c"));
    net.deliver_all();
    say(&mut net, far, "c");
    assert!(
        net.received(plain)
            .iter()
            .rev()
            .nth(1)
            .unwrap()
            .contains("far")
    );
    assert_eq!(words(&mut net, alice), "+bob a b +plain c");
}

/// E2.1, V2.2, V2.3
#[test]
fn the_answer_has_a_gap_only_if_messages_may_be_missing() {
    // Bob's join has number 1, and his messages follow. The history has room for three.
    // With the number 0, `since` has no id.
    for (messages, uid, since, expected) in [
        ("a b c d", "alice", Some(3), "K0 c d"),
        ("a b c d", "alice", Some(2), "K0 b c d"),
        ("a b c d", "alice", Some(1), "K0-gap b c d"),
        ("a b c d", "alice", None, "K0 +bob b c d"),
        ("a b c d", "bob", Some(0), "K0-gap +bob b c d"),
        ("a b", "alice", Some(1), "K0 a b"),
        ("a b", "alice", Some(0), "K0-gap +bob a b"),
        ("a b", "bob", Some(0), "K0 +bob a b"),
        ("", "bob", Some(0), "K0 +bob"),
        ("", "alice", Some(0), "K0-gap +bob"),
    ] {
        let mut net = single(3);
        let bob = net.join(0, "bob", "c");
        say(&mut net, bob, messages);
        let server = &format!("{:032x}", net.uid(0).0)[..12];
        let since = since.map(|number| format!(r#","since":"{server}.{number}""#));
        let members = format!(r#","sent":0{}"#, since.unwrap_or_default());
        if uid == "bob" {
            net.part(bob);
        }
        net.deliver_all();
        let joiner = join(&mut net, 0, uid, &members);
        assert_eq!(words(&mut net, joiner), expected, "{uid}, {members}");
    }
}

/// E1.7, E3.1
#[test]
fn receipts_of_the_wait_have_their_place_in_the_replay() {
    for (members, answer) in [("", ""), (r#","sent":0"#, "K0 ")] {
        let mut net = Net::chain(vec![open_peering(); 2]);
        net.settle(1);
        // The upstream hears nothing, so both wait.
        let link = net.wires_between(|_, _| true)[0];
        net.wires.remove(&link);
        let (alice, bob) = (join(&mut net, 1, "alice", members), net.join(1, "bob", "c"));
        for (client, message) in [(alice, "a"), (bob, "x"), (alice, "b"), (bob, "y")] {
            say(&mut net, client, message);
        }
        assert!(net.received(alice).is_empty());
        net.settle(3);
        say(&mut net, alice, "c");
        assert_eq!(words(&mut net, alice), format!("{answer}#1 +bob x #2 y #3"));
    }
}

/// E1.7: the store has entries from before and after the clock was set back.
#[test]
fn a_replay_has_the_entries_of_a_server_in_the_order_of_their_numbers() {
    let mut net = single(10);
    for (seq, ts) in [(1, 300), (2, 100), (3, 200)] {
        net.step(0, restored("c", "bob", seq, ts));
    }
    let alice = join(&mut net, 0, "alice", "");
    net.deliver_all();
    for (frame, number) in net.received(alice)[1..=3].iter().zip(1..) {
        assert!(frame.contains(&format!("000000000000.{number}")), "{frame}");
    }
}

/// E3.4
#[test]
fn a_message_from_another_server_is_a_receipt_only_with_the_same_token() {
    let mut net = Net::chain(vec![open_peering(); 3]);
    net.settle(1);
    let alice = join(&mut net, 0, "alice", r#","sent":0"#);
    net.deliver_all();
    let former = join(&mut net, 1, "alice", r#","sent":6"#);
    say(&mut net, former, "own");
    let namesake = net.open(2, "alice", "c");
    let other_token = header("alice", r#","sent":0"#).replace("token", "other token");
    net.send(namesake, Packet::Frame(Frame::text(other_token)));
    say(&mut net, namesake, "foreign");
    assert_eq!(words(&mut net, alice), "K0 +alice #7 +alice foreign");
}

/// E3.5
#[test]
fn the_numbers_of_a_bounded_number_of_ended_sessions_are_kept() {
    let mut world = World::with(|config| config.history_limit = 0);
    let mut conns = 1..;
    let mut is_known = |uid: &str| {
        let conn = conns.next().unwrap();
        world.open(conn);
        let outputs = world.event(text(conn, &header(uid, r#","sent":0"#)));
        world.event(text(conn, "m"));
        world.event(lost(conn));
        let is_k0 = |frame: &Frame| frame.payload == "{\"accepted\":0}\n";
        !outputs
            .iter()
            .any(|it| matches!(it, Output::Send { frames, .. } if frames.iter().any(is_k0)))
    };
    for uid in 0..20_000 {
        assert!(!is_known(&uid.to_string()));
    }
    assert!(is_known("19999") && is_known("12000") && !is_known("0"));
}

/// E1.8, L3.9
#[test]
fn joiners_share_the_frames_of_a_replay_and_envelopes_cost_nothing() {
    let (mut world, mut bare) = (World::new(Config::default()), World::new(Config::default()));
    for world in [&mut world, &mut bare] {
        world.enter(1, "bob", "c");
        world.event(text(1, "payload"));
    }
    let ends = [(2, "alice"), (3, "carol")].map(|(conn, uid)| {
        bare.join(conn, uid, "c");
        world.open(conn);
        let outputs = world.event(text(conn, &header(uid, "")));
        outputs.iter().find_map(|output| {
            let Output::Replay { frames, .. } = output else {
                return None;
            };
            Some(frames[1].payload.as_ptr_range().end)
        })
    });
    let stored = &world.kept("c")[1].1.payload;
    assert_eq!(stored, "payload");
    assert_eq!(ends, [Some(stored.as_ptr_range().end); 2]);
    let cost = |world: &World| world.node.stats().history_bytes;
    assert_eq!(cost(&world), cost(&bare));

    // Receipts are not shared, so they count until their replay ends.
    for (world, members) in [(&mut world, r#","sent":0"#), (&mut bare, "")] {
        for conn in [4, 5] {
            world.open(conn);
            world.event(text(conn, &header("dave", members)));
            world.event(text(conn, "own"));
            world.event(lost(4));
        }
    }
    assert!(cost(&world) > cost(&bare));
    for world in [&mut world, &mut bare] {
        world.wait(Duration::from_secs(61));
    }
    assert_eq!(cost(&world), cost(&bare));
}
