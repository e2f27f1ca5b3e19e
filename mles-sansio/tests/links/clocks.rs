//! Wrong clocks: links, the dates of messages, and their correction (O1.7, F1.6, S2.5).

use std::time::Duration;

use mles_sansio::{Action, ConnId, Entry, Event, Frame, NodeId};

use super::harness::{A, B, Linked, closes, config, done, join, sent_to};
use crate::common::{self, lost, restored, text};

const HOUR: u64 = 3_600_000_000;
const DAY: u64 = 24 * HOUR;

/// The payloads of the messages that the actions send to a link, without headers and announcements.
fn said(actions: &[Action], conn: u64) -> Vec<String> {
    let mut sent = sent_to(actions, conn);
    sent.retain(|text| !text.starts_with('{'));
    sent
}

/// How far the entries of the channel are ahead of the clock, in microseconds.
fn ahead(node: &Linked) -> Vec<i64> {
    let now = node.world.now.unix;
    let entries = node.world.node.history("room");
    entries
        .map(|entry| entry.ts.cast_signed() - now.cast_signed())
        .collect()
}

#[test]
fn messages_that_are_not_in_the_history_are_corrected_too() {
    // S2.5, S1.6: they are too large for it, and retained for the link.
    let mut config = config();
    config.history_channel_bytes = 300;
    let mut node = Linked::new(config);
    let ts = node.world.now.unix + 20 * DAY;
    let _ = node.event(restored("room", "alice", 1, ts));
    node.world.enter(1, "alice", "room");
    let _ = node.link_below(2, B);
    let _ = node.receive(2, &join(B, ""));
    let large = ["x", "y"].map(|text| text.repeat(300));
    for payload in &large {
        assert_eq!(said(&node.event(text(1, payload)), 2), [""; 0]);
    }
    let sent = said(&node.wait(Duration::from_secs(3_660)), 2);
    assert_eq!(sent, ["hello", &large[0], &large[1]]);
}

#[test]
fn right_dates_stay_when_the_clock_starts_in_the_past() {
    // S2.5, S2.3: a machine without a battery, whose peer is another one.
    let mut node = Linked::new(config());
    let ts = node.world.now.unix + 300 * DAY;
    let _ = node.event(restored("room", "alice", 1, ts));
    let _ = node.link_below(2, B);
    assert_eq!(said(&node.receive(2, &join(B, "")), 2), [""; 0]);
    assert_eq!(said(&node.wait(Duration::from_secs(3_500)), 2), [""; 0]);
    // Both learn the time.
    node.world.now.unix += 300 * DAY;
    assert_eq!(closes(&node.wait(Duration::from_secs(5)), 2), Some(1012));
    let _ = node.link_below(3, B);
    assert_eq!(said(&node.receive(3, &join(B, "")), 3), ["hello"]);
    assert_eq!(
        node.world.node.history("room").next().map(|it| it.ts),
        Some(ts)
    );
}

#[test]
fn wrong_dates_from_an_earlier_run_are_corrected_after_an_hour() {
    // S2.5: nothing shows at once that the clock is right. All dates move by the same time, but not
    // before a right one.
    let mut node = Linked::new(config());
    let now = node.world.now.unix;
    for (seq, ts) in [
        (1, now - HOUR),
        (2, now + 9 * DAY),
        (3, now + 20 * DAY),
        (4, now + 20 * DAY + 5),
    ] {
        let _ = node.event(restored("room", "alice", seq, ts));
    }
    let _ = node.link_below(2, B);
    assert_eq!(said(&node.receive(2, &join(B, "")), 2), ["hello"]);
    assert_eq!(said(&node.wait(Duration::from_secs(3_590)), 2), [""; 0]);
    assert_eq!(said(&node.wait(Duration::from_secs(60)), 2), ["hello"; 3]);
    let entries = node.world.node.history("room");
    let entries: Vec<(u64, u64)> = entries.map(|entry| (entry.seq, entry.ts)).collect();
    let last = entries[3].1;
    assert_eq!(
        entries,
        [(1, now - HOUR), (2, now - HOUR), (3, last - 5), (4, last)]
    );
    assert!((now + HOUR..now + 2 * HOUR).contains(&last));
}

#[test]
fn a_jump_of_the_clock_starts_the_hour_again() {
    // S2.5
    let mut node = Linked::new(config());
    let ts = node.world.now.unix + 300 * DAY;
    let _ = node.event(restored("room", "alice", 1, ts));
    let _ = node.wait(Duration::from_secs(7_200));
    node.world.now.unix += HOUR;
    let _ = node.link_below(2, B);
    assert_eq!(said(&node.receive(2, &join(B, "")), 2), [""; 0]);
    assert_eq!(said(&node.wait(Duration::from_secs(3_500)), 2), [""; 0]);
    assert_eq!(said(&node.wait(Duration::from_secs(150)), 2), ["hello"]);
}

