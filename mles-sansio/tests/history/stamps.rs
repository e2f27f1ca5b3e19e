//! Feeds and watchers resume by the order of arrival (spec: Z3.5, Z3.6, V6.6).

use mles_sansio::access::Rights;
use mles_sansio::feed::Cursor;
use mles_sansio::history::{Input, Loss, Retention, StoredState};
use mles_sansio::unstable::StoredStamps;
use mles_sansio::unstable::dated_cursor;
use mles_sansio::{NodeId, Record, Seed, header};
use serde_json::{Value, json};

use super::harness::{A, B, C, SECOND, Server, archive, config, erase, id, record, rule};
use super::store::ROOM;
use crate::common::{START, World, lost};

fn start(limit: usize) -> Server {
    let mut server = Server::new(limit);
    server.store_stamps();
    server.wait(SECOND);
    server
}

/// The message `a1`, and the older message `b1`, which arrives late.
fn messages() -> [Record; 2] {
    [record(A, 1, 1_500_000), record(B, 1, 1_400_000)]
}

/// Passes the messages to a server. Returns their cursors.
fn forward(server: &mut Server, records: &[Record]) -> Vec<Value> {
    let peer = server.joined_link(C);
    let feed = server.join(json!({"feed": true, "watch": 0}));
    records
        .iter()
        .for_each(|record| server.forward(peer, record));
    let envelopes = server.envelopes_with(feed, "at");
    Vec::from_iter(envelopes.iter().map(|envelope| envelope["cursor"].clone()))
}

fn state(server: &Server) -> StoredStamps {
    let mut stored = StoredStamps::default();
    stored.state = server
        .world
        .node
        .internals()
        .stamps()
        .expect("the server stores stamps");
    stored
}

/// The two messages, with the stamps that a server has stored.
fn stored_messages(server: &Server) -> [Record; 2] {
    let late = server.outputs.iter().find_map(|output| {
        let mles_sansio::Output::Store { record, .. } = output else {
            return None;
        };
        (record.stamp > 0).then_some(record.stamp)
    });
    let mut records = messages();
    records[1].stamp = late.unwrap_or(0);
    records
}

/// Starts the next run.
fn restart(records: &[Record], stamps: StoredStamps) -> Server {
    let mut server = Server::new(9);
    server.world.advance(10 * SECOND);
    let stored = StoredState {
        stamps: Some(stamps),
        ..StoredState::default()
    };
    server.restore_state(stored, records);
    server
}

/// What a feed receives, and the cursor of its confirmation.
fn resume(server: &mut Server, cursor: &Value) -> (String, Value) {
    let feed = server.join(json!({"feed": true, "watch": 99, "cursor": cursor}));
    let confirmed = server.envelope_with(feed, "feed")["cursor"].take();
    (server.take(feed), confirmed)
}

/// Z3.5
#[test]
fn a_feed_gets_a_late_message_once_even_after_a_restart() {
    let mut first = start(9);
    let cursors = forward(&mut first, &messages());
    let mut second = restart(&stored_messages(&first), state(&first));
    for server in [&mut first, &mut second] {
        assert_eq!(
            resume(server, &cursors[0]),
            ("b1".into(), cursors[1].clone())
        );
        server.step(erase(&messages()[1]));
        assert_eq!(resume(server, &cursors[1]).0, "");
    }
}

/// Z3.5
#[test]
fn a_message_that_is_not_late_has_the_same_cursor_on_all_servers() {
    let [newer, older] = messages();
    let cursor = json!(Cursor::of(ROOM, older.id(), older.ts).to_string());
    assert_eq!(forward(&mut start(9), &[older, newer])[0], cursor);
    let mut other = start(9);
    forward(&mut other, &messages());
    assert_eq!(resume(&mut other, &cursor).0, "a1");
}

/// Z3.5
#[test]
fn a_restored_message_follows_the_previous_one_of_its_origin() {
    let mut first = start(9);
    forward(&mut first, &messages());
    let [a1, b1] = stored_messages(&first);
    let mut second = restart(&[a1, b1, record(B, 2, 1_450_000)], state(&first));
    let time = json!(Cursor::at_time(0).to_string());
    assert_eq!(resume(&mut second, &time).0, "a1 b1 b2");
}

