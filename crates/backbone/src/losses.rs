//! Finds the messages that a node lacks and that the engine cannot supply (spec: V5.3, G2.8, G2.9).

use std::collections::BTreeMap;

use mles_sansio::history::Loss;
use mles_sansio::{Entry, EntryId, Name, NodeId, header};

use crate::adapter::Node;
use crate::log::Log;
use crate::{Losses, Snapshot};

/// The loss that an entry is for a node, if the entry is a message above the node's limit (F1.5).
pub(crate) fn too_large(node: Node, channel: &Name, entry: &Entry) -> Option<Loss> {
    let is_lost = entry.origin != node.id
        && entry.frame.payload.len() as u64 > node.max_payload
        && !header::announces(&entry.frame, &entry.uid, channel);
    is_lost.then(|| Loss::new(channel.clone(), entry.origin, entry.seq, entry.ts))
}

/// The newest loss of each origin that is above what a joining node has.
pub(crate) fn above(
    have: &[(NodeId, u64)],
    node: Node,
    losses: impl Iterator<Item = Loss>,
) -> Vec<Loss> {
    let have: BTreeMap<NodeId, u64> = have.iter().copied().collect();
    let mut newest: BTreeMap<NodeId, Loss> = BTreeMap::new();
    for loss in losses.filter(|loss| loss.origin != node.id) {
        let known = newest.get(&loss.origin).map(|it| &it.seq);
        if Some(&loss.seq) > known.or(have.get(&loss.origin)) {
            newest.insert(loss.origin, loss);
        }
    }
    newest.into_values().collect()
}

/// The messages that a server may have evicted without a record. Each number that is neither stored
/// nor deleted counts, although it may belong to a replaced announcement.
pub(crate) fn possible(snapshot: &Snapshot, losses: &Losses, log: &Log) -> Vec<Loss> {
    let is_complete = snapshot.entries.len() as u64 >= snapshot.count;
    if is_complete || losses.untracked.is_empty() {
        return Vec::new();
    }
    let entries = snapshot.entries.iter();
    let stored: BTreeMap<_, _> = entries.map(|it| ((it.origin, it.seq), it.ts)).collect();
    let newest_missing = |last: &Loss| {
        // The time of a missing message is unknown. The next stored message gives an upper bound.
        let (mut loss, server) = (last.clone(), server_of(last.origin));
        while loss.seq > 0 {
            let number = loss.seq;
            if let Some(ts) = stored.get(&(loss.origin, number)) {
                (loss.seq, loss.ts) = (number - 1, *ts);
            } else if let Some(range) = log.find(&loss.channel, EntryId { server, number }) {
                loss.seq = range.low.saturating_sub(1);
            } else {
                return Some(loss);
            }
        }
        None
    };
    let is_remembered = |last: &&Loss| snapshot.have.iter().any(|(it, _)| *it == last.origin);
    let untracked = losses.untracked.iter().filter(is_remembered);
    untracked.filter_map(newest_missing).collect()
}

/// The SERVER in the ids of an origin: its first 48 bits (E1.5).
fn server_of(origin: NodeId) -> u64 {
    (origin.0 >> 80) as u64
}
