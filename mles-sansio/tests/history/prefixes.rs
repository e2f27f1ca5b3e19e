//! The frames `want` and `found`, with a peer that the test plays (spec: Z5).

use mles_sansio::access::Channels;
use mles_sansio::history::{Retention, Retentions};
use mles_sansio::silence::Expectations;
use mles_sansio::{Frame, Input};
use serde_json::{Value, json};

use super::harness::{A, B, C, HOUR, Peer, Server, caller, config};

const PRIVATE: &str = "_0aaaaaaaaaaaaaaaaaaaa";

fn post(server: &mut Server, channel: &str) {
    let (mut caller, frame) = (caller("all"), Frame::text("text"));
    caller.channel = channel.into();
    server.step(Input::Publish { caller, frame });
}

/// The values of a field in the frames that a peer has received since the last call.
fn take(server: &mut Server, peer: Peer, field: &str) -> Value {
    let frames = server.envelopes_with(peer.conn, field);
    server.take(peer.conn);
    frames.iter().map(|it| it[field].clone()).collect()
}

/// A server that needs the prefix `house.`, and has had an answer from its upstream.
fn below() -> (Server, Peer) {
    let mut server = Server::new(9);
    let rules = vec![(Channels::Prefix("house.".into()), Some(HOUR))];
    server
        .world
        .configure(|config| config.expectations = Some(Expectations::new(rules, "alarms".into())));
    let upstream = server.link_above(A);
    assert_eq!(take(&mut server, upstream, "want"), json!([["house."]]));
    server.tell(upstream, json!({"found": [], "complete": true}));
    (server, upstream)
}

#[test]
fn only_matching_ordinary_channels_are_named() {
    // Z5.3, Z5.4
    let mut server = Server::new(9);
    for channel in ["house.a", "garden", PRIVATE] {
        post(&mut server, channel);
    }
    let peer = server.link(A, true);
    server.tell(peer, json!({"want": ["_", "house."]}));
    assert_eq!(take(&mut server, peer, "found"), json!([["house.a"], []]));
    server.tell(peer, json!({"channel": "house.a", "have": {}}));
    for channel in ["house.a", "house.b", "garden", PRIVATE] {
        post(&mut server, channel);
    }
    assert_eq!(take(&mut server, peer, "found"), json!([["house.b"]]));
}

#[test]
fn a_new_path_repeats_the_want_after_the_answer() {
    // Z5.2
    let (mut server, upstream) = below();
    for root in [B, C] {
        server.tell(upstream, json!({"path": [root.to_string()]}));
    }
    assert_eq!(take(&mut server, upstream, "want"), json!([["house."]]));
    server.tell(upstream, json!({"found": [], "complete": true}));
    assert_eq!(take(&mut server, upstream, "want"), json!([["house."]]));
}

#[test]
fn a_frame_from_the_wrong_end_or_an_older_peer_ends_the_link() {
    // Z5.1
    let (mut server, upstream) = below();
    let (lower, older) = (server.link(B, true), server.link(C, false));
    for (peer, frame) in [
        (lower, json!({"found": []})),
        (older, json!({"want": []})),
        (upstream, json!({"want": []})),
    ] {
        assert!(!server.closed.contains_key(&peer.conn));
        server.tell(peer, frame);
        assert!(server.closed.contains_key(&peer.conn));
    }
}

#[test]
fn a_turn_discards_the_names_that_are_on_their_way() {
    // Z5.1, G1.4
    let (mut server, former) = below();
    let lower = server.link(B, true);
    server.tell(lower, json!({"path": [], "turn": true}));
    server.tell(former, json!({"found": ["house.a"]}));
    assert!(server.closed.is_empty());
    assert_eq!(take(&mut server, lower, "want"), json!([["house."]]));
}

#[test]
fn a_private_channel_is_named_only_if_it_is_kept_and_the_link_repairs() {
    // V9.21
    for (kept, repairs, is_named) in [
        (PRIVATE, true, true),
        (PRIVATE, false, false),
        ("garden", true, false),
    ] {
        let mut server = Server::disabled(config(9));
        let rules = vec![(Channels::One(kept.into()), Retention::Forever)];
        server.configure(|archive| archive.retentions = Retentions::new(rules).into());
        if repairs {
            server.enable_repair(false);
        }
        post(&mut server, PRIVATE);
        let peer = server.link(A, true);
        server.tell(peer, json!({"want": ["_"]}));
        let found = take(&mut server, peer, "found").to_string();
        assert_eq!(found.contains(PRIVATE), is_named, "{kept}, {repairs}");
    }
}
