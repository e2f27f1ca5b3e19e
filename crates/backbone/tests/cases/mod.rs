//! What an engine has to do with the keys of a channel.

use std::fmt::Debug;

use mles_backbone::Losses;
use mles_backbone::Snapshot;
use mles_sansio::history::{Deletion, IdRange, Loss};
use mles_sansio::{Entry, Frame, Name, NodeId};

use super::model::{Engine, Limits};

mod history;

/// An engine with the operations that an adapter requests.
pub(crate) trait Script {
    fn add(&mut self, channel: &Name, entry: &Entry, announces: bool) -> Option<u64>;
    fn read(&mut self, channel: &Name, have: &[(NodeId, u64)]) -> Snapshot;
    fn count(&mut self, channel: &Name) -> u64;
    /// Adds a message as a server does that records no losses.
    fn add_untracked(&mut self, channel: &Name, entry: &Entry, announces: bool) -> Option<u64>;
    fn delete(&mut self, deletion: &Deletion);
    fn erase(&mut self, channel: &Name, ranges: &[IdRange]);
    fn deletions(&mut self) -> (u64, Vec<Deletion>);
    fn report(&mut self, loss: &Loss);
    fn losses(&mut self, channel: &Name) -> Losses;
}

impl Script for Engine {
    fn add(&mut self, channel: &Name, entry: &Entry, announces: bool) -> Option<u64> {
        Engine::add(self, channel, entry, announces)
    }

    fn read(&mut self, channel: &Name, have: &[(NodeId, u64)]) -> Snapshot {
        Engine::read(self, channel, have)
    }

    fn count(&mut self, channel: &Name) -> u64 {
        Engine::count(self, channel)
    }

    fn add_untracked(&mut self, channel: &Name, entry: &Entry, announces: bool) -> Option<u64> {
        Engine::add_untracked(self, channel, entry, announces)
    }

    fn delete(&mut self, deletion: &Deletion) {
        Engine::delete(self, deletion);
    }

    fn erase(&mut self, channel: &Name, ranges: &[IdRange]) {
        Engine::erase(self, channel, ranges);
    }

    fn deletions(&mut self) -> (u64, Vec<Deletion>) {
        Engine::deletions(self)
    }

    fn report(&mut self, loss: &Loss) {
        Engine::report(self, loss);
    }

    fn losses(&mut self, channel: &Name) -> Losses {
        Engine::losses(self, channel)
    }
}

const LIMITS: Limits = Limits {
    entries: 2,
    bytes: 1 << 20,
    origins: 2,
    by_arrival: false,
};

fn entry(origin: u128, seq: u64, ts: u64) -> Entry {
    let uid = format!("u{origin}").into();
    let frame = Frame::text(format!("{origin} {seq}"));
    let origin = NodeId(origin);
    Entry {
        origin,
        seq,
        ts,
        uid,
        frame,
    }
}

/// Origin and sequence number of each entry.
fn names(snapshot: &Snapshot) -> Vec<(u128, u64)> {
    let entries = snapshot.entries.iter();
    entries.map(|entry| (entry.origin.0, entry.seq)).collect()
}

fn same<T: PartialEq + Debug>(clause: &str, found: T, expected: T) {
    assert_eq!(found, expected, "{clause}");
}

/// All cases, each with a new and empty engine.
pub(crate) fn judge<S: Script>(new: impl Fn(Limits) -> S) {
    history::judge(&new);
    let room = Name::from("room");

    let mut engine = new(LIMITS);
    same(
        "an empty channel",
        engine.read(&room, &[]),
        Snapshot::default(),
    );
    same("S1.1", engine.add(&room, &entry(1, 5, 10), false), Some(1));
    same(
        "S1.1: a repetition",
        engine.add(&room, &entry(1, 5, 10), false),
        None,
    );
    same(
        "S1.1: an earlier one",
        engine.add(&room, &entry(1, 4, 9), false),
        None,
    );
    same(
        "another origin",
        engine.add(&room, &entry(2, 1, 9), false),
        Some(2),
    );
    same("counts", engine.count(&room), 2);
    same(
        "counts of each channel",
        engine.count(&Name::from("other")),
        0,
    );
    let snapshot = engine.read(&room, &[]);
    same(
        "M3.2: history order",
        names(&snapshot),
        vec![(2, 1), (1, 5)],
    );
    same("C1.5", snapshot.have, vec![(NodeId(1), 5), (NodeId(2), 1)]);
    same("the count with it", snapshot.count, 2);

    same("M3.3", engine.add(&room, &entry(1, 6, 11), false), Some(3));
    same(
        "M3.3: the oldest goes",
        names(&engine.read(&room, &[])),
        vec![(1, 5), (1, 6)],
    );
    same(
        "S1.2: a late one",
        engine.add(&room, &entry(2, 2, 8), false),
        Some(4),
    );
    same(
        "M3.3: is not stored",
        names(&engine.read(&room, &[])),
        vec![(1, 5), (1, 6)],
    );
    // A node that has all of it may be spared the entries.
    let have = [(NodeId(1), 6), (NodeId(2), 2)];
    same("S1.3", names(&engine.read(&room, &have)), vec![]);

    let mut engine = new(LIMITS);
    for (origin, ts) in [(1, 10), (2, 20), (3, 30)] {
        same(
            "S2.2",
            engine.add(&room, &entry(origin, 1, ts), false).is_some(),
            true,
        );
    }
    let have = engine.read(&room, &[]).have;
    same(
        "S2.2: the quietest is forgotten",
        have,
        vec![(NodeId(2), 1), (NodeId(3), 1)],
    );
    same(
        "S2.2: and seen",
        engine.add(&room, &entry(1, 1, 10), false),
        None,
    );
    same(
        "S2.2: up to its time",
        engine.add(&room, &entry(1, 2, 11), false),
        Some(4),
    );

    let mut engine = new(LIMITS);
    for (seq, ts) in [(1, 10), (2, 20)] {
        same("J3", engine.add(&room, &entry(1, seq, ts), true), Some(seq));
    }
    same(
        "J3.6: the latest of a uid",
        names(&engine.read(&room, &[])),
        vec![(1, 2)],
    );
    same("J3.7", engine.add(&room, &entry(1, 3, 30), false), Some(3));
    same(
        "J3.7: apart from messages",
        names(&engine.read(&room, &[])),
        vec![(1, 2), (1, 3)],
    );

    let bytes = 2 * entry(1, 1, 1).cost() - 1;
    let mut engine = new(Limits { bytes, ..LIMITS });
    for seq in [1, 2] {
        same(
            "M3.6",
            engine.add(&room, &entry(1, seq, seq), false),
            Some(seq),
        );
    }
    same(
        "M3.6: the oldest goes",
        names(&engine.read(&room, &[])),
        vec![(1, 2)],
    );
    let mut big = entry(1, 3, 3);
    big.frame = Frame::text("x".repeat(bytes as usize));
    same("M3.8", engine.add(&room, &big, false), Some(3));
    same(
        "M3.8: is not stored and evicts nothing",
        names(&engine.read(&room, &[])),
        vec![(1, 2)],
    );
}
