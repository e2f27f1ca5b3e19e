//! Replays that start in the archive (spec: V4.3, V4.6).

use std::convert::Infallible;
use std::ops::ControlFlow;

use mles_sansio::access::Channels;
use mles_sansio::history::{
    self, Archived, Fetch, Fetched, Hole, HoleKind, MemoryRows, Progress, Retention, Retentions,
    Rows, Scan, Stub,
};
use mles_sansio::{EntryId, NodeId};
use serde_json::{Value, json};

use super::harness::{A, B, SECOND, Server, config, erase, id, record};
use super::store::ROOM;
use crate::common::{START, lost, replayed, text};

/// Five messages are archived, and a client asks for all. The test answers for the archive.
fn catching_up() -> (Server, u64) {
    let mut server = Server::kept(2);
    server.post("m1 m2 m3 m4 m5");
    server.hold_fetches();
    let conn = server.join(json!({"start": 1}));
    (server, conn)
}

/// The archive answers with up to `batch` messages, and with this progress.
fn answer(server: &mut Server, batch: usize, progress: Progress) {
    let mut fetched = server.read(batch);
    fetched.progress = progress;
    server.deliver(fetched);
}

#[test]
fn the_archive_precedes_the_window_and_live_messages() {
    let mut server = Server::kept(2);
    server.post("m1 m2 m3 m4 m5");
    let conn = server.join(json!({"start": 1}));
    server.post("m6");
    assert_eq!(server.take(conn), "answer m1 m2 m3 m4 m5 m6");
    let bare = json!({"last": 4, "entries": null});
    assert_eq!(server.replay(bare), "m3 m4 m5 m6");
}

#[test]
fn the_archive_is_read_only_if_the_window_may_lack_something() {
    let mut server = Server::kept(2);
    let posted = server.post("m1 m2");
    let (start, since) = (posted[0].ts, posted[0].id().to_string());
    assert_eq!(server.replay(json!({"start": start})), "answer m1 m2");
    assert_eq!(server.fetches(), (0, 0));
    let unknown = json!({"start": start, "since": id(A, 1)});
    assert_eq!(server.replay(unknown), "answer+gap m1 m2");
    assert_eq!(server.fetches(), (1, 0));
    server.post("m3 m4");
    assert_eq!(server.replay(json!({})), "answer m3 m4");
    assert_eq!(server.replay(json!({"since": since})), "answer+gap m3 m4");
    assert_eq!(server.replay(json!({"last": 2})), "answer m3 m4");
    assert_eq!(server.fetches(), (1, 0));
    let fields = json!({"start": start, "since": since});
    assert_eq!(server.replay(fields), "answer m2 m3 m4");
}

#[test]
fn the_archive_may_be_older_than_a_window_without_losses() {
    let mut server = Server::kept(1);
    server.store.records = vec![record(A, 1, 10), record(B, 1, 20)];
    server.restore(record(B, 1, 20));
    assert_eq!(server.replay(json!({"start": 1})), "answer a1 b1");
}

#[test]
fn other_channels_have_only_their_window() {
    for keep in [Retention::Off, Retention::Latest] {
        let mut server = Server::with(config(1), keep);
        server.post("m1 m2");
        assert_eq!(server.replay(json!({"start": 1})), "answer+gap m2");
        assert_eq!(server.fetches(), (0, 0));
    }
}

#[test]
fn messages_that_pass_through_the_window_meanwhile_are_fetched() {
    let (mut server, conn) = catching_up();
    let fetched = server.read(9);
    server.step(text(conn, "own"));
    server.post("m6 m7 m8");
    assert_eq!(server.take(conn), "");
    server.held = None;
    server.deliver(fetched);
    let expected = "answer m1 m2 m3 m4 m5 receipt(1) m6 m7 m8";
    assert_eq!(server.take(conn), expected);
}

