//! The history across a restart.

use std::time::Duration;

use mles_endpoint::{Error, Limits};
use mles_sansio::{Config, Event, Frame};

use crate::host::{Client, Host, ROOMY, UPGRADE};

/// Written by hand from the description in `saved.rs`. The checksum is from Python's `zlib.crc32`.
const VERSION_1: &[u8] = b"mles-endpoint history 1\n\
    \x0a\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x0b\
    \0\0\0\0\0\0\0\x03\0\x06\x0a\x24\x18\x1e\x40\0\
    \0\0\0\0\0\0\0\x0c\0\0\0\0\0\0\0\x05\
    \x01\0\0\0\0\0\0\0\x05lobby\0\0\0\0\0\0\0\x05alice\0\0\0\0\0\0\0\x02hi\
    \x00\x93\x77\xb3";

/// Written in the same way: a deletion, a message, a loss, a loss of all channels, and the end.
const VERSION_2: &[u8] = include_bytes!("history-2.bin");

/// Written in the same way, in three blocks: the items of version 2; a message of a channel that then
/// expires; another message of that channel, a later loss, and the end.
const VERSION_3: &[u8] = include_bytes!("history-3.bin");

fn without_expiry() -> Host {
    let config = Config {
        history_expiry: Duration::from_secs(1000 * 365 * 86_400),
        ..Config::default()
    };
    Host::new(config, Limits::default())
}

#[test]
fn the_second_format_opens_and_its_items_are_written_again() {
    let mut host = without_expiry();
    host.endpoint.restore(VERSION_2).unwrap();
    let deleted = host.endpoint.node().deletions().next().unwrap();
    assert_eq!((&*deleted.channel, deleted.range.low), ("lobby", 2));

    host.endpoint.input(Event::Shutdown);
    host.settle();
    let first_block = VERSION_2.len() + 12;
    assert_eq!(host.endpoint.save(), VERSION_3[..first_block]);
}

#[test]
fn the_third_format_opens() {
    let mut host = without_expiry();
    host.endpoint.restore(VERSION_3).unwrap();

    let node = host.endpoint.node();
    let texts = |channel| Vec::from_iter(node.history(channel).map(|record| record.frame.clone()));
    assert_eq!(texts("lobby"), [Frame::text("hi")]);
    assert_eq!(texts("news"), [Frame::text("new")]);
    assert!(
        node.losses()
            .any(|loss| &*loss.channel == "news" && loss.seq == 8)
    );
}

#[test]
fn a_client_that_resumes_learns_of_a_gap_only_after_a_kill() {
    for is_killed in [false, true] {
        let mut host = Host::usual();
        let id = host
            .endpoint
            .publish("lobby", "bot", Frame::text("hi"))
            .unwrap();
        if !is_killed {
            host.endpoint.input(Event::Shutdown);
            host.settle();
        }
        let saved = host.endpoint.save();

        let mut host = Host::usual();
        host.endpoint.restore(&saved).unwrap();
        let mut bob = Client::new(host.request(UPGRADE, ROOMY).0);
        let fields = format!(r#""entries":"0123456789abcdef","notices":"","since":"{id}""#);
        bob.send(&Frame::text(format!(
            r#"{{"uid":"bob","channel":"lobby",{fields}}}"#
        )));
        host.settle();
        let is_gap = |frame: &Frame| frame.payload.starts_with(br#"{"gap":true"#);
        assert_eq!(bob.receive().iter().any(is_gap), is_killed);
    }
}

#[test]
fn the_first_format_opens() {
    let mut host = without_expiry();
    host.endpoint.restore(VERSION_1).unwrap();

    let (_, channel, record) = host.endpoint.node().records_after(None).next().unwrap();
    assert_eq!((&**channel, &*record.uid), ("lobby", "alice"));
    assert_eq!(record.id().to_string(), "0a0000000000.3");
    assert_eq!(record.ts, 1_700_000_000_000_000);
    assert_eq!(record.sent.unwrap().to_string(), "000000000000000c.5");
    assert_eq!(host.join("bob").receive(), [Frame::text("hi")]);
}

#[test]
fn a_newcomer_gets_the_messages_of_two_earlier_runs() {
    let messages = [Frame::text("hyvää päivää"), Frame::binary(vec![0xff, 0])];
    let mut host = Host::usual();
    for message in &messages {
        let alice = host.join("alice");
        alice.send(message);
        host.settle();

        let saved = host.endpoint.save();
        host = Host::usual();
        host.endpoint.restore(&saved).unwrap();
    }
    assert_eq!(host.join("bob").receive(), messages);
}

#[test]
fn a_damaged_history_restores_nothing() {
    let mut host = Host::usual();
    for at in 0..VERSION_1.len() {
        let mut changed = VERSION_1.to_vec();
        changed[at] ^= 1;
        for damaged in [&changed[..], &VERSION_1[..at]] {
            let result = host.endpoint.restore(damaged);
            assert!(matches!(result, Err(Error::DamagedHistory)), "{at}");
        }
    }
    assert_eq!(host.endpoint.node().records_after(None).count(), 0);
}
