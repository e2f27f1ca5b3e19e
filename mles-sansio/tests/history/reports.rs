//! Storage reports (spec: V7).

use mles_sansio::ConnId;
use mles_sansio::history::{Input, Output, Retention, StoredState};
use serde_json::json;

use super::harness::{Server, config};
use super::store::ROOM;
use crate::common::{lost, text};

/// V7.1
#[test]
fn reports_are_offered_only_for_an_archive_that_answers() {
    for (mut server, is_enabled, expected) in [
        (Server::kept(9), true, json!(true)),
        (Server::kept(9), false, json!(null)),
        (Server::new(9), true, json!(null)),
    ] {
        if is_enabled {
            server.configure(|archive| archive.reports_storage = true);
        }
        assert_eq!(server.answer(json!({"stored": true}))["stored"], expected);
    }
}

/// V7.2
#[test]
fn each_report_covers_the_messages_after_the_previous_one() {
    let mut server = Server::kept(9);
    server.configure(|archive| archive.reports_storage = true);
    let sender = server.join(json!({"stored": true}));
    for message in ["m1", "m2", "m3"] {
        server.step(text(sender, message));
    }
    assert_eq!(
        server.take(sender),
        "answer receipt(1) receipt(2) receipt(3)"
    );
    for last in [Some(2), None] {
        let conn = ConnId(sender);
        server.step(Input::Committed { conn, last });
    }
    assert_eq!(
        server.envelopes_with(sender, "stored"),
        [json!({"stored": 2})]
    );
    assert_eq!(
        server.envelopes_with(sender, "unstored"),
        [json!({"unstored": 3})]
    );
    let requests = server
        .history_outputs()
        .filter(|output| matches!(output, Output::Commit(_)));
    assert_eq!(requests.count(), 2);
}

/// V7.5
#[test]
fn a_receipt_says_that_a_message_is_too_large_for_the_history() {
    for (limit, keep, is_marked) in [
        (9, Retention::Off, true),
        (9, Retention::Forever, false),
        (0, Retention::Off, false),
    ] {
        let mut config = config(limit);
        config.history_channel_bytes = 4096;
        let mut server = Server::with(config, keep);
        let sender = server.join(json!({"stored": true}));
        server.step(text(sender, "small"));
        server.step(text(sender, &"x".repeat(5000)));
        let marked = server.envelopes_with(sender, "stored");
        let marked = Vec::from_iter(marked.iter().map(|it| (&it["accepted"], &it["stored"])));
        let expected = is_marked.then_some((json!(2), json!(false)));
        assert_eq!(
            marked,
            Vec::from_iter(expected.iter().map(|(number, flag)| (number, flag)))
        );
    }
}

/// V7.4
#[test]
fn a_restored_sender_continues_its_numbers() {
    let mut first_run = Server::kept(9);
    let sender = first_run.join(json!({}));
    first_run.step(text(sender, "m1"));
    let sent = first_run.store.messages()[0].sent.unwrap();
    let mut second_run = Server::kept(9);
    let stored = StoredState {
        senders: vec![(ROOM.into(), sent)],
        ..StoredState::default()
    };
    second_run.restore_state(stored, &[]);
    assert_eq!(second_run.answer(json!({}))["accepted"], 1);
}

/// V7.2
#[test]
fn a_sender_that_returns_gets_a_report_on_its_accepted_messages() {
    let mut server = Server::kept(9);
    server.configure(|archive| archive.reports_storage = true);
    let first = server.join(json!({"stored": true}));
    server.step(text(first, "m1"));
    server.step(lost(first));
    let second = server.join(json!({"stored": true}));
    let (conn, last) = (ConnId(second), Some(1));
    server.step(Input::Committed { conn, last });
    assert!(
        server
            .envelopes_with(second, "stored")
            .contains(&json!({"stored": 1}))
    );
}
