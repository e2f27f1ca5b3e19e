//! Feeds together with deletions, losses and peers (spec: Z2.4, Z2.5, Z3.2).

use std::convert::Infallible;
use std::ops::ControlFlow;
use std::time::Duration;

use mles_sansio::Record;
use mles_sansio::access::Rights;
use mles_sansio::history::{Archived, Hole, MemoryRows, Progress, Retention, Rows, Scan};
use mles_sansio::unstable::answer_feed;
use mles_sansio::{Key, NodeId, auth};
use serde_json::json;

use super::START;
use super::harness::{A, B, C, HOUR, Server, config, erase, record, rule};
use super::repair::hole_at;
use super::store::ROOM;

fn feed(server: &mut Server, list: &str, last: u64) -> u64 {
    server.set_rules(vec![rule("all", Rights::ReadWrite, |it| {
        it.may_list = true
    })]);
    let hash = auth::hash("dash\0", list, Key::new(b"all").as_ref());
    let auth = format!("{hash:x}");
    server.join(json!({"uid": "dash", "channel": list, "auth": auth, "feed": true, "watch": last}))
}

/// Z2.4
#[test]
fn a_feed_learns_of_a_deletion() {
    let mut server = Server::new(9);
    let conn = feed(&mut server, "*", 9);
    let posted = server.post("m1 m2");
    server.step(erase(&posted[0]));
    let notice = server.envelope_with(conn, "deleted");
    assert_eq!(notice["channel"], ROOM);
    assert_eq!(notice["deleted"].as_array().unwrap().len(), 1);
    let later = feed(&mut server, "*", 9);
    assert_eq!(server.envelopes_with(later, "at").len(), 1);
    // The channel ends with its last message.
    server.step(erase(&posted[1]));
    assert_eq!(server.envelopes_with(later, "deleted").len(), 1);
}

/// Z2.4
#[test]
fn a_feed_learns_of_messages_that_a_peer_has_lost() {
    let mut server = Server::new(9);
    let peer = server.joined_link(C);
    let conn = feed(&mut server, ROOM, 9);
    server.report_lost(peer, &record(A, 1, 2_000_000));
    assert_eq!(server.envelopes_with(conn, "gap"), [json!({"gap": true})]);
}

/// Z2.5, Z3.2
#[test]
fn below_an_upstream_a_feed_waits_for_the_history_of_exact_names() {
    let mut server = Server::new(9);
    let peer = server.link_above(B);
    let [exact, prefix] = [ROOM, "*"].map(|list| feed(&mut server, list, 1));
    server.wait(Duration::ZERO);
    server.tell(peer, json!({"found": [], "complete": false}));
    assert_eq!(server.envelope_with(prefix, "feed")["gap"], true);
    assert_eq!(server.envelope_with(peer.conn, "have")["channel"], ROOM);
    server.tell(peer, json!({"channel": ROOM, "have": {}}));
    // The last two messages are newer than the feed.
    for (seq, after) in [(1, 10), (2, 2_000_000), (3, 2_000_001)] {
        server.forward(peer, &record(A, seq, after));
    }
    assert_eq!(server.take(exact), "");
    server.tell(peer, json!({"channel": ROOM, "done": true}));
    assert_eq!(server.envelope_with(exact, "feed")["gap"], json!(null));
    assert_eq!(server.envelopes_with(exact, "at").len(), 2);
    let second = feed(&mut server, ROOM, 1);
    assert_eq!(server.envelopes_with(second, "at").len(), 1);
}

/// Posts five messages, and resumes a feed after the first. Returns what the feed receives.
fn resume_from_archive(loses_third: bool) -> String {
    let mut server = Server::kept(2);
    server.configure(|archive| archive.serves_feeds = true);
    let first = server.join(json!({"feed": true, "watch": 0}));
    server.post("m1 m2 m3 m4 m5");
    if loses_third {
        let lost = server.store.records.remove(2);
        server.store.holes.push(hole_at(&lost));
    }
    let cursor = server.envelope_with(first, "at")["cursor"].take();
    server.hold_fetches();
    let resumed = server.join(json!({"feed": true, "watch": 10_000, "cursor": cursor}));
    let archive = [(ROOM.into(), server.store.rows())];
    while let Some(fetch) = server.held.as_mut().unwrap().pop_front() {
        let Ok(fetched) = answer_feed(&archive, &fetch, Progress::End);
        server.deliver(fetched);
    }
    server.take(resumed)
}

/// Z3.4
#[test]
fn a_feed_resumes_from_the_archive() {
    assert_eq!(resume_from_archive(false), "m2 m3 m4 m5");
    assert_eq!(resume_from_archive(true), "gap m2 m4 m5");
}

/// An archive whose index of dates has lost a message.
struct DamagedIndex {
    rows: MemoryRows,
    hidden: u64,
}

impl Rows for DamagedIndex {
    type Error = Infallible;

    fn scan(
        &self,
        scan: Scan,
        visit: &mut dyn FnMut(Archived) -> ControlFlow<()>,
    ) -> Result<(), Infallible> {
        self.rows.scan(
            scan,
            &mut |row| match scan.is_by_id || row.record.seq != self.hidden {
                true => visit(row),
                false => ControlFlow::Continue(()),
            },
        )
    }

    fn holes(&self) -> Result<Vec<Hole>, Infallible> {
        self.rows.holes()
    }

    fn origin(&self, server: u64) -> Result<NodeId, Infallible> {
        self.rows.origin(server)
    }

