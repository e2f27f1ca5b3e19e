//! The state that a node gets from its store (spec: V2.5, V2.6).

use mles_sansio::history::{Deletion, GeneralLoss, Input, Loss, Retention, StoredState};
use mles_sansio::unstable::StoredStamps;
use mles_sansio::{Config, Frame, Sent, envelope};
use serde_json::json;

use super::clocks::DAY;
use super::harness::{A, B, Server, TOKEN, config, id, record};
use super::store::ROOM;
use crate::common::START;

/// V2.5
#[test]
fn a_loss_on_every_channel_concerns_only_readers_from_before_it() {
    let mut server = Server::new(9);
    server.restore(record(A, 1, 10));
    server.step(Input::GeneralLoss(GeneralLoss {
        origin: B,
        number: 1,
        ts: START + 20,
    }));
    assert_eq!(
        server.replay(json!({"since": id(A, 1), "start": START})),
        "answer+gap"
    );
    assert_eq!(server.replay(json!({"start": START + 21})), "answer");
}

/// V2.6
#[test]
fn a_deleted_message_is_not_restored_and_evicts_nothing() {
    let records = [1, 2, 3].map(|seq| record(A, seq, seq));
    let deletion = Deletion::new(ROOM.into(), records[2].id().into(), records[2].ts);
    let stored = StoredState {
        deletions: vec![deletion],
        ..StoredState::default()
    };
    let mut server = Server::new(2);
    server.restore_state(stored, &records);
    assert_eq!(server.window(), "a1 a2");
    assert_eq!(server.world.node.losses().count(), 0);
}

/// V2.6
#[test]
fn a_stored_loss_is_a_gap_for_readers_from_before_it() {
    let of_one_channel = StoredState {
        losses: vec![Loss::new(ROOM.into(), B, 1, START + 20)],
        ..StoredState::default()
    };
    let of_all_channels = StoredState {
        general_losses: vec![GeneralLoss {
            origin: B,
            number: 1,
            ts: START + 20,
        }],
        ..StoredState::default()
    };
    for (stored, expected) in [
        (StoredState::default(), "answer a1 a2"),
        (of_one_channel, "answer+gap a1 a2"),
        (of_all_channels, "answer+gap a1 a2"),
    ] {
        let mut server = Server::new(9);
        server.restore_state(stored, &[record(A, 1, 10), record(A, 2, 30)]);
        assert_eq!(server.replay(json!({"start": START})), expected);
        assert_eq!(server.replay(json!({"start": START + 21})), "answer a2");
    }
}

/// V2.6
#[test]
fn the_result_counts_all_messages_and_the_invalid_ones() {
    // The number 0 is invalid.
    let records = [0, 1, 2, 0].map(|seq| record(A, seq, seq));
    let mut server = Server::new(1);
    let restored = server.restore_state(StoredState::default(), &records);
    assert_eq!((restored.read, restored.invalid), (4, 2));
    assert_eq!(server.window(), "a2");
    assert!(!restored.has_evicted, "only the window is full");
}

/// V2.6
#[test]
fn the_result_reports_an_eviction_by_the_limit_on_all_histories() {
    let mut records = [1, 2].map(|seq| record(A, seq, seq));
    for record in &mut records {
        record.entry.frame = Frame::binary(vec![0; 3000]);
    }
    for (history_bytes, has_evicted) in [(5000, true), (50_000, false)] {
        let config = Config {
            history_bytes,
            ..config(9)
        };
        let mut server = Server::with(config, Retention::Off);
        let restored = server.restore_state(StoredState::default(), &records);
        assert_eq!(restored.has_evicted, has_evicted);
    }
}

/// V2.6
#[test]
fn a_new_date_follows_the_stored_ones() {
    let (mut server, newest) = (Server::new(9), START + DAY);
    server.restore_time(newest, &[record(A, 1, DAY)]);
    assert!(server.post("m1")[0].ts > newest);
    assert_eq!(server.window(), "a1 m1");
}

/// V2.6
#[test]
fn a_new_stamp_follows_those_of_the_messages_and_of_the_archive() {
    let (low, high) = (START + 5_000_000, START + 9_000_000);
    for (of_message, of_archive) in [(high, low), (low, high)] {
        let mut late = record(A, 1, 10);
        late.stamp = of_message;
        let mut stamps = StoredStamps::default();
        stamps.highest = of_archive;
        let stored = StoredState {
            stamps: Some(stamps),
            ..StoredState::default()
        };
        let mut server = Server::new(9);
        server.restore_state(stored, &[late]);
        assert!(server.post("m1")[0].stamp > high);
    }
}

/// E3.5
#[test]
fn the_number_of_a_restored_message_outlasts_its_eviction() {
    let (mut server, mut own) = (Server::new(1), record(A, 1, 10));
    own.sent = Sent::parse(&format!("{:016x}.3", envelope::sender(TOKEN)));
    server.restore(own);
    server.restore(record(A, 2, 20));
    assert_eq!(server.window(), "a2");
    assert_eq!(server.answer(json!({}))["accepted"], 3);
}
