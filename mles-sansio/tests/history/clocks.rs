//! Wrong clocks (spec: V8).

use std::time::Duration;

use mles_sansio::history::{
    Deletion, GeneralLoss, IdRange, Input, StoredState, StoredTime, TrustedTime,
};
use mles_sansio::{DateCorrection, Output};
use serde_json::json;

use super::harness::{A, B, HOUR, Server, record};
use super::store::ROOM;
use crate::common::START;

pub(super) const DAY: u64 = 24 * 60 * 60 * 1_000_000;

fn trusting(date: u64) -> Server {
    let mut server = Server::new(9);
    let trusted = Some(TrustedTime::at(date));
    server.restore_time(trusted, START, &[]);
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

/// V8.1, V8.3
#[test]
fn a_damaged_file_with_later_dates_prevents_trust_in_the_clock() {
    let mut server = Server::new(9);
    server.restore_time(None, START + 400 * DAY, &[]);
    assert!(server.world.node.clock_lag(server.world.now) > Some(399 * 24 * HOUR));

    // A server with a trusted time would correct the dates when its clock goes back.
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
    server.restore_time(None, 0, &[]);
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
    server.restore_time(None, 0, &[]);
    let peer = server.joined_link(A);
    server.forward(peer, &record(A, 1, 23 * DAY));
    server.world.now.unix -= 30 * DAY;
    server.step(Input::TrustClock { floor: 0 });
    let mut replay = |days| server.replay(json!({"start": START - days * DAY}));
    assert_eq!([replay(8), replay(6)], ["answer+gap a1", "answer+gap"]);
}

pub(super) fn correction(server: &Server) -> Option<&DateCorrection> {
    server.outputs.iter().find_map(|output| match output {
        Output::CorrectDates(correction) => Some(correction),
        _ => None,
    })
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
    server.restore_time(Some(TrustedTime::at(START)), START, &[]);
    if is_clock_right {
        server.world.now.unix = right;
    }
    let loss = GeneralLoss {
        origin: A,
        number: 1,
        ts: right + DAY,
    };
    server.step(Input::GeneralLoss(loss));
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

/// V2.5, V8.3
#[test]
fn a_stored_loss_is_corrected_even_if_no_message_has_a_wrong_date() {
    let mut server = Server::new(9);
    server.world.now.unix += DAY;
    let stored = StoredState {
        general_losses: vec![GeneralLoss {
            origin: A,
            number: 1,
            ts: server.world.now.unix,
        }],
        time: Some(StoredTime {
            trusted: Some(TrustedTime::at(START)),
            newest: START,
        }),
        ..StoredState::default()
    };
    server.restore_state(stored, &[]);
    server.world.now.unix -= DAY;
    server.post("m1");

    server.world.advance(HOUR);
    let start = server.world.now.unix;
    server.post("m2");
    assert_eq!(server.replay(json!({"start": start})), "answer m2");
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
    server.step(Input::GeneralLoss(loss));
    server.post("m1");
    assert_eq!(correction(&server), None);
}

/// A server that could not read its file at the start, and has accepted `m1` since.
fn without_file() -> Server {
    let mut server = Server::new(9);
    server.world.advance(HOUR / 4);
    server.restore_time(None, 0, &[]);
    server.post("m1");
    server.world.advance(HOUR / 4);
    server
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
