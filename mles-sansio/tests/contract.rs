//! The contract between node and runtime. Breaking it causes a panic with debug assertions; without
//! them, the event has no effect and is counted. Late events do not break the contract.

use std::time::Duration;

use mles_sansio::{Config, ConnId, Event, Fault, Frame, GroupId, Node, Notice, Output, Seed};

use crate::common::{
    FAULTS, World, close_frame, fault, header, heard, lost, open, pong, restored, text,
};

const ANNOUNCED: &str = r#"{"uid":"alice","channel":"room"}"#;

/// A node with a member, a newcomer for its uid, and a connection without a header.
fn busy() -> World {
    let mut world = World::new(Config::default());
    world.join(1, "alice", "room");
    world.join(2, "alice", "room");
    world.open(3);
    world
}

#[test]
#[cfg_attr(debug_assertions, should_panic(expected = "never used again"))]
fn breach_a_connection_id_in_use() {
    breached(open(1), "connection ids are never used again");
}

#[test]
#[cfg_attr(debug_assertions, should_panic(expected = "never used again"))]
fn breach_a_connection_id_without_a_header() {
    breached(open(3), "connection ids are never used again");
}

#[test]
#[cfg_attr(debug_assertions, should_panic(expected = "not read until Resume"))]
fn breach_reading_a_newcomer() {
    // H2.3
    let rule = "after its first message a connection is not read until Resume";
    breached(text(2, "hello"), rule);
}

#[test]
#[cfg(debug_assertions)]
#[should_panic(expected = "outputs of the last step were not taken")]
fn breach_untaken_actions() {
    let mut world = World::new(Config::default());
    world.open(1);
    let _ = world.node.step(world.now, close_frame(1)); // None of the outputs is taken.
    world.open(2);
}

/// Without debug assertions: a notice with the rule, a counter, and nothing else.
fn breached(event: Event, rule: &'static str) {
    let mut world = busy();
    let (before, history) = (world.digest(), world.kept("room"));
    let outputs = world.event(event);
    assert_eq!(outputs, [Output::Notice(Notice::Breach { rule })]);
    assert_eq!(world.digest(), before);
    assert_eq!(world.kept("room"), history);
    assert_eq!(world.node.stats().breaches, 1);
}

/// One event of each kind for a connection.
fn about(conn: u64) -> Vec<Event> {
    let id = ConnId(conn);
    let mut events = vec![
        text(conn, "hello"),
        header(conn, "bob", "room"),
        heard(conn),
        pong(conn),
        close_frame(conn),
        lost(conn),
        Event::Overrun { conn: id },
        Event::Drained { conn: id },
        Event::Replayed { conn: id },
    ];
    events.extend(FAULTS.map(|what| fault(conn, what)));
    events
}

#[test]
fn events_for_unknown_connections_are_only_counted() {
    let mut world = busy();
    let before = world.digest();
    for (n, event) in (1..).zip(about(9)) {
        assert_eq!(world.event(event), []);
        assert_eq!(world.digest(), before);
        assert_eq!(world.node.stats().stale, n);
    }
    assert_eq!(world.node.stats().breaches, 0);
}

#[test]
fn closed_connections_are_unknown() {
    // X1.6: however the connection ended.
    for ending in [lost(1), close_frame(1), fault(1, Fault::TooBig)] {
        let mut world = World::new(Config::default());
        world.join(1, "alice", "room");
        world.event(ending);
        let before = world.digest();
        for (n, event) in (1..).zip(about(1)) {
            assert_eq!(world.event(event), []);
            assert_eq!(world.digest(), before);
            assert_eq!(world.node.stats().stale, n);
        }
    }
}

#[test]
fn transport_reports_before_the_join_are_ignored() {
    // Nothing was queued for this connection, but a runtime may report what its socket does.
    let mut world = busy();
    let before = world.digest();
    for conn in [ConnId(2), ConnId(3)] {
        for event in [
            Event::Overrun { conn },
            Event::Drained { conn },
            Event::Replayed { conn },
            Event::Heard { conn },
            Event::Pong { conn },
        ] {
            assert_eq!(world.event(event), []);
            assert_eq!(world.digest(), before);
        }
    }
    assert_eq!(world.node.stats().stale, 0);
}

