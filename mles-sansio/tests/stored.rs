//! A store lists the history in steps.

use std::collections::BTreeSet;
use std::time::Duration;

use mles_sansio::{Config, StoredAt};

use crate::common::{World, restored, text};

/// The next entries, each as channel and number.
fn step(world: &World, last: &mut Option<StoredAt>, most: usize) -> Vec<(String, u64)> {
    let entries = world.node.records_after(*last).take(most);
    let entries = entries.map(|(at, channel, entry)| {
        *last = Some(at);
        (channel.to_string(), entry.seq)
    });
    entries.collect()
}

/// All entries after `last`, in steps of this size.
fn rest(world: &World, mut last: Option<StoredAt>, most: usize) -> Vec<(String, u64)> {
    let steps = std::iter::repeat_with(|| step(world, &mut last, most));
    steps
        .take_while(|part| !part.is_empty())
        .flatten()
        .collect()
}

#[test]
fn each_entry_is_listed_once_in_steps_of_any_size() {
    let mut world = World::new(Config::default());
    let mut all = Vec::new();
    for channel in ["a", "b", "c"] {
        for seq in 1..=5 {
            world.event(restored(channel, "alice", seq, seq));
            all.push((channel.to_owned(), seq));
        }
    }
    for most in 1..=16 {
        assert_eq!(rest(&world, None, most), all, "{most}");
    }
}

/// What is there from the first step to the last is listed, whatever comes and goes between them.
#[test]
fn changes_between_steps_hide_nothing() {
    let mut world = World::with(|config| config.history_limit = 4);
    for channel in ["a", "b"] {
        for seq in 1..=4 {
            world.event(restored(channel, "alice", seq, seq));
        }
    }
    let (mut last, mut listed) = (None, BTreeSet::new());
    listed.extend(step(&world, &mut last, 2));
    // The channel loses all that was listed, the last one too, and another one begins.
    world.join(1, "bob", "a");
    for _ in 0..3 {
        world.event(text(1, "new"));
    }
    world.event(restored("c", "alice", 1, 1));
    listed.extend(rest(&world, last, 2));
    for kept in [("a", 4), ("b", 1), ("b", 2), ("b", 3), ("b", 4)] {
        assert!(
            listed.contains(&(kept.0.to_owned(), kept.1)),
            "{kept:?}: {listed:?}"
        );
    }
}

/// S2.3, S2.5: a file may open late, when the node has later messages of the same origin.
#[test]
fn older_entries_are_restored_after_hours_with_a_steady_clock() {
    let mut world = World::new(Config::default());
    let date = world.now.unix;
    world.advance(Duration::from_secs(2 * 60 * 60));
    for seq in [2, 1] {
        world.event(restored("room", "alice", seq, date + seq));
    }
    assert_eq!(world.kept("room").len(), 2);
}
