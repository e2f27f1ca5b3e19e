use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant, UNIX_EPOCH};

use data_encoding::BASE64URL_NOPAD;
use mles_sansio::push::{Services, Stored, Subscription};
use serde_json::{Value, json};

use super::contact::contact;
use super::counters::PushCounters;
use super::key::ServerKey;
use super::queue::{Content, Job, Queue};
use super::store::Store;
use crate::push::encryption::{Secrets, encrypt, plaintext};
use crate::push::reply::{origin, parse_retry_after, printable, retry_delay};
use crate::push::sender::has_topic;

mod files;

/// Of the user agent in RFC 8291 section 5.
const P256DH: &str =
    "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";
const AUTH: &str = "BTBZMqHH6r4Tts7J_aSIgg";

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

fn message(uid: &str, text: Option<&str>, count: u64, is_follow_up: bool) -> Content {
    Content::Message {
        uid: uid.into(),
        text: text.map(Into::into),
        title: None,
        count,
        is_follow_up,
        alarm: None,
    }
}

fn job(device: &str, count: u64) -> Job {
    let content = message("bob", None, count, false);
    Job::new(&subscription(device, "garden"), content)
}

/// 0 for a warning.
fn count(job: &Job) -> u64 {
    match job.content {
        Content::Message { count, .. } => count,
        Content::Expiring | Content::Ended => 0,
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
        let content = message(&"🌻".repeat(uid), Some(&text), u64::MAX, false);
        let job = Job::new(&subscription("a", &"c".repeat(channel)), content);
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

#[test]
fn the_queue_has_the_latest_job_of_each_subscription() {
    let (queue, now) = (Queue::default(), Instant::now());
    for (device, count) in [("a", 1), ("b", 2), ("a", 3), ("c", 4), ("d", 5)] {
        queue.add(job(device, count), now);
    }
    queue.cancel(&subscription("c", "garden"));
    assert_eq!([(); 3].map(|()| count(&queue.take().unwrap())), [2, 3, 5]);
}

/// N2.7
#[test]
fn an_alarm_is_not_replaced_and_ends_only_with_its_message() {
    let (queue, now) = (Queue::default(), Instant::now());
    let alarm = |seq: u8| {
        let mut job = job("a", seq.into());
        if let Content::Message { alarm, .. } = &mut job.content {
            let id = mles_sansio::EntryId::parse(&format!("000000000001.{seq}")).unwrap();
            let (priority, slot) = (mles_sansio::alert::Priority::Urgent, seq);
            *alarm = Some(super::queue::Alarm {
                id,
                priority,
                slot,
                replaces: None,
            });
        }
        job
    };
    for job in [alarm(1), alarm(2), job("a", 3), alarm(4)] {
        queue.add(job, now);
    }
    queue.cancel(&subscription("a", "garden"));
    let second = mles_sansio::history::IdRange::new(1, 2, 2);
    queue.delete(&"garden".into(), second);
    queue.add(job("a", 5), now);
    assert_eq!([(); 3].map(|()| count(&queue.take().unwrap())), [1, 4, 5]);
}

#[test]
fn a_retry_is_neither_overtaken_nor_revived() {
    let (queue, now) = (Queue::default(), Instant::now());
    let later = now + 3600 * SECOND;
    // A newer job waits for the time of the retry, whether it comes during the attempt or after it.
    queue.add(job("a", 1), now);
    let failed = queue.take().unwrap();
    queue.add(job("a", 2), now);
    queue.retry(failed, later);
    queue.add(job("a", 3), now);
    queue.add(job("b", 4), now);
    let failed = queue.take().unwrap();
    assert_eq!(count(&failed), 4);
    queue.cancel(&failed.subscription);
    queue.retry(failed, now);
    queue.add(job("c", 5), now);
    assert_eq!(count(&queue.take().unwrap()), 5);
}

#[test]
fn a_deletion_removes_the_texts_from_the_jobs_of_its_channel() {
    let (queue, now) = (Queue::default(), Instant::now());
    for (device, channel) in [("a", "garden"), ("b", "garden"), ("c", "kitchen")] {
        let content = message("bob", Some("hunter2"), 1, false);
        queue.add(Job::new(&subscription(device, channel), content), now);
    }
    let failed = queue.take().unwrap();
    queue.delete(
        &"garden".into(),
        mles_sansio::history::IdRange::new(1, 1, 1),
    );
    queue.retry(failed, now);
    let has_text = |job: Job| matches!(job.content, Content::Message { text: Some(_), .. });
    // The order is now b, c, a.
    let texts = [(); 3].map(|()| has_text(queue.take().unwrap()));
    assert_eq!(texts, [false, true, false]);
}

/// N3.5
#[test]
fn a_warning_does_not_replace_a_message() {
    let (queue, now, device) = (
        Queue::default(),
        Instant::now(),
        subscription("a", "garden"),
    );
    queue.add(job("a", 1), now);
    queue.add(Job::new(&device, Content::Expiring), now);
    assert_eq!(queue.drain(now), 2);
    queue.cancel_warning(&device);
    assert_eq!((queue.drain(now), count(&queue.take().unwrap())), (1, 1));
}

#[test]
fn ended_subscriptions_cannot_fill_the_queue() {
    let (queue, now) = (Queue::default(), Instant::now());
    for device in 0..10_001 {
        let device = subscription(&device.to_string(), "garden");
        queue.add(Job::new(&device, Content::Ended), now);
    }
    queue.add(job("a", 1), now);
    assert_eq!(queue.drain(now), 10_001);
}

#[test]
fn google_gets_a_topic_only_for_follow_ups() {
    for (host, expected) in [
        ("fcm.googleapis.com", [false, true]),
        ("jmt17.google.com:443", [false, true]),
        ("web.push.apple.com", [true, true]),
    ] {
        let mut device = subscription("a", "garden");
        Arc::make_mut(&mut device).endpoint = format!("https://{host}/a").into();
        let job = |is_follow_up| Job::new(&device, message("bob", None, 1, is_follow_up));
        assert_eq!([false, true].map(|it| has_topic(&job(it))), expected);
        assert!(!has_topic(&Job::new(&device, Content::Expiring)));
    }
}

/// N3.3
#[test]
fn retries_wait_as_the_service_asks() {
    let delays = (0..7).map(|failures| retry_delay(failures, None).as_secs());
    assert_eq!(delays.collect::<Vec<_>>(), [5, 20, 80, 320, 600, 600, 600]);
    let throttled = [0, 1, 5, u32::MAX].map(|failures| retry_delay(failures, Some(SECOND)));
    assert_eq!(throttled.map(|it| it.as_secs()), [1, 2, 32, 600]);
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
        ("--domains a.net --email me@b.net", "", "mailto:me@b.net"),
        ("--domains a.net --email root@nas.LAN", "", "https://a.net"),
        (
            "--tls-cert c --tls-key k",
            "localhost 10.0.0.1 nas.local nas.invalid nas.test nas.localdomain nas.fritz.box *.contest.net",
            "https://contest.net",
        ),
        ("", "laptop.a.net", "https://example.org"),
    ] {
        let args = ["mles"].into_iter().chain(options.split_whitespace());
        let config = crate::settings::tests::load_config(args.map(Into::into), &|_| None).unwrap();
        let names: Vec<_> = names.split(' ').map(str::to_owned).collect();
        assert_eq!(
            contact(config.acme.as_ref(), &names, config.local_mode()),
            expected
        );
    }
}
