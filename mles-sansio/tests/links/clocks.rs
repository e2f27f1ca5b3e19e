//! Wrong clocks: links, the dates of messages, and their correction (O1.7, F1.6, S2.5).

use std::time::Duration;

use mles_sansio::{Entry, NodeId, Output};

use super::frames::{done, join};
use super::harness::{A, B, Linked, closes, sent_to};
use crate::common::{lost, open_peering, open_peering_with, restored, text};

const HOUR: u64 = 3_600_000_000;
const DAY: u64 = 24 * HOUR;

/// The payloads of the messages that the outputs send to a link, without headers and announcements.
fn said(outputs: &[Output], conn: u64) -> Vec<String> {
    let mut sent = sent_to(outputs, conn);
    sent.retain(|text| !text.starts_with('{'));
    sent
}

/// Whether no entry of the channel is dated more than a microsecond ahead of the clock.
fn has_right_dates(node: &Linked) -> bool {
    let mut entries = node.world.node.history("room");
    entries.all(|entry| entry.ts <= node.world.now.unix + 1)
}

#[test]
fn messages_that_are_not_in_the_history_are_corrected_too() {
    // S2.5, S1.6: they are too large for it, and retained for the link.
    let mut node = Linked::new(open_peering_with(|it| it.history_channel_bytes = 300));
    let ts = node.world.now.unix + 20 * DAY;
    node.event(restored("room", "alice", 1, ts));
    node.world.enter(1, "alice", "room");
    node.link_below(2, B);
    node.receive(2, &join(B, "room", &[]));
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
    let mut node = Linked::new(open_peering());
    let ts = node.world.now.unix + 300 * DAY;
    node.event(restored("room", "alice", 1, ts));
    node.link_below(2, B);
    assert_eq!(said(&node.receive(2, &join(B, "room", &[])), 2), [""; 0]);
    assert_eq!(said(&node.wait(Duration::from_secs(3_500)), 2), [""; 0]);
    // Both learn the time.
    node.world.now.unix += 300 * DAY;
    assert_eq!(closes(&node.wait(Duration::from_secs(5)), 2), Some(1012));
    node.link_below(3, B);
    assert_eq!(said(&node.receive(3, &join(B, "room", &[])), 3), ["hello"]);
    assert_eq!(
        node.world.node.history("room").next().map(|it| it.ts),
        Some(ts)
    );
}

#[test]
fn wrong_dates_from_an_earlier_run_are_corrected_after_an_hour() {
    // S2.5: nothing shows at once that the clock is right. All dates move by the same time, but not
    // before a right one.
    let mut node = Linked::new(open_peering());
    let now = node.world.now.unix;
    for (seq, ts) in [
        (1, now - HOUR),
        (2, now + 9 * DAY),
        (3, now + 20 * DAY),
        (4, now + 20 * DAY + 5),
    ] {
        node.event(restored("room", "alice", seq, ts));
    }
    node.link_below(2, B);
    assert_eq!(said(&node.receive(2, &join(B, "room", &[])), 2), ["hello"]);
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
    let mut node = Linked::new(open_peering());
    let ts = node.world.now.unix + 300 * DAY;
    node.event(restored("room", "alice", 1, ts));
    node.wait(Duration::from_secs(7_200));
    node.world.now.unix += HOUR;
    node.link_below(2, B);
    assert_eq!(said(&node.receive(2, &join(B, "room", &[])), 2), [""; 0]);
    assert_eq!(said(&node.wait(Duration::from_secs(3_500)), 2), [""; 0]);
    assert_eq!(said(&node.wait(Duration::from_secs(150)), 2), ["hello"]);
}

#[test]
fn nothing_leaves_with_a_date_of_a_clock_that_was_set() {
    // O1.7: the link is closed instead. The next one gets the message with a right date (S2.5).
    for wrong in [601_000_000, 5 * HOUR] {
        let mut node = Linked::new(open_peering());
        node.world.enter(1, "alice", "room");
        node.link_below(2, B);
        node.receive(2, &join(B, "room", &[]));
        node.world.now.unix += wrong;
        let outputs = node.event(text(1, "wrong"));
        assert_eq!(
            (closes(&outputs, 2), said(&outputs, 2)),
            (Some(1012), vec![])
        );
        node.world.now.unix -= wrong;
        node.link_below(3, B);
        assert_eq!(said(&node.receive(3, &join(B, "room", &[])), 3), ["wrong"]);
    }
}

