//! Pauses while the archive is too slow (spec: V4.7).

use mles_sansio::ConnId;
use mles_sansio::history::{Backlog, Input, Output};
use serde_json::json;

use super::harness::{SECOND, Server};
use crate::common::text;

/// How often a session was paused, and how often it was resumed.
fn pauses(server: &Server, conn: u64) -> [usize; 2] {
    let outputs = [Output::Pause(ConnId(conn)), Output::Unpause(ConnId(conn))];
    outputs.map(|output| server.history_outputs().filter(|it| **it == output).count())
}

/// Bob is paused, so the server reads none of his pongs.
fn paused() -> (Server, u64) {
    let mut server = Server::kept(9);
    let bob = server.join(json!({"uid": "bob"}));
    server.step(Input::Backlog(Backlog::Full));
    server.step(text(bob, "own"));
    server.stalled.insert(bob);
    assert_eq!(pauses(&server, bob), [1, 0]);
    (server, bob)
}

#[test]
fn a_high_backlog_pauses_those_who_send_much() {
    let (mut server, large) = (Server::kept(9), "x".repeat(40 << 10));
    let bob = server.join(json!({}));
    server.step(text(bob, &large));
    server.step(Input::Backlog(Backlog::High));
    for expected in [0, 1, 1] {
        server.step(text(bob, &large));
        assert_eq!(pauses(&server, bob), [expected, 0]);
    }
    server.step(Input::Backlog(Backlog::Low));
    server.step(text(bob, &large));
    assert_eq!(pauses(&server, bob), [1, 1]);
}

#[test]
fn nobody_is_paused_on_other_channels() {
    let mut server = Server::new(9);
    let bob = server.join(json!({}));
    server.step(Input::Backlog(Backlog::Full));
    server.step(text(bob, "own"));
    assert_eq!(pauses(&server, bob), [0, 0]);
}

#[test]
fn a_pause_is_no_silence() {
    let (mut server, bob) = paused();
    server.wait(300 * SECOND);
    server.post("m1");
    assert_eq!(server.take(bob), "answer receipt(1) m1");
    server.step(Input::Backlog(Backlog::Low));
    server.wait(60 * SECOND);
    assert!(server.closed.is_empty());
    server.wait(60 * SECOND);
    assert!(server.closed.contains_key(&bob));
}

#[test]
fn a_paused_session_keeps_its_uid() {
    let (mut server, _) = paused();
    let newcomer = server.join(json!({"uid": "bob"}));
    server.wait(10 * SECOND);
    assert_eq!(Vec::from_iter(server.closed.into_keys()), [newcomer]);
}
