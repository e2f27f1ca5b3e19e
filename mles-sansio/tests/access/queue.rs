//! Headers that wait for their check (A4.5).

use std::time::Duration;

use mles_sansio::access::Rights;
use mles_sansio::{BATCH, CloseReason, Event, Output};

use super::{padding, rule};
use crate::common::{World, broadcasts, closing, lost};

/// A node with expensive rules, at which so many clients send their header at one instant.
fn crowded(mut world: World, clients: u64) -> (World, Vec<u64>) {
    world.set_rules(vec![rule("", Rights::ReadWrite), padding(5000)]);
    let join = |conn| joined(&world.join_with(conn, &format!("u{conn}"), "").0);
    let at_once = (0..clients).flat_map(join).collect();
    (world, at_once)
}

fn joined(outputs: &[Output]) -> Vec<u64> {
    let resumed = |output: &Output| {
        let Output::Resume { conn, .. } = output else {
            return None;
        };
        Some(conn.0)
    };
    outputs.iter().filter_map(resumed).collect()
}

#[test]
fn headers_are_checked_in_order_and_messages_pass_them() {
    let (mut world, mut order) = crowded(World::with(|_| {}), 60);
    assert!((1..10).contains(&order.len()), "{order:?}");
    assert_eq!(broadcasts(&world.receive(0, "hi")), 1);
    world.event(lost(30));
    for (_, outputs) in world.timeouts(Duration::from_millis(100)) {
        assert!(joined(&outputs).len() < 10);
        order.extend(joined(&outputs));
    }
    assert_eq!(order, Vec::from_iter((0..60).filter(|conn| *conn != 30)));
}

#[test]
fn shutdown_closes_headers_that_wait() {
    let (mut world, _) = crowded(World::with(|_| {}), 20);
    let outputs = world.event(Event::Shutdown);
    assert!((0..20).all(|conn| closing(&outputs, conn) == Some(CloseReason::Restarting)));
    assert_eq!(world.wait(Duration::from_secs(1)), []);
}

/// The number of decisions in each event, after cheap rules have replaced the expensive ones.
fn batches(mut world: World, open_rule: bool) -> Vec<usize> {
    world.advance(Duration::from_secs(1));
    let secret = if open_rule { "" } else { "x7qd" };
    let mut outcomes = vec![world.set_rules(vec![rule(secret, Rights::ReadWrite)])];
    while world.is_due() {
        outcomes.push(world.decide(Event::Timeout));
    }
    assert_eq!(world.node.stats().opening, 0);
    let of_headers =
        |(_, decisions): &super::Outcome| decisions.iter().filter(|it| !it.was_member).count();
    outcomes.iter().map(of_headers).collect()
}

#[test]
fn an_event_checks_one_batch_of_headers_at_most() {
    let (world, _) = crowded(World::with(|_| {}), BATCH as u64 + 20);
    assert_eq!(batches(world, false).iter().max(), Some(&BATCH));
}

#[test]
fn long_replays_of_waiting_headers_are_spread_over_events() {
    let mut world = World::with(|config| config.history_limit = 1000);
    world.restore("room", 1000);
    let (world, _) = crowded(world, 60);
    let batches = batches(world, true);
    assert!(batches.iter().all(|count| *count < 40), "{batches:?}");
}
