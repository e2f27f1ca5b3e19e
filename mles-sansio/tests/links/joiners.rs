//! Waiting for the upstream's history (W1).

use std::time::Duration;

use mles_sansio::{Action, Config, ConnId, Frame, Notice};

use super::harness::{A, B, Linked, announcement, config, done, join, label, leave, sent_to};
use crate::common::{self, lost, restored, text};

#[test]
fn a_joiner_waits_for_the_upstream() {
    // W1.1: a joiner is announced at once and may send, but receives nothing.
    let mut node = Linked::new(config());
    let own = node.uid();
    node.world.enter(1, "alice", "room");
    let _ = node.link_above(2, A, &[]);
    let _ = node.receive(2, &join(A, &format!("\"{A}\":1,\"{own}\":1")));
    let _ = node.event(common::open(3));
    let actions = node.event(common::header(3, "bob", "room"));
    let bob = Action::Resume {
        conn: ConnId(3),
        link: false,
    };
    assert!(actions.contains(&bob) && sent_to(&actions, 3).is_empty());
    let announced = |action: &&Action| matches!(action, Action::Broadcast { .. });
    assert_eq!(actions.iter().filter(announced).count(), 1);
    let _ = node.event(text(3, "from bob"));
    let ts = node.world.now.unix;
    assert_eq!(
        sent_to(&node.message(2, A, 1, ts - 9, "from above"), 3),
        [""; 0]
    );
    // W1.2, W1.4: with `done` it gets everything except its own messages.
    let actions = node.receive(2, &done(A));
    assert_eq!(
        sent_to(&actions, 3),
        ["from above".to_owned(), announcement("alice")]
    );
    let joined = |action: &&Action| {
        matches!(
            action,
            Action::Join {
                conn: ConnId(3),
                ..
            }
        )
    };
    assert_eq!(actions.iter().filter(joined).count(), 1);
}

#[test]
fn a_waiting_joiner_is_a_member() {
    // W1.6: a newcomer with the same uid causes a probe (J1.2), and the replay still has its full
    // time.
    let mut node = Linked::new(config());
    node.world.enter(1, "alice", "room");
    let _ = node.link_above(2, A, &[]);
    let _ = node.event(common::open(3));
    let _ = node.event(common::header(3, "bob", "room"));
    let _ = node.wait(Duration::from_secs(1));
    let _ = node.event(common::open(4));
    let actions = node.event(common::header(4, "bob", "room"));
    assert_eq!(actions, [Action::Ping { conn: ConnId(3) }]);
    let closed = |action: &&Action| matches!(action, Action::Close { conn: ConnId(4), why } if why.code() == 4002);
    let actions = node.event(common::pong(3));
    assert_eq!(actions.iter().filter(closed).count(), 1);
    let replay = node.wait(Duration::from_secs(1));
    assert_eq!(sent_to(&replay, 3), [announcement("alice")]);
    let lags = |action: &&Action| matches!(action, Action::Notice(Notice::Lagging { .. }));
    let actions = node.wait(Duration::from_millis(59_999));
    assert_eq!(actions.iter().filter(lags).count(), 0);
    let actions = node.wait(Duration::from_millis(1));
    assert_eq!(actions.iter().filter(lags).count(), 1);
}

#[test]
fn waiting_for_history_times_out() {
    // W1.1, W1.2
    let waiting = || {
        let mut node = Linked::new(config());
        node.world.enter(1, "alice", "room");
        let _ = node.link_above(2, A, &[]);
        let _ = node.event(common::open(3));
        let actions = node.event(common::header(3, "bob", "room"));
        assert_eq!(sent_to(&actions, 3), [""; 0]);
        node
    };
    let replay = [announcement("alice")];
    let mut node = waiting();
    assert_eq!(
        sent_to(&node.wait(Duration::from_millis(1_999)), 3),
        [""; 0]
    );
    assert_eq!(sent_to(&node.wait(Duration::from_millis(1)), 3), replay);
    // The upstream refuses the join, or is lost.
    let mut node = waiting();
    assert_eq!(sent_to(&node.receive(2, &leave(A)), 3), replay);
    let mut node = waiting();
    assert_eq!(sent_to(&node.event(lost(2)), 3), replay);
}

/// A node whose client 3 waits for the history of the upstream on link 2.
fn bob_waits(config: Config) -> Linked {
    let mut node = Linked::new(config);
    let _ = node.link_above(2, A, &[]);
    let _ = node.event(common::open(3));
    let _ = node.event(common::header(3, "bob", "room"));
    let _ = node.receive(2, &join(A, ""));
    node
}

