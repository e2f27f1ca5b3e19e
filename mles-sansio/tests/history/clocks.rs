//! Wrong clocks (spec: V8).

use std::time::Duration;

use mles_sansio::access::Rights;
use mles_sansio::history::{Deletion, DoubtedDates, GeneralLoss, IdRange, Input, TrustedTime};
use mles_sansio::{DateCorrection, Output};
use serde_json::json;

use super::harness::{A, B, HOUR, Server, caller, record, rule};
use super::store::ROOM;
use crate::common::START;

const DAY: u64 = 24 * 60 * 60 * 1_000_000;

fn trusting(date: u64) -> Server {
    let mut server = Server::new(9);
    let trusted = Some(TrustedTime::at(date));
    server.step(Input::RestoreTime {
        trusted,
        newest: START,
    });
    server
}

/// V8.2, V8.4
#[test]
fn a_clock_that_is_behind_needs_the_operator() {
    let mut server = trusting(START + DAY);
    assert!(server.post("m1")[0].ts >= START + DAY);
    assert!(server.world.node.clock_lag(server.world.now) > Some(23 * HOUR));
    server.step(Input::TrustClock { floor: 0 });
    assert_eq!(server.world.node.clock_lag(server.world.now), None);
    assert_eq!(server.post("m2")[0].ts, server.world.now.unix);
    assert_eq!(server.window(), "m1 m2");
}

/// V8.1, V8.2
#[test]
fn the_trusted_time_follows_the_clock_of_an_idle_server() {
    let mut server = trusting(START);
    server.post("m1");
    // An idle server has nothing to write.
    let outputs = server.world.wait(24 * HOUR - Duration::from_secs(1));
    assert_eq!(outputs, []);

    let right = server.world.now.unix;
    server.world.now.unix -= DAY;
    let error = server.post("m2")[0].ts.abs_diff(right);
    assert!(Duration::from_micros(error) <= HOUR / 6);
}

/// Q4.2
#[test]
fn a_watcher_in_an_erased_range_skips_nothing_after_the_clock_was_set_back() {
    let mut server = Server::new(9);
    server.world.now.unix -= DAY;
    let peer = server.joined_link(A);
    let first = server.post("m1").remove(0);
    let mut between = record(A, 1, 0);
    between.entry.ts = first.ts + 1;
    server.forward(peer, &between);
    let last = server.post("m2").remove(0);
    let mut range = IdRange::from(first.id());
    range.high = last.seq;
    server.step(Input::Erase(Deletion::new(ROOM.into(), range, last.ts)));
    let fields = json!({"since": first.id().to_string(), "watch": 9, "notices": null});
    assert_eq!(server.replay(fields), "answer a1");
}

/// V8.3, V8.5
#[test]
fn a_start_from_a_wrong_clock_hides_no_message() {
    let mut server = trusting(START);
    server.world.now.unix += 400 * DAY;
    let misdated = server.post("m1").remove(0);
    server.world.now.unix -= 400 * DAY;
    assert!(server.post("m2")[0].ts < START + DAY);
    let position = json!({"since": misdated.id().to_string(), "start": misdated.ts});
    assert_eq!(server.replay(position), "answer m2");
}

/// V8.1
#[test]
fn a_damaged_file_does_not_replace_a_stored_trusted_time() {
    let mut server = trusting(START + DAY);
    server.step(Input::RestoreTime {
        trusted: None,
        newest: START + 400 * DAY,
    });
    assert!(server.post("m1")[0].ts >= START + DAY);
}

/// V8.1, V8.3
#[test]
fn a_damaged_file_with_later_dates_ends_the_trust_in_the_clock() {
    let mut server = Server::new(9);
    for newest in [0, START + 400 * DAY] {
        let trusted = None;
        server.step(Input::RestoreTime { trusted, newest });
    }
    assert!(server.world.node.clock_lag(server.world.now) > Some(399 * 24 * HOUR));

    // A server that still had a trusted time would correct the dates when its clock goes back.
    server.world.now.unix += 400 * DAY;
    server.post("m1");
    server.world.now.unix -= 400 * DAY;
    server.post("m2");
    assert_eq!(correction(&server), None);
}

/// V8.1, V8.2
#[test]
fn a_jump_of_the_clock_is_trusted_after_a_day() {
    let mut server = trusting(START);
    server.world.now.unix += 400 * DAY;
    server.post("m1");
    server.world.advance(25 * HOUR);
    let latest = server.post("m2")[0].ts;
    server.world.now.unix -= 400 * DAY;
    assert!(server.post("m3")[0].ts > latest);
}