/// Z3.6
#[test]
fn a_crash_causes_one_notice() {
    let mut first = start(9);
    let mut stored = state(&first);
    stored.is_outdated = true;
    let cursors = forward(&mut first, &messages());
    let mut second = restart(&stored_messages(&first), stored);
    let (replay, confirmed) = resume(&mut second, &cursors[0]);
    assert_eq!(replay, "gap b1");
    assert_eq!(resume(&mut second, &confirmed).0, "");
    let time = json!(Cursor::at_time(0).to_string());
    assert_eq!(resume(&mut second, &time).0, "a1 b1");
}

/// Z3.6
#[test]
fn a_cursor_that_is_newer_than_the_store_causes_a_notice() {
    let mut first = start(9);
    let backup = state(&first);
    let cursors = forward(&mut first, &messages());
    for stored in [backup, StoredStamps::default()] {
        let mut second = restart(&[], stored);
        second.post("m1");
        for cursor in &cursors {
            assert_eq!(resume(&mut second, cursor).0, "gap m1");
        }
    }
}

/// Z3.6: on this server, a message with an earlier date may have arrived after the cursor's message.
#[test]
fn a_cursor_of_an_unknown_run_also_replays_earlier_dates() {
    let mut first = start(9);
    let cursors = forward(&mut first, &messages());
    let mut second = restart(&stored_messages(&first), StoredStamps::default());
    assert_eq!(resume(&mut second, &cursors[1]).0, "gap a1 b1");
}

/// Z3.6
#[test]
fn an_older_loss_of_a_peer_and_a_failed_store_each_cause_one_notice() {
    let mut server = start(9);
    let cursors = forward(&mut server, &messages()[..1]);
    let peer = server.joined_link(B);
    server.report_lost(peer, &messages()[1]);
    let (replay, confirmed) = resume(&mut server, &cursors[0]);
    assert_eq!(replay, "gap");
    assert_eq!(resume(&mut server, &confirmed).0, "");
    server.step(Input::StoreFailed);
    assert_eq!(resume(&mut server, &confirmed).0, "gap");
}

/// Z3.2, Z3.5
#[test]
fn an_evicted_late_message_is_a_gap_only_for_a_feed_that_lacks_it() {
    let mut server = start(1);
    let cursors = forward(&mut server, &messages());
    assert_eq!(resume(&mut server, &cursors[0]).0, "gap");
    assert_eq!(resume(&mut server, &cursors[1]).0, "");
}

/// V6.6
#[test]
fn a_watcher_hears_of_a_message_that_its_id_has_overtaken() {
    let [newer, older] = messages();
    for (records, replay) in [(messages(), "gap"), ([older, newer], "")] {
        let mut server = start(9);
        forward(&mut server, &records);
        let fields = json!({"watch": 99, "since": id(A, 1), "sent": null});
        assert_eq!(server.replay(fields), replay);
    }
}

/// A server whose window has only the last of `a1` to `a3`. The test answers its fetches.
fn with_slow_archive() -> Server {
    let mut server = Server::kept(1);
    server.store_stamps();
    server.wait(SECOND);
    let peer = server.joined_link(A);
    (0..3).for_each(|index| server.forward(peer, &record(A, index + 1, 1_500_000 + index)));
    server.set_rules(vec![
        rule("all", Rights::Read, |_| ()),
        rule("late", Rights::Read, |rule| {
            rule.from = Some(START + 1_500_000)
        }),
    ]);
    server.hold_fetches();
    server
}

fn resume_after_a1(server: &mut Server, key: &str, watch: Option<u64>) -> u64 {
    let (since, start) = (id(A, 1), START + 1_500_000);
    server.join(json!({"key": key, "watch": watch, "since": since, "start": start, "sent": null}))
}

fn answer_fetches(server: &mut Server) {
    while server.held.as_ref().is_some_and(|held| !held.is_empty()) {
        let batch = server.read(9);
        server.deliver(batch);
    }
}

/// V4.5, V6.6
#[test]
fn a_watcher_in_a_catch_up_hears_of_an_older_message_or_loss() {
    let arrivals: [fn(&mut Server, Record); 2] = [
        |server, record| drop(forward(server, &[record])),
        |server, record| server.step(Input::RestoreLoss(Loss::new(ROOM.into(), B, 1, record.ts))),
    ];
    for arrive in arrivals {
        let mut server = with_slow_archive();
        let watcher = resume_after_a1(&mut server, "all", Some(99));
        let member = resume_after_a1(&mut server, "all", None);
        let restricted = resume_after_a1(&mut server, "late", Some(99));
        let first_batch = server.read(9);

        arrive(&mut server, record(B, 1, 1_400_000));
        server.deliver(first_batch);
        answer_fetches(&mut server);
        assert_eq!(server.take(watcher), "gap a2 a3");
        assert_eq!(server.take(member), "a2 a3");
        assert_eq!(server.take(restricted), "a2 a3");
    }
}