#[test]
fn a_database_is_not_at_fault_for_what_it_passes_on() {
    // F1.6
    let mut node = Linked::new(open_peering());
    let backbone = NodeId::backbone(1);
    node.link_above(2, backbone, &[]);
    node.world.enter(1, "alice", "room");
    node.receive(2, &join(backbone, "room", &[]));
    let now = node.world.now.unix;
    assert_eq!(node.message(2, A, 1, now + 5 * HOUR, "wrong"), []);
    assert_eq!(node.world.node.stats().link_ahead, 1);
    assert_ne!(node.message(2, B, 1, now, "right"), []);
    assert!(node.kept().contains(&"right".to_owned()));
    // The time of the channel is not poisoned (M3.1).
    node.event(text(1, "new"));
    assert!(has_right_dates(&node));
    node.event(lost(1));
}

#[test]
fn a_store_can_follow_a_correction() {
    // S2.5: the old dates with the correction are those of the history.
    let mut node = Linked::new(open_peering());
    let now = node.world.now.unix;
    for (seq, ts) in [(1, now), (2, now + DAY), (3, now + 9 * DAY)] {
        node.event(restored("room", "alice", seq, ts));
    }
    node.world.now.unix += 40 * DAY;
    node.world.enter(1, "bob", "room");
    node.world.now.unix -= 40 * DAY;
    node.link_below(2, B);
    let history = |node: &Linked| -> Vec<Entry> {
        node.world
            .node
            .history("room")
            .map(|record| record.entry.clone())
            .collect()
    };
    let mut stored = history(&node);
    let corrections_of = |outputs: Vec<Output>| {
        let corrections = outputs.into_iter().filter_map(|output| match output {
            Output::CorrectDates(correction) => Some(correction),
            _ => None,
        });
        Vec::from_iter(corrections)
    };
    let corrections = corrections_of(node.world.step(text(2, &join(B, "room", &[]))));
    assert_eq!(corrections.len(), 1);
    for entry in &mut stored {
        entry.ts = corrections[0].apply(entry.ts);
    }
    stored.sort_by_key(Entry::order);
    assert_eq!(
        corrections[0].scope,
        mles_sansio::Scope::Channel("room".into())
    );
    assert_eq!(stored, history(&node));
    assert_eq!(corrections_of(node.world.step(text(1, "next"))), []);
}

#[test]
fn entries_that_are_restored_again_keep_their_new_dates() {
    // S2.5: the file was away when the node corrected them, and it has an older one, too.
    let mut node = Linked::new(open_peering_with(|it| it.history_limit = 2));
    let ts = node.world.now.unix + 20 * DAY;
    let entries = [1, 2, 3].map(|seq| restored("room", "alice", seq, ts + seq));
    for entry in entries.clone() {
        node.event(entry);
    }
    node.link_below(2, B);
    node.receive(2, &join(B, "room", &[]));
    node.wait(Duration::from_secs(3_660));
    for entry in entries {
        node.event(entry);
    }
    let seqs = node.world.node.history("room").map(|entry| entry.seq);
    assert_eq!(seqs.collect::<Vec<_>>(), [2, 3]);
    assert!(has_right_dates(&node));
}

#[test]
fn a_correction_keeps_the_order_for_those_who_wait() {
    // S2.5, W1.3: the restored message leaves the history before its date is corrected.
    let mut node = Linked::new(open_peering_with(|it| it.history_limit = 1));
    let ts = node.world.now.unix + 20 * DAY;
    node.event(restored("room", "alice", 1, ts));
    node.wait(Duration::from_secs(3_600));
    node.link_above(2, A, &[]);
    node.join(1, "bob", "room");
    node.event(text(1, "from bob"));
    node.receive(2, &join(A, "room", &[]));
    let ts = node.world.now.unix;
    node.message(2, A, 1, ts + 1, "from above");
    let replay = sent_to(&node.receive(2, &done(A, "room")), 1);
    assert_eq!(replay, ["hello", "from above"]);
}
