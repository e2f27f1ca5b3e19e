//! Gap notices for readers whose server cannot tell what they have missed.

use black_box::Signal;

use super::erasing::erase;
use super::*;

black_box::shared!(
    an_unreadable_log_causes_a_gap,
    an_erased_id_with_an_unknown_place_causes_a_gap,
);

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

    let server = site.start("--limit 10");
    post_with(&server, ALICE, "family", b"later", 202);
    let replay = lines(&server, BOB, &format!("family/messages?since={seen}"));
    assert_eq!(column(&replay, "payload"), ["later"]);
    assert_eq!(replay[0]["gap"], true);
}

/// V6.3: with peers, any number of their messages can lie between two messages of an erased range.
fn an_erased_id_with_an_unknown_place_causes_a_gap(binary: &Binary) {
    let site = Site::new(binary);
    let start = || site.launch("--keep 1y --limit 4").below(&[]).start();
    let server = start();
    let mut sensor = server.join("sensor", "open.room");
    sensor.send_all((0..1100).map(|number| format!("text {number}")));
    sensor.leave();
    server.stop().assert_code(0);

    let server = start();
    let erased = ["one", "two"].map(|text| post(&server, ALICE, "open.room", text));
    post(&server, BOB, "open.room", "three");
    erase(&site, &server, "--channel open.room --name alice").assert_code(0);
    let after = |id| lines(&server, BOB, &format!("open.room/messages?since={id}"));
    let replay = after(&erased[0]);
    assert_eq!(replay[0]["gap"], true);
    assert_eq!(replay.last().unwrap()["payload"], "three");
    // The date of a range's last message is known.
    let replay = after(&erased[1]);
    assert_eq!(column(&replay, "payload"), ["three"]);
    assert!(replay[0]["gap"].is_null());
}
