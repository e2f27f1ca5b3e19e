//! The history across a restart.

use std::time::Duration;

use mles_endpoint::{Error, Limits};
use mles_sansio::{Config, Frame};

use crate::host::Host;

/// Written by hand from the description in `saved.rs`. The checksum is from Python's `zlib.crc32`.
const VERSION_1: &[u8] = b"mles-endpoint history 1\n\
    \x0a\0\0\0\0\0\0\0\0\0\0\0\0\0\0\x0b\
    \0\0\0\0\0\0\0\x03\0\x06\x0a\x24\x18\x1e\x40\0\
    \0\0\0\0\0\0\0\x0c\0\0\0\0\0\0\0\x05\
    \x01\0\0\0\0\0\0\0\x05lobby\0\0\0\0\0\0\0\x05alice\0\0\0\0\0\0\0\x02hi\
    \x00\x93\x77\xb3";

#[test]
fn the_first_format_opens() {
    let config = Config {
        history_expiry: Duration::from_secs(1000 * 365 * 86_400),
        ..Config::default()
    };
    let mut host = Host::new(config, Limits::default());
    host.endpoint.restore(VERSION_1).unwrap();

    let (_, channel, record) = host.endpoint.node().records_after(None).next().unwrap();
    assert_eq!((&**channel, &*record.uid), ("lobby", "alice"));
    assert_eq!(record.id().to_string(), "0a0000000000.3");
    assert_eq!(record.ts, 1_700_000_000_000_000);
    assert_eq!(record.sent.unwrap().to_string(), "000000000000000c.5");
    assert_eq!(host.endpoint.save(), VERSION_1);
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