/// V6.6
#[test]
fn between_two_batches_a_watcher_hears_of_a_late_message_but_not_of_an_announcement() {
    let message = record(B, 1, 1_400_000);
    let mut announcement = message.clone();
    announcement.entry.frame = header::announcement(&message.uid, ROOM);

    for (late, expected) in [(message, "a2 gap a3"), (announcement, "a2 a3")] {
        let mut server = with_slow_archive();
        let watcher = resume_after_a1(&mut server, "all", Some(99));
        let leaving = resume_after_a1(&mut server, "all", Some(99));
        let first_batch = server.read(1);
        server.deliver(first_batch);
        server.step(lost(leaving));

        forward(&mut server, &[late]);
        answer_fetches(&mut server);
        assert_eq!(server.take(watcher), expected);
    }
}

/// V4.5, V6.6
#[test]
fn a_live_watcher_gets_a_notice_before_a_message_that_is_older_than_its_id() {
    let mut server = with_slow_archive();
    let watcher = resume_after_a1(&mut server, "all", Some(99));
    let member = resume_after_a1(&mut server, "all", None);
    let restricted = resume_after_a1(&mut server, "late", Some(99));
    answer_fetches(&mut server);

    forward(
        &mut server,
        &[record(B, 1, 1_400_000), record(B, 2, 1_500_001)],
    );
    assert_eq!(server.take(watcher), "a2 a3 gap b1 b2");
    assert_eq!(server.take(member), "a2 a3 b1 b2");
    assert_eq!(server.take(restricted), "a2 a3 b2");
}

/// V6.6
#[test]
fn a_live_watcher_gets_a_notice_before_a_recovered_message_that_is_older_than_its_id() {
    let mut server = start(9);
    let (recovered, peer) = (record(B, 1, 1_000_000), server.joined_link(B));
    server.report_lost(peer, &recovered);
    server.step(lost(peer.conn));
    let newer = record(A, 1, 1_500_000);
    forward(&mut server, std::slice::from_ref(&newer));
    let (since, start) = (id(A, 1), newer.ts);
    let watcher = server.join(json!({"watch": 99, "since": since, "start": start, "sent": null}));
    assert_eq!(server.take(watcher), "");

    forward(&mut server, &[recovered]);
    assert_eq!(server.take(watcher), "gap b1");
}

/// Whether a client with the second id of an earlier run gets a gap. `lost` is the number of a stored loss.
fn has_gap_after(run: NodeId, stored: StoredStamps, lost: Option<u64>) -> bool {
    let mut alone = config(9);
    alone.peering.key = None;
    alone.archive = archive(Retention::Off);
    let mut second = Server::disabled(alone.clone());
    second.world = World::seeded(alone, &Seed([8; 32]));
    let loss = lost.map(|seq| Loss::new(ROOM.into(), run, seq, START));
    let stored = StoredState {
        losses: Vec::from_iter(loss),
        stamps: Some(stored),
        ..StoredState::default()
    };
    second.restore_state(stored, &[]);
    second.answer(json!({"since": id(run, 2)}))["gap"] == true
}

/// The sample is from the history file of a server whose ids began with `37458be9ed17`.
#[test]
fn a_stored_sample_names_its_run_without_a_fault() {
    let mut stored = StoredStamps::default();
    stored.state = "head 1798804526869703 0 \0run 1798804524828971 1798804526869703 185307\0\
                    intact 0 60771839634711 \0"
        .into();
    let run = NodeId(0x3745_8be9_ed17 << 80);
    assert!(!has_gap_after(run, stored.clone(), Some(1)));
    assert!(has_gap_after(A, stored, Some(1)));
}

