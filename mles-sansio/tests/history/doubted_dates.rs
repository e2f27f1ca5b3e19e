//! Stored dates that a wrong clock may have given, and the keys that must not read them (spec: V8.3).

use std::time::Duration;

use mles_sansio::access::Rights;
use mles_sansio::history::{DoubtedDates, Input, TrustedTime};
use serde_json::json;

use super::clocks::{DAY, correction};
use super::harness::{A, B, HOUR, Server, caller, record, rule};
use crate::common::START;

/// The previous run's clock has jumped ahead by a day, and has dated `a1`. This clock is back.
fn after_a_jump_in_an_earlier_run() -> Server {
    let mut server = Server::new(9);
    server.world.advance(HOUR / 2);
    let mut trusted = TrustedTime::at(START);
    trusted.lead = DAY;
    server.restore_time(Some(trusted), START + DAY + 7, &[record(A, 1, DAY + 7)]);
    server
}

/// V8.3
#[test]
fn a_clock_that_has_just_started_changes_no_date() {
    let mut server = after_a_jump_in_an_earlier_run();
    server.post("m1");
    assert!(server.world.node.clock_lag(server.world.now).is_some());
    server.world.now.unix += DAY;
    server.post("m2");
    assert_eq!(correction(&server), None);
    assert_eq!(server.world.node.clock_lag(server.world.now), None);
}

/// V8.3, V8.4
#[test]
fn the_stored_lead_keeps_the_age_of_a_message_from_an_earlier_run() {
    let mut server = after_a_jump_in_an_earlier_run();
    server.world.advance(5 * HOUR);
    server.step(Input::TrustClock { floor: 0 });
    let corrected = correction(&server).unwrap().apply(START + DAY + 7);
    assert_eq!(corrected, START + 7);
}

fn invite_guest(server: &mut Server, from: u64) {
    let guest = rule("guest", Rights::Read, |rule| rule.from = Some(from));
    server.set_rules(vec![guest, rule("all", Rights::ReadWrite, |_| {})]);
}

fn count_for_guest(server: &Server) -> usize {
    let window = server.world.node.window(server.world.now, &caller("guest"));
    window.unwrap().messages.len()
}

/// V4.5, V8.3
#[test]
fn doubted_dates_stay_hidden_from_a_later_key_if_the_clock_only_runs_up_to_them() {
    let mut server = after_a_jump_in_an_earlier_run();
    server.post("m1");
    invite_guest(&mut server, START + DAY / 24);
    assert_eq!(count_for_guest(&server), 0);

    server.world.advance(Duration::from_micros(2 * DAY));
    server.post("m2");
    assert_eq!((count_for_guest(&server), correction(&server)), (1, None));
}

/// V4.5, V8.3
#[test]
fn doubted_dates_stay_hidden_after_a_restart() {
    let mut server = Server::new(9);
    server.world.advance(Duration::from_micros(2 * DAY));
    let mut trusted = TrustedTime::at(server.world.now.unix);
    trusted.doubted = Some(DoubtedDates {
        since: START,
        until: START + DAY + 8,
    });
    server.restore_time(Some(trusted), START + DAY + 7, &[record(A, 1, DAY + 7)]);
    invite_guest(&mut server, START + 8);
    assert_eq!(count_for_guest(&server), 0);
}

/// V4.5, V8.3
#[test]
fn a_clock_that_is_set_forward_shows_the_doubted_dates_unchanged() {
    let mut server = after_a_jump_in_an_earlier_run();
    invite_guest(&mut server, START + DAY);
    server.world.now.unix += DAY;
    server.post("m1");
    assert_eq!((count_for_guest(&server), correction(&server)), (2, None));
}

/// V4.5, V8.4
#[test]
fn after_a_correction_a_later_key_reads_only_new_messages() {
    let mut server = after_a_jump_in_an_earlier_run();
    invite_guest(&mut server, START + 8);
    // This floor makes the corrected date too late.
    server.step(Input::TrustClock { floor: START + 9 });
    server.world.advance(HOUR + HOUR / 60);
    server.post("m1");
    assert_eq!(count_for_guest(&server), 1);
}

/// V4.5, V8.4
#[test]
fn a_correction_does_not_reveal_a_date_that_is_slightly_ahead() {
    let mut server = Server::new(9);
    let trusted = Some(TrustedTime::at(START - DAY));
    server.restore_time(
        trusted,
        0,
        &[record(A, 1, DAY / 48), record(A, 2, DAY / 16)],
    );
    invite_guest(&mut server, START + 2_000_000);

    server.step(Input::TrustClock { floor: 0 });
    assert!(correction(&server).is_some());
    assert_eq!(count_for_guest(&server), 0);
}

/// V4.5, V8.4
#[test]
fn a_confirmed_clock_hides_the_wrong_dates_of_the_same_run() {
    for is_confirmed_by_peer in [false, true] {
        let mut server = Server::new(9);
        server.world.now.unix += 5 * DAY / 24;
        server.restore_time(None, 0, &[]);
        server.post("m1");
        server.world.wait(4 * HOUR + HOUR / 2);
        server.post("m2");
        server.world.now.unix -= 5 * DAY / 24;
        if is_confirmed_by_peer {
            server.joined_link(B);
        } else {
            server.step(Input::TrustClock { floor: 0 });
        }

        let from = server.world.now.unix;
        invite_guest(&mut server, from);
        assert_eq!(count_for_guest(&server), 0);
        server.world.advance(Duration::from_secs(1));
        server.post("m3");
        assert_eq!(count_for_guest(&server), 1);
    }
}

