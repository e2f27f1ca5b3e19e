//! A server and its replica confirm what they have of each other (`spec/replicas.md`).

use mles_sansio::access::Channels;
use mles_sansio::history::{Retentions, Stub};
use mles_sansio::publish::Caller;
use mles_sansio::unstable::protection::{Lack, Protection, protections};
use mles_sansio::{DialFault, Frame, Output, PeerId};

use super::*;

/// A server with a linked replica. It sends payloads in parts of 1 KiB.
fn with_replica(keep: Retention) -> (Server, Peer) {
    let mut config = config(9);
    config.peering.link_bytes = 4096;
    let mut server = Server::with(config, keep);
    server.enable_repair(false);
    server.step(Input::Describe(Box::default()));
    let peer = link_replica(&mut server);
    (server, peer)
}

fn link_replica(server: &mut Server) -> Peer {
    let peer = server.link_with(B, json!({"replica": true, "max": 9000}));
    server.tell(peer, report(0.into()));
    peer
}

fn report(confirmed: Value) -> Value {
    json!({"repair": "report", "name": "attic", "closed": true, "limit": 9, "full": false, "until": 5,
        "backlog": 1, "confirmed": confirmed, "failing": false, "lacking": 0, "channels": [], "details": []})
}

fn protection(server: &Server) -> Protection {
    protections(&server.world.node).next().unwrap()
}

fn list(server: &mut Server, peer: Peer) -> Value {
    exchange(server, peer, json!({"repair": "changes", "after": ""}))
}

fn no_changes(list: u64, since: u64) -> Value {
    json!({"repair": "changed", "list": list, "since": since, "channels": [], "details": []})
}

/// Leads the server through its first round, and returns its report.
fn first_round(server: &mut Server, peer: Peer, answer: Value) -> Value {
    server.wait(SECOND);
    assert_eq!(exchange(server, peer, no_changes(1, 1))["repair"], "names");
    server.tell(peer, json!({"repair": "channels", "channels": [ROOM]}));
    server.tell(peer, answer);
    exchange(server, peer, json!({"repair": "channels", "channels": []}))
}

/// V10.1
#[test]
fn the_frames_for_replicas_are_invalid_between_other_servers() {
    for frame in [
        report(0.into()),
        json!({"repair": "changes", "after": ""}),
        json!({"repair": "part", "size": 4}),
        json!({"repair": "assemble"}),
    ] {
        let (mut server, _) = with_replica(Retention::Forever);
        let peer = server.link_with(C, json!({"replica": false}));
        assert_eq!(exchange(&mut server, peer, frame), Value::Null);
        assert_eq!(server.closed[&peer.conn], 4012);
    }
}

/// V10.5
#[test]
fn only_an_answer_to_a_replica_about_a_channel_names_the_retention() {
    let mut server = Server::new(9);
    let all_channels = vec![(Channels::Prefix("".into()), Retention::For(HOUR))];
    server.configure(|archive| archive.retentions = Retentions::new(all_channels).into());
    server.enable_repair(false);
    server.step(Input::Describe(Box::default()));
    let replica = link_replica(&mut server);
    let other = server.link_with(C, json!({"replica": false}));
    let names = json!({"repair": "names", "after": ""});
    for (peer, request, keep) in [
        (replica, get("", ""), Some(Retention::For(HOUR))),
        (replica, names, None),
        (other, get("", ""), None),
    ] {
        let answer = exchange(&mut server, peer, request);
        assert!(answer["repair"].is_string());
        assert_eq!(answer["keep"].as_str().and_then(Retention::parse), keep);
    }
}

/// V10.2, V10.4
#[test]
fn the_changes_of_an_outage_are_listed_until_they_are_confirmed() {
    let (mut server, peer) = with_replica(Retention::Forever);
    assert_eq!(protection(&server).there.until, None);
    let first = list(&mut server, peer);
    assert_eq!(
        exchange(&mut server, peer, report(first["list"].clone()))["backlog"],
        0
    );
    server.step(Event::Closed {
        conn: ConnId(peer.conn),
        how: Ending::Lost,
    });
    let missed = server.post("a b");
    let peer = link_replica(&mut server);
    let outdated = list(&mut server, peer);
    let second = list(&mut server, peer);
    assert_eq!(second["since"], first["since"]);
    assert_eq!(
        second["details"][0],
        format!("{}.{}", missed[0].id(), missed[1].seq)
    );
    server.tell(peer, report(outdated["list"].clone()));
    assert_eq!(protection(&server).there.until, Some(missed[0].ts));
    let later = server.post("c");
    server.wait(SECOND / 2);
    server.tell(peer, report(second["list"].clone()));
    assert_eq!(protection(&server).there.until, Some(later[0].ts));
}

