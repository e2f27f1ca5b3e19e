//! Waiting for the upstream's history (W1).

use std::time::Duration;

use mles_sansio::{Config, ConnId, Frame, Output};

use super::frames::{done, join, label, leave};
use super::harness::{A, B, Linked, announcement, closes, sent_to};
use crate::common::{
    self, broadcasts, lags, lost, open_peering, open_peering_with, restored, text,
};

#[test]
fn a_joiner_waits_for_the_upstream() {
    // W1.1: a joiner is announced at once and may send, but receives nothing.
    let mut node = Linked::new(open_peering());
    let own = node.uid();
    node.world.enter(1, "alice", "room");
    node.link_above(2, A, &[]);
    node.receive(2, &join(A, "room", &[(A, 1), (own, 1)]));
    let outputs = node.join(3, "bob", "room");
    let bob = Output::Resume {
        conn: ConnId(3),
        link: false,
    };
    assert!(outputs.contains(&bob) && sent_to(&outputs, 3).is_empty());
    assert_eq!(broadcasts(&outputs), 1);
    node.event(text(3, "from bob"));
    let ts = node.world.now.unix;
    assert_eq!(
        sent_to(&node.message(2, A, 1, ts - 9, "from above"), 3),
        [""; 0]
    );
    // W1.2, W1.4: with `done` it gets everything except its own messages.
    let outputs = node.receive(2, &done(A, "room"));
    assert_eq!(
        sent_to(&outputs, 3),
        ["from above".to_owned(), announcement("alice")]
    );
    let joined = |it: &&Output| matches!(it, Output::Join { conn, .. } if conn.0 == 3);
    assert_eq!(outputs.iter().filter(joined).count(), 1);
}

#[test]
fn a_waiting_joiner_is_a_member() {
    // W1.6: a newcomer with the same uid causes a probe (J1.2), and the replay still has its full
    // time.
    let mut node = Linked::new(open_peering());
    node.world.enter(1, "alice", "room");
    node.link_above(2, A, &[]);
    node.join(3, "bob", "room");
    node.wait(Duration::from_secs(1));
    let outputs = node.join(4, "bob", "room");
    assert_eq!(outputs, [Output::Ping { conn: ConnId(3) }]);
    assert_eq!(closes(&node.event(common::pong(3)), 4), Some(4002));
    let replay = node.wait(Duration::from_secs(1));
    assert_eq!(sent_to(&replay, 3), [announcement("alice")]);
    assert_eq!(lags(&node.wait(Duration::from_millis(59_999))), 0);
    assert_eq!(lags(&node.wait(Duration::from_millis(1))), 1);
}

