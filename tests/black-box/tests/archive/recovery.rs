//! What senders and readers get after a crash, a failed disk or a long absence.

use black_box::{Client, Tool};
use serde_json::json;

use super::*;

black_box::suite!(
    published_messages_survive_three_kills,
    #[ignore = "starts 100 servers"]
    published_messages_survive_a_hundred_kills,
    a_failed_disk_is_reported_to_the_sender_and_to_a_resuming_reader,
    a_returning_sender_learns_of_its_archived_messages,
    a_state_file_drops_the_copy_of_a_lost_message,
    a_trickle_is_archived_after_a_kill_even_without_keep,
    a_file_that_the_size_limit_drops_is_not_reported_as_stored,
    ntfy_resumes_from_the_archive,
    opens_a_file_with_senders_and_a_trusted_time,
);

const OPTIONS: &str = "--keep forever --limit 4";
const CHANNEL: &str = "open.orders";

const TOKEN: &str = "k3v9Qm2xTz8LwPa7";

impl Site {
    /// Runs a client command that must end with this exit status.
    #[track_caller]
    fn client(&self, server: &Server, line: &str, code: i32) -> Ended {
        let (command, rest) = line.split_once(' ').unwrap();
        let line = format!(
            "{command} {} --insecure --channel {CHANNEL} {rest}",
            server.url()
        );
        let ended = Tool::start(&self.binary, &Vec::from_iter(line.split(' ')), &[]).wait();
        ended.assert_code(code);
        ended
    }

    /// Reads the messages that have arrived since the last call.
    #[track_caller]
    fn collect(&self, server: &Server, code: i32) -> Ended {
        let state = self.folder.path().join("state");
        self.client(
            server,
            &format!("sub --name cron --history --state-file {}", state.display()),
            code,
        )
    }
}

/// Joins as a sender that has no receipts. Also returns K.
fn join_as_shop(server: &Server) -> (Client, u64) {
    let header = json!({"uid": "shop", "channel": CHANNEL, "entries": TOKEN, "sent": 0});
    let mut shop = server.join_with(header.to_string());
    shop.expect([TOKEN]);
    let answer: Value = serde_json::from_slice(&shop.recv().into_data()).unwrap();
    (shop, answer["accepted"].as_u64().unwrap())
}

fn payloads(server: &Server) -> Vec<String> {
    column(&pages(server, ADMIN, CHANNEL, ""), "payload")
}

/// Publishes more messages than the window holds, and returns their texts.
fn overflow_window(server: &Server, channel: &str) -> Vec<String> {
    let texts = Vec::from_iter((0..6).map(|number| format!("routine {number}")));
    for text in &texts {
        post(server, ADMIN, channel, text);
    }
    texts
}

fn published_messages_survive_three_kills(binary: &Binary) {
    kill_after_publishing(binary, 3);
}

fn published_messages_survive_a_hundred_kills(binary: &Binary) {
    kill_after_publishing(binary, 100);
}

/// V7.2
fn kill_after_publishing(binary: &Binary, times: usize) {
    let site = Site::new(binary);
    let orders = Vec::from_iter((0..times).map(|number| format!("order-{number}")));
    for order in &orders {
        let server = site.start(OPTIONS);
        // After this commit, the next regular one is a second away.
        post(&server, ADMIN, "other", "commit");
        let published = site.client(&server, &format!("pub {order}"), 0);
        drop(server);
        assert!(!mentions(&published, "may not be stored"), "{published:?}");
    }
    assert_eq!(payloads(&site.start(OPTIONS)), orders);
}

/// The latest messages of a trickle are only in the window's table.
fn a_trickle_is_archived_after_a_kill_even_without_keep(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    for number in 0..100 {
        post(&server, ADMIN, CHANNEL, number.to_string());
    }
    drop(server);
    site.start("--limit 4").stop();
    let file = rusqlite::Connection::open(&site.file).unwrap();
    let archived = file.query_row("SELECT count(*) FROM archived", [], |row| row.get(0));
    assert_eq!(archived, Ok(100));
}