/// V10.3
#[test]
fn a_failed_channel_is_repeated_before_a_list_is_confirmed() {
    let (mut server, peer) = with_replica(Retention::Forever);
    let report = first_round(&mut server, peer, json!({"repair": "failed"}));
    assert_eq!(
        (&report["confirmed"], &report["failing"]),
        (&json!(0), &json!(true))
    );
    server.wait(2 * SECOND);
    assert_eq!(sent(&mut server, peer)["of"], ROOM);
    server.tell(peer, copies(0, "", ""));
    assert_eq!(
        exchange(&mut server, peer, no_changes(2, 1))["confirmed"],
        2
    );
    server.step(Input::Repair);
    assert_eq!(sent(&mut server, peer)["confirmed"], 0);
}

/// V10.3
#[test]
fn a_change_that_differs_widens_to_its_channel_and_a_new_record_to_all_channels() {
    let (mut server, peer) = with_replica(Retention::Forever);
    first_round(&mut server, peer, copies(0, "", ""));
    server.wait(2 * SECOND);
    let mut changed = no_changes(2, 2);
    (changed["channels"], changed["details"]) = (json!([ROOM]), json!(["00000000000a.3.4"]));
    assert_eq!(
        exchange(&mut server, peer, changed)["after"],
        "00000000000a.2"
    );
    assert_eq!(
        exchange(&mut server, peer, json!({"repair": "differs"}))["after"],
        FIRST
    );
    server.tell(peer, copies(0, "", ""));
    assert_eq!(
        exchange(&mut server, peer, no_changes(2, 2))["repair"],
        "names"
    );
}

/// V10.3
#[test]
fn copies_for_a_replica_are_partial_until_the_archive_has_recorded_its_damage() {
    let (mut server, replica) = with_replica(Retention::Forever);
    let other = server.link_with(C, json!({"replica": false}));
    server.store.records.push(record(A, 1, 1));
    let (stored, lost) = (Stub::new(9, false), Stub::lost(9));
    for (peer, unreadable, is_partial) in [
        (replica, None, false),
        (replica, Some(stored), true),
        (replica, Some(lost), false),
        (other, Some(stored), false),
    ] {
        server.store.unreadable = unreadable;
        let answer = exchange(&mut server, peer, get("", ""));
        assert_eq!(answer["count"], 1);
        assert_eq!(answer["partial"] == true, is_partial, "{unreadable:?}");
    }
}

/// V10.5
#[test]
fn a_report_names_what_the_archive_cannot_hold() {
    let files = Lack::Payload {
        count: 2,
        id: record(A, 1, 1).id(),
        size: 900,
    };
    for (field, value, lack) in [
        ("keep", "1h", None),
        ("keep", "2h", Some(Lack::Retention)),
        (
            "withheld",
            "00000000000a.1.900 00000000000a.2.800",
            Some(files),
        ),
    ] {
        let (mut server, peer) = with_replica(Retention::For(HOUR));
        let mut answer = copies(0, "", "");
        answer[field] = value.into();
        let report = first_round(&mut server, peer, answer);
        let expected = Vec::from_iter(lack.map(|lack| (ROOM.into(), lack)));
        assert_eq!(protection(&server).here.examples, expected);
        server.tell(peer, report);
        assert_eq!(protection(&server).there.examples, expected);
    }
}

/// V10.5
#[test]
fn a_report_names_a_channel_that_the_archive_does_not_keep() {
    let (mut server, peer) = with_replica(Retention::Forever);
    server.wait(SECOND);
    server.tell(peer, no_changes(1, 1));
    server.tell(peer, json!({"repair": "channels", "channels": ["other"]}));
    server.tell(peer, json!({"repair": "channels", "channels": []}));
    let examples = protection(&server).here.examples;
    assert_eq!(examples, [("other".into(), Lack::Channel)]);
}

/// V10.5
#[test]
fn a_supplier_lists_the_payloads_that_exceed_the_size_of_the_request() {
    let (mut server, peer) = with_replica(Retention::Forever);
    let mut large = record(A, 1, 1);
    large.entry.frame = Frame::text("x".repeat(100));
    server.store.records.extend([large, record(A, 2, 2)]);
    let answer = exchange(&mut server, peer, get("", ""));
    assert_eq!(answer["withheld"], "00000000000a.1.100");
}