#[test]
fn an_early_timeout_does_nothing() {
    let mut world = busy();
    let before = world.digest();
    assert_eq!(world.event(Event::Timeout), []);
    assert_eq!(world.digest(), before);
    let mut idle = World::new(Config::default());
    assert_eq!(idle.event(Event::Timeout), []);
    assert_eq!(idle.node.next_timeout(), None);
}

#[test]
fn a_late_timeout_runs_each_timer_once() {
    // K1.1: after 40 s without timeouts the node pings once, and again 24 s later.
    let mut world = World::new(Config::default());
    world.join(1, "alice", "room");
    world.advance(Duration::from_secs(40));
    let ping = Output::Ping { conn: ConnId(1) };
    let pinged = world.event(Event::Timeout);
    assert_eq!(pinged, std::slice::from_ref(&ping));
    assert_eq!(world.wait(Duration::from_millis(23_999)), []);
    assert_eq!(world.wait(Duration::from_millis(1)), [ping]);
}

#[test]
fn group_ids_are_never_reused() {
    // M3.9: a deleted channel is created again as another group.
    let mut world = World::with(|config| config.history_limit = 0);
    for n in 0..5 {
        let conn = ConnId(n);
        let outputs = world.join(n, "alice", "room");
        let group = GroupId(n);
        assert_eq!(outputs[0], Output::Join { conn, group });
        world.event(lost(n));
        assert_eq!(world.node.stats().channels, 0);
    }
}

#[test]
fn sequence_numbers_continue_after_a_channel_was_deleted() {
    // M3.11, S2.3: numbers are consecutive per origin and channel, and never used twice.
    let mut world = World::with(|config| config.history_bytes = 1268);
    world.join(1, "alice", "room");
    world.event(text(1, "one"));
    world.event(lost(1));
    world.join(
        2,
        "bob",
        "a place with a long name that takes the rest of the budget",
    );
    assert_eq!(world.kept("room"), [], "forgotten");
    world.event(lost(2));
    world.join(3, "alice", "room");
    let last = world.node.history("room").map(|e| e.seq).last();
    assert!(last.is_some_and(|seq| seq > 2), "{last:?}");
}

#[test]
fn unlinked_nodes_are_independent() {
    // J1.11: uids are unique per server, so both accept it. M3.11: each server is an origin of its
    // own.
    let mut worlds = [World::new(Config::default()), World::new(Config::default())];
    worlds[1].node = Node::new(Config::default(), &Seed([8; 32]));
    for world in &mut worlds {
        let outputs = world.join(1, "alice", "room");
        let (conn, group) = (ConnId(1), GroupId(0));
        assert_eq!(outputs[0], Output::Join { conn, group });
    }
    assert_ne!(worlds[0].node.uid(), worlds[1].node.uid());
    let origins = worlds
        .each_ref()
        .map(|w| w.node.history("room").map(|e| e.origin).next());
    let uids = worlds.each_ref().map(|w| Some(w.node.uid()));
    assert_eq!(origins, uids);
}

#[test]
fn extreme_clock_values() {
    // Extreme values of both clocks are handled, and the history stays in order (M3.2).
    let ends = [0, 1, (1 << 53) - 2, (1 << 53) - 1, 1 << 53, u64::MAX];
    for first in ends {
        for second in ends {
            let mut world = World::new(Config::default());
            world.now.unix = first;
            assert_eq!(world.event(restored("room", "alice", 1, 1)), []);
            world.join(1, "alice", "room");
            world.event(text(1, "one"));
            world.now.unix = second;
            world.event(text(1, "two"));
            let kept: Vec<_> = world.kept("room").into_iter().map(|(_, f)| f).collect();
            let said = ["hello", ANNOUNCED, "one", "two"].map(Frame::text);
            assert_eq!(kept, said);
            let times: Vec<_> = world.node.history("room").map(|e| e.ts).collect();
            assert!(times.is_sorted_by(|a, b| a < b), "{times:?}");
            world.event(lost(1));
            world.event(Event::Timeout);
            let _ = world.digest();
        }
    }
    let mut world = World::new(Config::default());
    world.now.mono = mles_sansio::Instant::from_micros(u64::MAX);
    world.join(1, "alice", "room");
    world.join(2, "bob", "room");
    world.join(3, "bob", "room");
    for _ in 0..10 {
        world.event(Event::Timeout);
        let _ = world.digest();
    }
}