#[test]
fn nothing_leaves_with_a_date_of_a_clock_that_was_set() {
    // O1.7: the link is closed instead. The next one gets the message with a right date (S2.5).
    for wrong in [601_000_000, 5 * HOUR] {
        let mut node = Linked::new(config());
        node.world.enter(1, "alice", "room");
        let _ = node.link_below(2, B);
        let _ = node.receive(2, &join(B, ""));
        node.world.now.unix += wrong;
        let actions = node.event(text(1, "wrong"));
        assert_eq!(
            (closes(&actions, 2), said(&actions, 2)),
            (Some(1012), vec![])
        );
        node.world.now.unix -= wrong;
        let _ = node.link_below(3, B);
        assert_eq!(said(&node.receive(3, &join(B, "")), 3), ["wrong"]);
    }
}

#[test]
fn a_database_is_not_at_fault_for_what_it_passes_on() {
    // F1.6
    let mut node = Linked::new(config());
    let backbone = NodeId::backbone(1);
    let _ = node.link_above(2, backbone, &[]);
    node.world.enter(1, "alice", "room");
    let _ = node.receive(2, &join(backbone, ""));
    let now = node.world.now.unix;
    assert_eq!(node.message(2, A, 1, now + 5 * HOUR, "wrong"), []);
    assert_eq!(node.world.node.stats().link_ahead, 1);
    assert_ne!(node.message(2, B, 1, now, "right"), []);
    assert!(node.kept().contains(&"right".to_owned()));
    // The time of the channel is not poisoned (M3.1).
    let _ = node.event(Event::Frame {
        conn: ConnId(1),
        frame: Frame::text("new"),
    });
    assert!(ahead(&node).iter().all(|ahead| *ahead <= 1));
    let _ = node.event(lost(1));
}

#[test]
fn a_store_can_follow_a_correction() {
    // S2.5: the old dates with the correction are those of the history.
    let mut node = Linked::new(config());
    let now = node.world.now.unix;
    for (seq, ts) in [(1, now), (2, now + DAY), (3, now + 9 * DAY)] {
        let _ = node.event(restored("room", "alice", seq, ts));
    }
    node.world.now.unix += 40 * DAY;
    node.world.enter(1, "bob", "room");
    node.world.now.unix -= 40 * DAY;
    let _ = node.link_below(2, B);
    node.links.clear(); // The join is the last event.
    let history =
        |node: &Linked| -> Vec<Entry> { node.world.node.history("room").cloned().collect() };
    let mut stored = history(&node);
    let _ = node.receive(2, &join(B, ""));
    let corrections = node.world.node.date_corrections();
    assert_eq!(corrections.len(), 1);
    for entry in &mut stored {
        entry.ts = corrections[0].apply(entry.ts);
    }
    stored.sort_by_key(Entry::order);
    assert_eq!((&*corrections[0].channel, stored), ("room", history(&node)));
    let _ = node.event(text(1, "next"));
    assert_eq!(node.world.node.date_corrections(), []);
}

#[test]
fn entries_that_are_restored_again_keep_their_new_dates() {
    // S2.5: the file was away when the node corrected them, and it has an older one, too.
    let mut config = config();
    config.history_limit = 2;
    let mut node = Linked::new(config);
    let ts = node.world.now.unix + 20 * DAY;
    let entries = [1, 2, 3].map(|seq| restored("room", "alice", seq, ts + seq));
    for entry in entries.clone() {
        let _ = node.event(entry);
    }
    let _ = node.link_below(2, B);
    let _ = node.receive(2, &join(B, ""));
    let _ = node.wait(Duration::from_secs(3_660));
    let seqs = |node: &Linked| -> Vec<u64> {
        let entries = node.world.node.history("room");
        entries.map(|entry| entry.seq).collect()
    };
    for entry in entries {
        let _ = node.event(entry);
    }
    assert_eq!(seqs(&node), [2, 3]);
    assert!(ahead(&node).iter().all(|ahead| *ahead <= 1));
}

#[test]
fn a_correction_keeps_the_order_for_those_who_wait() {
    // S2.5, W1.3: the restored message leaves the history before its date is corrected.
    let mut config = config();
    config.history_limit = 1;
    let mut node = Linked::new(config);
    let ts = node.world.now.unix + 20 * DAY;
    let _ = node.event(restored("room", "alice", 1, ts));
    let _ = node.wait(Duration::from_secs(3_600));
    let _ = node.link_above(2, A, &[]);
    let _ = node.event(common::open(1));
    let _ = node.event(common::header(1, "bob", "room"));
    let _ = node.event(text(1, "from bob"));
    let _ = node.receive(2, &join(A, ""));
    let ts = node.world.now.unix;
    let _ = node.message(2, A, 1, ts + 1, "from above");
    let replay = sent_to(&node.receive(2, &done(A)), 1);
    assert_eq!(replay, ["hello", "from above"]);
}
