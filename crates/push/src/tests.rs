use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, UNIX_EPOCH};

use data_encoding::BASE64URL_NOPAD;
use mles_sansio::{Key, Node, Now, Seed};
use serde_json::{Value, json};

use super::*;
use crate::encryption::{Secrets, encrypt, plaintext};
use crate::queue::Job;
use crate::sender::{origin, parse_retry_after, printable, retry_delay};
use crate::test_dir::TestDir;

/// Of the user agent in RFC 8291 section 5.
const P256DH: &str =
    "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";
const AUTH: &str = "BTBZMqHH6r4Tts7J_aSIgg";

const SAMPLE: &str = include_str!("samples/push.json");
const SECOND: Duration = Duration::from_secs(1);

fn subscription(device: &str, channel: &str) -> Arc<Subscription> {
    Arc::new(Subscription {
        channel: channel.into(),
        uid: "alice".into(),
        endpoint: format!("https://localhost:1/{device}").into(),
        p256dh: P256DH.into(),
        auth: AUTH.into(),
        key_hash: None,
        renewed: 0,
    })
}

fn job(device: &str, count: u64) -> Job {
    Job {
        subscription: subscription(device, "garden"),
        uid: "bob".into(),
        text: None,
        count,
        failures: 0,
    }
}

#[test]
fn the_example_of_rfc_8291() {
    let decode = |text: &str| BASE64URL_NOPAD.decode(text.as_bytes()).unwrap();
    let secrets = Secrets {
        shared: &decode("kyrL1jIIOHEzg3sM2ZWRHDRB62YACZhhSlknJ672kSs"),
        auth: &decode(AUTH),
        device_key: &decode(P256DH),
        sender_key: &decode(
            "BP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A8",
        ),
        salt: decode("DGv6ra1nlYgDCS1FRnbzlw").try_into().unwrap(),
    };
    let body = decode(
        "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_\
         yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN",
    );
    let sealed = secrets.seal(b"When I grow up, I want to be a watermelon", body.len());
    assert_eq!(sealed, Ok(body));
}

/// N2.4. A header with the member `push` has room for a channel of less than 3,900 bytes.
#[test]
fn a_notification_fits_whatever_the_names_are() {
    let text = "\u{1}".repeat(200);
    for (channel, uid, size) in [
        (6, 3, 2048),
        (6, 4000, 4096),
        (2500, 3, 4096),
        (3900, 4000, 4096),
    ] {
        let job = Job {
            subscription: subscription("a", &"c".repeat(channel)),
            uid: "🌻".repeat(uid).into(),
            text: Some(text.clone()),
            ..job("a", u64::MAX)
        };
        let plaintext = plaintext(&job);
        assert_eq!(encrypt(&job.subscription, &plaintext).unwrap().len(), size);
        let read: Value = serde_json::from_slice(&plaintext).unwrap();
        assert_eq!(read["channel"], *job.subscription.channel);
        assert_eq!(read["text"] == text, channel < 3000);
    }
    let read: Value = serde_json::from_slice(&plaintext(&job("a", 3))).unwrap();
    assert_eq!(read, json!({"channel": "garden", "uid": "bob", "count": 3}));
}

#[test]
fn a_point_outside_the_curve_is_refused() {
    let mut device = Subscription::clone(&subscription("a", "garden"));
    device.p256dh = P256DH.replace("BCVx", "BCVy").into();
    assert!(encrypt(&device, b"{}").is_err());
}

/// OpenSSL made the file, and printed its public key.
#[test]
fn the_sample_key_opens() {
    let dir = TestDir::new();
    let path = dir.file("push.key", include_str!("samples/push.key"));
    let key = ServerKey::open(&path, false).unwrap();
    assert_eq!(
        key.public(),
        "BH-wCh_PYeTTSuLJRaLLdf9V9-YhYO7ohLvxqXumxndCvFmHdVOJkVzWnLMHey1AYp3OINnFDDGOHSR_HEPbhCg"
    );
    let devices = [("a", "garden"), ("a", "news"), ("b", "garden")];
    let topics = devices.map(|(device, channel)| key.topic(&subscription(device, channel)));
    assert_eq!(BTreeSet::from(topics).len(), 3);
}

/// Python computed the hash of the key `m5ra`.
#[test]
fn the_sample_subscriptions_open() {
    let dir = TestDir::new();
    let stored = Store::open(dir.file("old", SAMPLE), Arc::default()).unwrap();
    let copy = Store::open(dir.path().join("new"), Arc::default()).unwrap();
    stored.subscriptions().iter().for_each(|it| copy.insert(it));
    copy.save();
    let written = std::fs::read_to_string(dir.path().join("new")).unwrap();
    assert_eq!(
        written.parse::<Value>().unwrap(),
        SAMPLE.parse::<Value>().unwrap()
    );

    let config = mles_sansio::Config {
        key: Key::new(b"m5ra"),
        ..Default::default()
    };
    let mut node = Node::new(config, &Seed([0; 32]));
    let services = Services::new(vec!["localhost:1".into()]);
    drop(node.enable_push(Now::default(), services, stored.subscriptions()));
    let [Effect::Unsubscribed(keyless), Effect::Subscribed(kept)] = node.push_effects() else {
        panic!("{:?}", node.push_effects());
    };
    assert_eq!((&*keyless.uid, &*keyless.channel), ("Zoë", "book \"club\""));
    assert_eq!((&*kept.uid, kept.renewed), ("alice", 1_800_000_001_000_000));
}

