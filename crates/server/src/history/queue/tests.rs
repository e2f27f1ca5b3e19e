use std::time::Instant;

use crate::Node;
use mles_sansio::{BATCH, Config, DateCorrection, Entry, Frame, Kind, Name, Now, Seed};

use super::{COST_MAX, Queue, Stored};

fn stored(number: u64, bytes: usize) -> Stored {
    let entry = Entry {
        origin: mles_sansio::NodeId(1),
        seq: number,
        ts: number,
        uid: Name::from("alice"),
        frame: Frame {
            kind: Kind::Binary,
            payload: vec![0; bytes].into(),
        },
    };
    ("room".into(), entry.into())
}

/// Without room, the node does not wait. What came first goes on to the file.
#[test]
fn a_full_queue_takes_nothing_more() {
    let queue = Queue::default();
    let half = COST_MAX as usize / 2;
    for (number, bytes) in [(1, half), (2, half), (3, 1)] {
        queue.put(&mut vec![stored(number, bytes)]);
    }
    let taken = queue.take(Instant::now(), None);
    assert_eq!((taken.new, taken.lost), (vec![stored(1, half)], 2));
    queue.put(&mut vec![stored(4, 1)]);
    let taken = queue.take(Instant::now(), None);
    assert_eq!((taken.new, taken.lost), (vec![stored(4, 1)], 0));
}

/// It may be comparing the file when the node ends, and looks again after that.
#[test]
fn the_writer_does_not_wait_after_the_end() {
    let queue = Queue::default();
    queue.close();
    for _ in 0..2 {
        assert!(queue.take(Instant::now(), None).is_closed);
    }
}

/// S2.5: an entry that was still to be listed may have a place before those that were.
#[test]
fn a_list_starts_over_when_dates_are_corrected() {
    let config = Config {
        history_limit: BATCH,
        ..Config::default()
    };
    let mut node = Node::new(config, &Seed([0; 32]));
    let mono = mles_sansio::Instant::default();
    for number in 1..=BATCH as u64 {
        let (channel, entry) = stored(number, 1);
        let _ = node.restore(Now { mono, unix: 1 }, &channel, entry);
    }
    let correction = DateCorrection {
        channel: "room".into(),
        latest_right: 1,
        ahead: 1,
        floor: 1,
    };
    let queue = Queue::default();
    queue.begin_list();
    for (corrects, listed) in [(false, BATCH), (true, BATCH), (false, 0)] {
        if corrects {
            queue.correct(std::slice::from_ref(&correction));
        }
        queue.list(&node);
        let taken = queue.take(Instant::now(), None);
        assert_eq!((taken.listed.len(), taken.ends_list), (listed, listed == 0));
    }
}