/// V7.2
fn a_file_that_the_size_limit_drops_is_not_reported_as_stored(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start("--keep forever --keep-bytes 1MiB");
    for _ in 0..10 {
        post(&server, ADMIN, CHANNEL, "text".repeat(4000));
    }
    let video = site.folder.path().join("video");
    // The first file would fit into an empty archive.
    for size in [1_000_000, 2 << 20] {
        std::fs::write(&video, photo("video", size)).unwrap();
        let published = site.client(&server, &format!("pub --file {}", video.display()), 4);
        assert!(mentions(&published, "may not be stored"), "{published:?}");
    }
}

/// V2.5, V7.3
fn a_failed_disk_is_reported_to_the_sender_and_to_a_resuming_reader(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start("--keep 1y");
    site.client(&server, "pub first", 0);
    assert_eq!(site.collect(&server, 0).stdout, ["first"]);
    server.fail_writes();
    let published = site.client(&server, "pub lost", 4);
    assert!(
        mentions(&published, "delivered, but may not be stored"),
        "{published:?}"
    );
    server.stop();

    let server = site.start("--keep 1y");
    // The server repeats the gap until the reader has a later message.
    site.collect(&server, 3);
    site.collect(&server, 0);
    post(&server, ADMIN, CHANNEL, "last");
    let collected = site.collect(&server, 3);
    assert_eq!(collected.stdout, ["last"]);
    assert!(mentions(&collected, "may be missing"), "{collected:?}");
    site.collect(&server, 0);
}

/// V7.4
fn a_returning_sender_learns_of_its_archived_messages(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    let (mut shop, _) = join_as_shop(&server);
    shop.send_all(["order 1", "order 2", "order 3"]);
    shop.leave();
    overflow_window(&server, CHANNEL);
    server.stop().assert_code(0);
    assert_eq!(join_as_shop(&site.start(OPTIONS)).1, 3);
}

/// V1.5, E4.1. Restoring an earlier file has the effect of a crash before the commit.
fn a_state_file_drops_the_copy_of_a_lost_message(binary: &Binary) {
    let site = Site::new(binary);
    site.start(OPTIONS).stop().assert_code(0);
    let earlier_file = fs::read(&site.file).unwrap();
    let runs: [(&[&str], &str, i32); 2] = [
        (&["order 1"], "order 1", 0),
        (&["order 1", "order 2"], "order 2", 3),
    ];
    for (orders, new_order, code) in runs {
        fs::write(&site.file, &earlier_file).unwrap();
        let server = site.start(OPTIONS);
        let (mut shop, accepted) = join_as_shop(&server);
        assert_eq!(accepted, 0);
        shop.send_all(orders.iter().copied());
        shop.leave();
        assert_eq!(site.collect(&server, code).stdout, [new_order]);
        server.stop().assert_code(0);
    }
}

/// Z3.4
fn ntfy_resumes_from_the_archive(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.launch(OPTIONS).line("--ntfy").start();
    let poll = |since: &str| -> Vec<Value> {
        let response = server.request(format!(
            "GET /house/json?poll=1&since={since} HTTP/1.0\r\nHost: localhost\r\nAuthorization: Bearer {ADMIN}\r\n\r\n"
        ));
        response
            .text()
            .lines()
            .map(|line| serde_json::from_str(line).unwrap())
            .collect()
    };
    post(&server, ADMIN, "house", "seen");
    let seen = column(&poll("all"), "id").remove(0);
    let missed = overflow_window(&server, "house");
    assert_eq!(column(&poll(&seen), "message"), missed);
}

/// In the sample, the shop has sent two orders, which have left the window. Its clock showed a day in 2025.
fn opens_a_file_with_senders_and_a_trusted_time(binary: &Binary) {
    let site = Site::new(binary);
    let sample = include_bytes!("version-2-senders.db");
    fs::write(&site.file, sample).unwrap();
    let server = site.start("--keep forever --limit 1");
    assert_eq!(join_as_shop(&server).1, 2);
    assert_eq!(payloads(&server), ["order 1", "order 2", "later"]);
}