/// V5.3
#[test]
fn a_peers_loss_from_the_future_gets_the_date_of_the_clock() {
    let mut server = Server::kept(9);
    let peer = server.joined_link(B);
    server.report_lost(peer, &record(A, 1, DAY));
    assert_eq!(server.store.holes[0].ts, server.world.now.unix);
}

/// V8.4
#[test]
fn a_correction_that_a_peer_causes_confirms_the_clock() {
    let mut server = trusting(START + DAY);
    server.world.advance(2 * HOUR);
    server.joined_link(B);
    server.post("m1");
    assert_eq!(server.world.node.clock_lag(server.world.now), None);
}

/// A server that starts two hours ahead, accepts `m1`, jumps ahead by a day, accepts `m2`, and is then set right.
fn after_two_clock_errors() -> Server {
    let mut server = Server::new(9);
    server.world.now.unix += DAY / 12;
    server.step(Input::RestoreTime {
        trusted: None,
        newest: 0,
    });
    server.post("m1");
    server.world.now.unix += DAY;
    server.post("m2");
    server.world.now.unix -= DAY + DAY / 12;
    server
}

/// V8.3, V8.4
#[test]
fn the_operator_moves_no_message_before_the_run_that_accepted_it() {
    let mut server = after_two_clock_errors();
    server.step(Input::TrustClock { floor: 0 });
    assert_eq!(server.world.node.clock_lag(server.world.now), None);
    assert_eq!(server.replay(json!({"start": START})), "answer+gap m1 m2");
}

/// V8.3, V8.4
#[test]
fn a_peer_moves_no_message_before_the_run_that_accepted_it() {
    let mut server = after_two_clock_errors();
    server.joined_link(B);
    assert_eq!(server.world.node.clock_lag(server.world.now), None);
    assert_eq!(server.replay(json!({"start": START})), "answer+gap m1 m2");
}

/// V8.3, V8.4
#[test]
fn a_peers_old_message_keeps_its_age_if_the_error_was_constant() {
    let mut server = Server::new(9);
    server.world.now.unix += 30 * DAY;
    server.step(Input::RestoreTime {
        trusted: None,
        newest: 0,
    });
    let peer = server.joined_link(A);
    server.forward(peer, &record(A, 1, 23 * DAY));
    server.world.now.unix -= 30 * DAY;
    server.step(Input::TrustClock { floor: 0 });
    let mut replay = |days| server.replay(json!({"start": START - days * DAY}));
    assert_eq!([replay(8), replay(6)], ["answer+gap a1", "answer+gap"]);
}

/// The previous run's clock has jumped ahead by a day, and has dated `a1`. This clock is back.
fn after_a_jump_in_an_earlier_run() -> Server {
    let mut server = Server::new(9);
    server.world.advance(HOUR / 2);
    let mut trusted = TrustedTime::at(START);
    trusted.lead = DAY;
    server.restore(record(A, 1, DAY + 7));
    server.step(Input::RestoreTime {
        trusted: Some(trusted),
        newest: START + DAY + 7,
    });
    server
}

fn correction(server: &Server) -> Option<&DateCorrection> {
    server.outputs.iter().find_map(|output| match output {
        Output::CorrectDates(correction) => Some(correction),
        _ => None,
    })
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
    invite_guest(&mut server, START + 8);
    server.restore(record(A, 1, DAY + 7));
    server.step(Input::RestoreTime {
        trusted: Some(trusted),
        newest: START + DAY + 7,
    });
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
    server.restore(record(A, 1, DAY / 48));
    server.restore(record(A, 2, DAY / 16));
    let trusted = Some(TrustedTime::at(START - DAY));
    server.step(Input::RestoreTime { trusted, newest: 0 });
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
        server.step(Input::RestoreTime {
            trusted: None,
            newest: 0,
        });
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
    server.restore(record(A, 1, DAY / 48));
    server.restore(record(A, 2, DAY / 12));
    server.world.now.unix += DAY / 6;
    let trusted = Some(TrustedTime::at(START - DAY / 12));
    server.step(Input::RestoreTime { trusted, newest: 0 });
    server.world.now.unix -= DAY / 6;

    server.step(Input::TrustClock { floor: 0 });
    invite_guest(&mut server, START);
    assert_eq!(count_for_guest(&server), 0);
}

/// V4.5, V8.4
#[test]
fn a_confirmed_clock_hides_nothing_if_no_message_is_ahead() {
    let mut server = Server::new(9);
    server.restore(record(A, 1, 0));
    let trusted = Some(TrustedTime::at(START + DAY));
    server.step(Input::RestoreTime { trusted, newest: 0 });

    server.step(Input::TrustClock { floor: 0 });
    invite_guest(&mut server, START - DAY);
    assert_eq!(count_for_guest(&server), 1);
}