#[test]
fn waiting_for_history_times_out() {
    // W1.1, W1.2
    let waiting = || {
        let mut node = Linked::new(open_peering());
        node.world.enter(1, "alice", "room");
        node.link_above(2, A, &[]);
        let outputs = node.join(3, "bob", "room");
        assert_eq!(sent_to(&outputs, 3), [""; 0]);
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
    assert_eq!(sent_to(&node.receive(2, &leave(A, "room")), 3), replay);
    let mut node = waiting();
    assert_eq!(sent_to(&node.event(lost(2)), 3), replay);
}

/// A node whose client 3 waits for the history of the upstream on link 2.
fn bob_waits(config: Config) -> Linked {
    let mut node = Linked::new(config);
    node.link_above(2, A, &[]);
    node.join(3, "bob", "room");
    node.receive(2, &join(A, "room", &[]));
    node
}

#[test]
fn a_joiner_gets_no_history_evicted_before_its_join() {
    // W1.3: bob has waited since before the first message, carol since the third.
    let mut node = bob_waits(open_peering_with(|it| it.history_limit = 1));
    let ts = node.world.now.unix - 1000;
    for (seq, payload) in [(1, "one"), (2, "two"), (3, "three")] {
        node.message(2, A, seq, ts + seq, payload);
    }
    node.join(4, "carol", "room");
    for (seq, payload) in [(4, "four"), (5, "five")] {
        node.message(2, A, seq, ts + seq, payload);
    }
    let outputs = node.receive(2, &done(A, "room"));
    // The history keeps one announcement: that of carol, who does not get it (W1.4).
    let later = ["three", "four", "five"].map(String::from);
    assert_eq!(
        sent_to(&outputs, 4),
        [&later[..], &[announcement("bob")]].concat()
    );
    let all = ["one", "two", "three", "four", "five"].map(String::from);
    assert_eq!(
        sent_to(&outputs, 3),
        [&all[..], &[announcement("carol")]].concat()
    );
}

#[test]
fn waiting_ends_when_evicted_history_exceeds_the_limit() {
    // W1.5
    let mut config = open_peering();
    config.history_limit = 1;
    config.history_channel_bytes = 300;
    let mut node = bob_waits(config);
    let ts = node.world.now.unix;
    let mut got = Vec::new();
    for seq in 1..10 {
        let outputs = node.message(2, A, seq, ts + seq, &format!("message {seq}"));
        got.push(sent_to(&outputs, 3).len());
    }
    // Each costs 78 (M3.5). The fifth evicted message exceeds the limit.
    assert_eq!(got, [0, 0, 0, 0, 5, 0, 0, 0, 0]);
}

#[test]
fn waiting_ends_when_the_budget_is_used_up() {
    // W1.5: what leaves the history is kept for bob, and frees nothing.
    let mut node = bob_waits(open_peering_with(|it| it.history_bytes = 1968));
    let ts = node.world.now.unix;
    let mut replays = (1..10).map(|seq| {
        let outputs = node.message(2, A, seq, ts + seq, &format!("message {seq}"));
        sent_to(&outputs, 3)
    });
    let replay = replays.find(|frames| !frames.is_empty());
    assert_eq!(replay.unwrap()[0], "message 1");
}

#[test]
fn whoever_wrote_an_evicted_message_is_announced() {
    // W1.3, J2.9: bob's message leaves the history while carol waits, and she still gets it.
    let mut node = Linked::new(open_peering_with(|it| it.history_limit = 4));
    node.link_above(2, A, &[]);
    node.world.enter(1, "alice", "room");
    node.receive(2, &join(A, "room", &[]));
    let ts = node.world.now.unix - 1000;
    node.receive(2, &label("bob", "room", A, 1, ts));
    node.receive(2, &announcement("bob"));
    node.receive(2, &label("bob", "room", A, 2, ts + 1));
    node.receive(2, "from bob");
    node.join(3, "carol", "room");
    for seq in 3..7 {
        node.message(2, A, seq, ts + seq, "from alice");
    }
    let replay = sent_to(&node.receive(2, &done(A, "room")), 3);
    assert_eq!(replay[..2], [announcement("bob"), "from bob".to_owned()]);
}

#[test]
fn a_restored_message_announces_nobody() {
    // J3.10: members did not get it, and lack the announcement of bob as before.
    let mut node = Linked::new(open_peering_with(|it| it.history_limit = 4));
    node.link_below(2, B);
    node.receive(2, &join(B, "room", &[]));
    let ts = node.world.now.unix;
    node.receive(2, &label("bob", "room", B, 1, ts));
    node.receive(2, &announcement("bob"));
    node.world.enter(1, "alice", "room");
    for _ in 0..4 {
        node.event(text(1, "from alice"));
    }
    let replay = node.join(3, "carol", "room");
    assert!(!sent_to(&replay, 3).contains(&announcement("bob")));
    // It is too old to stay in the history.
    node.event(restored("room", "bob", 1, ts - 1));
    node.receive(2, &label("bob", "room", B, 2, ts + 1));
    let outputs = node.receive(2, "from bob");
    let Some(Output::Broadcast { frames, .. }) = outputs.first() else {
        panic!("{outputs:?}");
    };
    let expected = [announcement("bob"), "from bob".to_owned()].map(Frame::from);
    assert!(frames.iter().eq(&expected), "{frames:?}");
}
