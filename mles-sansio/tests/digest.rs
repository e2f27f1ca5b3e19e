//! Digests distinguish states. Each pair of runs here ends in states that differ in one aspect and
//! behave differently later. Tests that explore states by their digest rely on this (P8).

use std::time::Duration;

use mles_sansio::{ConnId, Event, Fault, Frame};

use crate::common::{
    World, binary, close_frame, fault, frame, header, heard, lost, open, pong, restored, text,
};

/// Small limits, so that replays pin evicted entries.
fn world() -> World {
    World::with(|config| config.history_limit = 1)
}

fn run(events: &[Event]) -> World {
    let mut world = world();
    for event in events {
        world.event(event.clone());
    }
    world
}

/// Both runs have the same beginning.
fn differ(what: &str, begin: &[Event], first: &[Event], second: &[Event]) {
    let first = run(&[begin, first].concat());
    let second = run(&[begin, second].concat());
    assert_ne!(first.digest(), second.digest(), "{what}");
}

#[test]
fn digests_differ_between_states() {
    let alice = [open(1), header(1, "alice", "room")];
    let bob = [open(2), header(2, "bob", "room")];
    let both = [&alice[..], &[text(1, "one")], &bob].concat();
    let newcomer = [&alice[..], &[open(2), header(2, "alice", "room")]].concat();
    let conn = ConnId(2);
    let replayed = [Event::Replayed { conn }];
    let overrun = [Event::Overrun { conn }];

    differ("a connection", &[], &[open(1)], &[]);
    differ("its id", &[], &[open(1)], &[open(2)]);
    differ("a header", &[open(1)], &[header(1, "a", "b")], &[]);
    let (a, b) = (header(1, "a", "c"), header(1, "b", "c"));
    differ("a uid", &[open(1)], &[a], &[b]);
    let (a, b) = (header(1, "a", "c"), header(1, "a", "d"));
    differ("a channel", &[open(1)], &[a], &[b]);
    differ("shutdown", &[], &[Event::Shutdown], &[]);

    differ("a message", &alice, &[text(1, "a")], &[text(1, "b")]);
    differ("its type", &alice, &[text(1, "a")], &[binary(1, b"a")]);
    let twice = [text(1, "a"), text(1, "a")];
    differ("how many", &alice, &[text(1, "a")], &twice);
    let announced = frame(1, Frame::text(r#"{"uid":"alice","channel":"room"}"#));
    differ("an announcement", &alice, &[announced], &[text(1, "a")]);

    differ("a replay", &both, &replayed, &[]);
    differ("lagging", &both, &overrun, &replayed);
    differ("lagging, or not", &both, &overrun, &[]);
    // L3.9: bob's replay pins alice's first message, which was evicted.
    let ending = [&bob[..], &[text(1, "two")]].concat();
    let first = [&[text(1, "one")], &ending[..]].concat();
    let second = [&[text(1, "ones")], &ending[..]].concat();
    differ("what replays hold", &alice, &first, &second);
    let taken = [&first[..], &replayed].concat();
    differ("whether they do", &alice, &first, &taken);

    differ("a newcomer", &newcomer, &[], &[lost(2)]);
    differ("a sign of life (J1.4)", &newcomer, &[], &[heard(1)]);
    differ("a pong (J1.3)", &newcomer, &[heard(1)], &[pong(1)]);

    // Ids and sequence numbers of deleted channels are not reused.
    let gone = restored("room", "alice", 1, 1);
    let mut with_history = world();
    with_history.step(gone);
    assert_ne!(with_history.digest(), world().digest(), "history");
    let mut forgotten = World::with(|config| config.history_limit = 0);
    let fresh = forgotten.digest();
    forgotten.join(1, "alice", "room");
    forgotten.event(lost(1));
    assert_ne!(forgotten.digest(), fresh);
}

#[test]
fn digests_contain_remaining_time() {
    // A day later the digest is the same, as long as the state contains no time stamp.
    let mut early = world();
    let mut late = world();
    late.advance(Duration::from_secs(86_400));
    for world in [&mut early, &mut late] {
        assert_eq!(world.open(3), []);
        world.advance(Duration::from_secs(3));
    }
    assert_eq!(early.digest(), late.digest());
    late = early.clone();
    for world in [&mut early, &mut late] {
        world.join(1, "alice", "room");
    }
    assert_eq!(early.digest(), late.digest());
    // One more second of silence changes the state, and so does a sign of life (K1.3).
    late.advance(Duration::from_secs(1));
    assert_ne!(early.digest(), late.digest());
    let silent = late.digest();
    assert_eq!(late.event(heard(1)), []);
    assert_ne!(late.digest(), silent);
    // Before the join only the remaining time matters (H3.2).
    let waiting = late.digest();
    assert_eq!(late.event(heard(3)), []);
    assert_eq!(late.event(pong(3)), []);
    assert_eq!(late.digest(), waiting);
}

#[test]
fn only_open_connections_count() {
    // M3.9, X1.15: a session without history leaves only used numbers.
    for ending in [lost(1), close_frame(1), fault(1, Fault::Protocol)] {
        let mut world = world();
        let before = world.digest();
        assert_eq!(world.open(1), []);
        world.event(ending);
        assert_eq!(world.digest(), before);
        assert_eq!(world.waits(), None);
    }
}
