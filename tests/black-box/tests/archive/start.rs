//! A server owns its files before it serves, and reports each part that it can't start (spec: V2.6).

use std::io::{Read, Write};

use black_box::{Client, Signal, Tls, read_head, session_request, suite};

use super::*;
use crate::history::SmallDisk;

suite! {
    a_member_who_joins_during_a_rolling_update_gets_every_confirmed_message,
    a_held_request_is_executed_after_the_wait_unless_its_client_has_left,
    a_waiting_server_stops_at_once_but_not_for_a_reload,
    a_restart_does_not_give_the_file_to_a_waiting_server,
    #[ignore = "waits for a fixed timeout: run by .ci/run deep"]
    a_request_is_refused_after_a_long_wait,
}

black_box::shared! {
    a_restart_with_another_file_releases_the_former_one,
    a_file_that_appears_later_is_read_after_a_restart,
    a_directory_that_returns_belongs_to_the_server_again,
    the_archive_is_readable_after_a_start_on_a_full_disk,
    the_archive_is_readable_without_a_lock_file,
    a_damaged_push_key_is_a_problem,
    a_lost_key_of_the_certificate_is_a_problem,
}

const KEEP: &str = "--keep 1y";

/// Sends a request, and returns when the server has read it.
fn send(server: &Server, request: &[u8]) -> Tls {
    let mut stream = server.tls();
    stream.write_all(request).unwrap();
    stream.flush().unwrap();
    assert_eq!(server.get("/healthz").status, 200);
    stream
}

fn read_response(mut stream: Tls) -> Response {
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).unwrap();
    Response::parse(&bytes)
}

/// V2.6
fn a_member_who_joins_during_a_rolling_update_gets_every_confirmed_message(binary: &Binary) {
    let site = Site::new(binary);
    let old = site.start(KEEP);
    post(&old, ALICE, "open.orders", "first");

    let new = site.launch(KEEP).start_waiting();
    assert!(
        new.get("/healthz")
            .text()
            .contains("waiting for another server")
    );
    let mut stream = send(&new, &session_request(&[]));
    post(&old, ALICE, "open.orders", "second");
    old.stop().assert_code(0);

    assert!(read_head(&mut stream).unwrap().starts_with("HTTP/1.1 101"));
    let mut printer = Client::on(stream);
    printer.join("printer", "open.orders");
    printer.recv_until("first");
    printer.recv_until("second");
    assert!(!new.get("/healthz").text().contains("waiting"));
}

fn a_held_request_is_executed_after_the_wait_unless_its_client_has_left(binary: &Binary) {
    let site = Site::new(binary);
    let old = site.start(KEEP);
    let new = site.launch(KEEP).start_waiting();
    drop(send(&new, &request(ALICE, "POST family", b"abandoned")));
    let held = send(&new, &request(ALICE, "POST family", b"held"));
    post(&old, ALICE, "family", "earlier");
    old.stop().assert_code(0);

    assert!(matches!(read_response(held).status, 200 | 202));
    let messages = pages(&new, ALICE, "family", "");
    assert_eq!(column(&messages, "payload"), ["earlier", "held"]);
}

fn a_waiting_server_stops_at_once_but_not_for_a_reload(binary: &Binary) {
    let site = Site::new(binary);
    let old = site.start(KEEP);
    let mut new = site.launch(KEEP).start_waiting();
    new.signal(Signal::HUP);
    assert_eq!(new.get("/healthz").status, 200);

    new.signal(Signal::TERM);
    new.wait().assert_code(0);
    post_with(&old, ALICE, "family", b"undisturbed", 200);
}

fn a_restart_does_not_give_the_file_to_a_waiting_server(binary: &Binary) {
    let site = Site::new(binary);
    let owner = site.start(KEEP);
    let other = site.launch(KEEP).start_waiting();

    for count in 1..=5 {
        owner.signal(Signal::USR2);
        owner.log().wait_for_count(count, "restarted, from version");
    }
    assert!(other.get("/healthz").text().contains("waiting"));
}

fn a_request_is_refused_after_a_long_wait(binary: &Binary) {
    let site = Site::new(binary);
    let _old = site.start(KEEP);
    let new = site.launch(KEEP).start_waiting();

    let response = read_response(send(&new, &session_request(&[])));
    assert_eq!(response.status, 503);
    assert!(response.field("Retry-After").is_some());
}

fn a_restart_with_another_file_releases_the_former_one(binary: &Binary) {
    let folder = TempDir::new();
    let setting = |name: &str| format!("history-file = {:?}\n", folder.path().join(name));
    let start = |config: &str, file: &str| {
        let config = folder.file(config, setting(file));
        Server::start(binary, &format!("--config {config}"))
    };
    let one = start("one.toml", "x.db");
    let other = start("other.toml", "y.db");

    folder.replace("one.toml", setting("y.db"));
    one.signal(Signal::USR2);
    one.wait_for_warning(&["another server uses", "y.db"]);
    folder.replace("other.toml", setting("x.db"));
    other.signal(Signal::USR2);

    one.log().wait_for("restarted, from version");
    other.log().wait_for("restarted, from version");
}

