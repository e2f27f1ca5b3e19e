//! Wrong clocks (spec: V8).

use mles_sansio::history::{Input, TrustedTime};
use serde_json::json;

use super::harness::{HOUR, Server};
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
