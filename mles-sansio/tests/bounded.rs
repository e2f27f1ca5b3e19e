//! The work per event is limited, and remaining work is due at once. Each of these tests gives a
//! node far more work than one [`BATCH`], and checks every step.

use std::time::Duration;

use mles_sansio::{
    BATCH, CloseReason, Config, ConnId, Deadline, Event, LagCause, Notice, Output, Violation,
};

use crate::common::{World, binary, lags, lost, refusal, replayed, restored, text};

#[test]
fn many_header_timeouts_at_once() {
    // H3.1: three thousand connections with the same deadline.
    let mut world = World::new(Config::default());
    for conn in 0..3000 {
        assert_eq!(world.open(conn), []);
    }
    world.advance(Duration::from_secs(10));
    let steps = world.settle();
    let sizes: Vec<_> = steps.iter().map(|step| step.len() / 2).collect();
    assert_eq!(sizes, [BATCH, BATCH, 3000 - 2 * BATCH]);
    let expected = (0..3000).flat_map(|conn| refusal(conn, Violation::HeaderTimeout));
    assert_eq!(steps.concat(), expected.collect::<Vec<_>>());
    assert_eq!(world.node.next_timeout(), None);
    assert_eq!(world.node.stats().opening, 0);
}

#[test]
fn many_silent_members_at_once() {
    // K1.1: the remaining pings are sent too.
    let mut world = World::new(Config::default());
    for conn in 0..2000 {
        world.join(conn, "a", &format!("channel {conn}"));
    }
    world.advance(Duration::from_secs(24));
    let steps = world.settle();
    let sizes: Vec<_> = steps.iter().map(Vec::len).collect();
    assert_eq!(sizes, [BATCH, 2000 - BATCH]);
    let pings = (0..2000).map(|conn| Output::Ping { conn: ConnId(conn) });
    assert!(steps.concat().into_iter().eq(pings));
}

#[test]
fn a_large_message_evicts_thousands() {
    // M3.7: a hundred channels are full of small messages when one message needs nearly the whole
    // budget. It is within its share (M3.12), so it is no bulk.
    let mut world = World::with(|config| {
        config.history_bytes = 1 << 20;
        config.history_channel_bytes = 1 << 30;
    });
    for conn in 0..100 {
        world.enter(conn, "a", &format!("{conn:03}"));
        for _ in 0..100 {
            assert_eq!(world.event(binary(conn, b"")), []);
        }
        world.advance(Duration::from_millis(1));
    }
    world.enter(100, "a", "big");
    let names = || (0..100).map(|n| format!("{n:03}")).chain(["big".into()]);
    let count = |world: &World| names().map(|n| world.kept(&n).len()).sum::<usize>();
    let mut before = count(&world) + 1;
    assert_eq!(before, 100 * 101 + 2);
    let size = (1 << 20) - (1024 + 3) - (1 + 64);
    assert_eq!(world.event(binary(100, &vec![0; size])), []); // M3.8: it fits only alone.
    loop {
        let now = count(&world);
        assert!(before - now <= BATCH);
        if !matches!(world.waits(), Some((Duration::ZERO, Deadline::Work(_)))) {
            break;
        }
        assert!(now > 0, "nothing left to drop, and still at it");
        before = now;
        assert_eq!(world.event(Event::Timeout), []);
    }
    // M3.7: the channels themselves have a cost, so in the end not even the message is left.
    assert_eq!(count(&world), 0);
    assert_eq!(world.node.stats().history_bytes, 101 * 1027);
}

#[test]
fn thousands_of_evictions_from_one_channel() {
    // M3.7: the same with a single channel of many entries.
    let mut world = World::with(|config| {
        config.history_bytes = 1 << 20;
        config.history_channel_bytes = 1 << 20;
        config.history_limit = 1_000_000;
    });
    world.enter(1, "a", "c");
    for _ in 0..10_000 {
        assert_eq!(world.event(binary(1, b"")), []);
    }
    let large = vec![0; (1 << 20) - 1025 - 65];
    assert_eq!(world.event(binary(1, &large)), []);
    let first = world.node.stats().history_bytes;
    let steps = world.settle();
    assert!(steps.iter().all(Vec::is_empty));
    assert!(first <= 1 << 20 || steps.len() > 1);
    assert_eq!(world.node.stats().history_bytes, 1 << 20);
    assert_eq!(world.kept("c").len(), 1);
}

#[test]
fn an_outdated_activity_index_is_updated_in_batches() {
    // M3.7: five thousand channels were active since the index was updated. The first eviction has
    // to sort them, but not in a single event.
    let mut world = World::with(|config| config.history_bytes = 6 << 20);
    for conn in 0..5000 {
        world.enter(conn, "a", &format!("{conn:04}"));
    }
    for conn in 0..5000 {
        world.advance(Duration::from_millis(1));
        assert_eq!(world.event(binary(conn, b"")), []);
    }
    let room = (6 << 20) - world.node.stats().history_bytes;
    let over = vec![0; usize::try_from(room).unwrap() - 65 + 1];
    assert_eq!(world.event(binary(4999, &over)), []);
    assert!(matches!(
        world.waits(),
        Some((Duration::ZERO, Deadline::Work(_)))
    ));
    let steps = world.settle();
    assert!(steps.iter().all(Vec::is_empty));
    assert_eq!(steps.len(), 5000 / BATCH);
    assert_eq!(world.kept("0000").len(), 1, "the least active lost one");
    assert_eq!(world.kept("0001").len(), 2);
    assert!(world.node.stats().history_bytes <= 6 << 20);
}

