use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use mles_connection::incoming::IncomingBudget;
use mles_connection::incoming::turns::Arrival;
use mles_sansio::history::Progress;
use mles_sansio::{BATCH, Config, Entry, Frame, Kind, Name, Now, Seed};

use super::{Batch, Queue};
use crate::Node;
use crate::base::budgets::Budgets;
use crate::base::inbox::Inbox;
use crate::history::base::changes::Stored;
use crate::history::base::platform::{Machine, Platform};
use crate::history::readers::flush::flush;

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
    Stored {
        channel: "room".into(),
        record: entry.into(),
        who: None,
    }
}

fn batch(new: Vec<Stored>) -> Batch {
    Batch {
        new,
        ..Batch::default()
    }
}

/// V2.1: however long the writer takes, it gets what the window has, and learns what the window has lost.
#[test]
fn a_flood_leaves_only_the_window_in_the_queue() {
    const FLOOD: u64 = 3000;
    let mut node = Node::new(Config::default(), &Seed([0; 32]));
    let now = Now {
        mono: mles_sansio::Instant::default(),
        unix: 1,
    };
    let quiet = Stored {
        channel: "quiet".into(),
        ..stored(1, 10)
    };
    let flood = (1..=FLOOD).map(|number| stored(number, 200));
    let all: Vec<_> = [quiet].into_iter().chain(flood).collect();
    for it in &all {
        let (channel, record) = (it.channel.clone(), it.record.clone());
        node.step(now, mles_sansio::Input::Restore { channel, record })
            .for_each(drop);
    }
    let queue = Queue::default();
    queue.put(&mut batch(all.clone()), node.uid());
    queue.thin(&node);
    let taken = take(&queue);
    assert_eq!(taken.new, [&all[..1], &all[all.len() - 200..]].concat());
    let newest = FLOOD - 200;
    let lost = (("room".into(), mles_sansio::NodeId(1)), (newest, newest));
    assert_eq!(taken.changes.losses, [lost].into());
}

/// It may be comparing the file when the node ends, and looks again after that.
#[test]
fn the_writer_does_not_wait_after_the_end() {
    let queue = Queue::default();
    queue.close();
    for _ in 0..2 {
        assert!(take(&queue).is_closed);
    }
}

#[test]
fn a_list_starts_over_when_dates_are_corrected() {
    let config = Config {
        history_limit: BATCH,
        ..Config::default()
    };
    let mut node = Node::new(config, &Seed([0; 32]));
    let mono = mles_sansio::Instant::default();
    for number in 1..=BATCH as u64 {
        let Stored {
            channel, record, ..
        } = stored(number, 1);
        let input = mles_sansio::Input::Restore { channel, record };
        node.step(Now { mono, unix: 1 }, input).for_each(drop);
    }
    let queue = Queue::default();
    queue.begin_list();
    for listed in [BATCH, 0] {
        queue.list(&node);
        let taken = take(&queue);
        assert_eq!((taken.listed.len(), taken.ends_list), (listed, listed == 0));
    }
}

fn take(queue: &Queue) -> super::Waiting {
    let now = Instant::now();
    queue.take(now, now, None, false).unwrap()
}

/// M4.6, V4.7
#[test]
fn an_overfull_backlog_holds_up_only_large_messages() {
    let budgets = Budgets {
        is_cramped: false,
        share: MESSAGE as u64,
    };
    overfill_backlog(Some(budgets), &budgets.connections(), 3);
    overfill_backlog(None, &IncomingBudget::new(16 * MESSAGE), 15);
}

const MESSAGE: usize = 4 << 20;

fn overfill_backlog(budgets: Option<Budgets>, incoming: &IncomingBudget, messages: u64) {
    let queue = Queue::default();
    queue.limit_memory(budgets, incoming.clone());
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let admits = |bytes| {
        let socket = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let mut upload = incoming.for_upload(socket.into());
        let arrival = Arrival {
            received: 1,
            length: Some(bytes),
            most: MESSAGE,
            is_paused: false,
            is_relayed: false,
        };
        assert!(upload.ask(arrival).is_empty() && upload.check().is_ok());
        upload.spare().is_some()
    };
    let kept = (1..=messages)
        .map(|number| stored(number, MESSAGE))
        .collect();
    queue.put(
        &mut Batch {
            kept,
            ..Batch::default()
        },
        mles_sansio::NodeId(1),
    );
    assert!(!queue.is_overflowing() && !admits(MESSAGE) && admits(100_000));
    queue.set_writer(super::WriterState::Failed);
    assert!(admits(MESSAGE), "a failed disk must not stop the delivery");
}

/// Adds up the waits instead of blocking.
#[derive(Debug, Default)]
struct Stopwatch(Mutex<Duration>);

impl Platform for Stopwatch {
    fn before_wait(&self, timeout: Duration) -> Duration {
        *self.0.lock().unwrap() += timeout;
        Duration::ZERO
    }
}

/// A queue with an unwritten message of the channel `room`.
fn behind_a_slow_disk() -> (Queue, Arc<Stopwatch>) {
    let stopwatch = Arc::new(Stopwatch::default());
    let queue = Queue::new(Inbox::default(), Machine(stopwatch.clone()));
    let mut batch = Batch::default();
    batch.kept.push(stored(1, 10));
    queue.put(&mut batch, mles_sansio::NodeId(1));
    (queue, stopwatch)
}

#[test]
fn a_read_waits_only_for_the_messages_of_its_channel() {
    let (queue, _) = behind_a_slow_disk();
    let read = || ["quiet", "room"].map(|channel| flush(&queue, channel, Duration::ZERO));
    assert_eq!(read(), [Progress::End, Progress::Behind]);
    let now = Instant::now();
    let turn = queue.take(now, now, None, true).unwrap().turn;
    assert_eq!(read(), [Progress::End, Progress::Behind]);
    queue.finish_turn(turn.cost);
    assert_eq!(read(), [Progress::End; 2]);
    queue.expect_hole();
    assert_eq!(read(), [Progress::Behind; 2]);
}

#[test]
fn reads_that_have_queued_together_wait_for_the_disk_only_once() {
    let (queue, stopwatch) = behind_a_slow_disk();
    let elapsed = || *stopwatch.0.lock().unwrap();
    for _ in 0..100 {
        assert_eq!(flush(&queue, "room", elapsed()), Progress::Behind);
    }
    assert_eq!(elapsed(), Duration::from_secs(2));
}

#[test]
fn a_read_that_has_waited_for_memory_still_waits_for_the_disk() {
    let (queue, stopwatch) = behind_a_slow_disk();
    flush(&queue, "room", Duration::from_secs(60));
    assert_eq!(*stopwatch.0.lock().unwrap(), Duration::from_secs(2));
}
