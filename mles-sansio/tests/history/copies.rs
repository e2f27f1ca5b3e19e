//! Messages that two servers have accepted (spec: V7.6).

use std::convert::Infallible;
use std::ops::ControlFlow;

use mles_sansio::history::{Archived, Hole, MemoryRows, Progress, Rows, Scan, answer};
use mles_sansio::unstable::answer_feed;
use mles_sansio::{NodeId, Record, Sent};
use serde_json::{Value, json};

use super::harness::{A, B, Server, caller, record};
use super::store::ROOM;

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
fn a_page_contains_the_copy_that_has_arrived_first() {
    let server = server_with_both_copies();
    let window = server.world.node.window(server.world.now, &caller(""));
    let ids = Vec::from_iter(window.unwrap().messages.iter().map(|record| record.id()));
    assert_eq!(ids, [copies()[1].id()]);
}

#[test]
fn a_copy_stays_visible_if_the_store_supplies_the_other_with_an_earlier_stamp() {
    let mut server = server_with_both_copies();
    let [older, _] = copies();
    server.restore(older);
    assert_eq!(server.replay(json!({})), "answer a1");
}

/// An archive in which the messages of `B` are repeats.
struct WithRepeats(MemoryRows);

impl Rows for WithRepeats {
    type Error = Infallible;

    fn scan(
        &self,
        scan: Scan,
        visit: &mut dyn FnMut(Archived) -> ControlFlow<()>,
    ) -> Result<(), Infallible> {
        self.0.scan(scan, &mut |mut row| {
            row.is_repeat = row.record.origin == B;
            visit(row)
        })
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
}

/// The window holds `limit` of three messages, of which the first two are copies.
fn replay_from_archive(limit: usize, fields: Value) -> String {
    let mut server = Server::kept(limit);
    server.configure(|archive| archive.serves_feeds = true);
    let peer = server.joined_link(A);
    for message in copies().iter().chain([&record(A, 2, 20)]) {
        server.forward(peer, message);
    }

    server.hold_fetches();
    let reader = server.join(fields);
    let archive = [(ROOM.into(), WithRepeats(server.store.rows()))];
    while let Some(fetch) = server.held.as_mut().unwrap().pop_front() {
        let Ok(fetched) = match fetch.is_for_feed() {
            true => answer_feed(&archive, &fetch, Progress::End),
            false => answer(&archive[0].1, &fetch, Progress::End),
        };
        server.deliver(fetched);
    }
    server.take(reader)
}

#[test]
fn a_member_gets_one_of_two_archived_copies() {
    assert_eq!(replay_from_archive(1, json!({"start": 0})), "answer a1 a2");
}

#[test]
fn a_feed_gets_one_of_two_archived_copies() {
    let feed = json!({"feed": true, "watch": 10_000, "cursor": "000000000000"});
    for limit in [1, 2, 3] {
        assert_eq!(replay_from_archive(limit, feed.clone()), "a1 a2", "{limit}");
    }
}