/// V10.6
#[test]
fn another_channel_overtakes_a_large_payload_and_its_own_channel_does_not() {
    let (mut server, peer) = with_replica(Retention::Forever);
    for channel in [ROOM, "alarms"] {
        server.tell(peer, json!({"channel": channel, "have": {}}));
    }
    server.take(peer.conn);
    server.stalled.insert(peer.conn);
    let part = "x".repeat(1024);
    server.post(&format!("{part}{part}end caption"));
    server.step(mles_sansio::Input::Publish {
        caller: Caller::new("alarms".into()),
        frame: Frame::text("fire"),
    });
    server.stalled.clear();
    server.step(replayed(peer.conn));
    let frames = server.take_frames(peer.conn);
    let is_assemble = |frame: &Frame| split(frame).0["repair"] == "assemble";
    let assemble = frames.iter().position(is_assemble).expect("an assemble");
    assert_eq!(split(&frames[assemble + 1]).0["channel"], ROOM);
    assert_eq!(text_of(&frames[assemble + 2]), "");
    let payloads = frames
        .iter()
        .map(text_of)
        .filter(|text| !text.starts_with('{'));
    assert_eq!(
        Vec::from_iter(payloads).join(" ").replace(&part, "part"),
        "part fire part end  caption"
    );
}

/// F1.5, V10.6
#[test]
fn a_part_of_a_payload_above_the_limit_ends_the_link() {
    for (excess, code) in [(0, None), (1, Some(4012))] {
        let (mut server, peer) = with_replica(Retention::Forever);
        let size = server.world.node.config().peering.max_payload + excess;
        server.tell(peer, json!({"repair": "part", "size": size}));
        assert_eq!(server.closed.get(&peer.conn).copied(), code);
    }
}

/// V10.6
#[test]
fn parts_must_add_up_to_a_valid_payload() {
    for (last, window, code) in [
        (&b"cd"[..], "abcd", None),
        (b"c", "", Some(4012)),
        (b"cde", "", Some(4012)),
        (b"c\xff", "", Some(4012)),
    ] {
        let (mut server, peer) = with_replica(Retention::Forever);
        server.tell(peer, json!({"channel": ROOM, "have": {}}));
        for part in [b"ab", last] {
            server.tell(peer, json!({"repair": "part", "size": 4}));
            server.step(Event::Frame {
                conn: ConnId(peer.conn),
                frame: Frame::binary(part),
            });
        }
        server.tell(peer, json!({"repair": "assemble"}));
        let mut message = record(A, 1, 1);
        message.entry.frame = Frame::text("");
        server.forward(peer, &message);
        assert_eq!(server.window(), window);
        assert_eq!(server.closed.get(&peer.conn).copied(), code);
    }
}

/// V10.4
#[test]
fn changes_are_confirmed_during_the_daily_comparison() {
    let (mut server, peer) = with_replica(Retention::Forever);
    first_round(&mut server, peer, copies(0, "", ""));
    let mut idle = report(0.into());
    idle["backlog"] = 0.into();
    server.tell(peer, idle);
    server.wait(24 * HOUR);
    server.tell(peer, no_changes(2, 1));
    assert_eq!(
        server
            .envelopes_with(peer.conn, "confirmed")
            .last()
            .unwrap()["confirmed"],
        2
    );
    assert_eq!(sent(&mut server, peer)["repair"], "names");
    server.tell(peer, report(0.into()));
    server.wait(60 * SECOND);
    server.tell(peer, json!({"repair": "channels", "channels": [ROOM]}));
    assert_eq!(
        exchange(&mut server, peer, copies(0, "", ""))["repair"],
        "changes"
    );
    assert_eq!(exchange(&mut server, peer, no_changes(3, 1))["after"], ROOM);
}

/// V10.1. The wait varies by a quarter.
#[test]
fn a_replica_dials_at_least_every_ten_seconds() {
    let mut server = Server::kept(9);
    server.enable_repair(true);
    server.step(Input::Describe(Box::default()));
    let peer = PeerId(0);
    server.step(Event::Peers { peers: vec![peer] });
    for _ in 0..12 {
        server.wait(10 * SECOND);
        assert!(
            server
                .outputs
                .drain(..)
                .any(|output| matches!(output, Output::Dial { .. }))
        );
        server.step(Event::DialFailed {
            peer,
            why: DialFault::Unreachable,
        });
    }
}
