//! Stubs of live messages, and uploads.

use mles_sansio::access::{Channels, Rights};
use mles_sansio::history::{self, Fetched, Progress, Retention, Retentions, Stub};
use mles_sansio::publish::{Caller, Upload, UploadState};
use mles_sansio::{Frame, Input};
use serde_json::json;

use super::harness::{A, SECOND, Server, caller, config, erase, record, rule};
use super::store::ROOM;
use crate::common::text;

fn file() -> String {
    "x".repeat(65_537)
}

fn take(server: &mut Server, conn: u64) -> String {
    server.take(conn).replace(&file(), "file")
}

fn join(server: &mut Server, live_stubs: bool) -> u64 {
    let conn = server.join(json!({"live_stubs": live_stubs, "stubs": 10}));
    server.take(conn);
    conn
}

/// A member with live stubs waits for a file, and for the text after it.
fn waiting() -> (Server, u64) {
    let mut server = Server::kept(10);
    let conn = join(&mut server, true);
    server.hold_fetches();
    server.post(&format!("{} after", file()));
    assert_eq!(take(&mut server, conn), "");
    (server, conn)
}

fn answer(server: &mut Server, change: fn(&mut Fetched)) {
    let mut fetched = server.read(10);
    change(&mut fetched);
    server.deliver(fetched);
}

/// V1.6
#[test]
fn only_members_that_ask_wait_for_a_stub_and_their_order_holds() {
    let mut server = Server::kept(10);
    let (asking, other) = (join(&mut server, true), join(&mut server, false));
    server.hold_fetches();
    server.post(&format!("before {0} {0}", file()));
    server.step(text(asking, "own"));
    assert_eq!(take(&mut server, other), "before file file own");
    assert_eq!(take(&mut server, asking), "before");
    answer(&mut server, |_| {});
    assert_eq!(
        take(&mut server, asking),
        "stub(65537) stub(65537) receipt(1)"
    );
    server.post(&file()[1..]);
    assert_eq!(take(&mut server, asking).len(), 65_536);
}

/// V1.6
#[test]
fn a_payload_that_the_archive_lacks_is_sent_whole() {
    let failures: [fn(&mut Fetched); 3] = [
        |fetched| *fetched = Fetched::failed(fetched.id),
        |fetched| fetched.messages[0].stub = Some(Stub::lost(65_537)),
        |fetched| _ = fetched.messages.remove(0),
    ];
    for failure in failures {
        let (mut server, conn) = waiting();
        answer(&mut server, failure);
        assert_eq!(take(&mut server, conn), "file after");
    }
    for keep in [Retention::Off, Retention::Latest] {
        let mut server = Server::with(config(10), keep);
        let conn = join(&mut server, true);
        server.post(&file());
        assert_eq!(take(&mut server, conn), "file");
    }
}

/// V1.6
#[test]
fn a_slow_archive_gets_ten_seconds() {
    let (mut server, conn) = waiting();
    server.wait(9 * SECOND);
    answer(&mut server, |fetched| {
        (fetched.messages, fetched.progress) = (Vec::new(), Progress::Behind)
    });
    assert_eq!(take(&mut server, conn), "");
    server.wait(SECOND);
    assert_eq!(take(&mut server, conn), "file after");
    answer(&mut server, |_| {});
    assert_eq!(take(&mut server, conn), "");
}

#[test]
fn the_wait_ends_when_too_much_is_behind_it() {
    let mut config = config(10);
    config.history_bytes = 100_000;
    let mut server = Server::with(config, Retention::Forever);
    let conn = join(&mut server, true);
    server.hold_fetches();
    server.post(&format!("{0} {0} {0}", file()));
    assert_eq!(take(&mut server, conn), "file");
}

