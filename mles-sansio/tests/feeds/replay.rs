//! What a feed receives, and how it resumes (spec: Z2, Z3).

use mles_sansio::feed::{Cursor, List};
use mles_sansio::history::{self, Retention, Retentions};
use mles_sansio::unstable::{Item, compose_header};
use mles_sansio::{Config, Key, Output, auth};
use serde_json::json;

use super::harness::{MINUTE, Server, config, pattern, rule};
use crate::common::{START, open};

/// Z2.1, Z2.3
#[test]
fn the_latest_values_come_first_and_then_new_channels() {
    let mut server = Server::new(config(9));
    server.post("h.a=1 h.b=2 h.a=3 other=4");
    let fields = json!({"watch": 1, "entries": "token", "live": "end"});
    let conn = server.feed("all", "h.*", fields);
    assert_eq!(server.take(conn), "token ok h.b=2 h.a=3 end");
    let hash = auth::hash("bob", "h.a", Key::new(b"all").as_ref());
    server.connect(&json!({"uid": "bob", "channel": "h.a", "auth": format!("{hash:x}")}));
    server.post("h.new=5 other=6 h.a=7");
    assert_eq!(server.take(conn), "h.new=5 h.a=7", "no announcement");
    assert_eq!(server.replay("h.*", json!({"watch": 0})).0, "ok");
    let all = "ok h.a=1 h.b=2 h.a=3 h.new=5 h.a=7";
    assert_eq!(server.replay("h.*", json!({})).0, all);
}

/// Z2.1
#[test]
fn a_feed_gets_nothing_from_before_its_key() {
    let mut server = Server::new(config(9));
    let mut guest = rule("guest", "*");
    guest.from = Some(START + 3000);
    server.set_rules(vec![guest]);
    server.post("a=1");
    let conn = server.feed("guest", "*", json!({}));
    server.post("a=2 a=3");
    assert_eq!(server.take(conn), "ok a=3");
}

/// Z3.1, V8.2
#[test]
fn a_cursor_that_is_a_time_selects_by_date() {
    const DAY: u64 = 24 * 60 * 60 * 1_000_000;
    let mut server = Server::new(config(9));
    server.world.now.unix += DAY;
    server.post("b=0");
    server.world.now.unix -= DAY;
    server.post("a=1");
    server.world.advance(MINUTE);
    let cursor = mles_sansio::feed::Cursor::at_time(server.world.now.unix).to_string();
    server.post("a=2");
    let feed = server.feed("all", "a", json!({"cursor": cursor}));
    assert_eq!(server.take(feed), "ok a=2");
}

/// Z2.2, Z3.3
#[test]
fn a_client_reads_the_frames_of_the_header_that_it_composes() {
    let mut server = Server::new(config(9));
    server.post("a\"b=1");
    let (key, list) = (Key::new(b"all"), List::parse("a*").unwrap());
    let header = compose_header(("dash", key.as_ref()), &list, None, None);
    server.step(open(9));
    let mut items = Vec::new();
    for output in server.world.step(crate::common::frame(9, header)) {
        if let Output::Replay { frames, .. } = output {
            items.extend(frames.iter().map(|it| Item::parse(it).unwrap()));
        }
    }
    let record = &server.records[0].1;
    let cursor = Cursor::of("a\"b", record.id(), record.ts);
    assert_eq!(Cursor::parse(&cursor.to_string()), Some(cursor));
    assert_eq!(items[0], Item::Confirmation { cursor, gap: false });
    assert!(
        matches!(&items[1], Item::Message { channel, cursor: its, envelope, frame }
        if &**channel == "a\"b" && *its == cursor && envelope.id == record.id() && *frame == record.frame)
    );
    assert_eq!(items[2..], [Item::Mark]);
}

/// Z3.1
#[test]
fn a_feed_resumes_between_messages_of_one_time() {
    let mut server = Server::new(config(9));
    server.post_at_once("b=1");
    let (_, cursor) = server.replay("*", json!({}));
    server.post_at_once("a=2");
    server.post_at_once("c=3");
    let (replay, cursor) = server.replay("*", json!({"cursor": cursor}));
    assert_eq!(replay, "ok a=2 c=3");
    assert_eq!(server.replay("*", json!({"cursor": cursor})).0, "ok");
}

/// Z3.1
#[test]
fn a_cursor_outlasts_a_restart_and_can_be_a_time() {
    let mut server = Server::new(config(9));
    server.post("b=1 a=2");
    let (_, cursor) = server.replay("*", json!({}));
    server.post("b=3 a=4");
    server.restart(MINUTE);
    server.post("c=5");
    for cursor in [cursor, Cursor::at_time(START + 3000).to_string()] {
        let (replay, _) = server.replay("*", json!({"cursor": cursor}));
        assert_eq!(replay, "ok b=3 a=4 c=5");
    }
}

/// Z3.2
#[test]
fn a_lost_message_after_the_cursor_is_a_gap() {
    let mut server = Server::new(config(2));
    server.post("a=1");
    let fields = json!({"cursor": server.replay("*", json!({})).1});
    server.post("a=2 a=3");
    assert_eq!(server.replay("*", fields.clone()).0, "ok a=2 a=3");
    server.post("a=4");
    assert_eq!(server.replay("*", fields.clone()).0, "gap a=3 a=4");
    assert_eq!(server.replay("b", fields.clone()).0, "ok");
    let live_only = json!({"cursor": fields["cursor"], "watch": 0});
    assert_eq!(server.replay("*", live_only).0, "ok");
    assert_eq!(server.replay("*", json!({})).0, "ok a=3 a=4");
}

/// Z2.3, Z3.2
#[test]
fn a_replay_that_is_too_large_is_a_gap() {
    let history_channel_bytes = 3000;
    let mut server = Server::new(Config {
        history_channel_bytes,
        ..config(9)
    });
    let large = "x".repeat(2000);
    server.post(&format!("a={large} b={large} c=1"));
    let (replay, _) = server.replay("*", json!({}));
    assert_eq!(replay, format!("gap b={large} c=1"));
}

/// Z3.2
#[test]
fn a_channel_that_was_evicted_long_ago_is_a_gap() {
    let mut server = Server::new(Config {
        history_bytes: 20_000,
        ..config(9)
    });
    server.post("a=1");
    (0..700).for_each(|it| server.post(&format!("{it}=1")));
    server.wait(MINUTE);
    assert_eq!(server.replay("a", json!({"watch": 1})).0, "gap");
    assert_eq!(server.replay("699", json!({"watch": 1})).0, "ok 699=1");
}

/// Z2.3, V4.2
#[test]
fn a_replay_has_no_expired_message() {
    let retentions = Retentions::new(vec![(pattern("a"), Retention::For(MINUTE))]).into();
    let archive = Some(history::Archive {
        retentions,
        ..Default::default()
    });
    let mut server = Server::new(mles_sansio::Config {
        archive,
        ..config(9)
    });
    server.post("a=1 b=2");
    server.wait(2 * MINUTE);
    server.post("a=3");
    assert_eq!(server.replay("*", json!({})).0, "ok b=2 a=3");
}
