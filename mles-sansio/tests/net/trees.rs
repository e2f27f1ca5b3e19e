//! The trees that links form, compared with those that the lists of peers allow.

use std::collections::BTreeSet;

use mles_sansio::Node;

use super::FIRST;

/// The number of connected components in the lists of peers.
fn parts(lists: &[Vec<usize>]) -> usize {
    let mut parts = part_of_each(lists);
    parts.sort_unstable();
    parts.dedup();
    parts.len()
}

/// The connected component of each host. Hosts that list the same engine are connected.
pub(crate) fn part_of_each(lists: &[Vec<usize>]) -> Vec<usize> {
    let engines = lists.iter().flatten().filter(|to| **to >= FIRST);
    let engines = engines.max().map_or(0, |last| last + 1 - FIRST);
    let mut part: Vec<usize> = (0..lists.len() + engines).collect();
    for (from, list) in lists.iter().enumerate() {
        for to in list {
            let engine = to.checked_sub(FIRST);
            let to = engine.map_or(*to, |engine| lists.len() + engine);
            let (a, b) = (part[from], part[to]);
            part.iter_mut().filter(|p| **p == a).for_each(|p| *p = b);
        }
    }
    part.truncate(lists.len());
    part
}

/// Whether hosts that these lists of peers connect form one tree, and each node knows its path
/// (P2). With engines, each of these trees hangs from one (G2).
pub(crate) fn is_forest(nodes: &[&Node], lists: &[Vec<usize>]) -> bool {
    let (mut upper, mut lower) = (0, 0);
    let find = |uid| nodes.iter().find(|node| node.uid() == uid);
    for node in nodes {
        for (_, below) in node.links() {
            *if below { &mut upper } else { &mut lower } += 1;
        }
        let path = node.path();
        // The path is the upstream's path and the upstream itself, so there is no ring.
        let known = match node.upstream().map(|uid| (uid, find(uid))) {
            None => path.is_empty(),
            Some((uid, None)) => {
                upper += 1;
                uid.is_backbone() && path == [uid]
            }
            Some((_, Some(above))) => path
                .split_last()
                .is_some_and(|(last, rest)| *last == above.uid() && rest == above.path()),
        };
        if !known {
            return false;
        }
    }
    let roots = parts(lists) - parts_with_engine(lists).len();
    upper == lower && lower == nodes.len() - roots && hangs_from_engines(nodes, lists)
}

/// The parts of the network in which a host lists an engine.
fn parts_with_engine(lists: &[Vec<usize>]) -> BTreeSet<usize> {
    let parts = part_of_each(lists).into_iter().zip(lists);
    let parts = parts.filter(|(_, list)| list.iter().any(|peer| *peer >= FIRST));
    parts.map(|(part, _)| part).collect()
}

/// Whether hosts in these parts are below an engine, and directly if they list one (G2.4).
fn hangs_from_engines(nodes: &[&Node], lists: &[Vec<usize>]) -> bool {
    let shared = parts_with_engine(lists);
    let mut hosts = nodes.iter().zip(lists).zip(part_of_each(lists));
    hosts.all(|((node, list), part)| {
        let path = node.path();
        let direct = list.iter().any(|peer| *peer >= FIRST);
        !shared.contains(&part)
            || path.first().is_some_and(|root| root.is_backbone()) && (!direct || path.len() == 1)
    })
}
