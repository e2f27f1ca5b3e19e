//! Feeds over HTTP and with `mles sub --feed` (`spec/feeds.md`), and silence alarms.

use black_box::{Binary, Server, TempDir, Tool, suite};
use serde_json::{Value, json};

use super::{Lines, ask, messages, publish};

suite! {
    lines_contain_sent_if_the_message_has_one,
    a_dashboard_gets_fifty_latest_values_in_20_kb,
    a_feed_follows_and_resumes_after_a_restart,
    a_feed_needs_its_permission,
    the_command_prints_a_feed_across_a_restart,
    a_silent_channel_raises_one_alarm_across_a_restart,
}

const ALL: &str = "t6zkt6zkt6zkt6zkt6zk";
const READER: &str = "m5ram5ram5ram5ram5ra";

fn options(dir: &TempDir) -> String {
    let rules = format!("all {ALL} read+write+list+moderate *\nreader {READER} read house.*\n");
    let (keys, file) = (dir.file("keys", rules), dir.path().join("history.db"));
    format!("--keys {keys} --history-file {}", file.display())
}

/// Publishes words such as `house.a=1`.
fn post(server: &Server, words: &str) {
    for (channel, value) in words.split(' ').filter_map(|it| it.split_once('=')) {
        publish(server, &format!("/mles/{channel}?key={ALL}"), value);
    }
}

fn word(line: &Value) -> String {
    let [channel, value] = ["channel", "payload"].map(|it| line[it].as_str().unwrap());
    format!("{channel}={value}")
}

fn restart(server: Server, options: &str) -> Server {
    let successor = server.successor().line(options);
    server.stop();
    successor.start()
}

/// Z4.1
fn a_dashboard_gets_fifty_latest_values_in_20_kb(binary: &Binary) {
    let dir = TempDir::new();
    let server = Server::start(binary, &options(&dir));
    let mut sensors = server.tls();
    for reading in 0..100 {
        let request = format!("POST /mles/house.{}?key={ALL}", reading % 50);
        let response = ask(&mut sensors, &request, "", reading.to_string().as_bytes());
        assert_eq!(response.status, 200);
    }
    let lines = messages(&server, &format!("/mles/house.*/feed?last=1&key={ALL}"));
    let expected = Vec::from_iter((50..100).map(|it| format!("house.{}={it}", it % 50)));
    assert_eq!(Vec::from_iter(lines.iter().map(word)), expected);
    assert!(lines.iter().map(|it| it.to_string().len()).sum::<usize>() < 20_000);
}

/// Z2.4, Z3.1, Z4.1
fn a_feed_follows_and_resumes_after_a_restart(binary: &Binary) {
    let dir = TempDir::new();
    let server = Server::start(binary, &options(&dir));
    post(&server, "house.a=1");
    let path = format!("/mles/house.*,garden/feed?key={ALL}");
    let mut feed = Lines::open(server.tls(), &format!("{path}&follow"));
    let first = feed.message().unwrap();
    post(&server, "other=2 house.new=3");
    let second = feed.message().unwrap();
    assert_eq!([word(&first), word(&second)], ["house.a=1", "house.new=3"]);
    let id = first["id"].as_str().unwrap();
    let request = format!("DELETE /mles/house.a/messages/{id}?key={ALL}");
    let response = ask(&mut server.tls(), &request, "", b"");
    assert!(response.status < 300, "{}", response.text());
    let deletion = feed.message().unwrap();
    assert!(deletion["channel"] == "house.a" && deletion["deleted"].is_array());
    post(&server, "garden=4");
    drop(feed);

    let server = restart(server, &options(&dir));
    post(&server, "house.a=5");
    let cursor = second["cursor"].as_str().unwrap();
    let missed = messages(&server, &format!("{path}&cursor={cursor}"));
    let missed = Vec::from_iter(missed.iter().map(word));
    assert_eq!(missed, ["garden=4", "house.a=5"]);
}

/// Z1.3, Z4.1
fn a_feed_needs_its_permission(binary: &Binary) {
    let dir = TempDir::new();
    let server = Server::start(binary, &options(&dir));
    for (list, query, status) in [
        ("house.a,house.b", format!("key={READER}"), 200),
        ("house.*", format!("key={READER}"), 403),
        ("house.a,garden", format!("key={READER}"), 403),
        ("house.*", String::new(), 401),
        ("ho*se", format!("key={ALL}"), 400),
        ("house.*", format!("key={ALL}&cursor=short"), 400),
    ] {
        let request = format!("GET /mles/{list}/feed?{query}");
        let response = ask(&mut server.tls(), &request, "", b"");
        assert_eq!(response.status, status, "{request}");
    }
}

/// Z3.3
fn the_command_prints_a_feed_across_a_restart(binary: &Binary) {
    let dir = TempDir::new();
    let server = Server::start(binary, &options(&dir));
    post(&server, "house.a=1 house.a=2 other=3");
    let line = format!(
        "sub {} --insecure --feed house.* --last 1 --count 3",
        server.url()
    );
    let args = Vec::from_iter(line.split(' '));
    let mut refused = Tool::start(binary, &args, &[("MLES_KEY", READER)]);
    refused.wait().assert_code(1);
    let mut sub = Tool::start(binary, &args, &[("MLES_KEY", ALL)]);
    sub.stdout().wait_for("house.a: 2");
    let server = restart(server, &options(&dir));
    post(&server, "house.b=4 house.b=5");
    let ended = sub.wait();
    ended.assert_code(0);
    assert_eq!(ended.stdout, ["house.a: 2", "house.b: 4", "house.b: 5"]);
}

fn a_silent_channel_raises_one_alarm_across_a_restart(binary: &Binary) {
    let dir = TempDir::new();
    let options = options(&dir) + " --expect house.*=1s --alarm-channel alarms";
    let path = format!("/mles/alarms/messages?follow&key={ALL}");
    let next_title = |alarms: &mut Lines<_>| {
        let alarm = alarms.message().unwrap();
        assert_eq!(alarm["uid"], json!("mles"));
        let text = alarm["payload"].as_str().unwrap();
        text.lines().next().unwrap().to_owned()
    };
    let server = Server::start(binary, &options);
    post(&server, "house.pump=on");
    let title = next_title(&mut Lines::open(server.tls(), &path));
    assert_eq!(title, "**house.pump is silent**");

    let server = restart(server, &options);
    let mut alarms = Lines::open(server.tls(), &path);
    assert_eq!(next_title(&mut alarms), title, "the history");
    // A repeated alarm would come before this one.
    post(&server, "house.boiler=on");
    assert_eq!(next_title(&mut alarms), "**house.boiler is silent**");
    post(&server, "house.pump=on");
    assert_eq!(next_title(&mut alarms), "**house.pump is back**");
}

/// Q5.1, V6.1, Z4.1
fn lines_contain_sent_if_the_message_has_one(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut shop =
        server.join_with(r#"{"uid":"shop","channel":"orders","entries":"abc","sent":6}"#);
    shop.send_and_settle("numbered");
    publish(&server, "/mles/orders", "unnumbered");
    for route in ["messages", "messages?before=now", "feed"] {
        let response = server.request(format!(
            "GET /mles/orders/{route} HTTP/1.0\r\nHost: localhost\r\n\r\n"
        ));
        let lines: Vec<Value> = response
            .text()
            .lines()
            .map(|line| serde_json::from_str(line).unwrap())
            .collect();
        // SENDER is the start of the SHA-256 of "abc".
        assert_eq!(lines[0]["sent"], "ba7816bf8f01cfea.7", "{route}");
        assert_eq!(lines[1].get("sent"), None, "{route}");
    }
}