    fn created(&self) -> Result<u64, Infallible> {
        self.rows.created()
    }
}

/// Z3.4
#[test]
fn an_evicted_message_that_a_damaged_index_hides_is_a_gap() {
    let mut server = Server::kept(2);
    server.configure(|archive| archive.serves_feeds = true);
    let first = server.join(json!({"feed": true, "watch": 0}));
    let hidden = server.post("m1 m2 m3 m4 m5")[2].seq;
    let cursor = server.envelope_with(first, "at")["cursor"].take();
    server.hold_fetches();
    let resumed = server.join(json!({"feed": true, "watch": 10_000, "cursor": cursor}));

    let rows = server.store.rows();
    let archive = [(ROOM.into(), DamagedIndex { rows, hidden })];
    while let Some(fetch) = server.held.as_mut().unwrap().pop_front() {
        let Ok(fetched) = answer_feed(&archive, &fetch, Progress::End);
        server.deliver(fetched);
    }
    assert_eq!(server.take(resumed), "gap m2 m4 m5");
}

/// Z3.4
#[test]
fn a_feed_needs_no_archive_if_the_window_suffices_or_its_watch_is_small() {
    for (limit, watch, expected) in [(9, 10_000, "m2 m3 m4 m5"), (2, 9_999, "gap m4 m5")] {
        let mut server = Server::kept(limit);
        server.configure(|archive| archive.serves_feeds = true);
        server.store_stamps();
        server.wait(HOUR);
        let first = server.join(json!({"feed": true, "watch": 0}));
        server.post("m1 m2 m3 m4 m5");
        let cursor = server.envelope_with(first, "at")["cursor"].take();
        server.hold_fetches();
        let resumed = server.join(json!({"feed": true, "watch": watch, "cursor": cursor}));
        assert_eq!(server.take(resumed), expected);
    }
}

/// V4.2, Z3.2
#[test]
fn a_late_message_that_has_expired_in_the_archive_is_a_gap() {
    for (has_late, expected) in [(false, "m2 m3 m4 m5"), (true, "gap m2 m3 m4 m5")] {
        let mut server = Server::with(config(2), Retention::For(HOUR));
        server.configure(|archive| archive.serves_feeds = true);
        server.store_stamps();
        server.wait(2 * HOUR);
        let first = server.join(json!({"feed": true, "watch": 0}));
        let posted = server.post("m1 m2 m3 m4 m5");
        let cursor = server.envelope_with(first, "at")["cursor"].take();
        let mut rows = server.store.rich_rows();
        rows.late = has_late.then(|| {
            Archived::from(Record {
                stamp: posted[0].ts + 1,
                ..record(B, 1, 1)
            })
        });
        server.hold_fetches();
        let resumed = server.join(json!({"feed": true, "watch": 10_000, "cursor": cursor}));
        let archive = [(ROOM.into(), rows)];
        while let Some(fetch) = server.held.as_mut().unwrap().pop_front() {
            let Ok(fetched) = answer_feed(&archive, &fetch, Progress::End);
            server.deliver(fetched);
        }
        assert_eq!(server.take(resumed), expected);
    }
}

/// Z3.4
#[test]
fn a_notice_precedes_a_late_message_whose_number_does_not_rise() {
    for (origin, expected) in [(C, "m2 b2 c1 m3 m4 m5"), (B, "m2 b2 gap b1 m3 m4 m5")] {
        let mut server = Server::kept(2);
        server.configure(|archive| archive.serves_feeds = true);
        server.store_stamps();
        server.wait(HOUR);
        let first = server.join(json!({"feed": true, "watch": 0}));
        let posted = server.post("m1 m2 m3 m4 m5");
        let cursor = server.envelope_with(first, "at")["cursor"].take();
        // Repair has supplied b2, and the late message arrives after it.
        let copy = record(B, 2, posted[1].ts + 1 - START);
        server.store.records.push(copy);
        let mut rows = server.store.rich_rows();
        rows.late = Some(Archived::from(Record {
            stamp: posted[1].ts + 2,
            ..record(origin, 1, 1)
        }));
        server.hold_fetches();
        let resumed = server.join(json!({"feed": true, "watch": 10_000, "cursor": cursor}));
        let archive = [(ROOM.into(), rows)];
        while let Some(fetch) = server.held.as_mut().unwrap().pop_front() {
            let Ok(fetched) = answer_feed(&archive, &fetch, Progress::End);
            server.deliver(fetched);
        }
        assert_eq!(server.take(resumed), expected);
    }
}

/// V8.4
#[test]
fn a_cursor_above_the_counter_causes_a_gap() {
    const YEAR: u64 = 365 * 24 * 60 * 60 * 1_000_000;
    let mut earlier = Server::new(9);
    let first = feed(&mut earlier, ROOM, 9);
    earlier.world.now.unix += YEAR;
    earlier.post("m1");
    let cursor = earlier.envelope_with(first, "at")["cursor"].take();

    let mut server = Server::new(9);
    feed(&mut server, ROOM, 9);
    server.post("m2");
    let auth = format!(
        "{:x}",
        auth::hash("dash\0", ROOM, Key::new(b"all").as_ref())
    );
    let header = json!({"uid": "dash", "auth": auth, "feed": true, "watch": 9, "cursor": cursor});
    let second = server.join(header);
    assert_eq!(server.envelope_with(second, "feed")["gap"], true);
}