/// As when a disk is mounted after the start.
fn a_file_that_appears_later_is_read_after_a_restart(binary: &Binary) {
    let mut site = Site::new(binary);
    let [away, place] = ["away", "place"].map(|name| site.folder.path().join(name));
    fs::create_dir(&away).unwrap();
    site.file = away.join("history.db");
    let earlier = site.start(KEEP);
    post(&earlier, ALICE, "open.room", "earlier");
    earlier.stop().assert_code(0);

    site.file = site.folder.path().join("link.db");
    std::os::unix::fs::symlink(place.join("history.db"), &site.file).unwrap();
    let server = site.start(KEEP);
    let mut member = server.join("member", "open.room");
    post_with(&server, ALICE, "open.room", b"meanwhile", 202);
    member.recv_until("meanwhile");

    fs::rename(away, place).unwrap();
    member.expect_close(1012);
    assert_eq!(server.history("open.room"), ["earlier", "meanwhile"]);
}

/// As when a disk is mounted over the directory by mistake.
fn a_directory_that_returns_belongs_to_the_server_again(binary: &Binary) {
    let mut site = Site::new(binary);
    let [place, away, other] = ["place", "away", "other"].map(|name| site.folder.path().join(name));
    fs::create_dir(&place).unwrap();
    site.file = place.join("history.db");
    let server = site.start(KEEP);
    post(&server, ALICE, "open.room", "first");

    fs::rename(&place, &away).unwrap();
    fs::create_dir(&place).unwrap();
    post(&server, ALICE, "open.room", "second");
    server.log().wait_for("it is complete again");

    fs::rename(&place, other).unwrap();
    fs::rename(away, place).unwrap();
    post(&server, ALICE, "open.room", "third");
    server.log().wait_for("restarted, from version");
    assert_eq!(server.history("open.room"), ["first", "second", "third"]);
}

/// As on a read-only disk.
fn the_archive_is_readable_without_a_lock_file(binary: &Binary) {
    let site = Site::new(binary);
    let options = "--keep 1y --limit 1";
    let server = site.start(options);
    for text in ["apple", "pear"] {
        post(&server, ALICE, "family", text);
    }
    server.stop().assert_code(0);

    let lock_file = site.folder.path().join("history.db-lock");
    fs::remove_file(&lock_file).unwrap();
    fs::create_dir(lock_file).unwrap();
    let server = site.start(options);
    site.problem(&server, "history_file_failed");
    let messages = pages(&server, ALICE, "family", "");
    assert_eq!(column(&messages, "payload"), ["apple", "pear"]);
}

fn the_archive_is_readable_after_a_start_on_a_full_disk(binary: &Binary) {
    let Some(disk) = SmallDisk::new("2m") else {
        SmallDisk::report_skip();
        return;
    };
    let mut site = Site::new(binary);
    site.file = disk.0.path().join("history.db");
    let options = "--keep 1y --limit 1";
    let server = site.start(options);
    let texts = ["apple", "pear", "plum"];
    for text in texts {
        post(&server, ALICE, "family", text);
    }
    server.stop().assert_code(0);

    let ballast = disk.0.path().join("ballast");
    fs::write(&ballast, vec![0; 2 << 20]).unwrap_err();
    let server = site.start(options);
    site.problem(&server, "history_file_failed");
    let read = |query| column(&pages(&server, ALICE, "family", query), "payload");
    assert_eq!(read(""), texts);
    assert_eq!(read("search=apple"), ["apple"]);

    post_with(&server, ALICE, "family", b"cherry", 202);
    fs::remove_file(ballast).unwrap();
    server.log().wait_for("it is complete again");
    assert_eq!(read(""), ["apple", "pear", "plum", "cherry"]);
    assert_eq!(server.log().count("restarting"), 0);
}

/// Fills a file of the data directory with zeros, as after a power failure, and starts the next server.
fn start_with_zeroed(site: &Site, name: &str) -> Server {
    let first = site.start(KEEP);
    let home = first.home().clone();
    first.stop().assert_code(0);

    let file = home.path().join("mles").join(name);
    let zeros = vec![0; fs::read(&file).unwrap().len()];
    fs::write(file, zeros).unwrap();
    site.launch(KEEP).home(&home).start()
}

fn a_damaged_push_key_is_a_problem(binary: &Binary) {
    let site = Site::new(binary);
    let server = start_with_zeroed(&site, "push.key");
    assert!(site.problem(&server, "push_off").contains("push.key"));
}

fn a_lost_key_of_the_certificate_is_a_problem(binary: &Binary) {
    let site = Site::new(binary);
    let server = start_with_zeroed(&site, "local.pem");
    site.problem(&server, "certificate_key_lost");

    // The problem outlasts a restart, which finds an intact file.
    let home = server.home().clone();
    server.stop().assert_code(0);
    let server = site.launch(KEEP).home(&home).start();
    let text = site.problem(&server, "certificate_key_lost");
    assert!(text.contains("local.pem.damaged"));

    fs::remove_file(home.path().join("mles/local.pem.damaged")).unwrap();
    site.wait_for_end_of(&server, "certificate_key_lost");
}