/// V4.5, V8.4
#[test]
fn a_confirmed_clock_hides_dates_from_a_run_that_started_with_the_same_error() {
    let mut server = Server::new(9);
    server.world.now.unix += DAY / 6;
    let trusted = Some(TrustedTime::at(START - DAY / 12));
    server.restore_time(
        trusted,
        0,
        &[record(A, 1, DAY / 48), record(A, 2, DAY / 12)],
    );
    server.world.now.unix -= DAY / 6;

    server.step(Input::TrustClock { floor: 0 });
    invite_guest(&mut server, START);
    assert_eq!(count_for_guest(&server), 0);
}

/// V4.5, V8.4
#[test]
fn a_confirmed_clock_hides_nothing_if_no_message_is_ahead() {
    let mut server = Server::new(9);
    let trusted = Some(TrustedTime::at(START + DAY));
    server.restore_time(trusted, 0, &[record(A, 1, 0)]);

    server.step(Input::TrustClock { floor: 0 });
    invite_guest(&mut server, START - DAY);
    assert_eq!(count_for_guest(&server), 1);
}

/// V8.3, V8.4
#[test]
fn a_date_from_a_clock_that_was_always_ahead_does_not_count_as_right() {
    let mut server = Server::new(9);
    server.world.now.unix += 5 * DAY / 24;
    server.restore_time(None, 0, &[]);
    server.post("m1");
    server.world.wait(4 * HOUR + HOUR / 2);
    server.world.now.unix -= 5 * DAY / 24;
    server.step(Input::TrustClock { floor: 0 });
    let latest_right = correction(&server).unwrap().latest_right;
    assert_eq!(latest_right, server.world.now.unix);
}

/// V4.5, V8.4
#[test]
fn after_a_correction_no_doubted_date_stays_ahead_to_hide_new_messages() {
    let mut server = after_a_jump_in_an_earlier_run();
    invite_guest(&mut server, START + 2_000_000);
    server.world.advance(Duration::from_secs(60));
    server.step(Input::TrustClock { floor: 0 });
    let (now, correction) = (server.world.now.unix, correction(&server).unwrap());
    assert!(correction.apply(now + DAY / 48) <= now);

    server.world.advance(Duration::from_secs(1));
    server.post("m1");
    assert_eq!(count_for_guest(&server), 1);
}

/// V4.5, V8.3: the clock was wrong from the first run on, so the trusted time is wrong too.
#[test]
fn a_wrong_trusted_time_reveals_nothing_to_a_later_key() {
    let mut server = Server::new(9);
    let trusted = Some(TrustedTime::at(START + 2 * DAY));
    server.restore_time(trusted, 0, &[record(A, 1, 2 * DAY)]);
    invite_guest(&mut server, START);
    assert_eq!(count_for_guest(&server), 0);

    let mut set_forward = server.world.clone();
    set_forward.now.unix += 2 * DAY;
    set_forward.step(mles_sansio::Event::Timeout);
    let window = set_forward.node.window(set_forward.now, &caller("guest"));
    assert_eq!(window.unwrap().messages.len(), 1);

    let mut run_up = server.world.clone();
    run_up.advance(Duration::from_micros(2 * DAY));
    run_up.step(mles_sansio::Event::Timeout);
    let window = run_up.node.window(run_up.now, &caller("guest"));
    assert_eq!(window.unwrap().messages.len(), 0);

    server.step(Input::TrustClock { floor: 0 });
    assert!(correction(&server).is_some());
    assert_eq!(count_for_guest(&server), 0);
}

/// V4.5, V8.3
#[test]
fn a_doubtful_date_reveals_no_message_to_a_key_that_starts_tomorrow() {
    let mut server = after_a_jump_in_an_earlier_run();
    invite_guest(&mut server, START + DAY);
    server.post("m1");
    assert_eq!(count_for_guest(&server), 0);
}

/// V4.5, V8.3
#[test]
fn a_replay_reports_a_gap_while_a_doubt_hides_messages() {
    let mut server = after_a_jump_in_an_earlier_run();
    invite_guest(&mut server, START + 8);
    for fields in [json!({"key": "guest"}), json!({"key": "guest", "start": 0})] {
        assert!(server.replay(fields).contains("gap"));
    }
    assert_eq!(server.replay(json!({"key": "guest", "last": 0})), "answer");

    server.world.now.unix += DAY;
    assert_eq!(server.replay(json!({"key": "guest"})), "answer a1");
}

/// V4.3, V4.5: the archive knows the id, which the window has never seen.
#[test]
fn a_replay_from_the_archive_reports_the_doubt_too() {
    for fields in [json!({"notices": null}), json!({"sent": null})] {
        let mut server = Server::kept(9);
        let seen = record(B, 1, 5);
        server.store.records = vec![seen.clone()];
        server.restore_time(Some(TrustedTime::at(START)), START + DAY, &[]);
        invite_guest(&mut server, START + 8);

        let mut header = json!({"key": "guest", "start": 0, "since": seen.id().to_string()});
        let more = fields.as_object().unwrap().clone();
        header.as_object_mut().unwrap().extend(more);
        assert!(server.replay(header).contains("gap"), "{fields}");
    }
}

/// V4.5, V8.3
#[test]
fn a_key_from_before_the_doubtful_dates_reads_them() {
    let mut server = after_a_jump_in_an_earlier_run();
    invite_guest(&mut server, START - 1);
    server.post("m1");
    assert_eq!((count_for_guest(&server), correction(&server)), (2, None));
}