/// V2.3: the id can be that of an announcement, which no store keeps for long.
#[test]
fn an_unknown_id_of_an_earlier_run_is_no_gap_if_the_store_accounts_for_that_run() {
    let first = start(9);
    let run = first.world.node.uid();
    let has_gap = |stored, lost| has_gap_after(run, stored, lost);
    assert!(!has_gap(state(&first), Some(1)));
    assert!(
        has_gap(state(&first), Some(3)),
        "the client lacks a message"
    );
    assert!(
        has_gap(state(&first), None),
        "the store may have dropped a loss"
    );
    assert!(
        has_gap(state(&start(0)), Some(1)),
        "a run without a window stores no losses"
    );
    let mut crashed = state(&first);
    crashed.is_outdated = true;
    assert!(has_gap(crashed, Some(1)));
}

/// Z3.7
#[test]
fn a_dated_cursor_is_exact_on_its_server_and_a_date_on_another() {
    let [newer, late] = messages();
    let mut home = start(9);
    let cursor = forward(&mut home, &messages()).remove(1);
    let cursor = Cursor::parse(cursor.as_str().unwrap()).unwrap();
    let dated = json!(dated_cursor(cursor, ROOM, late.id(), late.ts).to_string());
    assert_eq!(resume(&mut home, &dated).0, "");
    let peer = home.joined_link(A);
    home.forward(peer, &record(C, 1, 1_300_000));
    assert_eq!(resume(&mut home, &dated).0, "c1");

    // As with any cursor, another server cannot know that the reader has a1, or that it lacks c1.
    let mut other = start(9);
    forward(&mut other, &[record(C, 1, 1_300_000), late, newer]);
    assert_eq!(resume(&mut other, &dated).0, "a1");
}

/// Z3.7
#[test]
fn a_dated_cursor_stays_exact_after_the_window_has_evicted_its_message() {
    let [_, late] = messages();
    let mut server = start(1);
    let cursor = forward(&mut server, &messages()).remove(1);
    let cursor = Cursor::parse(cursor.as_str().unwrap()).unwrap();
    let dated = json!(dated_cursor(cursor, ROOM, late.id(), late.ts).to_string());
    assert_eq!(server.window(), "a1");
    assert_eq!(resume(&mut server, &dated).0, "");
}

/// What a feed of two channels gets after the cursor of `a3`. The message `b1` has the same time,
/// and arrives later on the other channel. `deleted` has numbers of the messages `a1` to `a4`.
fn after_a_shared_time(limit: usize, deleted: &[u64]) -> String {
    let mut server = start(limit);
    let peer = server.joined_link(C);
    let feed = server.join(json!({"feed": true, "watch": 99}));
    for seq in 1..=3 {
        server.forward(peer, &record(A, seq, 1_500_000 + seq));
    }
    let cursor = server.envelopes_with(feed, "at").remove(2)["cursor"].take();
    server.step(mles_sansio::Input::Restore {
        channel: "other".into(),
        record: Record {
            stamp: START + 1_500_004,
            ..record(B, 1, 1_500_003)
        },
    });
    server.forward(peer, &record(A, 4, 1_600_000));
    for seq in deleted {
        let after = if *seq == 4 {
            1_600_000
        } else {
            1_500_000 + seq
        };
        server.step(erase(&record(A, *seq, after)));
    }
    server.step(lost(peer.conn));
    server.step(lost(feed));

    server.set_rules(vec![rule("all", Rights::Read, |rule| rule.may_list = true)]);
    let hash = mles_sansio::auth::hash("dash\0", "*", mles_sansio::Key::new(b"all").as_ref());
    let mut header = json!({"uid": "dash", "channel": "*", "feed": true, "watch": 99});
    (header["auth"], header["cursor"]) = (format!("{hash:x}").into(), cursor);
    let resumed = server.join(header);
    server.take(resumed)
}

/// Z3.1
#[test]
fn a_cursor_does_not_cover_a_later_arrival_of_its_time_on_another_channel() {
    assert_eq!(after_a_shared_time(9, &[]), "b1 a4");
}

/// Z3.1, Z3.7
#[test]
fn the_cursor_of_an_evicted_message_is_not_taken_for_that_of_another() {
    assert_eq!(after_a_shared_time(1, &[]), "b1 a4");
}

/// Z3.1, Z3.7
#[test]
fn the_cursor_of_a_deleted_message_is_not_taken_for_that_of_another() {
    assert_eq!(after_a_shared_time(9, &[3]), "b1 a4");
    // The server forgets the empty channel.
    assert_eq!(after_a_shared_time(9, &[1, 2, 3, 4]), "b1");
}
