//! `push.key` and `push.json`.

use std::os::unix::fs::PermissionsExt;
use std::sync::atomic::Ordering;

use mles_sansio::{Key, Node, Now, Seed};

use super::*;
use crate::push::store::{WriteRate, format};
use crate::test_dir::TestDir;

const KEY: &str = include_str!("../samples/push.key");
const SAMPLE: &str = include_str!("../samples/push.json");

/// The text as Windows editors save it: UTF-8 with a byte-order mark, and UTF-16.
fn encodings(text: &str) -> [Vec<u8>; 2] {
    let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let utf16 = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    [text.into_bytes(), utf16]
}

/// `openssl ec` converted the sample to `push-sec1.key`.
#[test]
fn the_key_opens_in_other_forms() {
    let dir = TestDir::new();
    let read = |bytes: &[u8]| ServerKey::read(&dir.file("push.key", bytes)).map(Option::unwrap);
    let public = read(KEY.as_bytes()).unwrap().public();
    let sec1 = include_str!("../samples/push-sec1.key");
    for bytes in encodings(KEY).into_iter().chain([sec1.into()]) {
        assert_eq!(read(&bytes).unwrap().public(), public);
    }
    let error = read(format!("\n\n{}", &KEY[..100]).as_bytes()).err();
    assert!(error.unwrap().contains("has no end"));
}

#[test]
fn subscriptions_open_after_editing() {
    let dir = TestDir::new();
    let read = |bytes: &[u8]| {
        let content = format::read(&dir.file("push.json", bytes));
        content.unwrap().unwrap().subscriptions
    };
    let whole = read(SAMPLE.as_bytes());
    for bytes in encodings(SAMPLE) {
        assert_eq!(read(&bytes), whole);
    }
    let mut lines: Vec<_> = SAMPLE.lines().collect();
    lines.remove(2);
    assert_eq!(read(lines.join("\n").as_bytes()), whole[..1]);
}

#[test]
fn the_dates_and_the_server_id_are_kept() {
    let dir = TestDir::new();
    let open = |name| Store::open(dir.path().join(name), false, Arc::default()).unwrap();
    let mut it = Stored::from(subscription("a", "line\u{2028}break"));
    (it.joined, it.delivered) = (1_000_001, Some(2_000_000));
    (it.warned, it.dormant) = (Some(3_000_000), Some(4_000_000));
    let store = open("a");
    store.insert(&it);
    store.save();
    assert_eq!(open("a").subscriptions(), [it]);
    assert_eq!(open("a").server_id, store.server_id);
    assert_ne!(open("b").server_id, store.server_id);
}

/// N4.2
#[test]
fn a_server_with_peers_writes_every_join() {
    for has_peers in [false, true] {
        let dir = TestDir::new();
        let store = Store::open(dir.path().join("a"), has_peers, Arc::default()).unwrap();
        let mut it = Stored::from(subscription("a", "garden"));
        store.insert(&it);
        store.save();
        it.joined += 1;
        store.insert(&it);
        assert_eq!(store.save() > 0, has_peers);
    }
}

#[test]
fn turning_off_does_not_wait_for_the_write_rate() {
    let now = Instant::now();
    let mut rate = WriteRate(now);
    let waits = |rate: &WriteRate| [false, true].map(|it| rate.wait(it, now).as_secs());
    rate.add(4_000_000, now);
    assert_eq!(waits(&rate), [40, 0]);
    rate.add(60_000_000, now);
    assert_eq!(waits(&rate), [640, 40]);
}

/// OpenSSL made the file, and printed its public key.
#[test]
fn the_sample_key_opens() {
    let dir = TestDir::new();
    let path = dir.file("push.key", KEY);
    let key = ServerKey::read(&path).unwrap().unwrap();
    assert_eq!(
        key.public(),
        "BH-wCh_PYeTTSuLJRaLLdf9V9-YhYO7ohLvxqXumxndCvFmHdVOJkVzWnLMHey1AYp3OINnFDDGOHSR_HEPbhCg"
    );
    let devices = [("a", "garden"), ("a", "news"), ("b", "garden")];
    let topics = devices.map(|(device, channel)| subscription(device, channel));
    // N2.7: an alarm has a topic of its own.
    let topics = topics.map(|it| [None, Some(0), Some(1)].map(|slot| key.topic(&it, slot)));
    assert_eq!(BTreeSet::from_iter(topics.concat()).len(), 9);
}