#[test]
fn all_channels_share_the_limit_on_waiting_messages() {
    let mut config = config(10);
    config.history_bytes = 100_000;
    let mut server = Server::disabled(config);
    let rules = [ROOM, "other"].map(|name| (Channels::One(name.into()), Retention::Forever));
    server.configure(|archive| archive.retentions = Retentions::new(rules.into()).into());
    let conn = join(&mut server, true);
    server.join(json!({"channel": "other", "live_stubs": true}));
    server.hold_fetches();
    let (caller, frame) = (Caller::new("other".into()), Frame::text(file().repeat(2)));
    server.step(Input::Publish { caller, frame });
    server.post(&file());
    assert_eq!(take(&mut server, conn), "file");
}

/// V1.6
#[test]
fn a_message_that_is_deleted_during_the_wait_is_omitted() {
    let (mut server, conn) = waiting();
    let deleted = server.post("secret").remove(0);
    server.step(erase(&deleted));
    answer(&mut server, |_| {});
    assert_eq!(
        take(&mut server, conn),
        format!("deleted({}) stub(65537) after", deleted.seq)
    );
}

#[test]
fn a_member_that_joins_during_the_wait_gets_each_message_once() {
    let (mut server, _) = waiting();
    let late = server.join(json!({"live_stubs": true}));
    server.post("last");
    answer(&mut server, |_| {});
    assert_eq!(take(&mut server, late), "answer file after last");
}

#[test]
fn a_file_from_a_peer_becomes_a_stub() {
    let mut server = Server::kept(10);
    let (conn, peer) = (join(&mut server, true), server.joined_link(A));
    let mut message = record(A, 1, 10);
    message.entry.frame = Frame::text(file());
    server.forward(peer, &message);
    assert_eq!(take(&mut server, conn), "stub(65537)");
}

fn uploader(key: &str, token: &str) -> Caller {
    let mut caller = caller(key);
    caller.name = Some("kim".into());
    caller.upload = Some(Box::new(Upload::new(token, Some("phone".into()))));
    caller
}

fn upload(server: &mut Server, token: &str) {
    let (caller, frame) = (uploader("all", token), Frame::from(token));
    server.step(Input::Publish { caller, frame });
}

fn cancel(server: &mut Server, key: &str, token: &str) -> Option<UploadState> {
    let caller = uploader(key, token);
    server.step(history::Input::CancelUpload(Box::new(caller.clone())));
    server
        .world
        .node
        .internals()
        .upload_state(server.world.now, &caller)
        .ok()
}

/// Q6.1, Q6.3
#[test]
fn an_upload_is_accepted_once_and_its_device_gets_a_stub() {
    let mut server = Server::new(1);
    let [phone, laptop] = ["phone", "laptop"].map(|device| {
        server.join(
            json!({"uid": "kim", "entries": device, "device": device, "person": "p".repeat(16)}),
        )
    });
    for token in ["one", "three", "one"] {
        upload(&mut server, token);
    }
    assert_eq!(server.take(phone), "phone answer stub(3) stub(5)");
    assert_eq!(server.take(laptop), "laptop answer one three");
}

/// Q6.2
#[test]
fn a_cancel_needs_the_permission_to_write_and_must_come_first() {
    let mut server = Server::new(10);
    server.set_rules(vec![
        rule("all", Rights::ReadWrite, |_| {}),
        rule("reader", Rights::Read, |_| {}),
    ]);
    assert_eq!(
        cancel(&mut server, "all", "early"),
        Some(UploadState::Cancelled)
    );
    assert_eq!(cancel(&mut server, "reader", "late"), None);
    upload(&mut server, "early");
    upload(&mut server, "late");
    assert_eq!(
        cancel(&mut server, "all", "late"),
        Some(UploadState::Accepted)
    );
    assert_eq!(server.window(), "late");
}

/// Q6.2, E3.5
#[test]
fn cancelled_uploads_displace_no_accepted_message() {
    let mut server = Server::new(1);
    upload(&mut server, "first");
    upload(&mut server, "second");
    for token in 0..17_000 {
        cancel(&mut server, "all", &token.to_string());
    }
    upload(&mut server, "first");
    assert_eq!(server.window(), "second");
}