/// V8.3, V8.4
#[test]
fn a_date_from_a_clock_that_was_always_ahead_does_not_count_as_right() {
    let mut server = Server::new(9);
    server.world.now.unix += 5 * DAY / 24;
    server.step(Input::RestoreTime {
        trusted: None,
        newest: 0,
    });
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
    server.restore(record(A, 1, 2 * DAY));
    let trusted = Some(TrustedTime::at(START + 2 * DAY));
    server.step(Input::RestoreTime { trusted, newest: 0 });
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
fn a_key_from_before_the_doubtful_dates_reads_them() {
    let mut server = after_a_jump_in_an_earlier_run();
    invite_guest(&mut server, START - 1);
    server.post("m1");
    assert_eq!((count_for_guest(&server), correction(&server)), (2, None));
}

/// V8.3
#[test]
fn only_an_error_that_has_changed_causes_a_gap_notice() {
    for (second_jump, expected) in [(0, "answer m1 m2 m3"), (DAY, "answer+gap m2 m3")] {
        let mut server = trusting(START);
        server.world.now.unix += DAY;
        server.post("m0");
        server.world.advance(HOUR / 2);
        let start = server.world.now.unix - DAY;
        server.post("m1");
        server.world.now.unix += second_jump;
        server.post("m2");
        server.world.now.unix -= DAY + second_jump;
        server.post("m3");
        assert_eq!(server.replay(json!({"start": start})), expected);
    }
}

/// The clock is a day ahead at the start, and dates a loss. The node gets that loss either before
/// or after the clock is set right.
fn after_a_misdated_loss(is_clock_right: bool) -> Server {
    let mut server = Server::new(9);
    let right = server.world.now.unix;
    server.world.now.unix += DAY;
    server.step(Input::RestoreTime {
        trusted: Some(TrustedTime::at(START)),
        newest: START,
    });
    if is_clock_right {
        server.world.now.unix = right;
    }
    let loss = GeneralLoss {
        origin: A,
        number: 1,
        ts: right + DAY,
    };
    server.step(Input::RestoreGeneralLoss(loss));
    server.world.now.unix = right;
    server.post("m1");
    server
}

/// V2.5, V8.3
#[test]
fn a_loss_is_corrected_even_if_no_message_has_a_wrong_date() {
    for is_clock_right in [false, true] {
        let mut server = after_a_misdated_loss(is_clock_right);
        server.world.advance(HOUR);
        let start = server.world.now.unix;
        server.post("m2");
        assert_eq!(server.replay(json!({"start": start})), "answer m2");
    }
}

/// V8.3
#[test]
fn a_loss_with_a_date_that_the_clock_has_never_shown_causes_no_correction() {
    let mut server = trusting(START);
    let loss = GeneralLoss {
        origin: A,
        number: 1,
        ts: START + DAY,
    };
    server.step(Input::RestoreGeneralLoss(loss));
    server.post("m1");
    assert_eq!(correction(&server), None);
}

/// A server that could not read its file at the start, and has accepted `m1` since.
fn without_file() -> Server {
    let mut server = Server::new(9);
    server.world.advance(HOUR / 4);
    server.step(Input::RestoreTime {
        trusted: None,
        newest: 0,
    });
    server.post("m1");
    server.world.advance(HOUR / 4);
    server
}

fn time_of_file(newest: u64) -> Input {
    let trusted = Some(TrustedTime::at(START));
    Input::RestoreTime { trusted, newest }
}

/// V8.3
#[test]
fn a_file_that_is_read_during_a_jump_keeps_the_order_of_this_run() {
    let mut server = without_file();
    server.world.now.unix += DAY;
    server.post("m2");
    server.step(time_of_file(START + 400 * DAY));
    server.world.now.unix -= DAY;
    server.post("m3");
    assert_eq!(server.window(), "m1 m2 m3");
}

/// V8.3
#[test]
fn a_small_step_back_keeps_the_order_of_this_run() {
    const MINUTE: u64 = 60 * 1_000_000;
    let mut server = without_file();
    server.post("m2");
    let peer = server.joined_link(B);
    let ahead = server.world.now.unix + 5 * MINUTE - START;
    server.forward(peer, &record(B, 1, ahead));
    server.world.now.unix -= 58 * MINUTE;
    server.post("m3");
    assert_eq!(server.window(), "m1 m2 b1 m3");
}