#[test]
fn many_histories_expire_at_once() {
    // L1.3: five thousand histories have expired before the timer is handled.
    let mut world = World::new(Config::default());
    for conn in 0..5000 {
        world.enter(conn, "a", &format!("channel {conn}"));
        world.event(lost(conn));
    }
    world.advance(Duration::from_secs(31 * 24 * 3600));
    let steps = world.settle();
    let sizes: Vec<_> = steps.iter().map(Vec::len).collect();
    assert_eq!(sizes.iter().sum::<usize>(), 5000);
    assert!(sizes.iter().all(|&size| size <= BATCH), "{sizes:?}");
    assert_eq!(world.node.stats().channels, 0);
    assert_eq!(world.node.next_timeout(), None);
}

#[test]
fn a_replay_is_offered_before_it_is_ended() {
    // J3.5, L3.9: there is no room for a second announcement, and the replay pins the one that it
    // evicts.
    let config = Config {
        history_bytes: 1025 + 90 + 64 + 48,
        history_channel_bytes: 1000,
        ..Config::default()
    };
    let joined = || {
        let mut world = World::new(config.clone());
        world.enter(1, "a", "c");
        let outputs = world.join(2, "b", "c");
        let replay = |a: &Output| matches!(a, Output::Replay { .. });
        assert!(outputs.iter().any(replay));
        assert_eq!(lags(&outputs), 0);
        world
    };
    // The joiner receives its replay at once, or is marked as lagging then.
    let mut world = joined();
    assert_eq!(lags(&world.event(replayed(2))), 0);
    assert_eq!(lags(&world.wait(Duration::from_secs(1))), 0);
    assert!(world.node.stats().history_bytes <= config.history_bytes);
    let mut world = joined();
    assert_eq!(lags(&world.wait(Duration::ZERO)), 1);
    assert!(world.node.stats().history_bytes <= config.history_bytes);
    let mut world = joined();
    assert_eq!(lags(&world.event(text(1, "more"))), 1);
}

#[test]
fn many_replays_are_ended_for_the_budget() {
    // L3.9: two thousand joiners do not read, their history is replaced meanwhile, and the budget
    // hardly exceeds the cost of the channel.
    let mut world = World::with(|config| {
        config.history_bytes = 200_000;
        config.history_channel_bytes = 200_000;
        config.history_limit = 10;
    });
    world.enter(0, "a", "c");
    let mut lags = 0;
    let mut check = |world: &World, outputs: Vec<Output>| {
        let lagging = outputs.iter().filter(|output| {
            let cause = LagCause::HistoryBudget;
            matches!(output, Output::Notice(Notice::Lagging { cause: c, .. }) if *c == cause)
        });
        let count = lagging.count();
        assert!(count <= BATCH);
        lags += count;
        let stats = world.node.stats();
        assert!(stats.history_bytes <= 200_000 || world.waits().unwrap().0.is_zero());
    };
    for conn in 1..2000 {
        let outputs = world.join(conn, &format!("{conn}"), "c");
        check(&world, outputs);
        let outputs = world.event(binary(0, &[0; 500]));
        check(&world, outputs);
    }
    let large = vec![0; 150_000];
    let outputs = world.event(binary(0, &large));
    check(&world, outputs);
    for step in world.settle() {
        check(&world, step);
    }
    assert!(lags > 1000);
    assert!(world.node.stats().history_bytes <= 200_000);
    // M3.7: ending replays was enough, so all entries of the channel remain.
    assert_eq!(world.kept("c").len(), 20);
}

#[test]
fn many_newcomers_at_once() {
    // J1.5: fifteen hundred probes time out together.
    let mut world = World::with(|config| config.ping_interval = Duration::from_secs(100));
    for conn in 0..1500 {
        let name = format!("{conn}");
        world.join(conn, "a", &name);
        world.join(10_000 + conn, "a", &name);
    }
    world.advance(Duration::from_secs(5));
    let steps = world.settle();
    let joins = |step: &Vec<Output>| {
        let joins = step.iter().filter(|a| matches!(a, Output::Join { .. }));
        joins.count()
    };
    let sizes: Vec<_> = steps.iter().map(joins).collect();
    assert_eq!(sizes, [BATCH, 1500 - BATCH]);
    assert_eq!(world.node.stats().sessions, 1500);
}

#[test]
fn restored_history_stays_within_the_budget() {
    // M3.7: restored history is within the budget at every step.
    let mut world = World::with(|config| config.history_bytes = 100_000);
    for n in 1..2000 {
        let ts = world.now.unix - 10_000 + n;
        let entry = restored(&format!("{n}"), "a", n, ts);
        assert_eq!(world.event(entry), []);
        assert!(world.node.stats().history_bytes <= 100_000);
    }
    assert_eq!(world.kept("1999").len(), 1);
    assert_eq!(world.kept("1"), []);
}

#[test]
fn shutdown_of_many() {
    // X1.8: shutdown visits every connection in one event.
    let mut world = World::new(Config::default());
    for conn in 0..3000 {
        world.join(conn, "a", &format!("{conn}"));
    }
    world.join(5000, "a", "0");
    world.open(5001);
    let mut closed = Vec::new();
    for output in world.event(Event::Shutdown) {
        if let Output::Close { conn, why } = output {
            assert_eq!(why, CloseReason::Restarting);
            closed.push(conn.0);
        }
    }
    closed.sort_unstable();
    let all: Vec<_> = (0..3000).chain([5000, 5001]).collect();
    assert_eq!(closed, all);
    assert_eq!(world.node.stats().opening + world.node.stats().sessions, 0);
}