#[test]
fn a_damaged_file_is_not_taken_for_an_empty_one() {
    let dir = TestDir::new();
    let (later, without_member) = (SAMPLE.replace(":1,", ":2,"), SAMPLE.replace("uid", "u"));
    for text in [
        "",
        "{}",
        &SAMPLE[..SAMPLE.len() / 2],
        &later,
        &without_member,
    ] {
        let error = Store::open(dir.file("push.json", text), Arc::default()).unwrap_err();
        assert!(error.contains("is damaged"), "{error}");
    }
}

#[test]
fn a_failed_write_is_repeated() {
    let dir = TestDir::new();
    let (path, counters) = (dir.path().join("push.json"), Arc::<PushCounters>::default());
    let store = Store::open(path.clone(), counters.clone()).unwrap();
    std::fs::create_dir(&path).unwrap();
    store.insert(&subscription("a", "garden"));
    store.save();
    assert!(counters.is_file_outdated.load(Ordering::Relaxed));
    std::fs::remove_dir(&path).unwrap();
    store.save();
    assert!(!counters.is_file_outdated.load(Ordering::Relaxed));
    assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let read = Store::open(path, counters).unwrap().subscriptions();
    assert_eq!(read, [subscription("a", "garden")]);
}

#[test]
fn renewals_are_written_once_a_day() {
    let dir = TestDir::new();
    let store = Store::open(dir.path().join("push.json"), Arc::default()).unwrap();
    for (hour, uid, is_written) in [
        (0, "a", true),
        (23, "a", false),
        (24, "a", true),
        (25, "b", true),
    ] {
        let mut it = Subscription::clone(&subscription("a", "garden"));
        (it.renewed, it.uid) = (hour * 3_600_000_000, uid.into());
        store.insert(&Arc::new(it));
        assert_eq!(store.save() > 0, is_written, "{hour}");
    }
}

#[test]
fn the_queue_has_the_latest_job_of_each_subscription() {
    let (queue, now) = (Queue::default(), Instant::now());
    for (device, count) in [("a", 1), ("b", 2), ("a", 3), ("c", 4), ("d", 5)] {
        queue.add(job(device, count), now);
    }
    queue.cancel(&subscription("c", "garden"));
    assert_eq!([(); 3].map(|()| queue.take().count), [2, 3, 5]);
}

#[test]
fn a_retry_is_neither_overtaken_nor_revived() {
    let (queue, now) = (Queue::default(), Instant::now());
    let later = now + 3600 * SECOND;
    // A newer job waits for the time of the retry, whether it comes during the attempt or after it.
    queue.add(job("a", 1), now);
    let failed = queue.take();
    queue.add(job("a", 2), now);
    queue.retry(failed, later);
    queue.add(job("a", 3), now);
    queue.add(job("b", 4), now);
    let failed = queue.take();
    assert_eq!(failed.count, 4);
    queue.cancel(&failed.subscription);
    queue.retry(failed, now);
    queue.add(job("c", 5), now);
    assert_eq!(queue.take().count, 5);
}

/// N3.3
#[test]
fn retries_wait_as_the_service_asks() {
    let delays = (0..7).map(|failures| retry_delay(failures, None).as_secs());
    assert_eq!(
        delays.collect::<Vec<_>>(),
        [5, 20, 80, 320, 1280, 3600, 3600]
    );
    for (header, seconds) in [
        ("120", 120),
        ("0", 1),
        ("18446744073709551615", 3600),
        ("Thu, 01 Jan 1970 00:10:00 GMT", 600),
        ("soon", 5),
    ] {
        let delay = retry_delay(0, parse_retry_after(header, UNIX_EPOCH));
        assert_eq!(delay.as_secs(), seconds, "{header}");
    }
}

/// N1.4
#[test]
fn the_log_has_one_line_without_the_device() {
    let endpoint = "https://push.example:443/send/0123456789?token=abcdefghij";
    assert_eq!(origin(endpoint), "https://push.example");
    let text = "no /send/0123456789\r\n\x1b[31m with abcdefghij";
    assert_eq!(printable(text, endpoint), "no /send/… [31m with …");
}

#[test]
fn the_contact_is_never_a_local_name() {
    for (options, names, expected) in [
        (
            "--domains a.example --email me@b.example",
            "",
            "mailto:me@b.example",
        ),
        ("--domains a.example", "", "https://a.example"),
        (
            "--tls-cert c --tls-key k",
            "localhost 10.0.0.1 nas.local c.example",
            "https://c.example",
        ),
        ("", "laptop.fritz.box", "https://example.org"),
    ] {
        let args = ["mles"].into_iter().chain(options.split_whitespace());
        let config = Config::load(args.map(Into::into), &|_| None, &|_| Vec::new()).unwrap();
        let names: Vec<_> = names.split(' ').map(str::to_owned).collect();
        assert_eq!(contact(&config, &names), expected);
    }
}
