//! What an operator sees of clients that are refused.

use std::io::Write;

use black_box::{
    Binary, Client, Server, Signal, header, header_with_auth, session_request, suite, tls, upgrade,
};
use serde_json::{Value, json};

suite! {
    each_has_its_line,
    limits_have_theirs,
    as_json,
    a_flood_is_summed_up,
    nobody_forges_one,
    tls_passthrough_lets_no_client_choose_its_address,
}

/// These refusals are logged, and no others.
#[track_caller]
fn assert_logged(server: &Server, refusals: &[&str]) {
    server.log().wait_for_count(refusals.len(), REFUSED);
    let lines = server.log().with(&[REFUSED]);
    let parts = lines.iter().map(|line| line.split_once(REFUSED).unwrap());
    let (times, logged): (Vec<_>, Vec<_>) = parts.unzip();
    assert_eq!(logged, refusals);
    assert!(
        !times.iter().any(|time| time.trim().contains(' ')),
        "{times:?}"
    );
}

const REFUSED: &str = " INFO refused ";

fn wrong_key(uid: &str) -> String {
    header_with_auth(uid, "c", "0123456789abcdef")
}

fn each_has_its_line(binary: &Binary) {
    let server = Server::start(binary, "RUST_LOG=info MLES_KEY=k");
    server.assert_refuses(wrong_key("alice"), 4001);
    server.assert_refuses(header("alice", "c"), 4001);
    let refusals = ["127.0.0.1: wrong key (4001)", "127.0.0.1: no key (4001)"];
    assert_logged(&server, &refusals);
    let server = Server::start(binary, "RUST_LOG=info --listen [::1]:0");
    server.assert_refuses("hello", 4000);
    server.assert_refuses(r#"{"uid":"alice"}"#, 4000);
    let mut alice = server.join("alice", "c");
    let mut second = server.open();
    second.send(header("alice", "c"));
    alice.expect_ping();
    alice.settle();
    second.expect_close(4002);
    let refusals = [
        "::1: bad header: not one JSON object (4000)",
        "::1: bad header: no name or no channel (4000)",
        "::1: name in use (4002)",
    ];
    assert_logged(&server, &refusals);
}

fn limits_have_theirs(binary: &Binary) {
    let server = Server::start(binary, "RUST_LOG=info --max-sessions 1 --rate-limit 3");
    let _alice = server.join("alice", "c");
    let response = upgrade(&mut server.tls(), &session_request(&[]));
    assert_eq!(response.status, 503);
    let _two = [server.tcp(), server.tcp()];
    server.log().wait_for("--rate-limit");
    let refusals = [
        "127.0.0.1: too many sessions (--max-sessions)",
        "127.0.0.1: too many new connections from its source (--rate-limit)",
    ];
    assert_logged(&server, &refusals);
}

fn as_json(binary: &Binary) {
    let server = Server::start(binary, "RUST_LOG=info MLES_KEY=k --log-format json");
    server.assert_refuses(wrong_key("alice"), 4001);
    let line: Value = serde_json::from_str(&server.log().wait_for("refused")).unwrap();
    let expected = json!({
        "level": "INFO",
        "message": "refused 127.0.0.1: wrong key (4001)",
        "address": "127.0.0.1",
        "reason": "wrong key",
        "code": 4001,
    });
    for (name, value) in expected.as_object().unwrap() {
        assert_eq!(&line[name], value, "{line}");
    }
}

/// Ten lines a minute for an address, and what was left out is said at the latest when the server ends.
fn a_flood_is_summed_up(binary: &Binary) {
    let mut server = Server::start(binary, "RUST_LOG=info MLES_KEY=k");
    for number in 0..25 {
        server.assert_refuses(wrong_key(&number.to_string()), 4001);
    }
    server.signal(Signal::TERM);
    server.wait().assert_code(0);
    let lines = server.log().with(&[REFUSED]);
    let left_out = server.log().with(&[" INFO omitted ", " more refusals"]);
    let (_, count) = left_out[0].split_once("omitted ").unwrap();
    let count: usize = count.split(' ').next().unwrap().parse().unwrap();
    // A minute may have ended meanwhile.
    let all = lines.len() + count;
    assert!(lines.len() >= 10 && all <= 25, "{lines:#?}, {count}");
    assert!(left_out.len() > 1 || all == 25, "{lines:#?}, {count}");
}

/// Names are logged at debug level, and may look like anything.
fn nobody_forges_one(binary: &Binary) {
    let line = "2026-01-01T00:00:00Z  INFO refused 192.0.2.7: wrong key (4001)";
    let names = [
        line.to_owned(),
        format!("x\n{line}"),
        format!("x\r\n{line}\r\n"),
        format!("\u{2028}{line}"),
    ];
    for format in ["text", "json"] {
        let server = Server::start(binary, &format!("RUST_LOG=trace --log-format {format}"));
        for name in &names {
            let mut client = server.join_with(json!({"uid": name, "channel": name}).to_string());
            client.send_and_settle(name.clone());
            server.assert_refuses(name.clone(), 4000);
        }
        let lines = server.stop().stderr;
        let is_forged = |line: &&String| match serde_json::from_str::<Value>(line) {
            Ok(line) => line["message"]
                .as_str()
                .unwrap()
                .starts_with("refused 192.0.2.7"),
            Err(_) => line.split_once("  INFO ").is_some_and(|(time, rest)| {
                !time.contains(' ') && rest.starts_with("refused 192.0.2.7")
            }),
        };
        let forged: Vec<_> = lines.iter().filter(is_forged).collect();
        assert!(forged.is_empty(), "{forged:#?}");
        assert!(
            lines.iter().any(|line| line.contains("192.0.2.7")),
            "names are logged"
        );
    }
}

/// Only a second trusted proxy, in front of the one that passes TLS through, may report an address.
fn tls_passthrough_lets_no_client_choose_its_address(binary: &Binary) {
    let server = Server::start(
        binary,
        "RUST_LOG=info MLES_KEY=k --trusted-proxy 127.0.0.1 --trusted-proxy 192.0.2.2",
    );
    for source in ["192.0.2.1", "192.0.2.2"] {
        let mut tcp = server.tcp();
        tcp.write_all(format!("PROXY TCP4 {source} 127.0.0.1 56324 443\r\n").as_bytes())
            .unwrap();
        let stream = tls::connect(tcp, &tls::config()).unwrap();
        let (mut client, _) = Client::open_with(stream, &["X-Forwarded-For: 192.0.2.3"]);
        client.send(wrong_key("alice"));
        client.expect_close(4001);
    }
    assert_logged(
        &server,
        &["192.0.2.1: wrong key (4001)", "192.0.2.3: wrong key (4001)"],
    );
}