/// Python computed the hash of the key `m5ra`.
#[test]
fn the_sample_subscriptions_open() {
    let dir = TestDir::new();
    let stored = Store::open(dir.file("old", SAMPLE), false, Arc::default()).unwrap();
    let copy = Store::open(dir.path().join("new"), false, Arc::default()).unwrap();
    stored.subscriptions().iter().for_each(|it| copy.insert(it));
    copy.save();
    let written = std::fs::read_to_string(dir.path().join("new")).unwrap();
    // Earlier releases find their fields unchanged.
    let mut written = written.parse::<Value>().unwrap();
    written.as_object_mut().unwrap().remove("server_id");
    for it in written["subscriptions"].as_array_mut().unwrap() {
        it.as_object_mut().unwrap().remove("joined_micros");
    }
    assert_eq!(written, SAMPLE.parse::<Value>().unwrap());

    let config = mles_sansio::Config {
        key: Key::new(b"m5ra"),
        ..Default::default()
    };
    let mut node = Node::new(config, &Seed([0; 32]));
    let services = Services::new(vec!["localhost:1".into()]);
    let input = mles_sansio::push::Input::Enable {
        services,
        server_id: 0,
        stored: stored.subscriptions(),
    };
    let outputs = Vec::from_iter(node.step(Now::default(), input));
    let [
        mles_sansio::Output::Push(mles_sansio::push::Output::Dormant(keyless, _)),
        mles_sansio::Output::Push(mles_sansio::push::Output::Subscribed(kept)),
    ] = &outputs[..]
    else {
        panic!("{outputs:?}");
    };
    let (keyless, kept) = (&keyless.subscription, &kept.subscription);
    assert_eq!((&*keyless.uid, &*keyless.channel), ("Zoë", "book \"club\""));
    assert_eq!((&*kept.uid, kept.renewed), ("alice", 1_800_000_001_000_000));
}

#[test]
fn a_damaged_file_is_not_taken_for_an_empty_one() {
    let dir = TestDir::new();
    let braces = SAMPLE.replace("book", "{\\\\\\\"{");
    for (text, expected) in [
        ("", "is damaged"),
        ("{}", "is damaged: the field 'version'"),
        (&SAMPLE.replace("\"alice\"", "alice"), "at line 3"),
        (&SAMPLE.replace(":1,", ":2,"), "from a later version"),
        (
            &braces.replace("\"alice\"", "1"),
            "'uid' is missing or invalid in the subscription at line 3",
        ),
    ] {
        let error = Store::open(dir.file("push.json", text), false, Arc::default()).unwrap_err();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_failed_write_is_repeated() {
    let dir = TestDir::new();
    let (path, counters) = (dir.path().join("push.json"), Arc::<PushCounters>::default());
    let store = Store::open(path.clone(), false, counters.clone()).unwrap();
    std::fs::create_dir(&path).unwrap();
    store.insert(&subscription("a", "garden").into());
    store.save();
    assert!(counters.is_file_outdated.load(Ordering::Relaxed));
    std::fs::remove_dir(&path).unwrap();
    store.save();
    assert!(!counters.is_file_outdated.load(Ordering::Relaxed));
    assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let read = Store::open(path, false, counters).unwrap().subscriptions();
    assert_eq!(read, [subscription("a", "garden").into()]);
}

#[test]
fn renewals_are_written_once_a_day() {
    let dir = TestDir::new();
    let store = Store::open(dir.path().join("push.json"), false, Arc::default()).unwrap();
    for (hour, uid, is_written) in [
        (0, "a", true),
        (23, "a", false),
        (24, "a", true),
        (25, "b", true),
    ] {
        let mut it = Subscription::clone(&subscription("a", "garden"));
        (it.renewed, it.uid) = (hour * 3_600_000_000, uid.into());
        store.insert(&Arc::new(it).into());
        assert_eq!(store.save() > 0, is_written, "{hour}");
    }
}

#[test]
fn a_closed_store_ends_its_thread_and_writes_nothing() {
    let dir = TestDir::new();
    let path = dir.file("push.json", SAMPLE);
    let store = Store::open(path.clone(), false, Arc::default()).unwrap();
    store.remove(&store.subscriptions()[0].subscription);
    store.close();
    store.run(|| panic!("a write after the end"));
    store.save();
    assert_eq!(std::fs::read_to_string(path).unwrap(), SAMPLE);
}
