//! Wrong clocks on links that share no counter (O1.7, F1.6).

use std::time::Duration;

use mles_sansio::{NodeId, Output};

use super::frames::join;
use super::harness::{A, B, Linked, closes, sent_to};
use crate::common::{lost, open_peering, restored, text};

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
fn right_dates_stay_when_the_clock_starts_in_the_past() {
    // F1.6, S2.3: a machine without a battery, whose peer is another one.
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
fn a_message_waits_until_the_clock_has_reached_its_position() {
    // O1.7: the link is closed instead. F1.6: on the next one, the message may be an hour ahead.
    for (wrong, waits) in [(601_000_000, false), (5 * HOUR, true)] {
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
        let at_once = said(&node.receive(3, &join(B, "room", &[])), 3);
        let later = said(&node.wait(Duration::from_secs(4 * 3_600 + 60)), 3);
        assert_eq!(at_once.is_empty(), waits);
        assert_eq!([at_once, later].concat(), ["wrong"]);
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
