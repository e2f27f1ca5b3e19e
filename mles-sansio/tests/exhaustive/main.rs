//! Explores every state of small networks of real nodes. `README.md` lists the properties and the
//! bounds.
#![expect(clippy::unwrap_used, reason = "a test may panic")]

mod bounds;
mod cache;
mod checks;
mod client;
#[path = "../cycles.rs"]
mod cycles;
mod graph;
mod host;
mod member;
mod network;
mod numbering;
mod search;
mod settings;
#[expect(dead_code, reason = "the other tests use the rest")]
#[path = "../history/store.rs"]
mod store;
mod table;
mod trace;
#[path = "../net/trees.rs"]
mod trees;

use bounds::Networks::{self, All, Backbones, One, Three, ThreeConnected};
use bounds::{Bounds, Restart, Timeout};
use search::explore;

/// The wall clock at the start, in microseconds.
const START: u64 = 1_700_000_000_000_000;

/// The entry of the first database in lists of peers.
const FIRST: usize = 100;

const PAIR: Networks = One(&[&[], &[0]]);
const CHAIN: Networks = One(&[&[], &[0], &[1]]);
const RING: Networks = One(&[&[1], &[2], &[0]]);
/// Nodes 1 and 2 dial each other, and have to merge with node 0.
const MERGE: Networks = One(&[&[], &[2], &[1, 0]]);
/// Node 1 moves from node 0 to the database (G2.4), so the path of node 2 changes but not its root.
const SHORTCUT: Networks = One(&[&[FIRST], &[0, FIRST], &[1]]);

/// A module with one test for each search.
macro_rules! searches {
    (#[$attribute:meta] $tier:ident, $state_limit:expr; $($name:ident: $bounds:expr,)*) => {
        mod $tier {
            use super::*;
            $(
                #[test]
                #[$attribute]
                fn $name() {
                    let name = concat!(stringify!($tier), "::", stringify!($name));
                    run(name, $bounds.state_limit($state_limit));
                }
            )*
        }
    };
}

#[expect(clippy::print_stdout, reason = "the row is the result")]
fn run(name: &str, bounds: Bounds) {
    let states = explore(bounds).unwrap_or_else(|report| panic!("{report}"));
    println!("{}", table::row(name, &bounds, states));
}

searches! {
    #[cfg(test)]
    quick, 100_000;
    two_nodes: Bounds::of(All { nodes: 2, peers: 2 }).cut(),
    three_nodes: Bounds::of(Three).early_timers(1),
    ring: Bounds::of(RING).cut(),
    merge: Bounds::of(MERGE).early_timers(5),
    two_nodes_one_database: Bounds::of(Backbones { nodes: 2, databases: 1 }).cut().early_timers(1),
    two_nodes_two_databases: Bounds::of(Backbones { nodes: 2, databases: 2 }).early_timers(2),
    shortcut: Bounds::of(SHORTCUT).early_timers(1),
    merge_timeout: Bounds::of(MERGE).timeout(Timeout::Answer).early_timers(1),
    ring_silence: Bounds::of(RING).timeout(Timeout::Silence),
    pair_silence: Bounds::of(PAIR).messages(2).timeout(Timeout::Silence),
    pair_joins: Bounds::of(PAIR).messages(2).joins(2).timeout(Timeout::History),
    chain_joins: Bounds::of(CHAIN).messages(1).joins(2),
    archives_one_member: archives().messages(1).joins(1).restart(Restart::Damage),
    pair_cut: Bounds::of(PAIR).messages(3).cut(),
    pair_slow_writes: Bounds::of(PAIR).messages(3).cut().slow_writes(),
    pair_restart: Bounds::of(PAIR).messages(2).restart(Restart::WithStore).deletion(),
    chain_cut: Bounds::of(CHAIN).messages(2).cut().deletion(),
    chain_restart: Bounds::of(CHAIN).messages(2).restart(Restart::WithoutStore),
    ring_cut: Bounds::of(RING).messages(2).cut().early_timers(0),
    archives_cut: archives().messages(3).cut(),
    archives_damage: archives().messages(2).restart(Restart::Damage),
    archives_crash: archives().messages(2).restart(Restart::Crash),
    archives_deletion: archives().messages(1).restart(Restart::Crash).deletion(),
}

searches! {
    #[ignore = "together, they take minutes"]
    long, 30_000_000;
    three_nodes: Bounds::of(Three).early_timers(2),
    three_nodes_cut: Bounds::of(Three).cut().early_timers(1),
    three_nodes_slow_writes: Bounds::of(Three).slow_writes().early_timers(1),
    four_nodes: Bounds::of(All { nodes: 4, peers: 1 }).cut(),
    two_nodes_one_database: Bounds::of(Backbones { nodes: 2, databases: 1 }).cut().early_timers(3),
    three_nodes_one_database: Bounds::of(Backbones { nodes: 3, databases: 1 }).early_timers(1),
    pair_restart: Bounds::of(PAIR).messages(3).window(2).cut().restart(Restart::WithStore).deletion(),
    chain_cut: Bounds::of(CHAIN).messages(3).cut().deletion(),
    chain_restart: Bounds::of(CHAIN).messages(2).cut().restart(Restart::WithoutStore),
    three_nodes_timeout: Bounds::of(Three).timeout(Timeout::Answer).early_timers(0),
    chain_joins: Bounds::of(CHAIN).messages(2).joins(2).timeout(Timeout::History),
    merge_joins: Bounds::of(MERGE).messages(1).joins(2).early_timers(0),
    connected_cut: Bounds::of(ThreeConnected).messages(2).cut().early_timers(0),
    connected_restart: Bounds::of(ThreeConnected).messages(2).restart(Restart::WithoutStore).early_timers(0),
    archives_deletion: archives().messages(2).restart(Restart::Crash).deletion(),
    archives_damage: archives().messages(2).restart(Restart::Damage).deletion(),
    archives_damage_cut: archives().messages(2).restart(Restart::Damage).cut(),
    archives_early_repair: archives().messages(2).restart(Restart::Damage).early_timers(1),
}

fn archives() -> Bounds {
    Bounds::of(PAIR).archives().early_timers(0)
}

#[test]
fn a_search_fails_unless_it_visits_every_state() {
    let bounds = Bounds::of(PAIR).cut();
    let states = explore(bounds).unwrap();
    assert_eq!(explore(bounds.state_limit(states)), Ok(states));
    let report = explore(bounds.state_limit(states - 1)).unwrap_err();
    assert!(report.contains("has more than"), "{report}");
}

/// P2 needs its assumption about timing. `quick::merge` passes with that assumption.
#[test]
fn dials_that_always_overtake_frames_replace_a_link_for_ever() {
    let report = explore(Bounds::of(MERGE).state_limit(20_000)).unwrap_err();
    println!("{report}");
    let (_, cycle) = report.split_once("Then this repeats").expect("a livelock");
    assert!(cycle.contains("CloseFrame(4002)") && cycle.contains(r#""turn":true"#));
}
