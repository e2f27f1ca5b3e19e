//! Small networks with engines, explored exhaustively as in `topology`: every order in which dials
//! are answered, frames arrive and timers fire. From every state the hosts reach one tree below the
//! engine, and remain there (G2, P2).

use crate::net::backbone::FIRST;
use crate::search;
use crate::topology::{explore, without_self_dials, worlds};

/// All networks in which each host lists up to two others or engines.
fn networks(hosts: usize, engines: usize) -> Vec<Vec<Vec<usize>>> {
    // The last nodes stand for engines, which list nobody.
    let mut all = worlds(hosts + engines, 2);
    all.retain(|lists| lists[hosts..].iter().all(Vec::is_empty));
    for lists in &mut all {
        lists.truncate(hosts);
        let peers = lists.iter_mut().flatten();
        let engines = peers.filter(|peer| **peer >= hosts);
        engines.for_each(|peer| *peer += FIRST - hosts);
    }
    all.retain(|lists| lists.iter().flatten().any(|peer| *peer >= FIRST));
    all
}

#[test]
fn two_hosts() {
    // With one link lost. Some networks have too many states to explore them all.
    search::some_of(8, networks(2, 1), |lists| {
        explore(&lists, 1, 20_000);
    });
}

#[test]
fn three_hosts() {
    search::some_of(4, without_self_dials(networks(3, 1)), |lists| {
        explore(&lists, 0, 20_000);
    });
}

#[test]
fn two_engines_stay_apart() {
    search::some_of(8, networks(2, 2), |lists| {
        explore(&lists, 0, 20_000);
    });
}
