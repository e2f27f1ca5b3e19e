//! What an engine has to do with deletions and losses.

use mles_sansio::history::{Deletion, IdRange, Loss};
use mles_sansio::{Entry, Frame, Name, NodeId};

use super::{LIMITS, Limits, Script};

pub(super) fn judge<S: Script>(new: impl Fn(Limits) -> S) {
    let (entries, bytes) = (4, 4 * entry(1, 1).cost());
    let four = Limits {
        entries,
        bytes,
        ..LIMITS
    };
    a_deletion_frees_room_and_keeps_the_numbers(new(four));
    several_ranges_are_erased(new(four));
    the_log_keeps_the_newest_records(new(LIMITS));
    evicted_messages_are_losses(new(LIMITS));
    large_messages_are_losses(new(four));
    nodes_report_losses(new(LIMITS));
    older_servers_leave_untracked_numbers(new(LIMITS));
}

fn room() -> Name {
    "room".into()
}

fn origin(server: u64) -> NodeId {
    NodeId(u128::from(server) << 80)
}

fn entry(server: u64, seq: u64) -> Entry {
    let (origin, ts) = (origin(server), 10 * seq + server);
    Entry {
        origin,
        seq,
        ts,
        ..super::entry(1, 1, 1)
    }
}

fn loss(server: u64, seq: u64) -> Loss {
    Loss::new(room(), origin(server), seq, entry(server, seq).ts)
}

fn add(engine: &mut impl Script, ids: &[(u64, u64)]) {
    for (server, seq) in ids {
        assert!(engine.add(&room(), &entry(*server, *seq), false).is_some());
    }
}

fn stored(engine: &mut impl Script) -> Vec<(u64, u64)> {
    let entries = engine.read(&room(), &[]).entries;
    entries.iter().map(|it| (it.id().server, it.seq)).collect()
}

/// V3.1, G2.5.
fn a_deletion_frees_room_and_keeps_the_numbers(mut engine: impl Script) {
    add(&mut engine, &[(1, 1), (1, 2), (2, 2), (1, 3)]);
    let before = engine.read(&room(), &[]);
    let deletion = Deletion::new(room(), IdRange::new(1, 2, 3), 31);
    let elsewhere = Deletion::new("other".into(), IdRange::new(1, 1, 1), 11);
    for deletion in [&deletion, &deletion] {
        engine.delete(deletion);
    }
    assert_eq!(engine.deletions(), (1, vec![deletion]));
    engine.delete(&elsewhere);
    assert_eq!(stored(&mut engine), [(1, 1), (2, 2)]);
    let after = engine.read(&room(), &[]);
    assert_eq!((after.count, after.have), (before.count, before.have));
    assert_eq!(engine.add_untracked(&room(), &entry(1, 3), false), None);
    add(&mut engine, &[(1, 4), (1, 5)]);
    assert_eq!(stored(&mut engine), [(1, 1), (2, 2), (1, 4), (1, 5)]);
    assert_eq!(engine.losses(&room()).recorded, []);
}

/// G2.6.
fn several_ranges_are_erased(mut engine: impl Script) {
    add(&mut engine, &[(1, 1), (1, 4), (1, 6)]);
    engine.add(&room(), &entry(1, 9), true);
    let ranges = [(1, 1, 2), (1, 2, 3), (1, 5, 6), (1, 8, 20), (2, 4, 4)];
    let ranges = ranges.map(|(server, low, high)| IdRange::new(server, low, high));
    engine.erase(&room(), &ranges);
    assert_eq!(stored(&mut engine), [(1, 4)]);
    assert_eq!(engine.deletions(), (0, vec![]));
    // The erased announcement does not displace an earlier one of its uid.
    engine.add(&room(), &entry(2, 1), true);
    assert_eq!(stored(&mut engine), [(2, 1), (1, 4)]);
}

/// V3.7: each of these records costs 4 KiB, so 1,024 fit.
fn the_log_keeps_the_newest_records(mut engine: impl Script) {
    let channel = Name::from("c".repeat(4096 - 80));
    for number in (2..=1026).chain([1]) {
        let mut deletion = Deletion::new(channel.clone(), IdRange::new(1, number, number), 1);
        deletion.ts = number;
        engine.delete(&deletion);
    }
    let (count, log) = engine.deletions();
    assert_eq!(count, 1026);
    assert!(log.iter().map(|it| it.range.low).eq(3..=1026));
}

/// V2.1.
fn evicted_messages_are_losses(mut engine: impl Script) {
    for seq in 1..=4 {
        let uid = format!("user {}", seq.min(3)).into();
        engine.add(
            &room(),
            &Entry {
                uid,
                ..entry(1, seq)
            },
            true,
        );
    }
    assert_eq!(engine.losses(&room()).recorded, [], "announcements");
    add(&mut engine, &[(1, 5), (1, 6), (1, 7), (1, 8), (2, 1)]);
    let losses = engine.losses(&room());
    assert_eq!(losses.recorded, [loss(1, 6), loss(2, 1)]);
    assert_eq!((losses.untracked, losses.reports), (vec![], 0));
}

/// V2.1, M3.8, M3.12.
fn large_messages_are_losses(mut engine: impl Script) {
    let sized = |seq, length| Entry {
        frame: Frame::text("x".repeat(length)),
        ..entry(1, seq)
    };
    engine.add(&room(), &sized(1, 100), false);
    engine.add(&room(), &sized(2, 1000), false);
    assert_eq!(engine.losses(&room()).recorded, [loss(1, 2)]);
    add(&mut engine, &[(1, 3), (1, 4)]);
    assert_eq!(stored(&mut engine), [(1, 3), (1, 4)]);
    assert_eq!(engine.losses(&room()).recorded, [loss(1, 2)], "the newest");
}

/// V5.3, G2.8.
fn nodes_report_losses(mut engine: impl Script) {
    engine.report(&loss(1, 5));
    // An older message may follow, and its number is not lost once it is stored.
    add(&mut engine, &[(1, 3), (2, 4)]);
    for ignored in [loss(1, 5), loss(1, 4), loss(2, 4)] {
        engine.report(&ignored);
    }
    let losses = engine.losses(&room());
    assert_eq!((losses.recorded, losses.reports), (vec![loss(1, 5)], 1));
    assert_eq!(engine.count(&room()), 2);
    engine.report(&loss(2, 6));
    engine.report(&loss(3, 7));
    let losses = engine.losses(&room());
    assert_eq!(losses.recorded, [loss(2, 6), loss(3, 7)], "two origins");
}

/// G2.9.
fn older_servers_leave_untracked_numbers(mut engine: impl Script) {
    add(&mut engine, &[(1, 1), (1, 2)]);
    assert_eq!(engine.add_untracked(&room(), &entry(2, 3), false), Some(3));
    let untracked = [loss(1, 2), loss(2, 3)];
    let losses = engine.losses(&room());
    assert_eq!(losses.untracked, untracked);
    assert_eq!(losses.recorded, []);
    add(&mut engine, &[(1, 4)]);
    let losses = engine.losses(&room());
    assert_eq!(losses.untracked, untracked);
    assert_eq!(losses.recorded, [loss(1, 2)]);
}
