//! The parsers around keys and secrets.

use std::sync::Arc;

use mles_common::private::Member;
use mles_common::secret::Secret;
use mles_common::tls::client_trust::{parse_fingerprint, show_fingerprint};
use mles_sansio::access::{Channels, Rights, Rule, Rules};
use mles_sansio::client::{Age, Delivery};
use mles_sansio::unstable::{compose_query, described_name};
use mles_sansio::{
    Config, ConnId, Event, Frame, Input, Key, Kind, Node, Now, Output, Role, Seed, Source,
};
use mles_server::fuzz;
use serde_json::Value;

use crate::memory_file;
use crate::parsers::{Check, Parsers, round_trip};

/// The parsers of this target.
pub const PARSERS: Parsers = Parsers(&[
    ("query", Check::Frame(query)),
    ("description", Check::Frame(description)),
    ("plaintext", Check::Bytes(plaintext)),
    ("fingerprint", Check::Text(fingerprint)),
    ("push key", Check::Bytes(push_key)),
    ("push reply", Check::Text(fuzz::push_reply)),
]);

/// A node describes a key only if the first frame contains the right hash.
fn query(frame: &Frame) -> bool {
    let (key, conn) = (Key::new(b"x5hd2mw6").expect("a key"), ConnId(0));
    let rule = Rule::new(
        "bob".into(),
        Some(key.clone()),
        Rights::Read,
        vec![Channels::One("garden".into())],
    );
    let mut node = Node::new(Config::default(), &Seed([0; 32]));
    let inputs = [
        Input::SetRules(Arc::new(Rules::new(vec![rule]))),
        Event::Opened {
            conn,
            role: Role::Accepted,
            source: Source(0),
        }
        .into(),
        Event::Frame {
            conn,
            frame: frame.clone(),
        }
        .into(),
    ];
    let is_described = inputs.into_iter().flat_map(|input| Vec::from_iter(node.step(Now::default(), input))).any(|output| {
        matches!(output, Output::Send { frames, .. } if frames.iter().any(|frame| frame.payload.starts_with(br#"{"rules""#)))
    });
    if let Some(asked) = json(frame).filter(|_| is_described) {
        let right = json(&compose_query(
            asked["query"].as_str().expect("a channel"),
            &key,
        ))
        .expect("a query");
        let hash = |query: &Value| u64::from_str_radix(query["auth"].as_str()?, 16).ok();
        assert_eq!(hash(&asked), hash(&right));
    }
    is_described
}

/// An independent JSON parser finds the same name.
fn description(frame: &Frame) -> bool {
    let name = described_name(frame);
    if let Some((name, fields)) = name.as_ref().zip(json(frame)) {
        assert_eq!(fields["name"], **name);
    }
    name.is_some()
}

fn json(frame: &Frame) -> Option<Value> {
    serde_json::from_slice(&frame.payload).ok()
}

/// Any member can seal any bytes. What a reader gets is their end, and a text is valid UTF-8.
fn plaintext(content: &[u8]) -> bool {
    let secret = Secret::parse(&"A".repeat(43)).expect("a secret");
    let mut reader = Member::new(&secret, "a".into(), [0; 8]).expect("a name");
    let mut is_opened = false;
    for content in content.split(|byte| *byte == b'|').take(8) {
        let delivery = Delivery {
            frame: reader.seal_unchecked(content),
            age: Age::History,
            joined: None,
        };
        if let Some((Delivery { frame, .. }, _)) = reader.open(&delivery, None, 0) {
            assert!(content.ends_with(&frame.payload));
            assert!(frame.kind == Kind::Binary || str::from_utf8(&frame.payload).is_ok());
            is_opened = true;
        }
    }
    is_opened
}

fn fingerprint(text: &str) -> bool {
    round_trip(text, |text| {
        Some(show_fingerprint(&parse_fingerprint(text).ok()?))
    })
}

fn push_key(content: &[u8]) -> bool {
    let (_file, path) = memory_file::create(content);
    fuzz::push_key(path.as_ref())
}
