//! A store that has failed, or that is read late (spec: V2.5, V2.6).

use mles_sansio::history::{GeneralLoss, Input};
use mles_sansio::{Sent, envelope};
use serde_json::json;

use super::harness::{A, B, Server, TOKEN, id, record};
use crate::common::START;

/// V2.5
#[test]
fn a_loss_on_every_channel_concerns_only_readers_from_before_it() {
    let mut server = Server::new(9);
    server.restore(record(A, 1, 10));
    server.step(Input::RestoreGeneralLoss(GeneralLoss {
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
fn a_member_gets_a_message_that_is_restored_late() {
    let mut server = Server::new(9);
    server.restore(record(A, 1, 10));
    let member = server.join(json!({"start": START}));
    assert_eq!(server.take(member), "answer a1");
    server.restore(record(A, 1, 10));
    server.restore(record(A, 2, 20));
    assert_eq!(server.take(member), "a2");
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
