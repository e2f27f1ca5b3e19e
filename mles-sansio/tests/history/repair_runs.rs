//! Two nodes repair archives that exceed the limits on spans, lists and frames. The simulator's archives are too small
//! for that.

use std::collections::BTreeSet;

use mles_sansio::history::Deletion;
use mles_sansio::{EntryId, NodeId, Record};
use serde_json::Value;

use super::harness::{A, B, Peer, SECOND, Server, record, split};
use super::repair::hole_at;
use super::store::ROOM;
use crate::common::{text, text_of};

/// Passes on the frames of repair. Both nodes have the same id, so each knows the other by another one.
fn relay(from: &mut (Server, Peer), to: &mut (Server, Peer)) -> usize {
    let frames = from.0.take_frames(from.1.conn);
    for frame in &frames {
        match split(frame).0 {
            fields if fields["repair"].is_string() => to.0.tell(to.1, fields),
            fields if fields["peer"] == Value::Null => to.0.step(text(to.1.conn, &text_of(frame))),
            _ => {}
        }
    }
    frames.len()
}

fn run(ends: &mut [(Server, Peer); 2]) {
    let [one, other] = ends;
    for _ in 0..10_000 {
        if relay(one, other) + relay(other, one) == 0 {
            return;
        }
    }
    panic!("the comparison does not end");
}

/// V9.4 to V9.7
#[test]
fn large_archives_become_equal_and_keep_only_their_common_holes() {
    // The number of origins, the distance between numbers, and the length of the runs that share a fate.
    for (origins, step, run_length) in [(1, 1, 4500), (1, 2, 700), (400, 1, 7), (3, 2, 3)] {
        let count = if run_length > 100 { 9500 } else { 3200 };
        let message = |index: u64| {
            record(
                NodeId(u128::from(1 + index * origins / count) << 80),
                (index + 1) * step,
                index,
            )
        };
        let all = Vec::from_iter((0..count).map(message));
        let runs = all
            .chunks(run_length)
            .flat_map(|run| run.chunk_by(|one, next| one.origin == next.origin));
        let mut servers = [(); 2].map(|()| Server::kept(9));
        let (mut rows, mut holes) = (BTreeSet::new(), BTreeSet::new());
        // In each archive, a run is present, missed or deleted.
        for (run, fates) in runs.zip(
            ["pp", "pm", "mp", "mm", "pp", "dp", "pp", "pd"]
                .into_iter()
                .cycle(),
        ) {
            let last = run.last().unwrap();
            for (server, fate) in servers.iter_mut().zip(fates.chars()) {
                let deletion =
                    |record: &Record| Deletion::new(ROOM.into(), record.id().into(), record.ts);
                match fate {
                    'p' => server.store.records.extend_from_slice(run),
                    'm' => server.store.holes.push(hole_at(last)),
                    _ => server.store.deletions.extend(run.iter().map(deletion)),
                }
            }
            match fates {
                "pp" | "pm" | "mp" => rows.extend(run.iter().map(|record| record.id())),
                "mm" => _ = holes.insert(last.id()),
                _ => {}
            }
        }
        let [one, other] = servers;
        let mut ends = [(one, A), (other, B)].map(|(mut server, uid)| {
            server.enable_repair(false);
            let peer = server.link(uid, true);
            server.wait(SECOND);
            (server, peer)
        });
        run(&mut ends);
        for (server, _) in &ends {
            assert!(
                server
                    .world
                    .node
                    .internals()
                    .repairs()
                    .any(|status| status.compared_at.is_some())
            );
            let mut stored: Vec<EntryId> = server
                .store
                .records
                .iter()
                .map(|record| record.id())
                .collect();
            stored.sort_unstable();
            assert!(
                stored.iter().eq(&rows),
                "{} rows instead of {}",
                stored.len(),
                rows.len()
            );
            assert_eq!(
                BTreeSet::from_iter(server.store.holes.iter().map(|hole| hole.id())),
                holes
            );
        }
    }
}
