//! Messages that two servers have accepted (spec: V7.6).

use mles_sansio::{Record, Sent};
use serde_json::json;

use super::harness::{A, B, Server, record};

/// One message under two ids, oldest first.
fn copies() -> [Record; 2] {
    let mut older = record(A, 1, 10);
    older.sent = Sent::parse("00000000000000aa.1");
    let mut newer = older.clone();
    (newer.entry.origin, newer.entry.ts) = (B, older.ts + 1);
    [older, newer]
}

/// The newer copy arrives first.
fn server_with_both_copies() -> Server {
    let mut server = Server::new(9);
    let peer = server.joined_link(A);
    for copy in copies().iter().rev() {
        server.forward(peer, copy);
    }
    server
}

#[test]
fn a_replay_contains_one_of_two_copies() {
    let mut server = server_with_both_copies();
    assert_eq!(server.window(), "a1 a1");
    assert_eq!(server.replay(json!({})), "answer a1");
}

#[test]
fn a_copy_stays_visible_if_the_store_supplies_the_other_with_an_earlier_stamp() {
    let mut server = server_with_both_copies();
    let [older, _] = copies();
    server.restore(older);
    assert_eq!(server.replay(json!({})), "answer a1");
}
