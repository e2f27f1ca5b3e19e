use std::sync::mpsc::{TryRecvError, sync_channel};

use mles_sansio::{Entry, Frame};

use super::*;

const MIB: u64 = 1 << 20;

/// A message that costs this many bytes.
fn message(channel: &str, seq: u64, cost: u64) -> Stored {
    let entry = Entry {
        origin: NodeId(1),
        seq,
        ts: seq,
        uid: "a".into(),
        frame: Frame::binary(vec![0; cost as usize - 65]),
    };
    Stored {
        channel: channel.into(),
        record: entry.into(),
        who: None,
    }
}

fn flooded(mebibytes: u64, is_local: bool) -> Backlog {
    let (mut backlog, mut photo) = (Backlog::default(), message("cam", 0, MIB));
    for seq in 1..=mebibytes {
        (photo.record.entry.seq, photo.record.entry.ts) = (seq, seq);
        backlog.push(Instant::now(), photo.clone(), is_local);
    }
    backlog
}

#[test]
fn a_quiet_channel_does_not_wait_for_a_busy_one() {
    let mut backlog = flooded(20, true);
    backlog.push(Instant::now(), message("family", 1, 100), true);
    let [(busy, _), (quiet, signal)] = [sync_channel(1), sync_channel(1)];
    assert!(
        backlog
            .wait(Instant::now(), "cam", Waiter::Thread(busy))
            .is_none()
            && backlog
                .wait(Instant::now(), "family", Waiter::Thread(quiet))
                .is_none()
    );
    let mut waiters = Vec::new();
    let turn = backlog.take_turn(&mut waiters);
    let channels: Vec<_> = turn.messages.iter().map(|it| &*it.channel).collect();
    assert_eq!((channels, waiters.len()), (vec!["cam", "family"], 1));
    let Waiter::Thread(waiter) = &waiters[0] else {
        panic!("a thread waits")
    };
    waiter.send(()).unwrap();
    assert_eq!(signal.try_recv(), Ok(()));
}

/// V4.7
#[test]
fn senders_are_paused_only_while_the_writer_makes_progress() {
    let levels = [7, 8, 31, 32].map(|size| flooded(size, true).level(Instant::now()));
    assert_eq!(levels, [Level::Low, Level::High, Level::High, Level::Full]);
    let mut backlog = flooded(8, true);
    backlog.progress_at = Instant::now().checked_sub(STALL);
    assert_eq!(backlog.level(Instant::now()), Level::Low);
    backlog.writer = WriterState::Vacuuming;
    assert_eq!(backlog.level(Instant::now()), Level::High);
    let (waiter, signal) = sync_channel(1);
    assert!(
        backlog
            .wait(Instant::now(), "cam", Waiter::Thread(waiter))
            .is_none()
    );
    backlog.set_writer(Instant::now(), WriterState::Failed);
    assert_eq!(backlog.level(Instant::now()), Level::Low);
    assert_eq!(signal.try_recv(), Err(TryRecvError::Disconnected));
}

/// V4.6
#[test]
fn what_finds_no_room_becomes_a_hole() {
    assert_eq!(flooded(50, true).take_turn(&mut Vec::new()).missed, []);
    let mut backlog = flooded(50, false);
    backlog.push(Instant::now(), message("family", 1, 100), false);
    let (waiter, signal) = sync_channel(1);
    assert!(
        backlog
            .wait(Instant::now(), "cam", Waiter::Thread(waiter))
            .is_none()
    );
    assert_eq!(signal.try_recv(), Err(TryRecvError::Disconnected));
    let (mut holes, mut stored) = (Vec::new(), 0);
    while !backlog.is_saved() {
        let turn = backlog.take_turn(&mut Vec::new());
        backlog.finish_turn(Instant::now(), turn.cost);
        stored += turn.messages.len();
        holes.extend(turn.missed);
    }
    assert_eq!(
        (stored, holes),
        (
            32 + 1,
            vec![Missed {
                first: 33,
                last: Loss::new("cam".into(), NodeId(1), 50, 50)
            }]
        )
    );
}