#[test]
fn a_message_that_is_deleted_after_it_was_read_is_not_sent() {
    // V3.1
    let (mut server, conn) = catching_up();
    let fetched = server.read(9);
    server.step(erase(&fetched.messages[1].record));
    server.deliver(fetched);
    assert_eq!(server.take(conn), "answer deleted() m1 m3 m4 m5");
}

#[test]
fn a_slow_archive_is_asked_until_the_window_has_the_rest() {
    let (mut server, conn) = catching_up();
    for batch in [1, 0, 2] {
        answer(&mut server, batch, Progress::Behind);
    }
    assert_eq!(server.take(conn), "answer m1 m2 m3 m4 m5");
}

#[test]
fn an_archive_without_progress_is_given_up_after_a_minute() {
    let (mut server, conn) = catching_up();
    for expected in ["answer", "gap m4 m5"] {
        server.wait(30 * SECOND);
        answer(&mut server, 0, Progress::Behind);
        assert_eq!(server.take(conn), expected);
    }
}

#[test]
fn a_failed_archive_leaves_a_gap_only_before_the_window() {
    for (batch, expected) in [(1, "answer m1 gap m4 m5"), (3, "answer m1 m2 m3 m4 m5")] {
        let (mut server, conn) = catching_up();
        answer(&mut server, batch, Progress::More);
        answer(&mut server, 0, Progress::Failed);
        assert_eq!(server.take(conn), expected);
    }
}

#[test]
fn a_silent_archive_is_given_up_after_a_minute() {
    let (mut server, first) = catching_up();
    let others = [(); 3].map(|()| server.join(json!({"start": 1})));
    server.wait(59 * SECOND);
    assert_eq!(server.take(first), "");
    server.wait(SECOND);
    let late = server.read(9);
    server.deliver(late);
    for conn in others.into_iter().chain([first]) {
        assert_eq!(server.take(conn), "answer+gap m4 m5");
    }
}

#[test]
fn the_request_of_a_client_that_has_left_counts_until_its_answer() {
    let (mut server, first) = catching_up();
    let [_, third] = [(); 2].map(|()| server.join(json!({"start": 1})));
    server.step(lost(first));
    assert_eq!(server.fetches(), (2, 0));
    let fetched = server.read(9);
    server.held = None;
    server.deliver(fetched);
    assert_eq!(server.take(third), "answer m1 m2 m3 m4 m5");
}

#[test]
fn each_batch_has_the_time_of_a_replay() {
    // L3.7
    let mut server = Server::kept(2);
    server.post("m1 m2 m3 m4 m5 m6 m7");
    server.stalled.insert(server.next_conn());
    let conn = server.join(json!({"start": 1}));
    server.wait(59 * SECOND);
    server.step(replayed(conn));
    server.step(text(conn, "alive"));
    server.wait(59 * SECOND);
    assert_eq!(server.take(conn), "answer m1 m2 m3 m4");
    assert_eq!(server.world.node.stats().lagging, 0);
    server.wait(SECOND);
    assert_eq!(server.world.node.stats().lagging, 1);
}

#[test]
fn slow_readers_leave_room_for_another_channel() {
    let mut server = Server::disabled(config(2));
    let rules = [ROOM, "quiet"].map(|name| (Channels::One(name.into()), Retention::Forever));
    server.configure(|archive| archive.retentions = Retentions::new(rules.to_vec()).into());
    // Two messages take more than half of the limit.
    server.configure(|archive| archive.catch_up_bytes = 3_500_000);
    server.post(&vec!["m".repeat(1_000_000); 3].join(" "));
    let slow = [(); 5].map(|()| {
        server.stalled.insert(server.next_conn());
        server.join(json!({"start": 1}))
    });
    let served = slow.map(|conn| !server.take(conn).is_empty());
    assert_eq!(served, [true, true, false, false, false]);
    // Only the archive can tell whether it has this id.
    let quiet = server.join(json!({"start": 1, "channel": "quiet", "since": id(A, 1)}));
    assert!(server.take(quiet).starts_with("answer"));
}

