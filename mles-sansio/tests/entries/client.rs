//! A client against servers whose frames the test writes (E4).

use mles_sansio::client::{ClientConfig, ClientInput};
use mles_sansio::{Frame, HEADER_MAX};

use crate::client::harness::{Run, config};

/// A client that has sent its header to a server with entries.
fn connect(config: ClientConfig) -> Run {
    let mut run = Run::new(config);
    run.features().marks_live = true;
    run.features().has_entries = true;
    run.opened();
    run.log.clear();
    run
}

/// The same after an empty replay.
fn joined() -> Run {
    joined_with(config())
}

fn joined_with(config: ClientConfig) -> Run {
    let mut run = connect(config);
    run.answer("0");
    run.replay_and_mark("");
    run
}

impl Run {
    /// The token, and an answer with this JSON after `"accepted":`.
    fn answer(&mut self, rest: &str) {
        self.receive(Frame::text(
            self.header["entries"].as_str().unwrap().to_owned(),
        ));
        self.receive(Frame::text(format!("{{\"accepted\":{rest}}}\n")));
    }

    fn enveloped(&mut self, (server, number): (u64, u64), members: &str, payload: &str) {
        let start = format!(r#""uid":"bob","ts":1,"at":"{server:012x}.{number}""#);
        self.receive(Frame::text(format!("{{{start}{members}}}\n{payload}")));
    }

    fn receipt(&mut self, id: (u64, u64), accepted: u64) {
        self.enveloped(id, &format!(r#","accepted":{accepted}"#), "");
    }

    fn change_server(&mut self, has_entries: bool) {
        self.features().has_entries = has_entries;
        self.reconnect();
    }
}

/// E4.2
#[test]
fn no_message_is_sent_before_k() {
    let mut run = connect(config());
    run.send_message("a b c");
    assert_eq!(run.log(), "");
    run.answer("0");
    assert_eq!(run.log(), "> a, > b, > c");
    run.receipt((1, 1), 1);
    run.reconnect();
    assert_eq!(run.header["sent"], 1);
    run.answer("2");
    assert_eq!(run.log(), "> c");

    let mut idle = connect(config());
    idle.event(ClientInput::Finish);
    assert_eq!(idle.log(), "close");
}

/// E4.6
#[test]
fn a_finishing_client_waits_for_its_receipts() {
    let mut run = joined();
    run.send_message("a");
    run.event(ClientInput::Finish);
    assert_eq!(run.log(), "> a");
    run.receipt((1, 1), 1);
    run.closed(1000);
    assert_eq!(run.log(), "close, Done");
}

/// A8.5
#[test]
fn a_slowed_client_waits_for_its_receipts_until_the_pong() {
    let mut run = Run::new(ClientConfig {
        keep_alive: true,
        ..config()
    });
    run.features().marks_live = true;
    run.features().has_entries = true;
    run.opened();
    run.answer("0");
    run.replay_and_mark("");
    run.send_message("a b");
    run.event(ClientInput::Finish);
    run.wait(1.0);
    let conn = run.pings.pop().unwrap();
    for _ in 0..10 {
        run.wait(24.0);
        run.event(ClientInput::Pinged);
    }
    run.receipt((1, 1), 1);
    run.wait(24.0);
    assert_eq!(run.log(), "> a, > b");

    let mut ignored = run.clone();
    ignored
        .client
        .step(ignored.now, ClientInput::Pong { conn })
        .for_each(drop);
    ignored.wait(2.0);
    assert_eq!(ignored.log(), "close");

    run.receipt((1, 2), 2);
    run.closed(1000);
    assert_eq!(run.log(), "close, Done");
}

/// E4.6
#[test]
fn the_answer_to_a_close_frame_does_not_replace_a_receipt() {
    let mut run = joined();
    run.send_message("a");
    run.event(ClientInput::Finish);
    let without_receipt = |run: &mut Run| {
        run.wait(2.0);
        run.closed(1000);
        run.log()
    };
    assert_eq!(without_receipt(&mut run), "> a, close, dial");
    run.opened();

    let mut accepted = run.clone();
    accepted.answer("1");
    accepted.closed(1000);
    assert_eq!(accepted.log(), "> header, close, Done");

    run.answer("0");
    assert_eq!(without_receipt(&mut run), "> header, > a, close, dial");
    run.opened();
    run.answer("0");
    let expected = "> header, > a, close, Unproved { messages: 1 }";
    assert_eq!(without_receipt(&mut run), expected);
}

/// E4.6, A5.3
#[test]
fn a_client_that_may_only_read_does_not_succeed() {
    let mut run = connect(config());
    run.send_message("a");
    run.event(ClientInput::Finish);
    run.answer(r#"0,"rights":"read""#);
    run.closed(1000);
    assert_eq!(run.log(), "> a, close, Refused { code: 4001 }");
}

/// E4.6
#[test]
fn a_pong_does_not_replace_a_receipt() {
    let mut run = Run::new(ClientConfig {
        keep_alive: true,
        ..config()
    });
    run.features().marks_live = true;
    run.features().has_entries = true;
    run.opened();
    run.answer("0");
    run.send_message("a");
    run.wait(1.0);
    assert_eq!(run.pings.pop(), Some(run.conn));
    assert_eq!(
        run.client
            .step(run.now, ClientInput::Pong { conn: run.conn })
            .count(),
        0
    );
    assert_eq!(run.client.accepted(), 0);
    run.wait(10.0);
    assert_eq!(run.pings.pop(), None);
}

#[test]
fn a_message_that_is_left_out_needs_no_receipt() {
    let mut run = joined_with(ClientConfig {
        skip_too_big: true,
        ..config()
    });
    run.send_message("too-big");
    run.event(ClientInput::Finish);
    run.closed(1009);
    run.again();
    run.log.clear();
    run.answer("0");
    run.closed(1000);
    assert_eq!(run.log(), "TooBig, close, Done");
}

/// E1.1, E1.3, E3.2
#[test]
fn after_a_malformed_frame_the_client_does_without_entries() {
    let mark_before_k = |run: &mut Run| run.receive(run.mark.clone().unwrap());
    let cases: [fn(&mut Run); 5] = [
        mark_before_k,
        |run| run.replay("token"),
        |run| run.answer("\"1\""),
        |run| (run.answer("0"), run.replay("bare")).1,
        |run| (run.answer("0"), run.enveloped((1, 0), "", "number 0")).1,
    ];
    for case in cases {
        let mut run = connect(config());
        case(&mut run);
        assert_eq!(run.log(), "drop, waiting");
        run.again();
        assert!(run.header.get("entries").is_none());
    }
}

/// E2.2
#[test]
fn a_gap_is_reported_even_if_its_replay_is_interrupted() {
    let mut run = joined();
    run.send_message("a");
    run.reconnect();
    run.answer(r#"1,"gap":true"#);
    run.receipt((1, 9), 1);
    // From now on `since` covers a message of the history.
    for expected in ["gap, resent 0", "no gap, resent 0"] {
        run.reconnect();
        run.answer("1");
        assert_eq!(run.replay_and_mark(""), expected);
    }
}

/// E4.1
#[test]
fn known_ids_and_the_last_1000_sent_are_dropped() {
    let mut run = joined();
    let sent = |number: u64| format!(r#","new":[{{}}],"sent":"00000000000000ab.{number}""#);
    for number in 1..=1500 {
        run.enveloped((1, number), &sent(2 * number), "first");
    }
    assert_eq!(run.log.drain(..).count(), 1500);
    run.enveloped((1, 1500), "", "same id");
    run.enveloped((2, 1), &sent(2 * 501), "old");
    run.enveloped((2, 2), &sent(2 * 1500), "recent");
    run.enveloped((2, 3), &sent(2 * 1400 + 1), "late");
    assert_eq!(run.log(), "new late");
}

/// E4.3
#[test]
fn a_receipt_from_another_server_skips_no_message() {
    let mut run = joined();
    run.send_message(&"m ".repeat(300));
    run.reconnect();
    // The socket has not accepted the first batch when the receipt arrives.
    let conn = run.conn;
    run.receive(Frame::text(
        run.header["entries"].as_str().unwrap().to_owned(),
    ));
    let frame = Frame::text("{\"accepted\":0}\n");
    let batch = run
        .client
        .step(run.now, ClientInput::Frame { conn, frame })
        .count();
    assert!(batch < 299);
    run.receipt((2, 1), 299);
    run.event(ClientInput::Written { conn });
    assert_eq!(batch + run.log.len(), 300);
}

/// E4.2
#[test]
fn a_message_that_is_left_out_uses_no_number() {
    let mut run = joined_with(ClientConfig {
        skip_too_big: true,
        ..config()
    });
    run.send_message("a too-big b c");
    run.closed(1009);
    run.again();
    run.log.clear();
    run.answer("1");
    assert_eq!(run.log(), "TooBig, > b, > c");
    run.receipt((1, 2), 2);
    run.reconnect();
    assert_eq!(run.header["sent"], 2);
    run.answer("2");
    assert_eq!(run.log(), "> c");
}

/// E4.4
#[test]
fn payloads_are_compared_on_the_way_to_a_server_without_entries_and_back() {
    let mut run = joined();
    let first_token = run.header["entries"].clone();
    run.enveloped((1, 1), "", "x");
    run.send_message("a b");
    run.change_server(false);
    assert!(run.header.get("entries").is_none());
    assert_eq!(run.replay_and_mark("x a y"), "no gap, old y, resent 1, > b");

    run.send_message("c");
    run.change_server(true);
    assert_ne!(run.header["entries"], first_token);
    assert!(run.header["sent"] == 0 && run.header.get("since").is_none());
    run.answer("0");
    for (number, payload) in (1..).zip(["x", "a", "y", "b", "z"]) {
        run.enveloped((1, number), "", payload);
    }
    assert_eq!(run.replay_and_mark(""), "no gap, old z, resent 1, > c");

    run.receipt((1, 7), 1);
    run.reconnect();
    assert_eq!(run.header["sent"], 1);
    assert_eq!(run.header["since"], "000000000001.7");
}

/// E4.2, E4.5
#[test]
fn a_renamed_client_keeps_its_token_and_its_ids() {
    let mut run = joined_with(ClientConfig {
        rename_if_taken: true,
        ..config()
    });
    run.enveloped((1, 5), "", "x");
    run.send_message("a b");
    run.reconnect();
    let mut expected = run.header.clone();
    expected["uid"] = "alice-2".into();
    run.closed(4002);
    run.opened();
    assert_eq!(run.header, expected);
    run.answer("1");
    assert_eq!(run.log(), "dial, > header, > b");
}

/// E4.5, H2.1
#[test]
fn a_full_header_leaves_out_the_servers_that_were_silent_longest() {
    let mut run = joined();
    (1..=1000).for_each(|server| run.enveloped((server, 1), "", "x"));
    run.enveloped((1, 2), "", "x");
    run.reconnect();
    let room = HEADER_MAX - run.header.to_string().len();
    assert!(room <= "000000000001.1 ".len());
    let mut since: Vec<&str> = run.header["since"].as_str().unwrap().split(' ').collect();
    since.sort_unstable();
    let latest = (1002 - since.len()..=1000).map(|server| format!("{server:012x}.1"));
    assert_eq!(since[0], "000000000001.2");
    assert_eq!(since[1..], latest.collect::<Vec<_>>());

    // These names leave room for the mark, but not for a token.
    let mut run = connect(ClientConfig::new("u".repeat(HEADER_MAX - 60), "c"));
    assert!(run.header.get("entries").is_none());
    assert_eq!(run.replay_and_mark("x"), "old x, resent 0");
}
