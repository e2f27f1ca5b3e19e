//! Readers resume after late messages, crashes and changed settings.

use black_box::Signal;

use super::*;

black_box::shared!(
    a_late_message_reaches_its_readers_after_a_restart,
    a_feed_gets_a_gap_after_a_crash,
    a_file_with_stamps_keeps_its_order_and_its_cursors,
    turning_on_the_archive_adds_no_gap_to_a_complete_channel,
);

fn feed(server: &Server, cursor: &str) -> Vec<Value> {
    lines(server, BOB, &format!("open.room/feed?cursor={cursor}"))
}

fn newest_cursor(server: &Server) -> String {
    column(&lines(server, BOB, "open.room/feed?last=1"), "cursor").remove(0)
}

/// Z3.5, V6.6
fn a_late_message_reaches_its_readers_after_a_restart(binary: &Binary) {
    let sites = [binary; 2].map(Site::new);
    let start = || sites[0].launch("--keep 1y --limit 1").below(&[]).start();
    let (server, peer) = (start(), sites[1].start("--keep 1y"));
    post(&peer, ALICE, "open.room", "water");
    let id = post(&server, ALICE, "open.room", "door");
    let cursor = newest_cursor(&server);
    peer.stop().assert_code(0);
    let _peer = sites[1].launch("--keep 1y").below(&[&server]).start();
    until("the late message", || {
        pages(&server, BOB, "open.room", "").len() == 2
    });
    server.stop().assert_code(0);

    let server = start();
    let replay = feed(&server, &cursor);
    assert_eq!(column(&replay, "payload"), ["water"]);
    assert!(feed(&server, &column(&replay, "cursor")[0]).is_empty());
    let poll = || lines(&server, BOB, &format!("open.room/messages?since={id}"));
    assert!(poll().is_empty());
    post(&server, ALICE, "open.room", "window");
    assert_eq!(poll()[0]["gap"], true);
}

/// Z3.6
fn a_feed_gets_a_gap_after_a_crash(binary: &Binary) {
    let site = Site::new(binary);
    let mut server = site.start("");
    post_with(&server, ALICE, "open.room", b"one", 200);
    let cursor = newest_cursor(&server);
    server.signal(Signal::KILL);
    server.wait();
    let server = site.start("");
    post(&server, ALICE, "open.room", "two");
    let replay = feed(&server, &cursor);
    assert_eq!(replay[0]["gap"], true);
    assert_eq!(replay[1]["payload"], "two");
    assert!(feed(&server, &newest_cursor(&server)).is_empty());
}

/// V4.6: after it has forgotten a channel, a server starts new channels at a higher number.
fn turning_on_the_archive_adds_no_gap_to_a_complete_channel(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start("--history-channel-bytes 64KiB");
    post_with(&server, ADMIN, "camera", &photo("video", 100_000), 202);
    assert!(!post(&server, ADMIN, "orders", "one").ends_with(".1"));
    server.stop().assert_code(0);
    let messages = pages(&site.start("--keep 1y"), BOB, "orders", "");
    assert_eq!(column(&messages, "payload"), ["one"]);
    assert!(messages[0]["gap"].is_null());
}

/// The server of the sample got `door`, then a peer's older `water`, and then `window`. The cursors are from that run.
fn a_file_with_stamps_keeps_its_order_and_its_cursors(binary: &Binary) {
    let site = Site::new(binary);
    fs::write(&site.file, include_bytes!("version-2-stamps.db")).unwrap();
    // The messages of the sample must not expire.
    let server = site.start("--keep forever --limit 1");
    for (cursor, expected) in [("8EmL2Slde96z", "water window"), ("SrcjeRUxjq7D", "window")] {
        let replay = lines(&server, BOB, &format!("family/feed?cursor={cursor}"));
        assert_eq!(column(&replay, "payload").join(" "), expected);
    }
}