/// The channel has a file and then these messages. Returns the fields for a reader of those.
fn after_a_file(limit: u64, messages: &str) -> (Server, Value) {
    let mut server = Server::kept(2);
    server.configure(|archive| (archive.catch_up_bytes, archive.serves_feeds) = (limit, true));
    let file = server.post(&"f".repeat(1_000_000)).remove(0);
    server.post(messages);
    (server, json!({"start": file.ts + 1}))
}

fn stalled_reader(server: &mut Server) -> u64 {
    server.stalled.insert(server.next_conn());
    server.join(json!({"start": 1}))
}

#[test]
fn small_messages_pass_an_exhausted_budget() {
    let (mut server, rest) = after_a_file(1, "m1 m2 m3 m4 m5");
    stalled_reader(&mut server);
    assert_eq!(server.replay(rest), "answer m1 m2 m3 m4 m5");
}

#[test]
fn slow_readers_of_files_leave_room_for_smaller_messages() {
    let messages = format!("m1 {} m3 m4 m5", "p".repeat(300_000));
    let (mut server, rest) = after_a_file(3_500_000, &messages);
    for _ in 0..8 {
        stalled_reader(&mut server);
    }
    assert!(server.replay(rest).ends_with(&messages));
}

#[test]
fn a_fast_reader_waits_for_room_only_once() {
    let later = format!("{0} m4 {0} m6 m7", "m".repeat(20_000));
    let (mut server, rest) = after_a_file(1, &format!("m1 m2 {later}"));
    let slow = stalled_reader(&mut server);
    let fast = server.join(rest);
    let next = stalled_reader(&mut server);
    assert_eq!(server.take(fast), "answer m1 m2");
    assert!(server.take(next).is_empty());
    server.step(lost(slow));
    assert!(server.take(fast) == later);
    assert!(server.take(next).starts_with("answer fff"));
}

/// Z3.4
#[test]
fn a_feed_that_waits_at_a_large_message_of_the_window_delays_nobody() {
    let (mut server, rest) = after_a_file(1, "m0");
    let first = server.join(json!({"feed": true, "watch": 0}));
    let large = "m".repeat(100_000);
    server.post(&format!("m1 m2 m3 m4 {large}"));
    let cursor = server.envelope_with(first, "at")["cursor"].take();
    let mut archive = [(ROOM.into(), server.store.rows())];
    archive[0].1.messages.pop();
    let answer_feed = |server: &mut Server| {
        while let Some(fetch) = server.held.as_mut().unwrap().pop_front() {
            let Ok(fetched) = mles_sansio::unstable::answer_feed(&archive, &fetch, Progress::End);
            server.deliver(fetched);
        }
        server.held = None;
    };
    let watcher = |start| json!({"start": start, "watch": 100, "sent": null});
    server.stalled.insert(server.next_conn());
    let slow = server.join(watcher(json!(1)));
    server.hold_fetches();
    let feed = server.join(json!({"feed": true, "watch": 10_000, "cursor": cursor}));
    answer_feed(&mut server);
    assert_eq!(server.take(feed), "m2 m3 m4");
    assert!(
        server
            .replay(watcher(rest["start"].clone()))
            .starts_with("m0 m1 m2 m3")
    );
    server.step(lost(server.next_conn() - 1));
    server.hold_fetches();
    server.step(lost(slow));
    answer_feed(&mut server);
    assert!(server.take(feed) == large);
}

/// V4.3
#[test]
fn only_a_client_that_resumes_waits_for_an_unreachable_archive() {
    let mut server = Server::kept(2);
    let since = server.post("m1 m2 m3 m4 m5")[0].id().to_string();
    server.hold_fetches();
    let resuming = [(); 3].map(|()| server.join(json!({"start": 1, "since": since})));
    let new = server.join(json!({"start": 1}));
    let watcher = server.join(json!({"start": 1, "since": since, "watch": 100, "sent": null}));
    stay_unreachable(&mut server, 100);
    assert_eq!(server.take(new), "answer+gap m4 m5");
    server.held = None;
    server.wait(2 * SECOND);
    for conn in resuming {
        assert_eq!(server.take(conn), "answer m2 m3 m4 m5");
    }
    assert_eq!(server.take(watcher), "m2 m3 m4 m5");
}