#[test]
fn a_joiner_gets_no_history_evicted_before_its_join() {
    // W1.3: bob has waited since before the first message, carol since the third.
    let mut config = config();
    config.history_limit = 1;
    let mut node = bob_waits(config);
    let ts = node.world.now.unix - 1000;
    for (seq, payload) in [(1, "one"), (2, "two"), (3, "three")] {
        let _ = node.message(2, A, seq, ts + seq, payload);
    }
    let _ = node.event(common::open(4));
    let _ = node.event(common::header(4, "carol", "room"));
    for (seq, payload) in [(4, "four"), (5, "five")] {
        let _ = node.message(2, A, seq, ts + seq, payload);
    }
    let actions = node.receive(2, &done(A));
    // The history keeps one announcement: that of carol, who does not get it (W1.4).
    let later = ["three", "four", "five"].map(String::from);
    assert_eq!(
        sent_to(&actions, 4),
        [&later[..], &[announcement("bob")]].concat()
    );
    let all = ["one", "two", "three", "four", "five"].map(String::from);
    assert_eq!(
        sent_to(&actions, 3),
        [&all[..], &[announcement("carol")]].concat()
    );
}

#[test]
fn waiting_ends_when_evicted_history_exceeds_the_limit() {
    // W1.5
    let mut config = config();
    config.history_limit = 1;
    config.history_channel_bytes = 300;
    let mut node = bob_waits(config);
    let ts = node.world.now.unix;
    let mut got = Vec::new();
    for seq in 1..10 {
        let actions = node.message(2, A, seq, ts + seq, &format!("message {seq}"));
        got.push(sent_to(&actions, 3).len());
    }
    // Each costs 78 (M3.5). The fifth evicted message exceeds the limit.
    assert_eq!(got, [0, 0, 0, 0, 5, 0, 0, 0, 0]);
}

#[test]
fn waiting_ends_when_the_budget_is_used_up() {
    // W1.5: what leaves the history is kept for bob, and frees nothing.
    let mut config = config();
    config.history_bytes = 1200;
    let mut node = bob_waits(config);
    let ts = node.world.now.unix;
    let mut replays = (1..10).map(|seq| {
        let actions = node.message(2, A, seq, ts + seq, &format!("message {seq}"));
        sent_to(&actions, 3)
    });
    let replay = replays.find(|frames| !frames.is_empty());
    assert_eq!(replay.unwrap()[0], "message 1");
}

#[test]
fn whoever_wrote_an_evicted_message_is_announced() {
    // W1.3, J2.9: bob's message leaves the history while carol waits, and she still gets it.
    let mut config = config();
    config.history_limit = 4;
    let mut node = Linked::new(config);
    let _ = node.link_above(2, A, &[]);
    node.world.enter(1, "alice", "room");
    let _ = node.receive(2, &join(A, ""));
    let ts = node.world.now.unix - 1000;
    let _ = node.receive(2, &label("bob", A, 1, ts));
    let _ = node.receive(2, &announcement("bob"));
    let _ = node.receive(2, &label("bob", A, 2, ts + 1));
    let _ = node.receive(2, "from bob");
    let _ = node.event(common::open(3));
    let _ = node.event(common::header(3, "carol", "room"));
    for seq in 3..7 {
        let _ = node.message(2, A, seq, ts + seq, "from alice");
    }
    let replay = sent_to(&node.receive(2, &done(A)), 3);
    assert_eq!(replay[..2], [announcement("bob"), "from bob".to_owned()]);
}

#[test]
fn a_restored_message_announces_nobody() {
    // J3.10: members did not get it, and lack the announcement of bob as before.
    let mut config = config();
    config.history_limit = 4;
    let mut node = Linked::new(config);
    let _ = node.link_below(2, B);
    let _ = node.receive(2, &join(B, ""));
    let ts = node.world.now.unix;
    let _ = node.receive(2, &label("bob", B, 1, ts));
    let _ = node.receive(2, &announcement("bob"));
    node.world.enter(1, "alice", "room");
    for _ in 0..4 {
        let _ = node.event(text(1, "from alice"));
    }
    let _ = node.event(common::open(3));
    let replay = node.event(common::header(3, "carol", "room"));
    assert!(!sent_to(&replay, 3).contains(&announcement("bob")));
    // It is too old to stay in the history.
    let _ = node.event(restored("room", "bob", 1, ts - 1));
    let _ = node.receive(2, &label("bob", B, 2, ts + 1));
    let actions = node.receive(2, "from bob");
    let Some(Action::Broadcast { frames, .. }) = actions.first() else {
        panic!("{actions:?}");
    };
    let expected = [announcement("bob"), "from bob".to_owned()].map(Frame::from);
    assert!(frames.iter().eq(&expected), "{frames:?}");
}
