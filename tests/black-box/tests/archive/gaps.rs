//! Gap notices for readers whose server cannot tell what they have missed.

use black_box::Signal;
use serde_json::json;

use super::erasing::erase;
use super::*;

black_box::shared!(
    an_unreadable_log_causes_a_gap,
    an_erased_id_with_an_unknown_place_causes_a_gap,
    the_last_line_of_the_newest_page_shows_a_later_loss,
);

/// V6.1
fn the_last_line_of_the_newest_page_shows_a_later_loss(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start("--history-channel-bytes 64KiB");
    let page = |before: &str| lines(&server, BOB, &format!("family/messages?before={before}"));
    post(&server, ALICE, "family", "first");
    let second = post(&server, ALICE, "family", "second");
    assert_eq!(page("now")[2], json!({"next": null}));

    post_with(&server, ALICE, "family", &[b'x'; 100_000], 202);
    assert_eq!(page("now")[2], json!({"next": null, "gap": true}));
    assert_eq!(page(&second)[1], json!({"next": null}));
}

/// V2.5
fn an_unreadable_log_causes_a_gap(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start("--limit 10");
    let seen = post(&server, ALICE, "family", "seen");
    server.stop().assert_code(0);
    let mut server = site.start("--limit 10");
    post_with(&server, ALICE, "family", b"only in the log", 200);
    server.signal(Signal::KILL);
    server.wait();
    // Even root can't read a folder as a file.
    let log = site.folder.path().join("history.db-wal");
    fs::remove_file(&log).unwrap();
    fs::create_dir_all(log.join("content")).unwrap();
    // With the record of synced frames, the server would take that for damage, and salvage the file.
    fs::write(site.folder.path().join("history.db-lock"), "").unwrap();

    let server = site.start("--limit 10");
    post_with(&server, ALICE, "family", b"later", 202);
    let replay = lines(&server, BOB, &format!("family/messages?since={seen}"));
    assert_eq!(column(&replay, "payload"), ["later"]);
    assert_eq!(replay[0]["gap"], true);
}

/// V6.3: any number of a peer's messages can lie between two messages of an erased range.
fn an_erased_id_with_an_unknown_place_causes_a_gap(binary: &Binary) {
    let sites = [binary; 2].map(Site::new);
    let start = || sites[0].launch("--keep 1y").below(&[]).start();
    let server = start();
    let peer = sites[1].launch("--keep 1y").below(&[&server]).start();
    peer.log().wait_for("linked to peer");
    let mut sensor = peer.join("sensor", "open.room");
    let erased = post(&server, ALICE, "open.room", "one");
    while sensor.recv().into_text().unwrap() != "one" {}
    sensor.send_all((0..1100).map(|number| format!("text {number}")));
    until("the peer's messages", || {
        let newest = lines(&server, BOB, "open.room/messages?last=1");
        column(&newest, "payload") == ["text 1099"]
    });
    let replay = erase_and_resume(&sites[0], &server, &erased);
    assert_eq!(replay[0]["gap"], true);
    assert_eq!(replay.last().unwrap()["payload"], "three");

    // The peer's messages are older than the next run.
    server.stop().assert_code(0);
    let server = start();
    let erased = post(&server, ALICE, "open.room", "one");
    let replay = erase_and_resume(&sites[0], &server, &erased);
    assert_eq!(column(&replay, "payload"), ["three"]);
    assert!(replay[0]["gap"].is_null());
}

/// Erases a message of Alice together with her next one, and returns the replay after it.
fn erase_and_resume(site: &Site, server: &Server, id: &str) -> Vec<Value> {
    post(server, ALICE, "open.room", "two");
    post(server, BOB, "open.room", "three");
    erase(site, server, "--channel open.room --name alice").assert_code(0);
    lines(server, BOB, &format!("open.room/messages?since={id}"))
}