fn stay_unreachable(server: &mut Server, seconds: u32) {
    for _ in 0..seconds {
        server.wait(SECOND);
        while let Some(fetch) = server.held.as_mut().unwrap().pop_front() {
            server.deliver(Fetched::unreachable(fetch.id));
        }
    }
}

/// V4.3
#[test]
fn a_client_waits_at_most_ten_minutes_for_an_unreachable_archive() {
    let mut server = Server::kept(2);
    let since = server.post("m1 m2 m3 m4 m5")[0].id().to_string();
    server.hold_fetches();
    let conn = server.join(json!({"start": 1, "since": since}));
    stay_unreachable(&mut server, 595);
    assert_eq!(server.take(conn), "");
    stay_unreachable(&mut server, 10);
    assert_eq!(server.take(conn), "answer+gap m4 m5");
}

#[test]
fn a_request_says_how_long_it_has_waited_behind_others() {
    let mut server = Server::kept(2);
    server.post("m1 m2 m3 m4 m5");
    server.hold_fetches();
    for _ in 0..3 {
        server.join(json!({"start": 1}));
    }
    server.wait(2 * SECOND);
    answer(&mut server, 1, Progress::More);
    answer(&mut server, 1, Progress::More);
    // The third client's first request, and the first client's second one.
    let waits = server
        .held
        .iter()
        .flatten()
        .map(|fetch| fetch.waited.as_secs());
    assert_eq!(Vec::from_iter(waits), [2, 0]);
}

#[test]
fn a_hole_is_reported_once() {
    // V2.4, V4.6
    let mut server = Server::kept(1);
    let peer = server.joined_link(A);
    server.forward(peer, &record(A, 1, 1));
    server.report_lost(peer, &record(A, 2, 2));
    (3..=4).for_each(|seq| server.forward(peer, &record(A, seq, seq)));
    for (fields, expected) in [
        (json!({"start": 1}), "answer+gap a1 a3 a4"),
        (json!({"start": 1, "sent": null}), "a1 gap a3 a4"),
        (json!({"start": 1, "since": id(A, 1)}), "answer+gap a3 a4"),
        (json!({"last": 2}), "answer a3 a4"),
    ] {
        assert_eq!(server.replay(fields), expected);
    }
}

#[test]
fn a_hole_during_a_catch_up_is_reported_before_the_next_batch() {
    // V2.4
    let (mut server, conn) = catching_up();
    let held = server.held.take();
    let peer = server.joined_link(A);
    server.held = held;
    answer(&mut server, 2, Progress::More);
    let fetched = server.read(9);
    server.report_lost(peer, &record(A, 1, 1));
    server.held = None;
    server.deliver(fetched);
    // The second notice is for the archive's record, which could be of another hole.
    assert_eq!(server.take(conn), "answer m1 m2 gap m3 m4 m5 gap");
}

#[test]
fn a_hole_that_only_the_first_batch_has_is_reported() {
    // V2.4
    let mut server = Server::kept(2);
    server.post("m1 m2 m3 m4 m5");
    server.hold_fetches();
    let conn = server.join(json!({"start": 1, "sent": null}));
    let mut first = server.read(2);
    (first.progress, first.has_hole) = (Progress::More, true);
    server.held = None;
    server.deliver(first);
    assert_eq!(server.take(conn), "m1 m2 m3 m4 m5 gap");
}

#[test]
fn a_hole_after_an_answer_with_a_gap_is_reported_too() {
    // V2.4
    let (mut server, conn) = catching_up();
    let held = server.held.take();
    let peer = server.joined_link(A);
    server.held = held;
    let mut first = server.read(2);
    (first.progress, first.has_hole) = (Progress::More, true);
    server.deliver(first);
    let fetched = server.read(9);
    server.report_lost(peer, &record(A, 1, 1));
    server.held = None;
    server.deliver(fetched);
    assert_eq!(server.take(conn), "answer+gap m1 m2 gap m3 m4 m5 gap");
}

#[test]
fn an_expired_payload_is_a_stub_or_a_gap() {
    // V1.3
    for (stubs, expected) in [(Some(99), "answer stub(7) m2"), (None, "answer gap m2")] {
        let mut server = Server::kept(1);
        server.post("m1 m2");
        server.hold_fetches();
        let conn = server.join(json!({"start": 1, "stubs": stubs}));
        let mut fetched = server.read(9);
        fetched.messages[0].stub = Some(Stub::new(7, true));
        fetched.messages[0].record.entry.frame.payload.clear();
        server.deliver(fetched);
        let marked = server.envelopes_with(conn, "expired");
        assert_eq!(marked.len(), usize::from(stubs.is_some()));
        assert_eq!(server.take(conn), expected);
    }
}

/// V2.4
#[test]
fn an_unreadable_payload_of_a_message_from_after_a_notice_is_reported_too() {
    let (mut server, conn) = catching_up();
    server.store.unreadable = Some(Stub::new(2, false));
    answer(&mut server, 2, Progress::More);
    assert_eq!(server.take(conn), "answer gap");

    server.post("m6 m7 m8");
    let fetched = server.read(9);
    server.held = None;
    server.deliver(fetched);
    assert_eq!(server.take(conn), "gap m7 m8");
}

/// An archive that remembers the deletion of message 2 of any server.
struct WithDeletion(MemoryRows);

impl Rows for WithDeletion {
    type Error = Infallible;

    fn scan(
        &self,
        scan: Scan,
        visit: &mut dyn FnMut(Archived) -> ControlFlow<()>,
    ) -> Result<(), Infallible> {
        self.0.scan(scan, visit)
    }

    fn holes(&self) -> Result<Vec<Hole>, Infallible> {
        self.0.holes()
    }

    fn origin(&self, server: u64) -> Result<NodeId, Infallible> {
        self.0.origin(server)
    }

    fn created(&self) -> Result<u64, Infallible> {
        self.0.created()
    }

    fn deleted_at(&self, id: EntryId) -> Result<Option<u64>, Infallible> {
        Ok((id.number == 2).then_some(START + 20))
    }
}

/// V2.3
#[test]
fn an_unknown_id_is_a_gap_unless_the_archive_has_had_its_message() {
    let mut rows = WithDeletion(MemoryRows::default());
    rows.0.messages = vec![record(A, 1, 10)];
    for (number, has_hole) in [(1, false), (2, false), (3, true)] {
        let mut fetch = Fetch::new(ROOM.into());
        fetch.unknown_id = Some(EntryId::new(A, number));
        let Ok(fetched) = history::answer(&rows, &fetch, Progress::End);
        assert_eq!(fetched.has_hole, has_hole, "message {number}");
    }
}

/// V4.3: a wrong clock can date a hole after the messages that follow it.
#[test]
fn the_next_message_of_its_server_shows_a_misdated_hole() {
    let mut rows = MemoryRows::default();
    rows.messages = vec![record(A, 1, 10), record(A, 3, 30), record(A, 4, 40)];
    for date in [20, 35, 50].map(|date| START + date) {
        let end = Some(EntryId::new(A, 2));
        rows.holes = vec![Hole::new(HoleKind::Missed, end, date, date)];
        let Ok(fetched) = history::answer(&rows, &Fetch::new(ROOM.into()), Progress::End);
        let gaps = Vec::from_iter(fetched.messages.iter().map(|message| message.follows_hole));
        assert_eq!(gaps, [false, true, false], "date {date}");
    }
}
